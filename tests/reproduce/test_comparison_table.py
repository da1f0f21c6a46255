"""Statistical comparison of measured and published values."""

from __future__ import annotations

from math import log
from random import Random

import pytest

from splitbrain.reproduce.comparison_table import Source

pytestmark = pytest.mark.moderate


PAPER = Source("s", "a")
SAMPLED = Source("s", "a", theirs=1_000)
UNIFORM = [i / 1_000 for i in range(1, 1_001)]


def test_between_reports_the_tolerance_on_the_published_side() -> None:
    above, below = (PAPER.between("x", p, 10.0, 8.0, 13.0) for p in (12.0, 7.9))
    assert (above.ok, above.tolerance) == (True, 3.0)
    assert (below.ok, below.tolerance) == (False, 2.0)


def test_zero_count_does_not_satisfy_a_limit() -> None:
    assert PAPER.at_most("x", 3.0, 3.0).ok
    assert not PAPER.at_most("x", 3.0, 3.1).ok
    assert not PAPER.at_most("x", 3.0, 0.0).ok


def test_median_is_compared_by_ranks() -> None:
    """1,000 of each: ± 2.576 · √(0.25 · 2/1000) = ± 0.0576 of the ranks, here of the unit."""
    rows = [SAMPLED.quantile("x", p, UNIFORM, 0.5) for p in (0.45, 0.55, 0.44, 0.56)]
    assert [line.ok for line in rows] == [True, True, False, False]
    assert rows[0].ours == 0.5


def test_maximum_is_compared_with_its_distribution() -> None:
    """The longest of 10 uniform: 0.5^(1/10) = 0.933; 0.005^(1/10) = 0.589 at its 0.5 %."""
    rows = [Source("s", theirs=10).maximum("x", p, UNIFORM) for p in (0.60, 0.58, 1.0)]
    assert [line.ok for line in rows] == [True, False, True]
    assert rows[0].ours == 0.934


def test_the_tail_of_a_maximum_is_extrapolated() -> None:
    """Longest of 1,000 exponential with mean 1: 0.5 % exceed ln(1000/0.005) = 12.2.

    5 % of 20,000 samples tell the mean excess to 1/√1000 = 3.2 %; three times that is allowed.
    """
    rng = Random(1)
    samples = [rng.expovariate(1.0) for _ in range(20_000)]
    high = SAMPLED.maximum("x", 9.0, samples)
    assert high.ok
    assert high.ours + high.tolerance == pytest.approx(log(1_000 / 0.005), rel=0.1)
    assert not SAMPLED.maximum("x", 15.0, samples).ok
    assert not SAMPLED.maximum("x", 4.0, samples).ok


def test_mean_tolerance_includes_both_standard_errors() -> None:
    """Standard deviation of the unit interval 0.2887: ± 2.576 · 0.2887 · √(2/1000) = ± 0.0333."""
    rows = [SAMPLED.mean("x", p, UNIFORM) for p in (0.53, 0.54)]
    assert [line.ok for line in rows] == [True, False]


def test_probability_tolerance_uses_the_published_value() -> None:
    """50 % of 1,000: ± 2.576 · 1.58 % ± one event = ± 4.17 %; 0 %: one event and no more."""
    rows = [PAPER.chance("x", 50.0, hits, 1_000) for hits in (541, 542, 459, 458)]
    assert [line.ok for line in rows] == [True, False, True, False]
    assert PAPER.chance("x", 0.0, 1, 1_000).ok
    assert not PAPER.chance("x", 0.0, 2, 1_000).ok


def test_row_is_not_ok_outside_its_tolerance_or_for_nan() -> None:
    assert PAPER.row("x", 2.0, 2.1, 0.11).ok
    assert not PAPER.row("x", 2.0, 2.1, 0.09).ok
    assert PAPER.row("x", -200.0, -201.0, relative=0.01).ok
    assert not PAPER.row("x", 2.0, float("nan"), 9.0).ok
