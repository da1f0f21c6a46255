"""Explains which input made two runs diverge.

An input is anything that earlier events do not determine: a message's latency or loss, a random
timer delay, the fault plan, or the protocol's code.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import msgspec

from splitbrain.sim.trace.compressed_events import iter_events_from
from splitbrain.sim.trace.format_events import format_value
from splitbrain.sim.trace.read import Trace
from splitbrain.sim.trace.validate import ENVIRONMENT, STEPS, WIRE, Event
from splitbrain.sim.units import format_duration

_encode = msgspec.json.Encoder(order="sorted").encode


def explain_divergence(a: Trace, b: Trace, at: int, fields: Sequence[str]) -> str:
    """Explain in one sentence why traces ``a`` and ``b`` diverge at event ``at``.

    ``fields`` names the fields that differ. All earlier events must be equal, and at least one
    trace must have an event ``at``.
    """
    one, other = (next(iter_events_from(t.events, at), None) for t in (a, b))
    if one is None or other is None:
        return _explain_early_end(one, other)
    if _event_key(one) == _event_key(other):
        return _explain_same_trigger(a, b, one, other, fields)
    return _explain_different_triggers(a, b, one, other, at)


def _explain_early_end(one: Event | None, other: Event | None) -> str:
    name, goes_on, event = ("a", "b", other) if one is None else ("b", "a", one)
    assert event is not None
    following = f"{_describe_event(event)} at {_format_time(event)}"
    return f"{name} ends here, {goes_on} continues with {following}"


def _event_key(event: Event) -> tuple[Any, ...]:
    """Return a key for recognizing the same event in two traces.

    The key describes what triggered the event and ignores its time.
    """
    kind, node, cause = event["kind"], event["node"], event["cause"]
    if kind in ENVIRONMENT:
        return kind, event["text"]  # an extra fault in the plan shifts the numbers of the others
    if kind == "message" or kind in WIRE:
        return kind, node, event["src"], cause, event["index"]
    if kind == "timer":
        return kind, node, cause, _encode(event["value"])
    if kind == "operation":
        return kind, node, event["operation"]
    return kind, node, cause


def _describe_event(event: Event) -> str:
    """Describe an event as a noun phrase."""
    kind, node = event["kind"], event["node"]
    if kind in ENVIRONMENT:
        return f"the {'start' if kind == 'fault' else 'end'} of fault {event['fault']}"
    if kind == "message":
        return f"the arrival of {_describe_message(event)}"
    if kind in WIRE:
        return f"the {kind} of {_describe_message(event)}"
    if kind == "timer":
        return f"the timer {format_value(event['value'])} of {node}"
    if kind == "operation":
        return f"operation {event['operation']} at {node}"
    return f"the {kind} of {node}"


def _describe_message(event: Event) -> str:
    return f"{format_value(event['value'])} from {event['src']} to {event['node']}"


def _format_time(event: Event) -> str:
    return format_duration(event["t"])


# -- same trigger, different result -----------------------------------------------------------


def _explain_same_trigger(
    a: Trace, b: Trace, one: Event, other: Event, fields: Sequence[str]
) -> str:
    what = _describe_event(one)
    if one["t"] != other["t"]:
        return _explain_timing(a, one, other, ("a", "b"))
    if one["kind"] not in STEPS:
        return f"{what} differs in {', '.join(fields)}"
    if any(name.partition(".")[0] == "value" for name in fields):
        return f"{what} carries a different value: it was corrupted or generated differently"
    if all(name.endswith(".after") for name in fields):
        return f"at {what} a different timer delay was drawn"
    if a.header.get("code") != b.header.get("code"):
        return f"the code differs, and it handles {what} differently"
    return f"the process handled {what} differently: a random choice, clock or parameter differs"


def _explain_timing(trace: Trace, one: Event, other: Event, names: tuple[str, str]) -> str:
    """Describe an event that occurs in both traces at different times."""
    what, cause, (here, there) = _describe_event(one), one["cause"], names
    if cause is None:
        return f"{what} is at {_format_time(one)} in {here} and at {_format_time(other)} in {there}"
    began = trace.events[cause]["t"]
    took = [format_duration(event["t"] - began) for event in (one, other)]
    return f"{what} came {took[0]} after its cause #{cause} in {here} and {took[1]} in {there}"


# -- different triggers -----------------------------------------------------------------------


def _explain_different_triggers(a: Trace, b: Trace, one: Event, other: Event, at: int) -> str:
    """Explain a divergence at which the two traces have unrelated events.

    The explanation names a fault that only one run has, if there is one, and otherwise the earlier
    of the two events.
    """
    later_one, later_other = _find_counterpart(b, one, at), _find_counterpart(a, other, at)
    ranks = _explanation_rank(one, later_one), _explanation_rank(other, later_other)
    if ranks[0][2] and ranks[1][2]:
        return (
            f"{_describe_event(one)} and {_describe_event(other)}, "
            f"both at {_format_time(one)}, occur in a different order"
        )
    if ranks[0] <= ranks[1]:
        return _explain_different_outcome(
            one, later_one, ("a", "b"), a, _find_event_for_same_message(b, one, at)
        )
    return _explain_different_outcome(
        other, later_other, ("b", "a"), b, _find_event_for_same_message(a, other, at)
    )


def _explanation_rank(event: Event, later: Event | None) -> tuple[bool, int, bool]:
    """Return a sort key for choosing which of two diverging events best explains the divergence.

    A fault that occurs in only one run sorts first. Other events sort by time. On a tie, an event
    sorts first if it does not occur at that time in the other run.
    """
    same_time = later is not None and later["t"] == event["t"]
    return event["kind"] not in ENVIRONMENT or later is not None, event["t"], same_time


def _find_counterpart(trace: Trace, event: Event, at: int) -> Event | None:
    """Find the event in ``trace`` that has the same trigger as ``event`` from the other trace.

    The search starts at event id ``at``.
    """
    wanted = _event_key(event)
    return next((e for e in iter_events_from(trace.events, at) if _event_key(e) == wanted), None)


def _find_event_for_same_message(trace: Trace, event: Event, at: int) -> Event | None:
    """Find the delivery or network event in ``trace`` for the same message as ``event``."""
    if event["kind"] != "message" and event["kind"] not in WIRE:
        return None
    wanted = _event_key(event)[1:]
    on_wire = (
        e for e in iter_events_from(trace.events, at) if e["kind"] == "message" or e["kind"] in WIRE
    )
    return next((e for e in on_wire if _event_key(e)[1:] == wanted), None)


def _explain_different_outcome(
    event: Event, later: Event | None, names: tuple[str, str], trace: Trace, wire: Event | None
) -> str:
    """Describe an event of ``trace`` and what happened instead in the other trace."""
    here, there = names
    if later is not None:
        return _explain_timing(trace, event, later, names)
    happened = f"{_describe_event(event)} is at {_format_time(event)} in {here}"
    if wire is not None:
        reason = f" ({wire['reason']})" if "reason" in wire else ""
        became = "arrives" if wire["kind"] == "message" else f"has a {wire['kind']} event{reason}"
        return f"{happened}; in {there} the message {became} at {_format_time(wire)}"
    if event["kind"] in ENVIRONMENT:
        return f"{happened} and does not occur in {there}: an extra fault ({event['text']})"
    return f"{happened} and does not occur in {there}"
