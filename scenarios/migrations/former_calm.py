"""Up to 2.0, the calm ended the links' losses, and each loss, delay or slowdown without an end."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from splitbrain.scenarios.model import ENDS_IN_CALM
from splitbrain.scenarios.reading.calm_endings import loss_paths

_KEYWORDS = ("link", "slow", "clock_offset", "clock_drift", "disk")


def write_out_calm_endings(data: dict[str, Any]) -> None:
    """List what the calm ended, if the scenario has it, or a SimPy process may add it."""
    endings = []
    if any(loss_paths(data)):
        endings.append("loss")
    if data.get("simpy") or any(map(_may_last, data.get("faults") or ())):
        endings.append("faults")
    if endings:
        data.setdefault(ENDS_IN_CALM, endings)


def _may_last(entry: Mapping[str, Any]) -> bool:
    # With `after` or `every`, `until` ends the triggers or the repetitions, and not their effect.
    has_end = "for" in entry or ("until" in entry and entry.keys().isdisjoint(("after", "every")))
    return not has_end and any(keyword in entry for keyword in _KEYWORDS)
