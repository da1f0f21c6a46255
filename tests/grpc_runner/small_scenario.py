"""A small scenario to vary in tests of what a real cluster supports."""

from __future__ import annotations

from typing import Any

from splitbrain.scenarios.loader import from_value


def scenario(**changes: Any) -> Any:
    raw = {
        "name": "made",
        "title": "Made for a test",
        "protocol": "raft",
        "nodes": 5,
        "duration": "10s",
        "link": {"latency": "1ms..5ms", "loss": "1%"},
    }
    return from_value({**raw, **changes})
