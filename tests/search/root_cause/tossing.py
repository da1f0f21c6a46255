"""A test protocol that fails on an unlucky random choice, or if a node reboots."""

from __future__ import annotations

import logging
from typing import Any

from splitbrain.protocols.api import (
    MS,
    SECOND,
    Context,
    NodeId,
    durable,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)

OPTIONS = 12
LOGGER = logging.getLogger(__name__)


@timer
class Beat:
    pass


@timer
class Toss:
    pass


@message
class Number:
    number: int


@process
class Tosser:
    """Sends messages continuously. At 1 s, n1 picks one of twelve numbers; 0 causes a failure."""

    me: NodeId
    peers: tuple[NodeId, ...]
    boots: int = durable(0)
    unlucky: bool = durable(False)
    heard: int = volatile(0)

    def on_start(self, ctx: Context) -> None:
        self.boots += 1
        ctx.set_timer(Beat(), after=(50 * MS, 90 * MS))
        if self.me == "n1" and self.boots == 1:
            ctx.set_timer(Toss(), after=1 * SECOND)

    @on_timer(Beat)
    def beat(self, ctx: Context, t: Beat) -> None:
        ctx.set_timer(Beat(), after=(50 * MS, 90 * MS))
        for peer in self.peers:
            ctx.send(peer, Number(self.heard))

    @on_timer(Toss)
    def toss(self, ctx: Context, t: Toss) -> None:
        drawn = ctx.choose(range(OPTIONS))
        for peer in self.peers:
            ctx.send(peer, Number(-drawn if drawn else -OPTIONS))

    @on(Number)
    def receive_number(self, ctx: Context, src: NodeId, m: Number) -> None:
        self.heard += 1
        self.unlucky = self.unlucky or m.number == -OPTIONS


@process
class Moody(Tosser):
    """A variant that fails only once, through a library's state, which no run watches."""

    def toss(self, ctx: Context, t: Toss) -> None:
        self.unlucky = LOGGER.disabled
        LOGGER.disabled = False


@process
class Twice(Tosser):
    """Fails if n1 loses both tosses, at 1 s and 2 s, with probabilities 5/20 and 11/20."""

    wrong: int = volatile(0)
    tosses: int = volatile(0)

    def toss(self, ctx: Context, t: Toss) -> None:
        self.tosses += 1
        self.wrong += ctx.choose(range(20)) < (5 if self.tosses == 1 else 11)
        self.unlucky = self.wrong == 2
        if self.tosses == 1:
            ctx.set_timer(Toss(), after=1 * SECOND)


def lucky(state: Any) -> bool:
    """Check that no node has received the unlucky number."""
    return not any(node.unlucky for node in state.processes)


def boots_once(state: Any) -> bool:
    """Check that no node has rebooted."""
    return all(node.boots < 2 for node in state.processes)
