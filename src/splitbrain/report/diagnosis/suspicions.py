"""Explains a false suspicion: the gap between heartbeats, the timeout, and what caused the gap."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain, islice

from splitbrain._runtime.text import pluralize
from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.diagnosis.silence import Finding, Past, Sent, is_slowed, mentions
from splitbrain.report.number_format import duration, format_timestamp
from splitbrain.sim.faults.usage import Usage
from splitbrain.sim.trace.validate import Event

_SAMPLED_MESSAGES = 20


def explain_suspicion(
    past: Past, step: Event, peer: str, usage: Sequence[Usage], end_us: int
) -> Cause | None:
    """Explain why a timer made a node suspect a live peer. The run ends at ``end_us``."""
    if step["kind"] != "timer" or step["cause"] is None:
        return None
    node, armed, timeout_us = step["node"], past.events[step["cause"]], None
    # A timer that polls all peers, or one that probes, does not show the timeout of a heartbeat.
    if armed["kind"] in ("message", "start") and mentions(step["value"], peer):
        timeout_us = timer_length_us(armed, step)
    heard = armed
    if timeout_us is None:
        is_direct = _exchanges_only_heartbeats(past, node, peer) and not is_relayed(
            past, node, peer
        )
        # After a clock fault, the node may have measured a longer silence than there was.
        if not is_direct or past.last_of(node, "clock"):
            return None
        own = (
            one for one in past.backwards(node) if one["node"] == node and one["id"] < step["id"]
        )
        inputs = (one for one in own if one["kind"] in ("message", "start"))
        heard = next((one for one in inputs if one.get("src", peer) == peer), armed)
    gap_us, src = step["t"] - heard["t"], heard.get("src", peer)
    if src != peer:  # the news is relayed, so the link from the peer proves nothing
        # In SWIM, the message that sets the timer reports a suspicion, and is no sign of life.
        if not _exchanges_only_heartbeats(past, node, src):
            return None
        found = _find_stall(past, usage, (peer, node), heard["t"]) or Finding("", "")
        text = f"{node} had no news of {peer} for {duration(gap_us)} (the last came from {src})"
    else:
        found = _explain_gap(past, usage, step, heard, peer)
        if found.reason == "received":
            text = f"{node} had accepted no heartbeat from {peer} for {duration(gap_us)}"
        else:
            ahead = (
                past.events[n] for n in past.events.containing(peer, len(past.events), step["id"])
            )
            ends = (
                e["t"]
                for e in ahead
                if (e["kind"], e["node"], e.get("src")) == ("message", node, peer)
            )
            gap_us = next(ends, end_us) - heard["t"]
            if gap_us < (timeout_us or 0):  # the timer ran fast, and the peer was in time
                return None
            text = f"{node} heard nothing from {peer} for {duration(gap_us)} in all"
    text += "" if timeout_us is None else f", and its timeout was {duration(timeout_us)}"
    text += f"; {found.text}" if found.text else ""
    return Cause("false-suspicion", found.reason, text, node, peer, found.event, gap_us, timeout_us)


def _exchanges_only_heartbeats(past: Past, node: str, peer: str) -> bool:
    """Return whether the recent messages between two nodes are all of one class.

    Several classes suggest probes and replies. Silence between probes is normal and proves nothing.
    """
    both = (islice(past.between(*link), _SAMPLED_MESSAGES) for link in ((node, peer), (peer, node)))
    return len({one.name for one in chain(*both)}) == 1


def is_relayed(past: Past, node: str, peer: str) -> bool:
    """Return whether third nodes have lately sent a node messages that name its peer."""
    others = past.messages(node, lambda src, dst, _: dst == node and src not in (node, peer))
    return any(mentions(one.value, peer) for one in islice(others, _SAMPLED_MESSAGES))


def timer_length_us(armed: Event, fired: Event) -> int | None:
    """Return the duration for which one step set the timer that fired in another."""
    sets = (one for one in reversed(armed.get("effects", ())) if one.get("set") == fired["value"])
    return next((one["after"] for one in sets if type(one.get("after")) is int), None)


def _explain_gap(
    past: Past, usage: Sequence[Usage], step: Event, heard: Event, peer: str
) -> Finding:
    """Say what became of the peer's messages that followed the last one that was heard."""
    node, first = step["node"], heard["cause"] + 1 if "src" in heard else heard["id"]
    # A later message may have arrived without renewing the timer, as a duplicate or out of order.
    for one in past.backwards(peer, heard["id"] + 1):
        is_arrival = (one["kind"], one["node"], one.get("src")) == ("message", node, peer)
        if is_arrival and one["id"] < step["id"]:
            found = Sent(past.events[one["cause"]], node, one["value"], one).describe()
            return found._replace(
                text=f"the last message, {found.text} and did not renew the timer"
            )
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
        if stall := _find_stall(past, usage, (peer,), heard["t"]):
            return stall._replace(text=f"{silent}, and {stall.text}")
        return Finding("not-sent", silent)
    found = sent[-1].describe()
    text = f"the next message, {found.text}"
    if alike := sum(one.describe().reason == found.reason for one in sent[:-1]):
        text += f", like {pluralize(alike, 'later one')} before the suspicion"
    if found.reason == "in-transit" and (stall := _find_stall(past, usage, (node,), heard["t"])):
        return stall._replace(text=f"{text}, and {stall.text}")
    return found._replace(text=text)


def _find_stall(
    past: Past, usage: Sequence[Usage], nodes: Sequence[str], since_us: int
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
        if is_slowed(usage, node, past.until_us):
            return Finding("slow", f"{node} was slowed down")
    return None
