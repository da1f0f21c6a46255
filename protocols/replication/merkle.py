"""Merkle trees, which locate the differences between two replicas by comparing few hashes.

A leaf hashes a key range with its values, and an inner node hashes its two children. Replicas
compare roots and descend only where hashes differ, so one difference among 2^d leaves takes 2d + 1
comparisons.

Papers
  Merkle, "A Digital Signature Based on a Conventional Encryption Function", CRYPTO 1987; to find
  differences between replicas: DeCandia et al., "Dynamo", SOSP 2007, §4.7.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from splitbrain.protocols.canonical import digest
from splitbrain.protocols.replication.placement import ring_position
from splitbrain.protocols.value_class import value_class

ROOT = 1
"""The index of the root. The children of node p have the indexes 2p and 2p + 1."""
Hashes = tuple[tuple[int, str], ...]
"""Pairs of a tree node's index and its hash."""


@value_class
class MerkleTree:
    """A Merkle tree stored as a heap array. Index 0 is unused, and empty subtrees hash to ""."""

    hashes: tuple[str, ...]

    @classmethod
    def of(cls, items: Mapping[str, object], depth: int = 4) -> MerkleTree:
        """Build the tree of ``items``, with 2^depth leaves."""
        if depth < 0:
            raise ValueError(f"depth = {depth} is invalid, expected: at least 0")
        leaves = 1 << depth
        found: dict[int, list[tuple[str, object]]] = {}
        for key in sorted(items):
            found.setdefault(leaf_index_of_key(key, depth), []).append((key, items[key]))
        hashes = [""] * (2 * leaves)
        for index, held in found.items():
            hashes[index] = digest(tuple(held))
        for index in range(leaves - 1, 0, -1):
            pair = (hashes[2 * index], hashes[2 * index + 1])
            hashes[index] = digest(pair) if any(pair) else ""
        return cls(tuple(hashes))

    @property
    def depth(self) -> int:
        """The number of edges from the root to a leaf."""
        return len(self.hashes).bit_length() - 2

    def is_leaf(self, place: int) -> bool:
        """Return whether the tree node at index ``place`` is a leaf."""
        return 2 * place >= len(self.hashes)

    def hashes_at(self, places: Iterable[int]) -> Hashes:
        """Return the (index, hash) pairs of the given tree nodes."""
        return tuple((place, self.hashes[place]) for place in places)

    def differing_indexes(self, others: Hashes) -> tuple[int, ...]:
        """Return the indexes at which another tree's hashes differ from this tree's."""
        return tuple(place for place, hashed in others if self.hashes[place] != hashed)

    def compare(self, other: MerkleTree) -> tuple[tuple[int, ...], int]:
        """Return the leaves that differ, and the number of hashes compared to find them."""
        places: tuple[int, ...] = (ROOT,)
        compared = 0
        while True:
            compared += len(places)
            places = self.differing_indexes(other.hashes_at(places))
            if not places or self.is_leaf(places[0]):
                return places, compared
            places = child_indexes(places)


def child_indexes(places: Iterable[int]) -> tuple[int, ...]:
    """Return the indexes of the children of the given tree nodes."""
    return tuple(child for place in places for child in (2 * place, 2 * place + 1))


def leaf_index_of_key(key: str, depth: int) -> int:
    """Return the index of the key's leaf. The leaves divide the hash space evenly."""
    return (1 << depth) + (ring_position(key) >> (64 - depth))
