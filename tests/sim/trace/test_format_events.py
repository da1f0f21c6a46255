"""One-line formatting of events and values."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given

from splitbrain.sim.trace.format_events import format_chain, format_event, format_value
from splitbrain.sim.trace.query import causal_chain
from splitbrain.sim.trace.read import Trace
from splitbrain.sim.trace.validate import KINDS
from tests.sim.synthetic_traces import traces
from tests.sim.trace.small_trace import small

PING = {"$": "Ping", "number": 1}


AT_N2 = {"id": 7, "t": 150_000, "node": "n2", "cause": 3}


SENT = {**AT_N2, "src": "n1", "index": 0, "value": PING}


@pytest.mark.parametrize(
    ("event", "line"),
    [
        ({**AT_N2, "kind": "start"}, "#7 150ms n2 start"),
        ({**SENT, "kind": "message"}, "#7 150ms n2 message Ping(number=1) from n1"),
        (
            {
                **AT_N2,
                "kind": "timer",
                "value": {"$": "Tick"},
                "delta": {"term": 2, "role": "leader"},
                "effects": [
                    {"send": "n1", "value": PING},
                    {"set": {"$": "Tick"}, "after": 5_000},
                    {"cancel": "t"},
                    {"observe": [1, None]},
                    {"reply": 4, "outcome": "ok", "value": "x"},
                ],
            },
            "#7 150ms n2 timer Tick() | term=2, role=leader | send Ping(number=1) to n1; "
            "set Tick() after 5ms; cancel t; observe [1, None]; reply ok x to 4",
        ),
        (
            {**AT_N2, "kind": "operation", "operation": 4, "value": {"$": "Get", "key": "x"}},
            "#7 150ms n2 operation 4: Get(key=x)",
        ),
        (
            {**SENT, "kind": "drop", "reason": "loss"},
            "#7 150ms n2 drop Ping(number=1) from n1 (loss)",
        ),
        ({**SENT, "kind": "delay", "by": 20}, "#7 150ms n2 delay Ping(number=1) from n1 by 20us"),
        (
            {**SENT, "kind": "duplicate", "by": 20},
            "#7 150ms n2 duplicate Ping(number=1) from n1 20us later",
        ),
        ({**SENT, "kind": "hold"}, "#7 150ms n2 hold Ping(number=1) from n1"),
        (
            {**AT_N2, "kind": "crash", "why": "fault", "lost_writes": 2},
            "#7 150ms n2 crash lost_writes=2 (fault)",
        ),
        ({**AT_N2, "kind": "clock", "by": -300}, "#7 150ms n2 clock by=-300"),
        (
            {
                "id": 0,
                "t": 0,
                "node": None,
                "cause": None,
                "kind": "fault",
                "fault": 1,
                "text": "crash",
            },
            "#0 0s fault 1: crash",
        ),
    ],
)
def test_format_event(event: dict[str, Any], line: str) -> None:
    assert format_event(event) == line


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ({"~fields": {"term": 2}}, "(term=2)"),
        ({"~set": {"x": {"=": 1}, "y": {"~": {"~fields": {"a": 2}}}}}, "{x: 1, y: (a=2)}"),
        ({"~set": {}, "~del": ["x"]}, "{-x}"),
        ({"~first": 1, "~from": 3, "~entries": ["a", PING]}, "[from 3: a, Ping(number=1)]"),
        ({"first": 1, "entries": []}, "{first: 1, entries: []}"),
        ({"$": 5}, "{$: 5}"),
        (None, "None"),
        (True, "True"),
        (1.5, "1.5"),
    ],
)
def test_format_value(value: Any, text: str) -> None:
    assert format_value(value) == text


def test_control_characters_are_escaped() -> None:
    event = {**SENT, "kind": "message", "value": "a\nb\x1b[31m\u2028c\ud800é✓"}
    assert format_event(event) == "#7 150ms n2 message a\\nb\\x1b[31m\\u2028c\\ud800é✓ from n1"


def test_a_long_line_can_be_cut() -> None:
    event = {**SENT, "kind": "message", "value": "x" * 500}
    assert format_event(event, width=30) == "#7 150ms n2 message xxxxxxxxx…"
    assert len(format_event(event)) > 500


def test_values_nested_deeper_than_any_reader_allows_end_in_dots() -> None:
    value: Any = 1
    for _ in range(500):
        value = [value]
    assert "…" in format_value(value)


def test_format_chain() -> None:
    assert format_chain(causal_chain(small(), 3)) == (
        "#3 3ms n1 timer Tick()\n  because #1 1ms n1 timer Tick()\n  because #0 0s n1 timer Tick()"
    )


@pytest.mark.slow
@given(traces())
def test_every_event_can_be_put_into_one_printable_line(trace: Trace) -> None:
    for event in trace.events:
        line = format_event(event)
        assert line.isprintable()
        assert event["kind"] in KINDS
        assert line.startswith(f"#{event['id']} ")
        assert event["kind"] in line
