"""Key placement by consistent hashing: a hash ring, jump hashing and rendezvous hashing.

When a node joins or leaves, only about 1/n of the keys move, whereas ``key % n`` moves nearly all.

Papers
  The ring: Karger et al., "Consistent Hashing and Random Trees", STOC 1997; several points for
  each node: DeCandia et al., "Dynamo", SOSP 2007, §6.2. `jump_hash`: Lamping, Veach, "A Fast,
  Minimal Memory, Consistent Hash Algorithm", arXiv 1406.2294. `rendezvous_owner`: Thaler,
  Ravishankar, IEEE/ACM Transactions on Networking 6(1), 1998.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable
from hashlib import blake2b

from splitbrain.protocols.values import NodeId

_MULTIPLIER = 2862933555777941757  # of the generator in `jump_hash`
_64_BITS = (1 << 64) - 1


def ring_position(text: str) -> int:
    """Return the position of ``text`` on the ring: a platform-independent 64-bit hash."""
    return int.from_bytes(blake2b(text.encode(), digest_size=8).digest(), "big")


class Ring:
    """A consistent hash ring with ``points`` virtual nodes per node."""

    def __init__(self, nodes: Iterable[NodeId], points: int = 100) -> None:
        self.nodes = tuple(nodes)
        if not self.nodes or points < 1:
            raise ValueError(
                f"a ring needs at least one node and one point (virtual node) per node, got "
                f"{len(self.nodes)} nodes and {points} points"
            )
        placed = [
            (ring_position(f"{node}#{n}"), node) for node in self.nodes for n in range(points)
        ]
        self.places, self.owned_by = zip(*sorted(placed), strict=True)

    def owner(self, key: str) -> NodeId:
        """Return the node that owns ``key``: its successor on the ring."""
        return self.preference_list(key, 1)[0]

    def preference_list(self, key: str, many: int) -> tuple[NodeId, ...]:
        """Return the key's preference list: the next ``many`` distinct nodes (Dynamo, §4.3)."""
        found: dict[NodeId, None] = {}
        first = bisect_left(self.places, ring_position(key))
        for step in range(len(self.places)):
            if len(found) == min(many, len(self.nodes)):
                break
            found[self.owned_by[(first + step) % len(self.places)]] = None
        return tuple(found)


def jump_hash(key: int, buckets: int) -> int:
    """Map a 64-bit key to a bucket by jump hashing. Only the last bucket can be removed."""
    if buckets < 1:
        raise ValueError(f"buckets must be at least 1, got {buckets}")
    bucket, following = 0, 0
    while following < buckets:
        bucket = following
        key = (key * _MULTIPLIER + 1) & _64_BITS
        following = int((bucket + 1) * ((1 << 31) / ((key >> 33) + 1)))
    return bucket


def rendezvous_owner(key: str, nodes: Iterable[NodeId]) -> NodeId:
    """Return the node with the highest hash of (node, key), in time linear in the nodes."""
    return max(nodes, key=lambda node: (ring_position(f"{node}/{key}"), node))
