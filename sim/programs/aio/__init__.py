"""Unmodified asyncio programs as simulated nodes.

* `process` turns messages and timers into steps of a `host`; `handle` is the program's own API.
* `host` is one incarnation, `machine` outlives crashes, and `world` is shared by a run's machines.
* `loop` is CPython's selector loop on a virtual `clock`; `net`, `ports` and `tcp` are its kernel.
* `sockets`, `tcp_sockets` and `udp_sockets` are the program's interface to that kernel.
* `threads` has the scheduler and locks, which `thread_patches` installs; `thread_loop` is the loop
  of ``asyncio.run`` in a thread.
* `patching` redirects functions to the `running` host; `stdlib`, `capture` and `guards` list them.
* `module_state` gives each incarnation its own global variables.
* `app_snapshots` and `acting_lines` inspect a repeated run, to explain its failure.
"""
