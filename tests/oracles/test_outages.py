"""Outages and failovers against the periods in which, by its trace, a cluster could not serve."""

from math import ceil

import pytest

import splitbrain as sb
from tests.oracles.outage_runs import (
    Period,
    changing_speed_scenario,
    has_no_pace,
    misdirected_requests_us,
    periods_without_service,
    scenario_for,
    score,
)


def measured(seed, generate=scenario_for):
    run = sb.run(generate(seed), seed)
    windows = run.metrics["operations"]["unavailable"]["windows"]
    outages = [Period(window["from_us"], window["to_us"]) for window in windows]
    return run, periods_without_service(run), outages


def true_failovers_us(run, periods):
    """Return the lengths of the periods that begin with a fault and contain an election."""
    elections_us = [
        at_us for at_us, _, seen, _ in run.observations if type(seen).__name__ == "BecameLeader"
    ]
    starts_us = {fault.began_us for fault in run.fault_records}
    return [
        period.to_us - period.from_us
        for period in periods
        if period.from_us in starts_us
        and any(period.from_us < at_us <= period.to_us for at_us in elections_us)
    ]


@pytest.mark.parametrize(
    "seeds",
    [
        pytest.param(range(1000, 1030), marks=pytest.mark.slow),
        pytest.param(range(2000, 2600), marks=pytest.mark.long),
    ],
    ids=["sample", "many"],
)
def test_outages_and_failovers_agree_with_the_trace(seeds):
    n_real = n_reported = n_failovers = 0
    missed, invented, wrong_failovers = [], [], []
    for seed in seeds:
        run, periods, outages = measured(seed)
        found = score(periods, outages, run.history, misdirected_requests_us(run))
        n_real += len(found.real)
        n_reported += len(outages)
        missed += [(seed, period) for period in found.missed]
        invented += [(seed, outage) for outage in found.invented]
        lengths_us = true_failovers_us(run, periods)
        expected = pytest.approx(sum(lengths_us) / len(lengths_us) / 1e6) if lengths_us else None
        n_failovers += bool(lengths_us)
        if run.measures.get("failover_time_s") != expected:
            wrong_failovers.append((seed, run.measures.get("failover_time_s"), expected))
    assert n_real >= len(seeds) / 2 and n_failovers >= len(seeds) / 5
    assert wrong_failovers == []
    # The target is 2 % of each, which a small sample has to round up.
    assert len(missed) <= ceil(0.02 * n_real), missed
    assert len(invented) <= ceil(0.02 * n_reported), invented


@pytest.mark.parametrize(
    "seeds",
    [
        pytest.param(range(1, 16), marks=pytest.mark.slow),
        pytest.param(range(16, 200), marks=pytest.mark.long),
    ],
    ids=["sample", "many"],
)
def test_outages_agree_with_the_trace_if_a_run_has_a_slow_and_a_fast_phase(seeds):
    n_real = n_reported = 0
    invented = []
    for seed in seeds:
        run, periods, outages = measured(seed, changing_speed_scenario)
        found = score(periods, outages, run.history, misdirected_requests_us(run))
        assert found.missed == [], seed
        n_real += len(found.real)
        n_reported += len(outages)
        invented += [(seed, one) for one in found.invented if not has_no_pace(run, one.from_us)]
    assert n_real >= len(seeds) / 3
    # The target is as above. A request to a distant, newly deposed leader can look stalled.
    assert len(invented) <= ceil(0.02 * n_reported), invented
