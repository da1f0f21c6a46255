"""Seeded bugs for operation-based CRDTs, :mod:`splitbrain.protocols.replication.commutative`."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from splitbrain.protocols.api import Context, inner, on_observation, process, volatile
from splitbrain.protocols.broadcast.fifo import FifoBroadcast
from splitbrain.protocols.broadcast.observations import Delivered
from splitbrain.protocols.replication.commutative import Commutative
from splitbrain.protocols.replication.text import Typed

__all__ = ["NamesLettersAgain", "OverFifo"]


@process
class OverFifo(Commutative):
    """Sends operations by FIFO broadcast instead of causal broadcast.

    An insertion may arrive before the character that it follows, or after its own deletion.
    """

    causal: FifoBroadcast = inner(lambda own: FifoBroadcast(me=own.me, peers=own.peers))


@process
class NamesLettersAgain(Commutative):
    """Reuses character ids after a restart, because its logical clock is not durable.

    Replicas discard the new character as a duplicate of an old one.
    """

    time: int = volatile(0)

    def broadcast(self, ctx: Context, operation: Any) -> None:
        if isinstance(operation, Typed):
            operation = replace(operation, name=(self.time + 1, self.me))
        super().broadcast(ctx, operation)

    @on_observation(Delivered)
    def apply_delivered_operation(self, ctx: Context, delivered: Delivered) -> None:
        super().apply_delivered_operation(ctx, delivered)
        if isinstance(delivered.content, Typed):
            self.time = max(
                self.time, delivered.content.name[0] + len(delivered.content.letters) - 1
            )
