"""Support code shared by the simulator and the gRPC runtime.

Includes the watchdog for hung handlers, its limits, error attribution and garbage collector tuning.

Stable: only what docs/api.md lists. Everything else is internal.
"""
