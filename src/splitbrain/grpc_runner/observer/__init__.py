"""Turns the recording of a running cluster into a trace that grows.

:mod:`splitbrain.grpc_runner.replay` does that for a finished run, for which it has complete
recordings and the runner's log. This package has only what has been recorded so far. It injects no
faults, and so shows a fault in the same way whether it came from the playground, from a terminal or
from the kernel.

`feed` merges the recordings, and `growing_trace` replays them. No node records what became of a
message or of a client, so `network` and `clients` infer that.
"""
