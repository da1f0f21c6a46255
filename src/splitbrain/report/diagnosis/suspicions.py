"""Explains a false suspicion: the gap between heartbeats, the timeout, and what caused the gap.

Suppose that each heartbeat of n2 makes n1 set a timer of 100 ms. The last one arrives at 0.1 s, n2
pauses at 0.12 s, and at 0.2 s the timer makes n1 suspect n2. We go back from that step to the one
that set the timer, which gives the timeout and the start of the gap. We then look at what n2 has
sent to n1 since, and if there is nothing, for a crash, a pause or a slowdown::

    n1 had heard nothing from n2 for 100ms, and its timeout was 100ms; n2 sent it nothing more
    before the suspicion, and n2 was paused from 0.120s

If messages of third nodes renew the timer too, the gap is *relayed*, and runs from the last of any
of them. A monitor that polls has no such timer, so we give no timeout, and measure from the peer's
last message. We give no cause at all where silence proves nothing: if nodes exchange probes and
replies, if the timer ran fast, or if news of the peer may have come by another way.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice, zip_longest

from splitbrain._runtime.text import pluralize
from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.diagnosis.silence import Finding, Past, Sent, is_slowed, mentions
from splitbrain.report.number_format import duration, format_timestamp
from splitbrain.sim.faults.records import FaultRecord
from splitbrain.sim.trace.validate import Event

SAMPLED_MESSAGES = 20
_UNEXPLAINED = Finding(reason="", text="")


def explain_suspicion(
    past: Past, step: Event, peer: str, faults: Sequence[FaultRecord], end_us: int
) -> Cause | None:
    """Explain why a timer made a node suspect a live peer. The run ends at ``end_us``."""
    if step["kind"] != "timer" or step["cause"] is None:
        return None
    node = step["node"]
    armed = past.events[step["cause"]]  # the step that set the timer
    events_about_peer = _events_naming(past, node, peer)

    # A timer that polls all peers, or one that probes, does not show the timeout of a heartbeat.
    timeout_us = None
    if armed["kind"] in ("message", "start") and mentions(step["value"], peer):
        timeout_us = timer_length_us(armed, step)
    # `heard` becomes the event at which the gap began: the last sign of life, or the node's start.
    if timeout_us is None:
        heard = _last_direct_heartbeat(past, step, peer)
        if heard is None:
            return None
    else:
        heard = armed
        # News is whatever renews the timer. The message need not name the peer.
        news = [event for event in events_about_peer if _renews_timer(event, step)]
        if any(event["src"] != peer for event in news):
            return _explain_relayed_gap(past, faults, step, peer, timeout_us, news, end_us)

    finding = _explain_gap(past, faults, step, heard, peer)
    if finding.reason == "received":
        gap_us = step["t"] - heard["t"]
        text = f"{node} had accepted no heartbeat from {peer} for {duration(gap_us)}"
        return _false_suspicion(node, peer, text, finding, gap_us, timeout_us)

    later = [event for event in events_about_peer if event["id"] > step["id"]]
    next_heard_us = next((event["t"] for event in later if _is_message_from(event, peer)), end_us)
    gap_us = next_heard_us - heard["t"]
    if gap_us < (timeout_us or 0):  # the timer ran fast, and the peer was in time
        return None
    if any(event["t"] < next_heard_us and _trusts_again(event, peer) for event in later):
        return None  # news has come by another way, so the direct link explains nothing
    # The rest of the gap came after the suspicion, and so cannot have caused it.
    text = f"{node} had heard nothing from {peer} for {duration(step['t'] - heard['t'])}"
    return _false_suspicion(node, peer, text, finding, gap_us, timeout_us)


def _events_naming(past: Past, node: str, peer: str) -> list[Event]:
    """Return a node's events that name its peer, including those after the end of ``past``."""
    event_ids = past.events.containing(peer, len(past.events))
    events = (past.events[event_id] for event_id in event_ids)
    return [event for event in events if event["node"] == node]


def _false_suspicion(
    node: str, peer: str, text: str, finding: Finding, gap_us: int, timeout_us: int | None
) -> Cause:
    if timeout_us is not None:
        text += f", and its timeout was {duration(timeout_us)}"
    if finding.text:
        text += f"; {finding.text}"
    return Cause(
        kind="false-suspicion",
        reason=finding.reason,
        text=text,
        node=node,
        peer=peer,
        event=finding.event,
        gap_us=gap_us,
        timeout_us=timeout_us,
    )


def _explain_relayed_gap(
    past: Past,
    faults: Sequence[FaultRecord],
    step: Event,
    peer: str,
    timeout_us: int,
    news: Sequence[Event],
    end_us: int,
) -> Cause | None:
    """Measure the gap between the messages, from any node, that renewed the timer of ``step``."""
    node = step["node"]
    heard = past.events[step["cause"]]
    # In SWIM, the message that sets the timer reports a suspicion, and is no sign of life.
    if not _exchanges_only_heartbeats(past, node, heard.get("src", peer)):
        return None
    next_news_us = next((event["t"] for event in news if event["id"] > step["id"]), end_us)
    gap_us = next_news_us - heard["t"]
    if gap_us < timeout_us:  # the timer ran fast
        return None
    text = f"{node} had accepted no news of {peer} for {duration(step['t'] - heard['t'])}"
    if "src" in heard:
        text += f" (the last came from {heard['src']})"
    finding = (
        _find_ignored_message(past, step, heard, peer)
        or _find_stall(past, faults, peer, heard["t"])
        or _find_stall(past, faults, node, heard["t"])
        or _UNEXPLAINED
    )
    return _false_suspicion(node, peer, text, finding, gap_us, timeout_us)


def _last_direct_heartbeat(past: Past, step: Event, peer: str) -> Event | None:
    """Return a polling node's last message from its peer, or its start, if no news can be later."""
    node = step["node"]
    # After a clock fault, the node may have measured a longer silence than there was.
    if not _exchanges_only_heartbeats(past, node, peer) or past.last_of(node, "clock"):
        return None
    has_heard_others = False
    for event in past.backwards(node):
        if event["node"] != node or event["id"] >= step["id"]:
            continue
        if event["kind"] == "start" or _is_message_from(event, peer):
            # Any message of a third node may relay what the peer has told others since.
            first = 0 if event["kind"] == "start" else event["cause"] + 1
            may_be_relayed = has_heard_others and _has_reached_others(past, peer, node, first)
            return None if may_be_relayed else event
        if event["kind"] == "message":
            has_heard_others = True
    return None


def _has_reached_others(past: Past, peer: str, node: str, first: int) -> bool:
    """Return whether a node other than ``node`` got what the peer sent from the id ``first`` on."""
    return any(sent.dst != node and sent.has_arrived for sent in past.sent_by(peer, first))


def _is_message_from(event: Event, peer: str) -> bool:
    return bool(event["kind"] == "message" and event.get("src") == peer)


def _renews_timer(event: Event, fired: Event) -> bool:
    """Return whether an event is a message that set the timer which fired in another step."""
    if event["kind"] != "message":
        return False
    return any(effect.get("set") == fired["value"] for effect in event.get("effects", ()))


def _trusts_again(step: Event, peer: str) -> bool:
    if step["kind"] == "start":  # a restart forgets a suspicion without any news
        return False
    for effect in step.get("effects", ()):
        match effect.get("observe"):
            case {"$": "Trust", "peer": trusted} if trusted == peer:
                return True
    return False


def _exchanges_only_heartbeats(past: Past, node: str, peer: str) -> bool:
    """Return whether the recent messages between two nodes are all of one class.

    Several classes suggest probes and replies. Silence between probes is normal and proves nothing.
    """
    to_peer = islice(past.between(node, peer), SAMPLED_MESSAGES)
    from_peer = islice(past.between(peer, node), SAMPLED_MESSAGES)
    classes = {message.name for message in (*to_peer, *from_peer)}
    return len(classes) == 1


def timer_length_us(armed: Event, fired: Event) -> int | None:
    """Return the duration for which one step set the timer that fired in another."""
    for effect in reversed(armed.get("effects", ())):
        length_us = effect.get("after")
        if effect.get("set") == fired["value"] and type(length_us) is int:
            return length_us
    return None


def _explain_gap(
    past: Past, faults: Sequence[FaultRecord], step: Event, heard: Event, peer: str
) -> Finding:
    """Say what became of the peer's messages that followed the last one that was heard."""
    if ignored := _find_ignored_message(past, step, heard, peer):
        return ignored
    fates = [message.describe() for message in _sent_during_gap(past, step, heard, peer)]
    if any(fate.reason == "received" for fate in fates):
        # A later message overtook `heard`, so the order of sending does not explain the gap.
        return _UNEXPLAINED
    if not fates:
        text = f"{peer} sent it nothing more before the suspicion"
        if stall := _find_stall(past, faults, peer, heard["t"]):
            return stall._replace(text=f"{text}, and {stall.text}")
        return Finding("not-sent", text)

    *later, first = fates  # they are listed latest first
    text = f"the next message, {first.text}"
    if alike := sum(fate.reason == first.reason for fate in later):
        text += f", like {pluralize(alike, 'later one')} before the suspicion"
    if first.reason == "in-transit":
        stall = _find_stall(past, faults, step["node"], heard["t"])
        if stall is not None:
            return stall._replace(text=f"{text}, and {stall.text}")
    return first._replace(text=text)


def _sent_during_gap(past: Past, step: Event, heard: Event, peer: str) -> list[Sent]:
    """Return the peer's messages after ``heard``, latest first, with their fates up to ``step``."""
    first = heard["cause"] + 1 if "src" in heard else heard["id"]
    messages = []
    for message in past.between(peer, step["node"], first):
        if message.step["id"] >= step["id"]:
            continue
        # What arrives in the same microsecond as the timer, but after it, is late too.
        if message.fate and message.fate["id"] >= step["id"]:
            message = message._replace(fate=None)
        messages.append(message)
    return messages


def _find_ignored_message(past: Past, step: Event, heard: Event, peer: str) -> Finding | None:
    """Find the peer's last message that arrived during the gap, and was taken for stale."""
    node = step["node"]
    for event in past.backwards(peer, heard["id"] + 1):
        if event["node"] == node and _is_message_from(event, peer) and event["id"] < step["id"]:
            sending_step = past.events[event["cause"]]
            arrival = Sent(sending_step, node, event["value"], fate=event).describe()
            text = f"the last message, {arrival.text} and did not renew the timer"
            return arrival._replace(text=text)
    return None


def _find_stall(
    past: Past, faults: Sequence[FaultRecord], node: str, since_us: int
) -> Finding | None:
    """Find out whether a node was down after ``since_us``, or paused or slow until now.

    A node catches up after a pause, so a pause that ended earlier does not explain the silence.
    """
    if crash := _outage_lasting_past(past, node, "crash", "recover", since_us):
        text = f"{node} was down from {format_timestamp(crash['t'])}"
        for recovery in past.events.of_kinds(("recover",), past.last):
            if recovery["node"] == node and recovery["id"] > crash["id"]:
                text += f" to {format_timestamp(recovery['t'])}"
                break
        return Finding("down", text, crash["id"])
    if pause := _outage_lasting_past(past, node, "pause", "resume", past.until_us - 1):
        text = f"{node} was paused from {format_timestamp(pause['t'])}"
        return Finding("paused", text, pause["id"])
    if is_slowed(faults, node, past.until_us):
        return Finding("slow", f"{node} was slowed down")
    return None


def _outage_lasting_past(
    past: Past, node: str, start_kind: str, end_kind: str, time_us: int
) -> Event | None:
    """Return the start of a node's first outage that ended after a time, or has not ended."""
    kinds = (start_kind, end_kind, "crash")  # a crash ends a pause too
    events = [event for event in past.events.of_kinds(kinds, past.last) if event["node"] == node]
    for event, following in zip_longest(events, events[1:]):
        if event["kind"] == start_kind and (following is None or following["t"] > time_us):
            return event
    return None
