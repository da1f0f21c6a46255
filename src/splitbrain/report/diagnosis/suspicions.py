"""Explains a false suspicion: the gap between heartbeats, the timeout, and what caused the gap."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain, islice

from splitbrain._runtime.text import pluralize
from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.diagnosis.silence import Finding, Past, Sent, is_slowed, mentions
from splitbrain.report.number_format import duration, format_timestamp
from splitbrain.sim.faults.records import FaultRecord
from splitbrain.sim.trace.validate import Event

SAMPLED_MESSAGES = 20


def explain_suspicion(
    past: Past, step: Event, peer: str, faults: Sequence[FaultRecord], end_us: int
) -> Cause | None:
    """Explain why a timer made a node suspect a live peer. The run ends at ``end_us``."""
    if step["kind"] != "timer" or step["cause"] is None:
        return None
    node, armed = step["node"], past.events[step["cause"]]
    mentioning = map(past.events.__getitem__, past.events.containing(peer, len(past.events)))
    own = [one for one in mentioning if one["node"] == node]
    # A timer that polls all peers, or one that probes, does not show the timeout of a heartbeat.
    timeout_us = None
    if armed["kind"] in ("message", "start") and mentions(step["value"], peer):
        timeout_us = timer_length_us(armed, step)
    if timeout_us is None:
        heard = _last_direct_heartbeat(past, step, peer)
        if heard is None:
            return None
    else:
        heard = armed
        # News is whatever renews the timer. The message need not name the peer.
        news = [one for one in own if one["kind"] == "message" and _sets_timer_of(one, step)]
        if any(one["src"] != peer for one in news):
            return _explain_relayed_gap(past, faults, step, peer, timeout_us, news, end_us)
    found = _explain_gap(past, faults, step, heard, peer)
    if found.reason == "received":
        gap_us = step["t"] - heard["t"]
        text = f"{node} had accepted no heartbeat from {peer} for {duration(gap_us)}"
    else:
        later = [one for one in own if one["id"] > step["id"]]
        direct = (one for one in later if (one["kind"], one.get("src")) == ("message", peer))
        closed_us = next((one["t"] for one in direct), end_us)
        gap_us = closed_us - heard["t"]
        if gap_us < (timeout_us or 0):  # the timer ran fast, and the peer was in time
            return None
        if any(one["t"] < closed_us and _trusts_again(one, peer) for one in later):
            return None  # news has come by another way, so the direct link explains nothing
        text = f"{node} heard nothing from {peer} for {duration(gap_us)} in all"
    return _false_suspicion(node, peer, text, found, gap_us, timeout_us)


def _false_suspicion(
    node: str, peer: str, text: str, found: Finding, gap_us: int, timeout_us: int | None
) -> Cause:
    if timeout_us is not None:
        text += f", and its timeout was {duration(timeout_us)}"
    if found.text:
        text += f"; {found.text}"
    return Cause("false-suspicion", found.reason, text, node, peer, found.event, gap_us, timeout_us)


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
    node, heard = step["node"], past.events[step["cause"]]
    # In SWIM, the message that sets the timer reports a suspicion, and is no sign of life.
    if not _exchanges_only_heartbeats(past, node, heard.get("src", peer)):
        return None
    gap_us = next((one["t"] for one in news if one["id"] > step["id"]), end_us) - heard["t"]
    if gap_us < timeout_us:  # the timer ran fast
        return None
    text = f"{node} accepted no news of {peer} for {duration(gap_us)} in all"
    if "src" in heard:
        text += f" (the last came from {heard['src']})"
    found = (
        _find_ignored_message(past, step, heard, peer)
        or _find_stall(past, faults, (peer, node), heard["t"])
        or Finding("", "")
    )
    return _false_suspicion(node, peer, text, found, gap_us, timeout_us)


def _last_direct_heartbeat(past: Past, step: Event, peer: str) -> Event | None:
    """Return a polling node's last message from its peer, or its start, if no news can be later."""
    node = step["node"]
    # After a clock fault, the node may have measured a longer silence than there was.
    if not _exchanges_only_heartbeats(past, node, peer) or past.last_of(node, "clock"):
        return None
    has_heard_others = False
    for one in past.backwards(node):
        if one["node"] != node or one["id"] >= step["id"]:
            continue
        if one["kind"] == "message" and one["src"] != peer:
            has_heard_others = True
        elif one["kind"] in ("message", "start"):
            # Any message of a third node may relay what the peer has told others since.
            first = one["cause"] + 1 if one["kind"] == "message" else 0
            to_others = past.messages(peer, lambda src, dst, _: src == peer and dst != node, first)
            may_be_relayed = has_heard_others and any(sent.has_arrived for sent in to_others)
            return None if may_be_relayed else one
    return None


def _sets_timer_of(step: Event, fired: Event) -> bool:
    return any(one.get("set") == fired["value"] for one in step.get("effects", ()))


def _trusts_again(step: Event, peer: str) -> bool:
    if step["kind"] == "start":  # a restart forgets a suspicion without any news
        return False
    seen = (one.get("observe") for one in step.get("effects", ()))
    return any(
        isinstance(one, dict) and (one.get("$"), one.get("peer")) == ("Trust", peer) for one in seen
    )


def _exchanges_only_heartbeats(past: Past, node: str, peer: str) -> bool:
    """Return whether the recent messages between two nodes are all of one class.

    Several classes suggest probes and replies. Silence between probes is normal and proves nothing.
    """
    both = (islice(past.between(*link), SAMPLED_MESSAGES) for link in ((node, peer), (peer, node)))
    return len({one.name for one in chain(*both)}) == 1


def timer_length_us(armed: Event, fired: Event) -> int | None:
    """Return the duration for which one step set the timer that fired in another."""
    sets = (one for one in reversed(armed.get("effects", ())) if one.get("set") == fired["value"])
    return next((one["after"] for one in sets if type(one.get("after")) is int), None)


def _explain_gap(
    past: Past, faults: Sequence[FaultRecord], step: Event, heard: Event, peer: str
) -> Finding:
    """Say what became of the peer's messages that followed the last one that was heard."""
    node, first = step["node"], heard["cause"] + 1 if "src" in heard else heard["id"]
    if ignored := _find_ignored_message(past, step, heard, peer):
        return ignored
    sent = [*past.between(peer, node, first)]
    # What arrives in the same microsecond as the timer, but after it, is late too.
    sent = [
        one if one.fate and one.fate["id"] < step["id"] else one._replace(fate=None)
        for one in sent
        if one.step["id"] < step["id"]
    ]
    if any(one.describe().reason == "received" for one in sent):
        # A later message overtook `heard`, so the order of sending does not explain the gap.
        return Finding("", "")
    if not sent:
        silent = f"{peer} sent it nothing more before the suspicion"
        if stall := _find_stall(past, faults, (peer,), heard["t"]):
            return stall._replace(text=f"{silent}, and {stall.text}")
        return Finding("not-sent", silent)
    found = sent[-1].describe()
    text = f"the next message, {found.text}"
    if alike := sum(one.describe().reason == found.reason for one in sent[:-1]):
        text += f", like {pluralize(alike, 'later one')} before the suspicion"
    if found.reason == "in-transit" and (stall := _find_stall(past, faults, (node,), heard["t"])):
        return stall._replace(text=f"{text}, and {stall.text}")
    return found._replace(text=text)


def _find_ignored_message(past: Past, step: Event, heard: Event, peer: str) -> Finding | None:
    """Find the peer's last message that arrived during the gap, and was taken for stale."""
    node = step["node"]
    for one in past.backwards(peer, heard["id"] + 1):
        is_arrival = (one["kind"], one["node"], one.get("src")) == ("message", node, peer)
        if is_arrival and one["id"] < step["id"]:
            found = Sent(past.events[one["cause"]], node, one["value"], one).describe()
            text = f"the last message, {found.text} and did not renew the timer"
            return found._replace(text=text)
    return None


def _find_stall(
    past: Past, faults: Sequence[FaultRecord], nodes: Sequence[str], since_us: int
) -> Finding | None:
    """Find the first of ``nodes`` that was down after ``since_us``, or paused or slow until now.

    A node catches up after a pause, so a pause that ended earlier does not explain the silence.
    """
    for node in nodes:
        for reason, start, end, after_us in (
            ("down", "crash", "recover", since_us),
            ("paused", "pause", "resume", past.until_us - 1),
        ):
            events = past.events.of_kinds((start, end, "crash"), past.last)
            own = [one for one in events if one["node"] == node]
            for began, ended in zip(own, [*own[1:], None], strict=False):
                if began["kind"] == start and (ended is None or ended["t"] > after_us):
                    text = f"{node} was {reason} from {format_timestamp(began['t'])}"
                    return Finding(reason, text, began["id"])
        if is_slowed(faults, node, past.until_us):
            return Finding("slow", f"{node} was slowed down")
    return None
