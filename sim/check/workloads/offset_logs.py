"""Check Kafka-style logs. The anomalies are named as in ``jepsen.tests.kafka``.

``send`` has a key and a message, and returns an offset. ``poll`` takes an offset per key and
returns (offset, message) pairs per key. Offsets may be sparse and arbitrarily large.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import Any

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable.strict_booleans import to_strict_booleans
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.workloads.reporting import (
    Finding,
    build_finding,
    define_anomaly,
    end_time_or_start,
)
from splitbrain.sim.history.operations import Operation

_SENDS = Obligation("acknowledged-sends", "sends", if_none="no send succeeded")
_FINAL_POLLS = Obligation("final-polls")
UNEXPECTED_MESSAGE = define_anomaly(
    "unexpected message", "polls return only messages that were sent"
)
_ABORTED_READ = define_anomaly("aborted read", "no poll returns a message whose send failed")
_INCONSISTENT = define_anomaly("inconsistent offsets", "an offset holds one message")
_DUPLICATE = define_anomaly("duplicate", "a message has one offset")
_SEND_ORDER = define_anomaly("nonmonotonic send", "a client's sends get increasing offsets")
POLL_ORDER = define_anomaly("nonmonotonic poll", "a poll returns increasing offsets")
POLL_SKIP = define_anomaly("poll skip", "a poll skips no message")
_UNSEEN = define_anomaly("unseen", "every acknowledged message is polled in the end", liveness=True)
OBLIGATIONS = (
    _SENDS,
    _FINAL_POLLS,
    UNEXPECTED_MESSAGE,
    _ABORTED_READ,
    _INCONSISTENT,
    _DUPLICATE,
    _SEND_ORDER,
    POLL_ORDER,
    POLL_SKIP,
    _UNSEEN,
)
_Logs = dict[str, dict[int, tuple[Any, Operation]]]
"""The message at each offset of each key, and the first operation that showed it there."""


def check_offset_logs(
    operations: Sequence[Operation], final_from: int, servers: Mapping[str, str] | None = None
) -> Result:
    """Check sends and polls. Polls that begin at or after ``final_from`` must not be stale.

    ``servers`` has the node that each client calls.
    """
    evidence = Evidence(_SENDS)
    attempts = {(o.key, o.value): o for o in operations if o.op == "send"}
    if len(attempts) < sum(o.op == "send" for o in operations):
        why = "a message was sent to the same key twice; messages must be unique"
        return evidence.undecided(_DUPLICATE, why)
    done = sorted((o for o in operations if o.kind == "ok"), key=end_time_or_start)
    sends = [o for o in done if o.op == "send"]
    polls = [o for o in done if o.op == "poll"]
    polled = frozenset(
        (key, offset) for poll in polls for key, offset, _ in _sent_or_polled_entries(poll)
    )
    unseen = [send for send in sends if (send.key, send.result) not in polled]
    logs: _Logs = {}
    evidence.count(_SENDS, len(sends))
    # These generators run in order, so the first has filled `logs` before the third reads it.
    findings = chain(
        _record_and_yield_conflicts(logs, done, attempts),
        _check_send_order(sends),
        _check_poll_order(polls, logs),
        _find_lost_sends(unseen, [poll for poll in polls if poll.start >= final_from]),
    )
    if (first_finding := next(findings, None)) is not None:
        return first_finding.record(evidence)
    final = [o for o in operations if o.op == "poll" and o.start >= final_from]
    if silent := _nodes_with_failed_polls(final, servers or {}):
        evidence.undecided(_FINAL_POLLS, f"a final poll of {', '.join(silent)} did not succeed")
    if unseen:
        why = f"{len(unseen):,} acknowledged messages were not polled before the end"
        evidence.undecided(_UNSEEN, why)
    summary = f"all {len(sends):,} messages were polled in order"
    return evidence.verdict(summary, {"polls": len(polls)})


def _nodes_with_failed_polls(final: Sequence[Operation], servers: Mapping[str, str]) -> list[str]:
    """Return the nodes that answered no poll, or not the last completed one of some key.

    A poll that the end of the run cut short is no failure, because logs can be too long to read.
    """
    answered: dict[str, dict[str, bool]] = {}  # node → key → whether its last poll succeeded
    for poll in final:
        server = servers.get(poll.client, poll.client)
        keys = answered.setdefault(server, {})
        if poll.end is not None:
            keys.update(dict.fromkeys(poll.value, poll.kind == "ok"))
    return sorted(node for node, keys in answered.items() if not keys or not all(keys.values()))


def _sent_or_polled_entries(o: Operation) -> Iterator[tuple[str, int, Any]]:
    if o.op == "send":
        yield o.key, o.result, o.value
    elif o.op == "poll":
        for key, pairs in o.result.items():
            for offset, message in pairs or ():
                yield key, offset, to_strict_booleans(message)


def _record_and_yield_conflicts(
    logs: _Logs, done: Sequence[Operation], attempts: dict[tuple[str, Any], Operation]
) -> Iterator[Finding]:
    """Record every entry in ``logs``, and yield the entries that contradict earlier ones."""
    offsets: dict[tuple[str, Any], tuple[int, Operation]] = {}
    for o in done:
        for key, offset, message in _sent_or_polled_entries(o):
            send = attempts.get((key, message))
            if send is None or send.start > end_time_or_start(o):
                why = f"{message!r} was not sent to key {key}"
                yield build_finding(UNEXPECTED_MESSAGE, why, o).about(message, key=key)
            elif send.kind == "fail":
                why = f"the send of {message} to key {key} failed"
                yield build_finding(_ABORTED_READ, why, send, o).about(message, key=key)
            log = logs.setdefault(key, {})
            first_message, first = log.setdefault(offset, (message, o))
            if first_message != message:
                why = f"offset {offset} of key {key} holds both {first_message} and {message}"
                finding = build_finding(_INCONSISTENT, why, first, o)
                roles = f"{first_message} at offset {offset}", f"{message} at offset {offset}"
                yield finding.about(first_message, message, key=key, roles=roles)
            first_offset, first = offsets.setdefault((key, message), (offset, o))
            if first_offset != offset:
                why = f"message {message} of key {key} has the offsets {first_offset} and {offset}"
                roles = f"{message} at offset {first_offset}", f"{message} at offset {offset}"
                yield build_finding(_DUPLICATE, why, first, o).about(message, key=key, roles=roles)


def _check_send_order(sends: Sequence[Operation]) -> Iterator[Finding]:
    latest: dict[tuple[str, str], Operation] = {}
    for send in sends:
        before = latest.get((send.client, send.key))
        if before and end_time_or_start(before) <= send.start and send.result < before.result:
            why = f"{send.client} got offset {send.result} of key {send.key} after {before.result}"
            yield build_finding(_SEND_ORDER, why, before, send).about(before.value, send.value)
        latest[send.client, send.key] = send


def _check_poll_order(polls: Sequence[Operation], logs: _Logs) -> Iterator[Finding]:
    ordered = {key: sorted(log) for key, log in logs.items()}
    for poll in polls:
        positions = dict(poll.value)  # by key, the least offset that may come next
        for key, offset, _ in _sent_or_polled_entries(poll):
            position = positions.get(key, offset)
            if offset < position:
                why = f"a poll of key {key} returned offset {offset}; expected at least {position}"
                yield build_finding(POLL_ORDER, why, poll).about(key=key)
            else:
                expected = ordered[key][bisect_left(ordered[key], position)]
                if expected < offset:
                    why = f"a poll of key {key} returned offset {offset} but not {expected}"
                    message, shown_by = logs[key][expected]
                    roles = f"{message} at offset {expected}", f"skips offset {expected}"
                    finding = build_finding(POLL_SKIP, why, shown_by, poll)
                    yield finding.about(message, key=key, roles=roles)
            positions[key] = offset + 1


def _find_lost_sends(unseen: Sequence[Operation], final: Sequence[Operation]) -> Iterator[Finding]:
    # A server may limit the size of a reply, so only an empty one shows that it has nothing more.
    empty = {key: poll for poll in final if not any(poll.result.values()) for key in poll.value}
    for send in unseen:
        poll = empty.get(send.key)
        if poll and poll.value[send.key] <= send.result:
            why = f"no poll returned offset {send.result} of key {send.key}, not even a final one"
            yield build_finding(_UNSEEN, why, send, poll).about_lost(send.value)
