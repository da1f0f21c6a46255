"""Lifeguard's three extensions remove most of SWIM's false positives."""

from __future__ import annotations

from math import isnan

import pytest

from splitbrain.protocols.api import process
from splitbrain.reproduce import lifeguard

pytestmark = pytest.mark.moderate


def test_the_interval_is_that_of_a_ratio() -> None:
    share, off = lifeguard.share_of([1, 3], [100, 100])
    assert share == pytest.approx(2)
    # The standard deviation of 1 and 3 is √2, so the standard error of their mean is 1.
    assert off == pytest.approx(2.5758, abs=1e-3)
    assert isnan(lifeguard.share_of([1, 3], [0, 0])[0])


@pytest.mark.slow
def test_lifeguard_has_few_false_positives() -> None:
    (row,) = lifeguard.false_alarm_rows(runs=2, size=12)
    assert row.ours < row.published


@pytest.mark.slow
@pytest.mark.long
def test_lifeguard_without_extensions_is_no_better_than_swim(monkeypatch) -> None:
    @process(clock=True)
    class Bare(lifeguard.Lifeguard):
        probe: bool = False
        slow_suspicion: bool = False
        buddy: bool = False

    monkeypatch.setattr(lifeguard, "Lifeguard", Bare)
    (row,) = lifeguard.false_alarm_rows(runs=2, size=12)
    assert not row.ok and row.ours > 50
