"""A damaged message has one changed field, of the same type."""

from __future__ import annotations

from random import Random

import pytest

from splitbrain.protocols.api import Inner, message
from splitbrain.protocols.values import make_signed
from splitbrain.sim.cluster.corruption import corrupt_random_field
from tests.sim.talkers import Role


@message
class Holds:
    value: object


@pytest.mark.parametrize(
    ("value", "damaged"),
    [(True, False), ("ab", "a"), ((1, 2), (1,)), (Role.LEADER, Role.FOLLOWER), (None, None)],
)
def test_corruption_of_each_field_type(value: object, damaged: object) -> None:
    assert corrupt_random_field(Holds(value), Random(1)) == Holds(damaged)
    assert corrupt_random_field(Inner("part", Holds(value)), Random(1)) == Inner(
        "part", Holds(damaged)
    )


def test_signed_values_are_not_corrupted() -> None:
    vote = make_signed("n1", Holds(5))
    for seed in range(20):
        assert corrupt_random_field(vote, Random(seed)) is vote
        assert corrupt_random_field(Holds(vote), Random(seed)) == Holds(vote)
        assert corrupt_random_field(Holds((vote, vote)), Random(seed)) == Holds((vote,))


def test_a_number_has_one_of_its_low_bits_flipped() -> None:
    for seed in range(20):
        changed = corrupt_random_field(Holds(5), Random(seed))
        assert isinstance(changed, Holds) and isinstance(changed.value, int)
        assert (changed.value ^ 5) in [1 << bit for bit in range(16)]
