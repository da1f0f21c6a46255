"""Probability distributions against published tables and closed forms."""

import math

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.sim.check import probability_distributions as law

# Student's t, two-sided 95 %, 90 %, 99 % as printed in every textbook.
T_TABLE = [
    (0.975, 1, 12.706),
    (0.975, 2, 4.303),
    (0.975, 5, 2.571),
    (0.975, 10, 2.228),
    (0.975, 19, 2.093),
    (0.975, 30, 2.042),
    (0.975, 120, 1.980),
    (0.95, 4, 2.132),
    (0.995, 8, 3.355),
    (0.9995, 3, 12.924),
]


@pytest.mark.parametrize(("p", "df", "t"), T_TABLE)
def test_student_quantiles_match_the_printed_table(p, df, t):
    assert law.student_quantile(p, df) == pytest.approx(t, abs=5.1e-4)
    assert law.student_quantile(1 - p, df) == pytest.approx(-t, abs=5.1e-4)


def test_student_with_one_and_two_degrees_has_closed_forms():
    # df=1 is Cauchy: t = tan(pi (p - 1/2)). df=2: t = (2p - 1) / sqrt(2 p (1 - p)).
    for p in (0.6, 0.9, 0.975, 0.9999):
        assert law.student_quantile(p, 1) == pytest.approx(math.tan(math.pi * (p - 0.5)), rel=1e-9)
        closed = (2 * p - 1) / math.sqrt(2 * p * (1 - p))
        assert law.student_quantile(p, 2) == pytest.approx(closed, rel=1e-9)


def test_student_converges_to_the_normal_distribution():
    assert law.student_quantile(0.975, 10**7) == pytest.approx(1.959964, abs=1e-6)
    assert law.student_quantile(0.5, 7) == pytest.approx(0, abs=1e-9)


def test_normal_quantiles_match_the_printed_table():
    for p, z in [(0.5, 0), (0.9, 1.281552), (0.975, 1.959964), (0.995, 2.575829)]:
        assert law.normal_quantile(p) == pytest.approx(z, abs=1e-6)
        assert law.normal_quantile(1 - p) == pytest.approx(-z, abs=1e-6)
        assert law.normal_cdf(law.normal_quantile(p)) == pytest.approx(p, rel=1e-12)


def test_gamma_function_is_the_poisson_tail():
    # P(k, x) = P(Poisson(x) >= k) = 1 - sum_{j<k} e^-x x^j / j!
    for k, x in [(1, 0.1), (3, 2.5), (5, 20.0), (40, 30.0)]:
        below = math.fsum(math.exp(-x) * x**j / math.factorial(j) for j in range(k))
        assert law.gamma_regularised(k, x) == pytest.approx(1 - below, rel=1e-9)


@pytest.mark.slow
@given(st.floats(0.001, 0.999), st.floats(0.5, 500))
def test_gamma_quantile_inverts_the_distribution(p, shape):
    x = law.gamma_quantile(p, shape)
    assert law.gamma_regularised(shape, x) == pytest.approx(p, rel=1e-9)


def test_a_probability_outside_the_open_interval_is_refused():
    for call in (law.normal_quantile, lambda p: law.student_quantile(p, 3)):
        with pytest.raises(ValueError, match="strictly between 0 and 1"):
            call(1.0)
    with pytest.raises(ValueError, match="degrees of freedom"):
        law.student_quantile(0.9, 0)
