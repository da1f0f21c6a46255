"""Build the targets of a fault from the names of nodes."""

from __future__ import annotations

from splitbrain.sim.faults import faults as f


def at(*names: str) -> f.Targets:
    return tuple(f.Target("node", name) for name in names)
