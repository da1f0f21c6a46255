"""Network fault rules that a node applies to the messages it sends and receives.

The sender applies the whole rule. The receiver checks only for partitions, so that a partition also
drops messages already in flight.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from random import Random
from typing import Any

from splitbrain.protocols.api import NodeId

Put = Callable[[], None]


@dataclass(frozen=True, slots=True)
class WireRule:
    """A network fault applied to messages in one direction, from ``src`` to ``dst``.

    Attributes:
        src: Matching senders; None matches any node.
        dst: Matching receivers; None matches any node.
        cut: Drop every message (a one-way partition).
        loss: Probability of dropping a message.
        duplicate: Probability of duplicating a message.
        delay_us: Range of the added delay, drawn per message, so messages may be reordered.
        delays_us: Sample from which a further delay is drawn.
        late: Probability of an extra delay of up to ``late_us``.
        late_us: Maximum extra delay of late messages and duplicates.
        hold: Buffer messages until the rule is removed.
        name: Counter name for affected messages. Must be unique if ``times`` is used.
        type: Match only messages with this class name.
        skip: Number of initial matches to ignore.
        times: Maximum number of messages to affect; 0 means unlimited.

    Raises:
        ValueError: If a value is out of range.
    """

    src: frozenset[NodeId] | None = None
    dst: frozenset[NodeId] | None = None
    cut: bool = False
    loss: float = 0.0
    duplicate: float = 0.0
    delay_us: tuple[int, int] = (0, 0)
    delays_us: tuple[int, ...] = ()
    late: float = 0.0
    late_us: int = 0
    hold: bool = False
    name: str = ""
    type: str = ""
    skip: int = 0
    times: int = 0

    def __post_init__(self) -> None:
        for name in ("loss", "duplicate", "late"):
            value = getattr(self, name)
            if not 0 <= value <= 1:
                raise ValueError(f"{name} {value!r}: expected a probability from 0 to 1")
        low, high = self.delay_us
        if not 0 <= low <= high:
            raise ValueError(
                f"delay_us {low}..{high}: expected a delay range with 0 ≤ minimum ≤ maximum"
            )
        if min(self.late_us, self.skip, self.times, *self.delays_us) < 0:
            raise ValueError(f"{self}: delays and message counts must not be negative")

    def concerns(self, src: NodeId, dst: NodeId) -> bool:
        """Return whether this rule matches messages from ``src`` to ``dst``."""
        return (self.src is None or src in self.src) and (self.dst is None or dst in self.dst)


class Wire:
    """Applies network fault rules; ``later(delay_us, call)`` schedules delayed deliveries."""

    def __init__(self, rng: Random, later: Callable[[int, Put], Any]) -> None:
        self.counts: Counter[str] = Counter()
        self.rules: tuple[WireRule, ...] = ()  # active rules; change with set_rules()
        self._rng = rng
        self._later = later
        self._seen: Counter[str] = Counter()  # matches per rule, for skip and times
        self._held: list[tuple[WireRule, NodeId, NodeId, Put]] = []

    def set_rules(self, rules: Iterable[WireRule]) -> None:
        """Replace the network fault rules.

        Messages that the old rules held back are released in order, unless a new rule holds them.
        """
        self.rules = tuple(rules)
        held, self._held = self._held, []
        for rule, src, dst, put in held:
            if rule in self.rules:
                self._held.append((rule, src, dst, put))
            else:
                self._arrive(src, dst, put)

    def send(self, src: NodeId, dst: NodeId, put: Put, message: object = None) -> None:
        """Apply all matching rules to a message, calling ``put`` for each copy delivered."""
        if not self.rules:
            put()
            return
        delay, copies = 0, []
        for rule in self.rules:
            if not rule.concerns(src, dst) or not self._matches(rule, message):
                continue
            if rule.hold:
                self._hold(rule, src, dst, put)
                return
            if rule.cut or (rule.loss and self._rng.random() < rule.loss):
                self._count("cut" if rule.cut else "lost", rule)
                return
            delay += self._delay(rule)
            if rule.duplicate and self._rng.random() < rule.duplicate:
                copies.append(self._up_to(rule.late_us))
                self._count("duplicated", rule)
        for after in (0, *copies):
            if delay + after:
                self._later(delay + after, lambda: self._arrive(src, dst, put))
            else:
                put()

    def _matches(self, rule: WireRule, message: object) -> bool:
        """Return whether a fault rule should affect this message.

        A rule can be limited to one message class (``type``), ignore its first matches (``skip``)
        and stop after a number of messages (``times``).
        """
        if rule.type and type(message).__name__ != rule.type:
            return False
        if not (rule.skip or rule.times):
            return True
        self._seen[rule.name] += 1
        seen = self._seen[rule.name] - rule.skip
        return seen > 0 and (not rule.times or seen <= rule.times)

    def _count(self, what: str, rule: WireRule) -> None:
        self.counts[what] += 1
        if rule.name:
            self.counts[f"rule_{rule.name}"] += 1

    def _hold(self, rule: WireRule, src: NodeId, dst: NodeId, put: Put) -> None:
        self._count("held", rule)
        self._held.append((rule, src, dst, put))

    def _delay(self, rule: WireRule) -> int:
        rng = self._rng
        low, high = rule.delay_us
        delay = rng.randrange(low, high + 1) if high else 0
        if rule.delays_us:
            delay += rng.choice(rule.delays_us)
        if rule.late and rng.random() < rule.late:
            delay += self._up_to(rule.late_us)
        if delay:
            self._count("delayed", rule)
        return delay

    def _up_to(self, max_us: int) -> int:
        return self._rng.randrange(1, max_us + 1) if max_us else 0

    def _arrive(self, src: NodeId, dst: NodeId, put: Put) -> None:
        """Deliver a message whose injected delay has elapsed.

        If a rule added in the meantime partitions the link or holds its messages, that rule applies
        instead.
        """
        for rule in self.rules:
            if rule.hold and rule.concerns(src, dst):
                self._hold(rule, src, dst, put)
                return
        if not self.is_cut(src, dst):
            put()

    def is_cut(self, src: NodeId, dst: NodeId) -> bool:
        """Return whether the link from ``src`` to ``dst`` is partitioned; if so, count a drop."""
        for rule in self.rules:
            if rule.cut and not rule.type and not rule.times and rule.concerns(src, dst):
                self._count("cut", rule)
                return True
        return False
