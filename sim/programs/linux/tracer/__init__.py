"""Starts our own child processes under ptrace on Linux x86-64, and gives them virtual time.

One thread of a program runs at a time. A seccomp filter stops it at each system call that waits or
asks for the time or for randomness. `core_calls` answers the call, or lets the kernel do so once
it cannot block, and `scheduler` picks the next thread from the seed. This is not a sandbox.

`bindings` wraps the Linux interfaces, and `abi` has their structures. `memory` replaces the clock
in the child's vDSO, `affinity` keeps the tracer and the child on one core, and `monitor` detects
threads that hang. `executable`, `namespaces` and `child` set up the first process of a command.

Code that runs at every stop calls ``posix`` instead of ``os``. The functions are the same, but
while a run has a simulated host, those of ``os`` are wrappers that first look for that host.
"""
