"""Merkle trees: what they find, and how many hashes they compare."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.protocols.replication.merkle import ROOT, MerkleTree, leaf_index_of_key

KEYS = {f"k{number}": number for number in range(200)}


def test_equal_trees_need_one_comparison() -> None:
    assert MerkleTree.of(KEYS).compare(MerkleTree.of(dict(reversed(KEYS.items())))) == ((), 1)


@pytest.mark.parametrize("depth", [0, 1, 5, 10])
@pytest.mark.parametrize("change", [{"k7": "new"}, {"more": 1}])
def test_one_difference_takes_two_hashes_a_level_and_the_root(depth, change) -> None:
    mine, theirs = MerkleTree.of(KEYS, depth), MerkleTree.of({**KEYS, **change}, depth)
    (key,) = change
    assert mine.compare(theirs) == ((leaf_index_of_key(key, depth),), 2 * depth + 1)
    assert (
        mine.depth == depth
        and mine.is_leaf(leaf_index_of_key(key, depth))
        and len(mine.hashes) > ROOT
    )


@pytest.mark.moderate
@settings(max_examples=30, derandomize=True, deadline=None)
@given(*[st.dictionaries(st.sampled_from("abcdefghijkl"), st.integers(0, 2))] * 2)
def test_a_key_that_differs_lies_in_a_leaf_that_differs(one, other) -> None:
    differing = {k for k in {*one, *other} if one.get(k) != other.get(k)}
    leaves, _ = MerkleTree.of(one, 4).compare(MerkleTree.of(other, 4))
    assert set(leaves) == {leaf_index_of_key(key, 4) for key in differing}


def test_negative_depth_is_rejected() -> None:
    with pytest.raises(ValueError, match="depth = -1"):
        MerkleTree.of({}, -1)
