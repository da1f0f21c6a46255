"""One simulated machine: its clocks, event loop, threads, network stack and disk.

* `host` is one incarnation, `machine` outlives crashes, and `world` is shared by a run's machines.
* `running` explains how the parts of a host refer to it without an import cycle.
* `loop` is CPython's selector loop on a virtual `clock`.
* `kernel` answers on the network while the machine's process is paused or has been killed.
* `held_values` and `members` search objects and modules for what must be patched or copied.
* `patching` redirects a function to the `running` host, and `isolation` declares what keeps the
  Python code of different hosts apart.
"""
