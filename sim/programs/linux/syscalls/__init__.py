"""The system calls of traced programs: sockets, files, processes, signals and timers.

Start with `table`, which says what becomes of each call. `container` connects the table to the
handlers of one incarnation of a command.
"""
