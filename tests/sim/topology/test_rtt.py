"""Conversion of round-trip times and jitter to latency distributions."""

from __future__ import annotations

import pytest

from splitbrain.sim.links.latency import Constant, Exponential, LogNormal, Normal
from splitbrain.sim.topology.rtt import Jitter, RttMatrix
from splitbrain.sim.validation import FieldError


def test_halves_are_rounded_up() -> None:
    matrix = RttMatrix(("x", "y"), ((3, 5), (6, 0)))
    assert matrix.one_way_us("x", "y") == 3
    assert matrix.one_way_us("y", "x") == 3
    assert matrix.one_way_us("x", "x") == matrix.one_way_us("x", "x", same_zone=True) == 2


def test_jitter_around_a_one_way_time() -> None:
    assert Jitter(0.05).latency_distribution(10_000) == Normal(10_000, 500)
    assert Jitter(0.05, "exponential").latency_distribution(10_000) == Exponential(
        500, min_us=10_000
    )
    assert Jitter(0.05, "lognormal", 0.5).latency_distribution(10_000) == LogNormal(
        500, 0.5, min_us=10_000
    )
    assert Jitter(0.0).latency_distribution(10_000) == Constant(10_000)
    assert Jitter(0.05).latency_distribution(9) == Constant(9)  # 0.45 µs rounds to no jitter


@pytest.mark.parametrize(
    ("make", "says"),
    [
        (lambda: RttMatrix((), ()), "one or more distinct region names"),
        (lambda: RttMatrix(("a", "a"), ((0, 0), (0, 0))), "distinct region names"),
        (lambda: RttMatrix(("a", "b"), ((0, 0),)), r"2 rows of 2 for 2 names"),
        (lambda: RttMatrix(("a",), ((-1,),)), r"rtt\[0\]\[0\]: given -1"),
        (lambda: RttMatrix(("a",), ((1,),)).one_way_us("a", "b"), "a region of the matrix: a"),
        (lambda: Jitter(2.0), "a fraction from 0 to 1"),
    ],
)
def test_wrong_matrices_are_refused(make: object, says: str) -> None:
    with pytest.raises(FieldError, match=says):
        make()  # type: ignore[operator]
