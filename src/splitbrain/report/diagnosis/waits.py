"""Explains why a node still waits for one peer.

The trace does not say which message would be the answer, because a protocol may refer to a request
by any name or number. So each claim here holds for all messages between the two nodes, except
those that name another transaction as their subject.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.diagnosis.silence import Finding, Past, Sent, mentions
from splitbrain.report.number_format import format_timestamp


class Wait(NamedTuple):
    """A node's wait for a peer.

    Attributes:
        text: Who waits for whom, ending with the peer's name.
        since_us: When the transaction or operation began. Earlier messages do not concern it.
        answerable_us: From when on a message of the peer may be the answer. None if the peer has no
            answer yet.
        occasion: What happened at that time, such as ``its decision``.
        tx: The id of the transaction that the wait is about, as JSON data.
        other_txs: The ``repr`` of the ids of the other transactions, likewise.
    """

    node: str
    peer: str
    text: str
    since_us: int
    answerable_us: int | None
    occasion: str
    tx: Any = None
    other_txs: frozenset[str] = frozenset()

    def is_unrelated(self, message: Sent) -> bool:
        """Return whether a message's field ``tx`` is another transaction, and none is this one."""
        value = message.value
        if not isinstance(value, dict) or "tx" not in value:
            return False
        return repr(value["tx"]) in self.other_txs and not mentions(value, self.tx)


def explain_wait(past: Past, wait: Wait) -> Cause | None:
    """Say why the peer has not answered or, if that is not proved, what became of a message."""
    node, peer = wait.node, wait.peer
    first = past.first_at(wait.since_us)
    messages = list(past.messages(node, lambda src, dst, _: {src, dst} == {node, peer}, first))
    exchanged = [message for message in messages if not wait.is_unrelated(message)]
    from_peer = [message for message in exchanged if message.dst == node]
    possible_answers = [
        message
        for message in from_peer
        if wait.answerable_us is not None and message.step["t"] >= wait.answerable_us
    ]
    # If the answer is in transit, or has arrived and was ignored, the peer is not the cause.
    is_in_transit = any(message.fate is None for message in from_peer)
    may_have_answered = is_in_transit or any(answer.has_arrived for answer in possible_answers)
    if outage := past.outage(peer):
        if may_have_answered:
            return None
        return outage.to_cause(node, peer, f"{wait.text}, which")
    if not exchanged:
        return None

    start = f"{wait.text}, which is up;"
    if len(exchanged) < len(messages):
        start += " apart from other transactions,"
    if silence := _find_silence(past, wait, exchanged):
        return silence.to_cause(node, peer, start, is_circumstantial=may_have_answered)
    latest = exchanged[0]
    if possible_answers and latest.has_arrived:
        shown = possible_answers[-1]
        start += f" its first message to {node} after {wait.occasion},"
    else:
        shown = latest
        start += " their last message,"
    return shown.describe().to_cause(node, peer, start, is_circumstantial=True)


def _find_silence(past: Past, wait: Wait, exchanged: Sequence[Sent]) -> Finding | None:
    """Find a node that has stopped sending to the other. ``exchanged`` has the latest first."""
    latest = exchanged[0]
    restart = past.last_of(wait.node, "recover")
    if restart and restart["id"] > latest.step["id"]:
        at = format_timestamp(restart["t"])
        text = f"{wait.node} restarted at {at}, and neither has sent the other anything since"
        return Finding("not-sent", text, restart["id"])
    delivered = [sent for sent in exchanged if sent.dst == wait.peer and sent.has_arrived]
    # A TCP segment without data, such as an ack, asks nothing of the peer's program.
    requests = [sent for sent in delivered if not sent.is_tcp_control]
    if not requests:
        return None
    request = max(requests, key=lambda sent: sent.last_event["id"])
    arrival = request.last_event
    reply = next((sent for sent in exchanged if sent.dst == wait.node), None)
    if reply and reply.step["id"] >= arrival["id"]:
        return None
    since = format_timestamp(reply.step["t"] if reply else wait.since_us)
    text = (
        f"it has sent {wait.node} nothing since {since}, although {request.name} from {wait.node} "
        f"arrived at {format_timestamp(arrival['t'])}"
    )
    return Finding("received", text, arrival["id"])
