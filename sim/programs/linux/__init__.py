"""Runs any Linux executable on a simulated host.

`incarnation` runs the program in the host's steps, `tracer` stops it at its system calls, and
`syscalls` answers them. `setup` creates its first files, and `files` subjects them to crashes.

Import the modules of this package lazily: most of them need Linux.
"""
