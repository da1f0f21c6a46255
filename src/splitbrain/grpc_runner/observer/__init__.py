"""Turns the recording of a running cluster into a trace that grows.

This is :mod:`splitbrain.grpc_runner.replay` without hindsight and without a run log. It only
observes, so a fault looks the same whether a page, a terminal or the kernel has caused it.

`feed` merges the recordings, and `growing_trace` replays them. No node records what became of a
message or of a client, so `network` and `clients` infer that.
"""
