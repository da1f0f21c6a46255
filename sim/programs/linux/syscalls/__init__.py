"""The system calls of a traced command: sockets, files, processes, signals and timers.

`calls` lists those that the kernel may execute, and `container` holds an incarnation's handlers.
"""
