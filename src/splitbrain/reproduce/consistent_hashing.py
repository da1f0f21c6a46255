"""Consistent hashing results: reference vectors, load balance and key movement."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator

from splitbrain.protocols.replication.placement import (
    Ring,
    jump_hash,
    rendezvous_owner,
    ring_position,
)
from splitbrain.reproduce.comparison_table import Row, Source

_GUAVA = Source("Guava, HashingTest.java, and dgryski/go-jump", "the reference code in C++")
_SHARES = Source("derived: the shares of a ring are Dirichlet distributed", "ten nodes")
_MOVES = Source("Karger et al., STOC 1997", "the tenth node joins nine")
GOLDEN = (0, 55, 62, 8, 45, 59, 86, 97, 82, 59, 73, 37, 17, 56, 86, 21, 90, 37, 38, 83)
"""Reference jump hash buckets for keys 0 to 19, with 100 buckets."""
SINGLE = ((10863919174838991, 11, 6), (2016238256797177309, 11, 3), (2201, 100001, 22152))


def jump_rows() -> Iterator[Row]:
    """Compare jump consistent hashing with the published test vectors."""
    right = sum(jump_hash(key, 100) == bucket for key, bucket in enumerate(GOLDEN))
    yield _GUAVA.row("jump hash: golden keys in their bucket of 100", len(GOLDEN), right)
    for key, buckets, bucket in SINGLE:
        yield _GUAVA.row(f"jump hash: key {key} of {buckets}", bucket, jump_hash(key, buckets))


def share_rows(rings: int = 200) -> Iterator[Row]:
    """Compare the load imbalance of ten-node hash rings with its theoretical value.

    Imbalance is the mean squared relative deviation of a node's share of the ring from an equal
    share.
    """
    for points in (1, 10, 100):
        found = []
        for number in range(rings):
            ring = Ring([f"{number}-{node}" for node in range(10)], points)
            found.append(sum((10 * share - 1) ** 2 for share in shares(ring).values()) / 10)
        expected = 9 / (10 * points + 1)
        name = f"ring, {points} points a node: mean square deviation of a share"
        yield _SHARES.mean(name, expected, found)


def shares(ring: Ring) -> dict[str, float]:
    """Return the fraction of the hash ring that each node owns."""
    found = dict.fromkeys(ring.nodes, 0.0)
    before = ring.places[-1] - (1 << 64)
    for place, owner in zip(ring.places, ring.owned_by, strict=True):
        found[owner] += (place - before) / (1 << 64)
        before = place
    return found


def joining_rows(rings: int = 200) -> Iterator[Row]:
    """Check that a tenth node takes over 10% of a hash ring on average."""
    found = []
    for number in range(rings):
        nodes = [f"{number}-{node}" for node in range(10)]
        found.append(100 * shares(Ring(nodes))[nodes[9]])
    yield _MOVES.mean("ring: share of the tenth node, %", 10, found)


def move_rows(keys: int = 20_000) -> Iterator[Row]:
    """Measure how many keys move when a node joins, and whether any move between old nodes."""
    nodes = [f"n{number}" for number in range(10)]
    before, after = Ring(nodes[:9]), Ring(nodes)
    ways: dict[str, Callable[[str], tuple[str, ...]]] = {
        "ring": lambda key: (before.owner(key), after.owner(key)),
        "jump hash": lambda key: tuple(nodes[jump_hash(ring_position(key), n)] for n in (9, 10)),
        "rendezvous": lambda key: (rendezvous_owner(key, nodes[:9]), rendezvous_owner(key, nodes)),
        "key % n": lambda key: (nodes[ring_position(key) % 9], nodes[ring_position(key) % 10]),
    }
    for name, owners in ways.items():
        moved = Counter(new for key in range(keys) for old, new in [owners(str(key))] if old != new)
        if name == "key % n":
            yield _MOVES.chance("key % n: keys that move, %", 90, moved.total(), keys)
            continue
        share, why = 10.0, ""
        if name == "ring":
            share, why = 100 * shares(after)[nodes[9]], " (its share of this ring)"
        yield _MOVES.chance(f"{name}: keys that move, %{why}", share, moved.total(), keys)
        others = moved.total() - moved[nodes[9]]
        yield _MOVES.row(f"{name}: keys that move between old nodes", 0, others)
