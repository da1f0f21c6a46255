"""Consistent hashing moves only the keys that must move."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.replication.placement import Ring, jump_hash, rendezvous_owner

NODES = tuple(f"n{number}" for number in range(1, 8))
GROUPS = st.lists(st.sampled_from(NODES), min_size=2, unique=True)


@pytest.mark.slow
@given(st.text(max_size=8), GROUPS)
def test_a_key_stays_where_it_is_unless_its_node_leaves(key, nodes) -> None:
    left = nodes[:-1]
    for owner in (lambda key, group: Ring(group, 5).owner(key), rendezvous_owner):
        before = owner(key, nodes)
        assert before == nodes[-1] or owner(key, left) == before


@pytest.mark.slow
@given(st.integers(0, 2**64 - 1), st.integers(1, 500))
def test_jump_moves_keys_only_to_the_new_bucket(key, buckets) -> None:
    before, after = jump_hash(key, buckets), jump_hash(key, buckets + 1)
    assert 0 <= before < buckets
    assert after in (before, buckets)


def test_the_preference_list_has_different_nodes() -> None:
    ring = Ring(NODES, 3)
    assert ring.preference_list("x", 3) == ring.preference_list("x", 7)[:3]
    assert sorted(ring.preference_list("x", 99)) == sorted(NODES)


def test_invalid_placement_arguments_are_rejected() -> None:
    with pytest.raises(ValueError, match="buckets must be at least 1, got 0"):
        jump_hash(1, 0)
    with pytest.raises(ValueError, match=r"at least one node and .*, got 0 nodes and 100 points"):
        Ring(())
