"""Deliver, drop, delay or duplicate messages that are already in flight.

Network rules see a message only when it is sent and when it is due. In between, it is an entry in
the event queue or is buffered by a hold rule. This module modifies it there, so that the random
draws of other messages are unaffected.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from splitbrain.sim.cluster.instrumented_step import InstrumentedContext
from splitbrain.sim.cluster.network import Network
from splitbrain.sim.cluster.network_rules import Envelope
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.faults.faults import OneMessage
from splitbrain.sim.faults.network_faults import HoldRule, OnHit, Pairs, ignore_hit, message_verdict

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster

Arrive = Callable[[Any], object]


@dataclass(frozen=True, slots=True)
class InFlightMessage:
    """A handle to an in-flight message, valid only until the next event is processed.

    The simulator delivers the message by calling ``arrive`` with the argument ``what``. The
    function ``exchange`` replaces that delivery callback.
    """

    cluster: Cluster
    envelope: Envelope
    arrive: Arrive
    what: Any
    exchange: Callable[[Arrive, Any], None]

    def deliver(self) -> None:
        """Deliver the message now, ignoring any active ``hold`` fault or network partition."""
        self.exchange(*self._get_callback_for_duplicate())
        node = self.cluster.nodes.get(self.envelope.dst)
        if node is None:
            self.cluster.network.drop(self.envelope, "destination has left")
        else:
            self.cluster.network.deliver_to_node(node, self.envelope)

    def drop(self, reason: str) -> None:
        """Drop the message and record ``reason``."""
        self.cluster.network.drop(self.envelope, reason)
        self.exchange(*self._get_callback_for_duplicate())

    def delay(self, by_us: int) -> None:
        """Postpone delivery by ``by_us``."""
        self.cluster.trace_message("delay", self.envelope, by=by_us, why="delay")
        self.exchange(self._deliver_later, by_us)

    def duplicate(self, by_us: int) -> None:
        """Duplicate the message; the copy arrives ``by_us`` after the original."""
        self.cluster.network.duplicated += 1
        self.cluster.trace_message("duplicate", self.envelope, by=by_us)
        self.exchange(self._deliver_twice, by_us)

    def _get_callback_for_duplicate(self) -> tuple[Arrive, Any]:
        """Return the callback that delivers this message's duplicate, or a no-op if it has none."""
        if getattr(self.arrive, "__func__", None) is InFlightMessage._deliver_twice:
            return self.arrive.__self__._deliver_later, self.what  # type: ignore[attr-defined]
        return _no_op, None

    def _deliver_later(self, by_us: int) -> None:
        self.cluster.engine.call_later(by_us, self.arrive, self.what)

    def _deliver_twice(self, by_us: int) -> None:
        self._deliver_later(by_us)
        self.arrive(self.what)


def _no_op(_: object) -> None:
    """Do nothing. Replaces the delivery callback of a removed message."""


_ENVELOPE_GETTERS: Mapping[object, Callable[[Any, Any], Envelope]] = {
    Node.deliver: lambda _, sent: Envelope(sent[1], sent[0].id, sent[2]),
    InstrumentedContext.handle_message: lambda context, sent: Envelope(
        sent[0], context.node.id, *sent[1:]
    ),
    Network.try_deliver: lambda network, envelope: envelope,
    Network._arrive_at_hop: lambda network, way: way[0],
    InFlightMessage._deliver_later: lambda flying, by_us: flying.envelope,
    InFlightMessage._deliver_twice: lambda flying, by_us: flying.envelope,
}
"""For each delivery callback, a function that extracts the envelope from (self, argument)."""


def list_in_flight_messages(cluster: Cluster) -> list[InFlightMessage]:
    """List the in-flight messages in send order, followed by those buffered by hold rules."""
    return [*_scheduled_messages(cluster), *_held_messages(cluster)]


def _scheduled_messages(cluster: Cluster) -> Iterator[InFlightMessage]:
    for entry in cluster.engine.pending_entries():
        _, _, arrive, what = entry
        if (envelope := _envelope_from_callback(arrive, what)) is not None:
            yield InFlightMessage(
                cluster, envelope, arrive, what, partial(cluster.engine.replace_callback, entry)
            )


def _held_messages(cluster: Cluster) -> Iterator[InFlightMessage]:
    for rule in [rule for rule in cluster.network.rules if isinstance(rule, HoldRule)]:
        for held in sorted(rule.held, key=lambda envelope: envelope.number):
            arrive, what = held.then or (cluster.network.try_deliver, held)
            if (envelope := _envelope_from_callback(arrive, what)) is not None:
                yield InFlightMessage(
                    cluster, envelope, arrive, what, partial(_set_release_callback, held)
                )


def _envelope_from_callback(arrive: Any, what: Any) -> Envelope | None:
    read = _ENVELOPE_GETTERS.get(getattr(arrive, "__func__", arrive))
    return None if read is None else read(getattr(arrive, "__self__", None), what)


def _set_release_callback(held: Envelope, arrive: Any, what: Any) -> None:
    held.then = (arrive, what)


def apply_fault_to_in_flight(
    cluster: Cluster, fault: OneMessage, pairs: Pairs, reason: str, *, on_hit: OnHit = ignore_hit
) -> int:
    """Apply ``fault`` to the matching in-flight messages and return how many it affected."""
    matching = [
        message
        for message in list_in_flight_messages(cluster)
        if (message.envelope.src, message.envelope.dst) in pairs
        and fault.type in ("", type(message.envelope.message).__name__)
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
