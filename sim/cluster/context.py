"""The simulator's handler context, which applies each effect immediately.

Timer delays and choices are drawn from the node's RNG stream while the handler runs, and messages
are sent in call order. Steps that are recorded or wait for a disk use
:mod:`splitbrain.sim.cluster.instrumented_step` instead; both contexts produce the same run.
"""

from __future__ import annotations

from collections.abc import Sequence
from heapq import heappush
from typing import TypeVar

from splitbrain.protocols.api import Context, Delay, ProtocolError
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.step import (
    check_delay,
    require_outcome_type,
    validate_message,
    validate_value,
)
from splitbrain.protocols.values import NodeId, Signed, make_signed
from splitbrain.sim.cluster.network_rules import Envelope
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.cluster.step import deliver
from splitbrain.sim.links.link_state import Wire

T = TypeVar("T")


class SimContext(Context):
    """Base class of the ``ctx`` objects that the simulator passes to protocol handlers.

    It provides the local time, message signatures and random choices.
    """

    __slots__ = ("_low", "_me", "_network", "_random", "_range", "_width", "node")

    def __init__(self, node: Node) -> None:
        self.node = node
        self._me = node.alias or node.id
        self._network = node.cluster.network
        # The last range of delays that was used, from which `draw_delay` caches `_low`, `_width`
        # and `_random`. At first it is `self`, which is identical to no range.
        self._range: object = self

    def choose(self, options: Sequence[T], /) -> T:
        if not options:
            raise ProtocolError(
                "choose() was given no options; pass at least one value to choose from"
            )
        return options[int(self.node.rng.random() * len(options))]

    def sign(self, value: T, /) -> Signed[T]:
        return make_signed(getattr(self.node.process, "me", None), value)

    def now(self) -> int:
        node = self.node
        if not node.spec.clock:
            raise ProtocolError("ctx.now() requires a process declared with @process(clock=True)")
        clock, now = node.clock, self._network.engine.now
        return now if clock is None else clock.to_local_time(now)

    def draw_delay(self, after: Delay) -> int:
        """Return a fixed delay unchanged, or draw uniformly from an inclusive range."""
        if after is not self._range:  # most timers reuse the range that was validated last
            check_delay(after)
            if type(after) is int:
                return after
            low, high = after  # type: ignore[misc]
            self._range, self._low, self._width = after, low, high - low + 1
            self._random = self.node.rng.random
        return self._low + int(self._random() * self._width)


class DirectContext(SimContext):
    """The fast handler context for unrecorded runs. Effects are applied immediately."""

    __slots__ = ()

    def send(self, dst: NodeId, message: object, /) -> None:
        network, me = self._network, self._me
        if message is not network.checked:  # a broadcast is validated only once
            network.checked = validate_message(message)
        if network.on_send is not None:
            network.on_send(me, dst, message)
        target = network.nodes.get(dst)
        if target is None:
            return network.drop_for_departed_node(self.node, dst, message)
        wire = network.uniform  # the wire that all links share, if there is one
        if wire is None or dst == me:
            wires = self.node.wires
            wire = (wires and wires.get(dst)) or network.get_or_create_link(self.node, dst)
        if wire is None or network.rules or not wire.plain:
            return self._send_over_faulty_link(wire, target, message)
        network.sent += 1
        if wire.loss and network.chance() < wire.loss:
            network.lost_plain += 1
            return
        engine, queue = network.engine, network.queue
        if not (wire.width or wire.low) or queue is None:
            engine.call_later(wire.sample(), deliver, (target, me, message))
            return
        # Uniform and constant latencies inline wire.sample() and engine.call_later().
        engine._key = key = engine._key + 1
        due = engine.now + wire.low + (int(network.chance() * wire.width) if wire.width else 0)
        later = engine.later  # events from `later.edge` on wait in time buckets, not in the heap
        if due < later.edge:
            heappush(queue, (due, key, deliver, (target, me, message)))
        else:
            later.slices[due // later.width][0].append((due, key, deliver, (target, me, message)))
            later.count += 1

    def _send_over_faulty_link(self, wire: Wire | None, target: Node, message: object) -> None:
        network = self._network
        if wire is None or network.rules or not wire.plain_per_copy or wire.path:
            return network.transmit(self.node, Envelope(self._me, target.id, message))
        # Duplication needs no envelope. The order of random draws is that of
        # `Network._send_over_link`.
        network.sent += 1
        copy_after = wire.sample() if network.chance() < wire.spec.duplicate else None
        if wire.loss and network.chance() < wire.loss:
            return network.drop(Envelope(self._me, target.id, message), "loss")
        delay = wire.sample()
        sent = (target, self._me, message)
        network.engine.call_later(delay, deliver, sent)
        if copy_after is not None:
            network.duplicated += 1
            network.engine.call_later(delay + copy_after, deliver, sent)

    def reply(self, operation: int, outcome: Outcome, /) -> None:
        require_outcome_type(outcome)
        self.node.cluster.complete_operation(operation, outcome)

    def set_timer(self, timer: object, /, after: Delay) -> None:
        if after is self._range:  # as in `draw_delay`
            after = self._low + int(self._random() * self._width)
        elif type(after) is not int or after < 0:
            after = self.draw_delay(after)
        self.node.set_timer(timer, after)

    def cancel_timer(self, timer: object, /) -> None:
        self.node.cancel_timer(timer)

    def observe(self, observation: object, /) -> None:
        validate_value(observation)
        self.node.cluster.notify_observers(self.node.id, observation)
