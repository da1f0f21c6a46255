"""The epidemic's Markov chain, checked against worked examples and the sampled model."""

from __future__ import annotations

from random import Random
from statistics import mean, stdev

import pytest

from splitbrain.reproduce.gossip_exact import expected_curve, expected_rounds
from splitbrain.reproduce.gossip_model import (
    Mode,
    simple_epidemic,
)

pytestmark = pytest.mark.moderate


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["push", "pull", "push-pull"])
def test_mean_rounds_of_few_sites_are_those_of_the_chain(mode: Mode) -> None:
    rng = Random(4)
    runs = [simple_epidemic(20, rng, mode).t_last for _ in range(3_000)]
    assert abs(mean(runs) - expected_rounds(20, mode)) < 3.5 * stdev(runs) / 3_000**0.5


@pytest.mark.parametrize("mode", ["push", "pull", "push-pull"])
def test_two_sites_need_one_round(mode: Mode) -> None:
    assert expected_rounds(2, mode) == 1


def test_three_sites_by_push_by_hand() -> None:
    # 1 informed → 2 surely. 2 informed: each hits the third with 1/2, so at least one with 3/4.
    assert expected_rounds(3, "push") == pytest.approx(1 + 4 / 3)
    assert expected_curve(3, "push", 2) == pytest.approx([1 / 3, 2 / 3, 2 / 3 + 3 / 4 / 3])


def test_the_chain_of_pull_refuses_a_fanout() -> None:
    with pytest.raises(ValueError, match="pull gossip requires fan-out 1, got 2"):
        expected_rounds(10, "pull", fanout=2)
