"""Runs the executable of a Maelstrom node, which exchanges lines on stdin and stdout.

`guest` is the entry point. `selection` chooses among three runtimes: `ptrace` and `wasm` run in
virtual time, and `realtime` follows the wall clock.
"""
