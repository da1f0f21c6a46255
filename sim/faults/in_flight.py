"""Applies a ``message`` fault to the messages that are already in flight."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.sim.cluster.in_flight import list_in_flight_messages
from splitbrain.sim.faults.faults import OneMessage
from splitbrain.sim.faults.network_faults import OnHit, Pairs, ignore_hit, message_verdict
from splitbrain.sim.faults.selection import describe_choices, describe_value, selects

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster


def apply_fault_to_in_flight(
    cluster: Cluster, fault: OneMessage, pairs: Pairs, reason: str, *, on_hit: OnHit = ignore_hit
) -> int:
    """Apply ``fault`` to the matching in-flight messages and return how many it affected."""
    matching = [
        message
        for message in list_in_flight_messages(cluster)
        if (message.envelope.src, message.envelope.dst) in pairs
        and selects(fault, message.envelope.message)
    ]
    chosen = matching[fault.skip : fault.skip + fault.times]
    for message in chosen:
        on_hit(message.envelope, message_verdict(fault, reason))
        if fault.does == "deliver":
            message.deliver()
        elif fault.does == "drop":
            message.drop(reason)
        elif fault.does == "delay":
            message.delay(fault.by_us)
        else:
            message.duplicate(fault.by_us)
    return len(chosen)


def describe_in_flight(cluster: Cluster, pairs: Pairs) -> str:
    """List the messages in flight, first those on the links ``pairs``."""
    envelopes = [message.envelope for message in list_in_flight_messages(cluster)]
    envelopes.sort(key=lambda one: (one.src, one.dst) not in pairs)
    texts = (f"{describe_value(one.message)} from {one.src} to {one.dst}" for one in envelopes)
    return f"messages in flight: {describe_choices(texts)}"
