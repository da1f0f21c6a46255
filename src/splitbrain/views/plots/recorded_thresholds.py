"""Reads detectors' thresholds from a trace.

A user's subclass of `PhiAccrual` may have any default threshold, and viewing a run does not import
it. But a monitor's first step stores its fresh estimators, so the trace has their options.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def recorded_thresholds(start: Mapping[str, Any]) -> dict[str, float]:
    """Return the thresholds by detector that a ``start`` event shows; {} for other protocols."""
    changes = _nested(start, "delta", "watched", "~set")
    first_peer = next(iter(changes.values()), None)
    thresholds = {}
    for name, estimator in _nested(first_peer, "=", "estimators").items():
        threshold = _nested(estimator, "options").get("threshold")
        if isinstance(threshold, int | float):
            thresholds[name] = float(threshold)
    return thresholds


def _nested(value: object, *keys: str) -> Mapping[str, Any]:
    for key in keys:
        value = value.get(key) if isinstance(value, Mapping) else None
    return value if isinstance(value, Mapping) else {}
