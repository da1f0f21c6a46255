"""Explains why a node still waits for one peer.

The trace does not say which message would be the answer, because a protocol may refer to a request
by any name or number. So each claim here holds for all messages between the two nodes.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.diagnosis.silence import Finding, Past, Sent
from splitbrain.report.number_format import format_timestamp


class Wait(NamedTuple):
    """A node's wait for a peer.

    Attributes:
        text: Who waits for whom, ending with the peer's name.
        since_us: When the transaction or operation began. Earlier messages do not concern it.
        answerable_us: From when on a message of the peer may be the answer. None if the peer has no
            answer yet.
        occasion: What happened at that time, such as ``its decision``.
    """

    node: str
    peer: str
    text: str
    since_us: int
    answerable_us: int | None
    occasion: str


def explain_wait(past: Past, wait: Wait) -> Cause | None:
    """Say why the peer has not answered or, if that is not proved, what became of a message."""
    node, peer, first = wait.node, wait.peer, past.first_at(wait.since_us)
    messages = [*past.messages(node, lambda src, dst, _: {src, dst} == {node, peer}, first)]
    from_peer = [one for one in messages if one.dst == node]
    possible_answers = [
        one
        for one in from_peer
        if wait.answerable_us is not None and one.step["t"] >= wait.answerable_us
    ]
    # If the answer is in transit, or has arrived and was ignored, the peer is not the cause.
    is_in_transit = any(one.fate is None for one in from_peer)
    may_have_answered = is_in_transit or any(one.has_arrived for one in possible_answers)
    if outage := past.outage(peer):
        if may_have_answered:
            return None
        return outage.to_cause(node, peer, f"{wait.text}, which")
    if not messages:
        return None
    if silence := _find_silence(past, wait, messages):
        start = f"{wait.text}, which is up;"
        return silence.to_cause(node, peer, start, is_circumstantial=may_have_answered)
    if possible_answers and messages[0].has_arrived:
        shown, which = possible_answers[-1], f"its first message to {node} after {wait.occasion}"
    else:
        shown, which = messages[0], "their last message"
    start = f"{wait.text}, which is up; {which},"
    return shown.describe().to_cause(node, peer, start, is_circumstantial=True)


def _find_silence(past: Past, wait: Wait, messages: Sequence[Sent]) -> Finding | None:
    """Find a node that has stopped sending to the other. ``messages`` has the latest first."""
    restart = past.last_of(wait.node, "recover")
    if restart and restart["id"] > messages[0].step["id"]:
        at = format_timestamp(restart["t"])
        text = f"{wait.node} restarted at {at}, and neither has sent the other anything since"
        return Finding("not-sent", text, restart["id"])
    # A TCP segment without data, such as an ack, asks nothing of the peer's program.
    requests = [one for one in messages if one.dst == wait.peer and not one.is_tcp_control]
    arrivals = [one for one in requests if one.has_arrived]
    if not arrivals:
        return None
    request = max(arrivals, key=lambda one: one.last_event["id"])
    arrival = request.last_event
    reply = next((one for one in messages if one.dst == wait.node), None)
    if reply and reply.step["id"] >= arrival["id"]:
        return None
    since = format_timestamp(reply.step["t"] if reply else wait.since_us)
    text = (
        f"it has sent {wait.node} nothing since {since}, although {request.name} from {wait.node} "
        f"arrived at {format_timestamp(arrival['t'])}"
    )
    return Finding("received", text, arrival["id"])
