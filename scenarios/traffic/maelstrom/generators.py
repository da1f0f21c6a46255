"""Generate the operations of each workload. As in Jepsen, all clients share one generator."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter, deque
from collections.abc import Mapping
from itertools import count
from random import Random
from typing import Any

from splitbrain.protocols.client import Outcome
from splitbrain.protocols.values import Map
from splitbrain.scenarios.traffic.maelstrom.spec import MaelstromTraffic
from splitbrain.sim.programs.maelstrom import operations as ops

# A key is replaced before its history gets too costly to check. An operation costs 1, or more if
# its outcome is unknown.
_REGISTER_BUDGET = 200
_INDETERMINATE_COST = 20
_FINAL_POLL_KEYS = 8


class Generator(ABC):
    """Draws operations for clients that are numbered from 0."""

    def __init__(self, traffic: MaelstromTraffic, nodes: int, rng: Random) -> None:
        self.traffic, self.nodes, self.rng = traffic, nodes, rng
        self.numbers = count()

    @abstractmethod
    def next_call(self, client: int) -> object:
        """Draw a client's next operation."""

    def final_call(self, client: int) -> object | None:
        """Return the operation, if any, that each client invokes after the recovery period."""
        return None

    def follow_up(self, client: int, call: Any, outcome: Outcome) -> object | None:
        """Record an outcome, and return the operation that the client must invoke next, if any."""
        return None


class _Echoes(Generator):
    def next_call(self, client: int) -> object:
        return ops.Echo(f"Please echo {self.rng.randrange(128)}")


class _Ids(Generator):
    def next_call(self, client: int) -> object:
        return ops.Generate()


class _Set(Generator):
    def next_call(self, client: int) -> object:
        add = ops.Broadcast if self.traffic.maelstrom == "broadcast" else ops.Add
        return ops.Read() if self.rng.randrange(2) else add(next(self.numbers))

    def final_call(self, client: int) -> object:
        return ops.Read()


class _Counter(Generator):
    def next_call(self, client: int) -> object:
        lowest = 0 if self.traffic.maelstrom == "g-counter" else -5
        # One draw chooses both the operation and its argument: 5 to 14 stand for a read.
        delta = self.rng.randrange(lowest, 15)
        return ops.Add(delta) if delta < 5 else ops.Read()

    def final_call(self, client: int) -> object:
        return ops.Read()


class _Registers(Generator):
    """Each key has one reader and one writer per node. With fewer clients, each does both."""

    def __init__(self, traffic: MaelstromTraffic, nodes: int, rng: Random) -> None:
        super().__init__(traffic, nodes, rng)
        self._keys: dict[int, int] = {}  # the current key of each group of clients
        self._cost: Counter[int] = Counter()  # of checking each key's history

    def next_call(self, client: int) -> object:
        draw = self.rng.randrange
        group_size = 2 * self.nodes
        group, position = divmod(client, group_size)
        if group not in self._keys or self._cost[self._keys[group]] >= _REGISTER_BUDGET:
            self._keys[group] = next(self.numbers)
        key = self._keys[group]
        is_group_complete = (group + 1) * group_size <= self.traffic.clients
        is_read = position < self.nodes if is_group_complete else bool(draw(2))
        if is_read:
            return ops.Read(key)
        return ops.Cas(key, draw(5), draw(5)) if draw(3) else ops.Write(key, draw(5))

    def follow_up(self, client: int, call: Any, outcome: Outcome) -> None:
        self._cost[call.key] += _INDETERMINATE_COST if outcome.kind == "info" else 1


class _RotatingKeys(Generator):
    """Elle's keys: each is twice as likely as the one before, and retires after some writes."""

    def __init__(self, traffic: MaelstromTraffic, nodes: int, rng: Random) -> None:
        super().__init__(traffic, nodes, rng)
        # Each of the `traffic.keys` slots starts with the key of its own number.
        self._replaced: dict[int, int] = {}  # slot -> its current key, once that has changed
        self._writes: Counter[int] = Counter()

    def _slot(self) -> int:
        slot = self.traffic.keys - 1
        while self.rng.randrange(2):
            slot -= 1
        return slot % self.traffic.keys

    def key(self) -> int:
        slot = self._slot()
        return self._replaced.get(slot, slot)

    def write(self) -> tuple[int, int]:
        """Return a key, and the next unique value to write to it."""
        slot = self._slot()
        key = self._replaced.get(slot, slot)
        if self._writes[key] >= self.traffic.max_writes_per_key:
            key = self._replaced[slot] = self.traffic.keys + next(self.numbers)
        self._writes[key] += 1
        return key, self._writes[key]

    def length(self) -> int:
        return 1 + self.rng.randrange(self.traffic.max_txn_length)


class _Transactions(_RotatingKeys):
    def next_call(self, client: int) -> object:
        write = "append" if self.traffic.maelstrom == "txn-list-append" else "w"
        steps = (
            ("r", self.key(), None) if self.rng.randrange(2) else (write, *self.write())
            for _ in range(self.length())
        )
        return ops.Txn(tuple(steps))


class _Logs(_RotatingKeys):
    """Consumers poll their assigned keys and commit. At the end, each node serves every log."""

    def __init__(self, traffic: MaelstromTraffic, nodes: int, rng: Random) -> None:
        super().__init__(traffic, nodes, rng)
        self._positions: dict[int, dict[str, int]] = {}  # client -> key -> next offset to poll
        self._last_offsets: dict[str, int] = {}  # the highest acknowledged offset, by key
        self._unread: dict[int, deque[tuple[str, int]]] = {}  # by node, in the final phase

    def next_call(self, client: int) -> object:
        if self.rng.randrange(2):
            key, message = self.write()
            return ops.Send(str(key), message)
        if client not in self._positions and self.traffic.empty_polls:
            self._positions[client] = {}
            return ops.Poll(Map())
        positions = self._positions.get(client, {})
        if positions and self.rng.randrange(4):
            return ops.Poll(Map(positions))
        keys = tuple(dict.fromkeys(str(self.key()) for _ in range(self.length())))
        self._positions[client] = {key: positions.get(key, 0) for key in keys}
        return ops.ListCommittedOffsets(keys)

    def final_call(self, client: int) -> object | None:
        if not self._unread:
            for node in range(self.nodes):
                self._unread[node] = deque((key, 0) for key in self._last_offsets)
                # Nodes that are too slow to serve all logs in time still cover them together.
                self._unread[node].rotate(node * len(self._last_offsets) // self.nodes)
        unread = self._unread[client % self.nodes]
        size = min(len(unread), _FINAL_POLL_KEYS)
        return ops.Poll(Map(unread.popleft() for _ in range(size))) if size else None

    def follow_up(self, client: int, call: Any, outcome: Outcome) -> object | None:
        if isinstance(call, ops.Send) and outcome.kind == "ok":
            self._last_offsets[call.key] = max(outcome.value, self._last_offsets.get(call.key, 0))
        if not isinstance(call, ops.Poll):
            return None
        polled = outcome.value if outcome.kind == "ok" else {}
        # A poll returns (offset, message) pairs by key. Take the last offset of each key.
        last = {key: polled[key][-1][0] for key in call.offsets if polled.get(key)}
        positions = {key: max(at, last.get(key, -1) + 1) for key, at in call.offsets.items()}
        if not self._unread:  # the final phase has not begun
            self._positions[client] = positions
            return ops.CommitOffsets(Map(last)) if last else None
        self._unread[client % self.nodes] += (
            (k, at) for k, at in positions.items() if at <= self._last_offsets.get(k, -1)
        )
        return self.final_call(client) if last else None


GENERATORS: Mapping[str, type[Generator]] = {
    "echo": _Echoes,
    "unique-ids": _Ids,
    "broadcast": _Set,
    "g-set": _Set,
    "g-counter": _Counter,
    "pn-counter": _Counter,
    "lin-kv": _Registers,
    "txn-list-append": _Transactions,
    "txn-rw-register": _Transactions,
    "kafka": _Logs,
}
