"""Virtual time for native programs.

`instance` runs a Maelstrom node on ``linux.tracer``, and `self_test` checks that tracing works on
this system.
"""
