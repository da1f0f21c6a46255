"""Tests for extracting message arrows and step markers from a trace."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.sim.trace.query import Filter
from splitbrain.views.plots.spacetime_diagram.message_arrows import (
    MessageArrow,
    arrows_by_event,
    step_markers,
)

pytestmark = pytest.mark.moderate


def message(t: int, cause: int, **more: Any) -> dict[str, Any]:
    value = {"$": "Ping"}
    return {
        "t": t,
        "node": "b",
        "kind": "message",
        "cause": cause,
        "src": "a",
        "value": value,
    } | more


EVENTS: list[dict[str, Any]] = [
    {"t": 10, "node": "a", "kind": "timer", "cause": None, "effects": [{"observe": {"$": "Led"}}]},
    message(10, 0, kind="drop", reason="partition (0)"),
    message(15, 0),
    message(40, 2, effects=[{"send": "a", "value": {}}]),
    message(90, 3, kind="drop", reason="destination down"),
]


def test_arrow_runs_from_send_to_delivery_or_drop() -> None:
    assert [*arrows_by_event(EVENTS, (0, 100)).values()] == [
        MessageArrow("Ping", "a", 10, "b", 10, "partition"),
        MessageArrow("Ping", "a", 10, "b", 15),
        MessageArrow("Ping", "a", 15, "b", 40),
        MessageArrow("Ping", "a", 40, "b", 90, "destination down"),
    ]


def test_window_includes_messages_in_flight() -> None:
    assert [one.end_us for one in arrows_by_event(EVENTS, (12, 14)).values()] == [15]
    assert [one.end_us for one in arrows_by_event(EVENTS, (20, 50)).values()] == [40, 90]
    lost = Filter.parse("kind=drop").matches
    assert [one.end_us for one in arrows_by_event(EVENTS, (0, 100), lost).values()] == [10, 90]


def test_step_markers_skip_deliveries_without_observations() -> None:
    assert [(one.t, one.step, one.text) for one in step_markers(EVENTS, (0, 100))] == [
        (10, "timer", "Led")
    ]
