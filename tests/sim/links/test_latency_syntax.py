"""Latency distributions round-trip through scenario files, and invalid ones are rejected."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.sim.links.latency import (
    Constant,
    Empirical,
    Exponential,
    Latency,
    LogNormal,
    Normal,
    Pareto,
    Shifted,
    Uniform,
)
from splitbrain.sim.links.latency_syntax import parse_latency
from splitbrain.sim.validation import FieldError
from tests.sim.links.latency_samples import LAWS, draws


@pytest.mark.parametrize("law", LAWS, ids=repr)
def test_distributions_round_trip_and_hash(law: Latency) -> None:
    again = parse_latency(law.to_value())
    assert again == law
    assert hash(again) == hash(law)


durations = st.integers(1, 10**9)


@pytest.mark.slow
@given(
    st.one_of(
        st.builds(Constant, durations),
        st.builds(lambda a, b: Uniform(min(a, b), max(a, b)), durations, durations),
        st.builds(Normal, durations, durations, st.integers(0, 10**6)),
        st.builds(Exponential, durations, st.integers(0, 10**6)),
        st.builds(LogNormal, durations, st.floats(0, 10), st.integers(0, 10**6)),
        st.builds(Pareto, durations, st.floats(0.1, 100)),
        st.builds(lambda xs: Empirical(tuple(xs)), st.lists(durations, min_size=1)),
        st.builds(lambda us, by: Shifted(Constant(us), by - us), durations, st.integers(0, 10**9)),
    ),
    st.integers(),
)
def test_any_distribution_round_trips_and_draws_non_negative_integers(
    law: Latency, seed: int
) -> None:
    assert parse_latency(law.to_value()) == law
    for us in draws(law, n=20, seed=seed):
        assert type(us) is int
        assert us >= law.lower_bound_us >= 0


@pytest.mark.parametrize(
    ("value", "law"),
    [
        ("10ms", Constant(10_000)),
        (0, Constant(0)),
        ("30ms..40ms", Uniform(30_000, 40_000)),
        ("30ms .. 1.5s", Uniform(30_000, 1_500_000)),
        ({"constant": "10ms"}, Constant(10_000)),
        ({"uniform": ["30ms", "40ms"]}, Uniform(30_000, 40_000)),
        ({"uniform": "30ms..40ms"}, Uniform(30_000, 40_000)),
        ({"normal": {"mean": "10ms", "sd": "2ms", "min": "1ms"}}, Normal(10_000, 2_000, 1_000)),
        ({"exponential": {"mean": "20ms", "min": "1ms"}}, Exponential(20_000, 1_000)),
        ({"lognormal": {"median": "20ms", "sigma": 0.5}}, LogNormal(20_000, 0.5)),
        ({"pareto": {"scale": "1ms", "alpha": 2, "cap": "1s"}}, Pareto(1_000, 2, 1_000_000)),
        ({"empirical": ["1ms", "2ms"]}, Empirical((1_000, 2_000))),
        (
            {"shifted": {"base": "1ms..2ms", "offset": "-1ms"}},
            Shifted(Uniform(1_000, 2_000), -1_000),
        ),
    ],
)
def test_each_latency_syntax_parses(value: object, law: Latency) -> None:
    assert parse_latency(value) == law


@pytest.mark.parametrize(
    ("value", "path", "says"),
    [
        (10, (), 'add a unit: "10ms"'),
        ("30..40ms", (), "add a unit"),
        ("40ms..30ms", (), "low <= high"),
        (None, (), "a latency such as"),
        ([1], (), "a latency such as"),
        (True, (), "a latency such as"),
        ({}, (), "exactly one distribution"),
        ({"constant": "1ms", "uniform": "1ms..2ms"}, (), "exactly one distribution"),
        ({"exponental": {}}, ("exponental",), "did you mean 'exponential'?"),
        ({"normal": {"mean": "10ms", "sdd": "1ms"}}, ("normal", "sdd"), "did you mean 'sd'?"),
        ({"normal": {"sd": "1ms"}}, ("normal", "mean"), "add this key"),
        ({"normal": "10ms"}, ("normal",), "a mapping with the keys mean, sd, min"),
        ({"uniform": ["1ms", 2]}, ("uniform", 1), "add a unit"),
        ({"uniform": ["1ms"]}, ("uniform",), "[low, high]"),
        ({"lognormal": {"median": "1ms", "sigma": -1}}, ("lognormal", "sigma"), "from 0 to 10"),
        ({"lognormal": {"median": "1ms", "sigma": "1ms"}}, ("lognormal", "sigma"), "a number"),
        ({"pareto": {"scale": "1ms", "alpha": 0}}, ("pareto", "alpha"), "from 0.1 to 1000"),
        (
            {"pareto": {"scale": "9ms", "alpha": 1, "cap": "1ms"}},
            ("pareto", "cap"),
            "at least 9000",
        ),
        ({"empirical": []}, ("empirical",), "at least one"),
        ({"empirical": {"file": "x.csv"}}, ("empirical",), "self-contained"),
        (
            {"shifted": {"base": {"normal": {}}, "offset": "1ms"}},
            ("shifted", "base", "normal", "mean"),
            "add this key",
        ),
        ({"shifted": {"base": "1ms", "offset": "-2ms"}}, ("shifted", "offset"), "at least -1000"),
    ],
)
def test_invalid_latency_is_rejected(value: object, path: tuple[str | int, ...], says: str) -> None:
    with pytest.raises(FieldError) as caught:
        parse_latency(value)
    assert caught.value.path == path
    assert says in str(caught.value)


def test_all_errors_in_one_distribution_are_reported() -> None:
    with pytest.raises(FieldError) as caught:
        parse_latency({"normal": {"mean": 10, "sd": "2x"}})
    assert [e.path for e in caught.value.errors] == [("normal", "sd"), ("normal", "mean")][::-1]
