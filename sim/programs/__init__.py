"""Existing programs as simulated nodes.

`host` is a simulated machine, on which `python` runs Python code and `linux` runs executables.
`command` has what their command lines share. `maelstrom` runs programs that exchange JSON lines
instead of using sockets. `lifecycle` is the interface that all kinds of program share.
"""
