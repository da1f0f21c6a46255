"""The search for the deciding event, on synthetic outcomes with known failure rates."""

from __future__ import annotations

from random import Random
from types import SimpleNamespace

import pytest

from splitbrain.search.root_cause.search import Search

pytestmark = pytest.mark.slow


MOMENTS = 1000


class SyntheticOutcomes:
    """A fake outcome cache that samples from a piecewise constant failure rate."""

    def __init__(self, shares: dict[int, float], seed: int) -> None:
        self.run = SimpleNamespace(moments=MOMENTS)
        self.shares, self.rng, self.asked = shares, Random(seed), 0

    def fails(self, question: tuple[bool, int, str]) -> bool:
        self.asked += 1
        share = max((at, share) for at, share in self.shares.items() if at <= question[1])[1]
        return self.rng.random() < share


@pytest.mark.parametrize(
    ("shares", "event"),
    [
        ({0: 0.05, 700: 0.85}, 700),
        ({0: 0.15, 300: 0.02, 301: 0.9, 800: 0.75}, 301),
        ({0: 0, 400: 0.45, 500: 0.3, 998: 1}, 998),  # an early partial rise is not deciding
        ({0: 0.05, 200: 0.3, 400: 0.55, 600: 0.8}, None),
    ],
)
def test_each_search_finds_the_same_event(shares: dict[int, float], event: int | None) -> None:
    found = []
    for seed in range(10):
        answers = SyntheticOutcomes(shares, seed)
        search = Search(answers, compares=False)
        search.run()
        found.append(search.turn)
        assert answers.asked < 800
    assert found.count(event) >= 9
