"""Simulated NFD-S reproduces the published quality of service."""

from __future__ import annotations

from math import sqrt

import pytest

from splitbrain.reproduce import chen_nfd_s_qos as nfd_s_runs
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


LOSS = 0.01


@pytest.mark.slow
def test_nfd_s_in_a_plain_run_within_its_own_error() -> None:
    """100,000 beats: about 990 and 370 mistakes, so standard errors of 3.2 % and 5.2 %.

    T_MR is nearly exponential (mistakes of different beats are independent), so that the error of
    its mean is 1/√n; three of them are allowed.
    """
    found = {line.name: line for line in nfd_s_runs.nfd_s_plain(beats=100_000)}
    for delta, mistakes in (("1.00", 990), ("1.02", 370)):
        line = found[f"NFD-S delta {delta}, plain run: E(T_MR), s"]
        assert line.ours == pytest.approx(line.published, rel=3 / sqrt(mistakes))


@pytest.mark.slow
@pytest.mark.long
def test_nfd_s_given_losses_quickly() -> None:
    rows = list(nfd_s_runs.nfd_s_given_losses(quick=True))
    assert {line.name.split(",")[0] for line in rows} == {
        f"NFD-S delta {delta}" for delta in ("1.00", "1.02", "1.25", "1.50", "2.50")
    }
    assert wrong(rows) == []


@pytest.mark.slow
def test_forcing_one_loss_or_two_gives_the_same_quality() -> None:
    """δ = 1.25 s: of the beats that follow a lost one, 1 % are lost, and only then it errs.

    One loss forced, 5,000 trials: 50 mistakes are expected, ± 7. Three standard errors allowed.
    """
    one = nfd_s_runs.given_losses((1.25,), 1, 5_000, seed=3)
    two = nfd_s_runs.given_losses((1.25,), 2, 5_000, seed=3)
    share = len(two.lasted_us["1.25"]) / two.count * LOSS
    expected = share * one.count
    assert len(one.lasted_us["1.25"]) == pytest.approx(expected, abs=3 * sqrt(expected))


def test_a_mistake_is_counted_only_where_losses_were_forced() -> None:
    """Without random loss, each trial causes one false suspicion, ended by the next heartbeat."""
    found = nfd_s_runs.given_losses((1.00,), 1, 500, seed=1, loss=0.0)
    lasted = found.lasted_us["1.00"]
    assert len(lasted) == found.count == 500
    assert max(lasted) < 500_000  # exponential, mean 20 ms: beyond it once in e^25
