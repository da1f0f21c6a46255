"""Virtual time for native programs, by tracing our own child processes on Linux x86-64.

One thread of a program runs at a time. A seccomp filter stops it at each system call that waits or
asks for the time or for randomness. `syscalls` answers the call, or lets the kernel do so once it
cannot block, and `scheduler` picks the next thread from the seed. This is not a sandbox.

`kernel` wraps the Linux interfaces, `memory` replaces the clock in the child's vDSO, `affinity`
keeps both sides on one core, `monitor` watches threads that do not come back, and `self_test`
checks that all this works on this system.
`instance` runs a Maelstrom node on the tracer; `splitbrain.sim.programs.command.native` adds the
sockets, files, processes and signals that a server needs.

Code that runs at every stop calls ``posix`` instead of ``os``. The functions are the same, but
while a run has a simulated host, those of ``os`` are wrappers that first look for that host.
"""
