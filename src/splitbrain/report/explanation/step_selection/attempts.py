"""Follows an operation that got no result, and finds the backlog that kept it waiting."""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from collections.abc import Iterator
from operator import itemgetter
from statistics import median
from typing import Any, NamedTuple

from splitbrain.report.explanation.events.facts import own_type, payload
from splitbrain.report.explanation.parts import WitnessOperation
from splitbrain.report.explanation.violation.witness import Witness
from splitbrain.report.number_format import duration, format_timestamp
from splitbrain.report.trace_index import LazyEvents
from splitbrain.sim.trace.validate import Event

_MAX_ATTEMPTS = 3
_MAX_FOLLOWED = 5000  # events that are decoded after the last attempt
_SAMPLE = 100  # messages by which a server's normal delay and its share of retries are measured
_BACKLOG_FACTOR = 10  # a delivery is slow if it takes more than this many times the normal delay


class Backlog(NamedTuple):
    """A queue at a server that did not drain before an operation failed.

    Attributes:
        first: The first message that waited long.
        last: The last message that the server handled before the failure.
        note: A sentence with the waiting time and the share of retries.
    """

    first: Event
    last: Event
    note: str


class _Send(NamedTuple):
    """A message, and the step that sent it."""

    step_id: int
    message: Any


def follow_failed_operation(witness: Witness, events: LazyEvents) -> list[int]:
    """Return the attempts of an offending operation without a result, their fate, and its end."""
    failed = next((op for op in witness.operations if op.offending and op.outcome != "ok"), None)
    if failed is None or failed.invoked is None:
        return []
    last = _last_event(witness, events)
    sends = _sends_of_client(failed, events, failed.invoked, last)
    if requests := [send for send in sends if own_type(send.message) == "Request"]:
        # The client may have been busy with earlier operations first.
        command = events[failed.invoked].get("value")
        sends = [send for send in requests if send.message["command"] == command]
        if sends:
            sequence = sends[-1].message["sequence"]
            sends = [send for send in sends if send.message["sequence"] == sequence]

    attempts = list(dict.fromkeys(send.step_id for send in sends)) or [failed.invoked]
    if len(attempts) > _MAX_ATTEMPTS:  # keep the first, and the last ones
        attempts = [attempts[0], *attempts[-(_MAX_ATTEMPTS - 1) :]]
    event_ids = [*attempts, *_fate(attempts[-1], last, events)]
    if failed.completed == last:
        event_ids.append(last)
    return list(dict.fromkeys(event_ids))


def _sends_of_client(
    operation: WitnessOperation, events: LazyEvents, first: int, last: int
) -> list[_Send]:
    """Return what an operation's client sent, without the segments that maintain a connection."""
    sends = []
    for event_id in events.containing(operation.client, last, first):
        event = events[event_id]
        if event["node"] != operation.client or event_id == operation.completed:
            continue
        messages = (effect["value"] for effect in event.get("effects", ()) if "send" in effect)
        for message in messages:
            if payload(message) or message["kind"] == "syn":
                sends.append(_Send(event_id, message))
    return sends


def deliveries_of(operation: WitnessOperation, events: LazyEvents, last: int) -> list[int]:
    """Return the steps up to the id ``last`` that received the request of a bundled client."""
    if operation.invoked is None:
        return []
    command = events[operation.invoked].get("value")
    if operation.completed is not None:
        last = min(last, operation.completed)
    deliveries = []
    for event_id in events.containing(operation.client, last, operation.invoked):
        event = events[event_id]
        if event["kind"] != "message" or event["src"] != operation.client:
            continue
        if own_type(event["value"]) == "Request" and event["value"]["command"] == command:
            deliveries.append(event)
    if not deliveries:
        return []
    # The client may have been busy with an equal command first.
    sequence = deliveries[-1]["value"]["sequence"]
    return [event["id"] for event in deliveries if event["value"]["sequence"] == sequence]


def _last_event(witness: Witness, events: LazyEvents) -> int:
    """Return the event that completed the offending operation, unless the violation came first."""
    at_violation = bisect_right(events, witness.time_us, key=itemgetter("t")) - 1
    completed = next((op.completed for op in witness.operations if op.offending), None)
    return at_violation if completed is None else min(completed, at_violation)


def _fate(attempt: int, last: int, events: LazyEvents) -> list[int]:
    """Return where an attempt's message arrived, and where the chain of messages from it ended."""
    reached = {attempt}
    chain: list[Event] = []
    last_followed = min(last, attempt + _MAX_FOLLOWED)
    for event in events[attempt + 1 : last_followed + 1]:
        if "src" in event and event["cause"] in reached:
            reached.add(event["id"])
            if payload(event["value"]) or event["kind"] == "drop":
                chain.append(event)
    if not chain:
        return []
    drops = [event for event in chain if event["kind"] == "drop"]
    ending = drops[-1] if drops else chain[-1]
    return [chain[0]["id"], ending["id"]]


def find_backlog(witness: Witness, events: LazyEvents, attempts: list[int]) -> Backlog | None:
    """Return the backlog at a server to which the attempts went, if its steps take time."""
    if not attempts:
        return None
    effects = (effect for event_id in attempts for effect in events[event_id].get("effects", ()))
    receivers = {effect["send"] for effect in effects if "send" in effect}
    for server in witness.queueing:
        # An operation that never left its client has waited behind others, which went anywhere.
        if receivers and server not in receivers:
            continue
        backlog = _backlog_at(server, events, _last_event(witness, events))
        # A server that has handled nothing since the first attempt is down or cut off instead.
        if backlog and backlog.last["id"] > attempts[0]:
            return backlog
    return None


def _backlog_at(server: str, events: LazyEvents, last: int) -> Backlog | None:
    normal_waits_us: list[int] = []
    fastest_us: dict[str, int] = {}  # by sender, because a distant one's messages are always slow
    recent: deque[Event] = deque(maxlen=_SAMPLE)
    first_slow = None  # the first of the slow deliveries since the last normal one
    for delivery in _undelayed_deliveries(server, events, last):
        recent.append(delivery)
        sender = delivery["src"]
        waited_us = delivery["t"] - _sent_us(delivery, events)
        fastest_us[sender] = min(waited_us, fastest_us.get(sender, waited_us))
        is_normal = not normal_waits_us or waited_us <= _BACKLOG_FACTOR * median(normal_waits_us)
        if is_normal:
            first_slow = None
            if len(normal_waits_us) < _SAMPLE:
                normal_waits_us.append(waited_us)
        elif first_slow is None and waited_us > _BACKLOG_FACTOR * fastest_us[sender]:
            first_slow = delivery
    if first_slow is None:
        return None
    latest = recent[-1]
    # A backlog has lasted for longer than its messages wait. One slow message is not a backlog.
    if _sent_us(latest, events) <= _sent_us(first_slow, events):
        return None

    waited_us = latest["t"] - _sent_us(latest, events)
    note = (
        f"{server} has had a backlog since {format_timestamp(first_slow['t'])}. By "
        f"{format_timestamp(latest['t'])} it handled a message {duration(waited_us)} after it was "
        f"sent, instead of {duration(round(median(normal_waits_us)))}"
    )
    distinct = {(delivery["src"], str(delivery["value"])) for delivery in recent}
    if repeats := len(recent) - len(distinct):
        note += f". Of its last {len(recent)} messages, {repeats} repeated an earlier one"
    return Backlog(first_slow, latest, note)


def _undelayed_deliveries(server: str, events: LazyEvents, last: int) -> Iterator[Event]:
    """Yield a server's deliveries, except those that a fault held up, which is no backlog."""
    held_up: set[tuple[int, int]] = set()
    for event_id in events.containing(server, last):
        event = events[event_id]
        if event["node"] != server or "src" not in event or event["cause"] is None:
            continue
        message_id = (event["cause"], event["index"])
        if event["kind"] != "message":  # an event on the wire, such as a delay or a hold
            held_up.add(message_id)
        elif message_id not in held_up:
            yield event


def _sent_us(delivery: Event, events: LazyEvents) -> int:
    sent_us: int = events[delivery["cause"]]["t"]
    return sent_us
