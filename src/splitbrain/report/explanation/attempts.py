"""Follows an operation that got no result, and finds the backlog that kept it waiting."""

from __future__ import annotations

from bisect import bisect_right
from collections import deque
from operator import itemgetter
from statistics import median
from typing import Any, NamedTuple

from splitbrain.report.explanation.facts import own_type, payload
from splitbrain.report.explanation.model import WitnessOperation
from splitbrain.report.explanation.witness import Witness
from splitbrain.report.number_format import duration, format_timestamp
from splitbrain.report.trace_index import LazyEvents
from splitbrain.sim.trace.validate import Event

_MAX_ATTEMPTS = 3
_MAX_FOLLOWED = 5000  # events that are decoded after the last attempt
_SAMPLE = 100  # messages by which a server's normal delay and its share of retries are measured
_BACKLOG_FACTOR = 10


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


def follow_failed_operation(witness: Witness, events: LazyEvents) -> list[int]:
    """Return the attempts of an offending operation without a result, their fate, and its end."""
    failed = next((o for o in witness.operations if o.offending and o.outcome != "ok"), None)
    if failed is None or failed.invoked is None:
        return []
    last = _last_event(witness, events)
    own = (events[n] for n in events.containing(failed.client, last, failed.invoked))
    sends = [
        (event["id"], index, effect["value"])
        for event in own
        if event["node"] == failed.client and event["id"] != failed.completed
        for index, effect in enumerate(event.get("effects", ()))
        if "send" in effect and (payload(effect["value"]) or effect["value"]["kind"] == "syn")
    ]
    if requests := [one for one in sends if own_type(one[2]) == "Request"]:
        # The client may have been busy with earlier operations first.
        command = events[failed.invoked].get("value")
        sends = [one for one in requests if one[2]["command"] == command]
        sends = [one for one in sends if one[2]["sequence"] == sends[-1][2]["sequence"]]
    attempts = [*dict.fromkeys(number for number, _, _ in sends)] or [failed.invoked]
    attempts = attempts[:1] + attempts[1:][1 - _MAX_ATTEMPTS :]
    ending = [last] if failed.completed == last else []
    return [*dict.fromkeys((*attempts, *_fate(attempts[-1], last, events), *ending))]


def deliveries_of(operation: WitnessOperation, events: LazyEvents, last: int) -> list[int]:
    """Return the steps up to the id ``last`` that received the request of a bundled client."""
    if operation.invoked is None:
        return []
    command = events[operation.invoked].get("value")
    if operation.completed is not None:
        last = min(last, operation.completed)
    requests = [
        event
        for event in (
            events[n] for n in events.containing(operation.client, last, operation.invoked)
        )
        if event["kind"] == "message" and event["src"] == operation.client
        if own_type(event["value"]) == "Request" and event["value"]["command"] == command
    ]
    # The client may have been busy with an equal command first.
    sequence = requests[-1]["value"]["sequence"] if requests else None
    return [event["id"] for event in requests if event["value"]["sequence"] == sequence]


def _last_event(witness: Witness, events: LazyEvents) -> int:
    """Return the event that completed the offending operation, unless the violation came first."""
    at_violation = bisect_right(events, witness.time_us, key=itemgetter("t")) - 1
    completed = next((one.completed for one in witness.operations if one.offending), None)
    return at_violation if completed is None else min(completed, at_violation)


def _fate(attempt: int, last: int, events: LazyEvents) -> list[int]:
    """Return where an attempt's message arrived, and where the chain of messages from it ended."""
    reached, chain = {attempt}, list[Event]()
    for event in events[attempt + 1 : min(last, attempt + _MAX_FOLLOWED) + 1]:
        if "src" in event and event["cause"] in reached:
            reached.add(event["id"])
            if payload(event["value"]) or event["kind"] == "drop":
                chain.append(event)
    drops = [event for event in chain if event["kind"] == "drop"]
    return [event["id"] for event in (*chain[:1], *(drops or chain)[-1:])]


def find_backlog(witness: Witness, events: LazyEvents, attempts: list[int]) -> Backlog | None:
    """Return the backlog at a server to which the attempts went, if its steps take time."""
    effects = (effect for number in attempts for effect in events[number].get("effects", ()))
    # An operation that never left its client has waited behind others, which went to any server.
    servers = {effect["send"] for effect in effects if "send" in effect} or {*witness.queueing}
    nodes = [node for node in witness.queueing if node in servers and attempts]
    backlogs = (_backlog_at(node, events, _last_event(witness, events)) for node in nodes)
    # A server that has handled nothing since the first attempt is down or cut off, not overloaded.
    return next((one for one in backlogs if one and one.last["id"] > attempts[0]), None)


def _backlog_at(server: str, events: LazyEvents, last: int) -> Backlog | None:
    normal: list[int] = []
    fastest: dict[str, int] = {}  # by sender, because a distant sender's messages are always slow
    recent: deque[tuple[str, Any]] = deque(maxlen=_SAMPLE)
    first, latest, waited_us, held_up = None, None, 0, set[tuple[int, int]]()
    for event in (events[number] for number in events.containing(server, last)):
        if event["node"] != server or "src" not in event or event["cause"] is None:
            continue
        if event["kind"] != "message":  # the network delayed it, which is not the server's backlog
            held_up.add((event["cause"], event["index"]))
        elif (event["cause"], event["index"]) not in held_up:
            latest, waited_us = event, event["t"] - events[event["cause"]]["t"]
            recent.append((event["src"], str(event["value"])))
            fastest[event["src"]] = min(waited_us, fastest.get(event["src"], waited_us))
            if not normal or waited_us <= _BACKLOG_FACTOR * median(normal):
                first = None
                if len(normal) < _SAMPLE:
                    normal.append(waited_us)
            elif first is None and waited_us > _BACKLOG_FACTOR * fastest[event["src"]]:
                first = event
    # A backlog has lasted for longer than its messages wait. One slow message is not a backlog.
    if first is None or latest is None or latest["t"] - waited_us < events[first["cause"]]["t"] + 1:
        return None
    note = (
        f"{server} has had a backlog since {format_timestamp(first['t'])}. By "
        f"{format_timestamp(latest['t'])} it handled a message {duration(waited_us)} after it was "
        f"sent, instead of {duration(round(median(normal)))}"
    )
    if repeats := len(recent) - len({*recent}):
        note += f". Of its last {len(recent)} messages, {repeats} repeated an earlier one"
    return Backlog(first, latest, note)
