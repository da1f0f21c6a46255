"""Delivers copies of a node's old messages just after it has sent a message.

Suppose that a candidate counts a vote from an earlier term. A late copy of that vote does harm only
between the candidate's next request and the real answers, and a duplicate with a random delay
seldom arrives just then. So a send starts a *burst* of copies, which reach the sender at once.

Heartbeats must not crowd out votes. Old messages are therefore kept and drawn by type, and the more
messages of one type a node has sent since it booted, the less likely the next is to start a burst.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random

from splitbrain.protocols.values import NodeId
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import PASS, Duplicate, Envelope, Stage, Verdict
from splitbrain.sim.faults.faults import OneMessage
from splitbrain.sim.faults.network_faults import LinkRule, Pairs
from splitbrain.sim.faults.selection import selects

RECENT = 8
"""How many of the latest messages are kept, for each receiver and type."""
OLDER = 16
"""The size of the uniform sample of all its messages that is kept too."""
_CERTAIN_BURSTS = 2  # the n-th send of a type starts a burst with a probability of this over n
_COPIES_PER_TYPE = 3


class _Copy(Envelope):
    """A replayed message, which is not kept again when it arrives."""

    __slots__ = ()


def _copy_of(original: Envelope) -> _Copy:
    src, dst, message = original.src, original.dst, original.message
    return _Copy(
        src, dst, message, original.cause, original.index, original.shown, by_twin=original.by_twin
    )


@dataclass(slots=True)
class _OldMessages:
    """Some of the messages of one type that have reached one node."""

    rng: Random
    count: int = 0
    recent: deque[Envelope] = field(default_factory=lambda: deque(maxlen=RECENT))
    older: list[Envelope] = field(default_factory=list)

    def add(self, envelope: Envelope) -> None:
        self.count += 1
        self.recent.append(envelope)
        if len(self.older) < OLDER:
            self.older.append(envelope)
        elif (place := int(self.rng.random() * self.count)) < OLDER:  # reservoir sampling
            self.older[place] = envelope

    def draw(self) -> list[Envelope]:
        """Return a few messages for a burst, or in half of the cases none."""
        if self.rng.random() < 0.5:
            return []
        pool = list(self.recent) if self.rng.random() < 0.5 else self.older
        return self.rng.sample(pool, min(_COPIES_PER_TYPE, len(pool)))


@dataclass(slots=True)
class _Sends:
    """How often one incarnation of a node has sent one type of message. A broadcast counts once."""

    process: object
    count: int = 0
    last_us: int = -1


class ReplayRule(LinkRule):
    """The network rule of a message fault with ``does: replay``.

    Each receiver and type has a random stream of its own, and senders are selected only after a
    draw. So a fault that the shrinker narrows to one link still draws the same copies for it.
    The callback ``used_up`` runs at the last copy that the fault's ``times`` allows.
    """

    def __init__(
        self, cluster: Cluster, fault: OneMessage, pairs: Pairs, used_up: Callable[[], None]
    ) -> None:
        self._cluster = cluster
        self._fault = fault
        self._pairs = pairs
        self._used_up = used_up
        self._receivers = frozenset(dst for _, dst in pairs)
        self._sends: dict[tuple[NodeId, type], _Sends] = {}
        self._copies_drawn = 0
        self.kept: dict[NodeId, dict[type, _OldMessages]] = {}

    def decide_message_action(self, envelope: Envelope, stage: Stage) -> Verdict:
        whole = envelope.whole or envelope  # on a route, only the first and the last hop count
        if stage == "due" and envelope.dst == whole.dst:
            self._keep(whole)
        elif stage == "sent" and envelope.src == whole.src and self._starts_burst(whole):
            self._cluster.engine.call_later(1, self._burst, whole.src)
        return PASS

    def _keep(self, envelope: Envelope) -> None:
        src, dst, kind = envelope.src, envelope.dst, type(envelope.message)
        if isinstance(envelope, _Copy) or dst not in self._receivers:
            return
        if src == dst and (src, dst) not in self._pairs:
            return
        if not selects(self._fault, envelope.message):
            return
        by_type = self.kept.setdefault(dst, {})
        if kind not in by_type:
            by_type[kind] = _OldMessages(self._cluster.streams[f"replay/{dst}/{kind.__name__}"])
        by_type[kind].add(envelope)

    def _starts_burst(self, sent: Envelope) -> bool:
        node = self._cluster.nodes.get(sent.src)
        if node is None or sent.src not in self.kept:
            return False
        key = (sent.src, type(sent.message))
        sends = self._sends.get(key)
        if sends is None or sends.process is not node.process:
            sends = self._sends[key] = _Sends(node.process)
        if sends.last_us == self._cluster.now:
            return False
        sends.last_us = self._cluster.now
        sends.count += 1
        return self._cluster.streams[f"replay/{sent.src}"].random() * sends.count < _CERTAIN_BURSTS

    def _burst(self, node: NodeId) -> None:
        if self not in self._cluster.network.rules or not self.is_up(node):
            return
        for messages in self.kept[node].values():
            for old in messages.draw():
                # On a FIFO link, not even a copy may arrive after a later message.
                if (old.src, node) in self._pairs and not self.is_fifo(old.src, node):
                    self._replay(old)

    def _replay(self, old: Envelope) -> None:
        cluster, fault = self._cluster, self._fault
        self._copies_drawn += 1
        if not fault.skip < self._copies_drawn <= fault.skip + fault.times:
            return
        if self._copies_drawn == fault.skip + fault.times:
            self._used_up()
        copy = _copy_of(old)
        self.effective = True
        self._hit(copy, Duplicate(0))
        cluster.network.duplicated += 1
        cluster.trace_message("duplicate", copy, why="replay")
        cluster.engine.call_later(0, cluster.network.try_deliver, copy)
