"""Explains which input made two runs diverge.

An input is anything that earlier events do not determine: a message's latency or loss, a random
timer delay, the fault plan, or the protocol's code.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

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
    event_a = next(iter_events_from(a.events, at), None)
    event_b = next(iter_events_from(b.events, at), None)
    if event_a is None or event_b is None:
        return _explain_early_end(event_a, event_b)
    if _event_key(event_a) == _event_key(event_b):
        return _explain_same_trigger(a, b, event_a, event_b, fields)
    return _explain_different_triggers(a, b, event_a, event_b, at)


def _explain_early_end(event_a: Event | None, event_b: Event | None) -> str:
    if event_a is None:
        ended, continued, event = "a", "b", event_b
    else:
        ended, continued, event = "b", "a", event_a
    assert event is not None
    following = f"{_describe_event(event)} at {_format_time(event)}"
    return f"{ended} ends here, {continued} continues with {following}"


def _event_key(event: Event) -> tuple[Any, ...]:
    """Return a key for recognizing the same event in two traces.

    The key describes what triggered the event and ignores its time.
    """
    kind = event["kind"]
    node = event["node"]
    cause = event["cause"]
    if kind in ENVIRONMENT:
        return kind, event["text"]  # an extra fault in the plan shifts the numbers of the others
    if _concerns_message(event):
        return kind, *_message_key(event)
    if kind == "timer":
        return kind, node, cause, _encode(event["value"])
    if kind == "operation":
        return kind, node, event["operation"]
    return kind, node, cause


def _describe_event(event: Event) -> str:
    """Describe an event as a noun phrase."""
    kind = event["kind"]
    node = event["node"]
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
    a: Trace, b: Trace, event_a: Event, event_b: Event, fields: Sequence[str]
) -> str:
    what = _describe_event(event_a)
    if event_a["t"] != event_b["t"]:
        return _explain_timing(a, event_a, event_b, ("a", "b"))
    if event_a["kind"] not in STEPS:
        return f"{what} differs in {', '.join(fields)}"
    if any(name.partition(".")[0] == "value" for name in fields):
        return f"{what} carries a different value: it was corrupted or generated differently"
    if all(name.endswith(".after") for name in fields):
        return f"at {what} a different timer delay was drawn"
    if a.header.get("code") != b.header.get("code"):
        return f"the code differs, and it handles {what} differently"
    return f"the process handled {what} differently: a random choice, clock or parameter differs"


def _explain_timing(trace: Trace, event: Event, counterpart: Event, names: tuple[str, str]) -> str:
    """Describe an event of ``trace`` that occurs in the other trace at a different time."""
    here, there = names
    what = _describe_event(event)
    cause = event["cause"]
    if cause is None:
        return (
            f"{what} is at {_format_time(event)} in {here} "
            f"and at {_format_time(counterpart)} in {there}"
        )
    cause_us = trace.events[cause]["t"]
    delay_here = format_duration(event["t"] - cause_us)
    delay_there = format_duration(counterpart["t"] - cause_us)
    return (
        f"{what} came {delay_here} after its cause #{cause} in {here} and {delay_there} in {there}"
    )


# -- different triggers -----------------------------------------------------------------------


def _explain_different_triggers(a: Trace, b: Trace, event_a: Event, event_b: Event, at: int) -> str:
    """Explain a divergence at which the two traces have unrelated events.

    The explanation names a fault that only one run has, if there is one, and otherwise the earlier
    of the two events.
    """
    counterpart_in_b = _find_counterpart(b, event_a, at)
    counterpart_in_a = _find_counterpart(a, event_b, at)
    rank_a = _explanation_rank(event_a, counterpart_in_b)
    rank_b = _explanation_rank(event_b, counterpart_in_a)
    if rank_a.has_same_time_in_both and rank_b.has_same_time_in_both:
        return (
            f"{_describe_event(event_a)} and {_describe_event(event_b)}, "
            f"both at {_format_time(event_a)}, occur in a different order"
        )
    if rank_a <= rank_b:
        wire = _find_event_for_same_message(b, event_a, at)
        return _explain_different_outcome(event_a, counterpart_in_b, ("a", "b"), a, wire)
    wire = _find_event_for_same_message(a, event_b, at)
    return _explain_different_outcome(event_b, counterpart_in_a, ("b", "a"), b, wire)


class _Rank(NamedTuple):
    """A sort key for choosing which of two diverging events best explains the divergence.

    A fault that occurs in only one run sorts first. Other events sort by time. On a tie, an event
    sorts first if it does not occur at that time in the other run.
    """

    is_no_extra_fault: bool
    at_us: int
    has_same_time_in_both: bool


def _explanation_rank(event: Event, counterpart: Event | None) -> _Rank:
    is_extra_fault = event["kind"] in ENVIRONMENT and counterpart is None
    has_same_time = counterpart is not None and counterpart["t"] == event["t"]
    return _Rank(not is_extra_fault, event["t"], has_same_time)


def _find_counterpart(trace: Trace, event: Event, at: int) -> Event | None:
    """Find the event in ``trace`` that has the same trigger as ``event`` from the other trace.

    The search starts at event id ``at``.
    """
    wanted = _event_key(event)
    for candidate in iter_events_from(trace.events, at):
        if _event_key(candidate) == wanted:
            return candidate
    return None


def _find_event_for_same_message(trace: Trace, event: Event, at: int) -> Event | None:
    """Find the delivery or network event in ``trace`` for the same message as ``event``."""
    if not _concerns_message(event):
        return None
    wanted = _message_key(event)
    for candidate in iter_events_from(trace.events, at):
        if _concerns_message(candidate) and _message_key(candidate) == wanted:
            return candidate
    return None


def _concerns_message(event: Event) -> bool:
    return event["kind"] == "message" or event["kind"] in WIRE


def _message_key(event: Event) -> tuple[Any, ...]:
    """Return a key for recognizing the same message in two traces, whatever became of it."""
    return event["node"], event["src"], event["cause"], event["index"]


def _explain_different_outcome(
    event: Event,
    counterpart: Event | None,
    names: tuple[str, str],
    trace: Trace,
    wire: Event | None,
) -> str:
    """Describe an event of ``trace`` and what happened instead in the other trace."""
    here, there = names
    if counterpart is not None:
        return _explain_timing(trace, event, counterpart, names)
    happened = f"{_describe_event(event)} is at {_format_time(event)} in {here}"
    if wire is not None:
        reason = f" ({wire['reason']})" if "reason" in wire else ""
        became = "arrives" if wire["kind"] == "message" else f"has a {wire['kind']} event{reason}"
        return f"{happened}; in {there} the message {became} at {_format_time(wire)}"
    if event["kind"] in ENVIRONMENT:
        return f"{happened} and does not occur in {there}: an extra fault ({event['text']})"
    return f"{happened} and does not occur in {there}"
