"""Serf's convergence formula versus gossip with full fan-out."""

from __future__ import annotations

from random import Random
from statistics import mean

import pytest

from splitbrain.reproduce.gossip_exact import expected_curve
from splitbrain.reproduce.gossip_model import (
    simple_epidemic,
)
from splitbrain.reproduce.gossip_serf import serf_fraction, serf_rounds, serf_rows
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


def test_serf_formula_and_our_gossip() -> None:
    assert wrong(serf_rows(500)) == []


@pytest.mark.slow
def test_serf_curve_is_slower_than_gossip_that_calls_all_its_partners() -> None:
    rng = Random(1)
    epidemics = [simple_epidemic(30, rng, "push", fanout=3) for _ in range(300)]
    for x in (3, 4, 5):
        assert mean(e.fraction_at(x) for e in epidemics) > serf_fraction(30, x)
    exact = expected_curve(30, "push", 13, fanout=3)
    ours = next(x for x, share in enumerate(exact) if share >= 0.9999)
    assert (ours, serf_rounds(30)) == (6, 9)


def test_serf_rounds_end_at_a_hundred() -> None:
    assert serf_rounds(30, loss=1.0) == 100
