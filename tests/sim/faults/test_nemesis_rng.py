"""Weighted random choice for the nemesis."""

from __future__ import annotations

from collections import Counter
from random import Random

from splitbrain.sim.faults.nemesis_rng import weighted_choice


def test_pick_follows_the_weights() -> None:
    rng = Random(7)
    counted = Counter(weighted_choice(rng, [("a", 1), ("b", 3)]) for _ in range(4000))
    # b has 3/4; the standard deviation of its count is sqrt(4000 * 3/16) = 27.4, allow five.
    assert abs(counted["b"] - 3000) < 5 * 27.4
