"""A trace of a few events."""

from __future__ import annotations

from splitbrain.sim.trace.read import Trace


def small() -> Trace:
    causes = [None, 0, 0, 1, None, 4, 3]
    events = [
        {"id": i, "t": 1_000 * i, "node": "n1", "kind": "timer", "cause": c, "value": {"$": "Tick"}}
        for i, c in enumerate(causes)
    ]
    return Trace({}, events, "")
