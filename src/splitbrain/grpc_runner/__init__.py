"""Runs scenarios on a real gRPC cluster, with the simulator's faults, clients and checks.

`runner` is the entry point: `cluster_run` runs the cluster and `replay` checks its recordings.
`simulator_comparison` compares simulated and real runs; `calibration` models this machine's
latencies.

Stable: only what docs/api.md lists. Everything else is internal.
"""
