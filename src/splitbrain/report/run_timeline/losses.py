"""The messages that a brief link fault dropped, as facts.

A fault that drops only a few messages is usually aimed at them, as at the decision of a two-phase
commit. Its own line gives only the link. In a run of transactions, nothing else would show the
retransmission that repairs such a loss, so it gets a line too.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.text import pluralize
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_nodes,
    group_by,
    joined,
)
from splitbrain.sim.reasons import decode_drop_reason
from splitbrain.sim.trace.query import value_type_name

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord

_MAX_DROPS = 3


def loss_facts(record: RunRecord) -> Iterator[Fact]:
    """Yield each such message, with the nodes that the same step's other copies did reach."""
    partitions = {cut.index for cut in record.partitions}
    brief = {
        fault.index
        for fault in record.faults
        if fault.fault.affects == "network" and 0 < fault.effects <= _MAX_DROPS
    }
    brief -= partitions
    if not brief or not record.is_bundled:  # a program's messages are anonymous segments
        return
    drops = [
        event
        for event in record.events_with(b'"kind":"drop"')
        if event["kind"] == "drop" and decode_drop_reason(event["reason"]).fault in brief
    ]
    by_send = group_by(drops, lambda drop: (drop["cause"], value_type_name(drop.get("value"))))
    causes = [cause for cause, _ in by_send if cause is not None]
    effects = record.events_with(*(b'"cause":%d,' % cause for cause in causes))
    arrivals = group_by(
        (event for event in effects if event["kind"] == "message"),
        lambda event: (event["cause"], value_type_name(event.get("value"))),
    )
    if record.facts.transactions:
        yield from _resend_facts(record, drops)
    began_us = {fault.index: fault.began_us for fault in record.faults}
    for send, lost in by_send.items():
        _, name = send
        receivers = tuple(dict.fromkeys(drop["node"] for drop in lost))
        text = f"{name or 'a message'} from {lost[0]['src']} to {format_nodes(receivers)} is lost"
        reached = [event["node"] for event in arrivals.get(send, ())]
        if reached and {*reached}.isdisjoint(receivers):
            text += f", but it reaches {format_nodes(reached)}"
        elif all(_is_told_by_fault(drop, began_us) for drop in lost):
            continue
        yield Fact(lost[0]["t"], "loss", _describe_losses, receivers, text, key=send, is_minor=True)


def _resend_facts(record: RunRecord, drops: Sequence[Mapping[str, Any]]) -> Iterator[Fact]:
    """Yield the first timer after each loss that repeats the message, or the request for it."""
    senders = record.events({drop["cause"] for drop in drops} - {None})
    timers = [event for event in record.events_with(b'"kind":"timer"') if "effects" in event]
    resends: dict[tuple[int, str, str], list[str]] = {}  # the receivers, by time, sender and type
    for drop in drops:
        copies = [_transmission(drop)]
        request = senders.get(drop["cause"], {})
        if request.get("kind") == "message" and request["src"] == drop["node"]:
            copies.append(_transmission(request))
        repeats = (
            (timer["t"], src, dst, value)
            for timer in timers
            if timer["id"] > drop["id"]
            for src, dst, value in copies
            if timer["node"] == src
            if any((one.get("send"), one.get("value")) == (dst, value) for one in timer["effects"])
        )
        for at_us, src, dst, value in islice(repeats, 1):
            resends.setdefault((at_us, src, value_type_name(value) or "a message"), []).append(dst)
    for key, receivers in resends.items():
        at_us, src, name = key
        text = f"{src} resends {name} to {format_nodes(receivers)}"
        yield Fact(at_us, "loss", joined, (src,), text, key=key, is_minor=True)


def _transmission(event: Mapping[str, Any]) -> tuple[str, str, Any]:
    """Return the sender, the receiver and the content of a message that arrived or was dropped."""
    return event["src"], event["node"], event.get("value")


def _is_told_by_fault(drop: Mapping[str, Any], began_us: Mapping[int, int]) -> bool:
    """Return whether the line of a fault that is aimed at messages stands at a drop's own time."""
    kind, fault = decode_drop_reason(drop["reason"])
    return kind == "message" and fault is not None and began_us[fault] == drop["t"]


def _describe_losses(facts: Sequence[Fact]) -> str:
    return first_fitting(
        joined(facts), f"{facts[0].text}; {pluralize(len(facts) - 1, 'more loss', 'more losses')}"
    )
