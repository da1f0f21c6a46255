"""Transactions over a sharded key-value store, and the mapping of keys to shards.

Transactions are one-shot: the client submits all reads and writes together, and reads see the state
before the writes. A participant can therefore acquire all its locks when it votes (strict two-phase
locking: Bernstein, Hadzilacos, Goodman, "Concurrency Control and Recovery in Database Systems",
1987, §3.1).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any
from zlib import crc32

from splitbrain.protocols.api import Map, NodeId, operation
from splitbrain.protocols.value_class import value_class

Tx = tuple[NodeId, int, int]
"""A transaction id: (coordinator, coordinator's incarnation, sequence number from 1)."""
Pairs = tuple[tuple[str, Any], ...]
"""Key-value pairs, sorted by key."""


@operation
class Transact:
    """Atomically read keys, write keys and increment counters.

    The node at which it is invoked coordinates it. A key such as ``n2/x`` is stored on the shard
    n2, and any other on a shard that its hash selects. An aborted transaction fails with
    "aborted: …".

    Attributes:
        read: The keys to read. The operation returns their (key, previous value) pairs, sorted by
            key, with None for a missing key.
        write: The new values by key.
        add: The increments by key. A missing key counts as 0, and a negative result makes the
            participant vote no.
    """

    read: tuple[str, ...] = ()
    write: Map[str, Any] = Map()
    add: Map[str, int] = Map()


@value_class
class Work:
    """The part of a transaction that concerns one participant."""

    read: tuple[str, ...] = ()
    write: Pairs = ()
    add: tuple[tuple[str, int], ...] = ()

    def values_to_write(self, data: Map[str, Any]) -> Pairs | None:
        """Return the values that this participant must write if the transaction commits.

        Return None if an increment applies to a non-integer or would give a negative result.
        """
        after: dict[str, Any] = dict(self.write)
        for key, amount in self.add:
            held = after.get(key, data.get(key, 0))
            if type(held) is not int or held + amount < 0:
                return None
            after[key] = held + amount
        return tuple(sorted(after.items()))

    def read_set_values(self, data: Map[str, Any]) -> Pairs:
        """Return the current values of the keys in the read set."""
        return tuple((key, data.get(key)) for key in self.read)


def shard_of(key: str, shards: tuple[NodeId, ...]) -> NodeId:
    """Return the shard that stores ``key``.

    A key with a shard name as its prefix, such as "n2/x", goes to that shard. Other keys are placed
    by hash.
    """
    named, slash, _ = key.partition("/")
    if slash and named in shards:
        return named
    return shards[crc32(key.encode()) % len(shards)]


def split_by_shard(
    transaction: Transact, shards: tuple[NodeId, ...]
) -> tuple[tuple[NodeId, Work], ...]:
    """Split a transaction into each participant's work, in the order of ``shards``."""
    read, write, add = (
        _group_keys_by_shard(keys, shards)
        for keys in (transaction.read, transaction.write, transaction.add)
    )
    parts = []
    for node in shards:
        if node in read or node in write or node in add:
            writes = [(key, transaction.write[key]) for key in write.get(node, ())]
            adds = [(key, transaction.add[key]) for key in add.get(node, ())]
            parts.append((node, Work(tuple(read.get(node, ())), tuple(writes), tuple(adds))))
    return tuple(parts)


def _group_keys_by_shard(
    keys: Iterable[str], shards: tuple[NodeId, ...]
) -> dict[NodeId, list[str]]:
    grouped: dict[NodeId, list[str]] = {}
    for key in sorted(dict.fromkeys(keys)):
        grouped.setdefault(shard_of(key, shards), []).append(key)
    return grouped
