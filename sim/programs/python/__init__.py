"""Runs unmodified Python code on a simulated host, in this interpreter.

* `process` turns messages and timers into steps of the host; `handle` is the program's own API.
* `environment` applies the `patches` during a run, and `globals` gives each incarnation its own
  global variables. `isolation` offers both to the host.
* `files` and `grpc` simulate those libraries, and `scripts` runs a Python command line.
* `preemption` lets a thread be interrupted between two statements.
"""
