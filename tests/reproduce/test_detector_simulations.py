"""Simulated failure detectors reproduce the published results."""

from __future__ import annotations

import pytest

from splitbrain.reproduce import detector_simulations as detector_runs
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


def test_detection_times_match_well_known_configurations() -> None:
    rows = list(detector_runs.crash_to_suspicion())
    assert len(rows) == 5
    assert wrong(rows) == []


def test_cassandra_waits_for_18_42_intervals() -> None:
    (line,) = detector_runs.cassandra_intervals()
    assert line.published == pytest.approx(18.42, abs=0.001)
    assert wrong([line]) == []


def test_cassandra_waits_for_18_42_intervals_of_another_draw() -> None:
    assert wrong(detector_runs.cassandra_intervals(seed=99)) == []


@pytest.mark.slow
def test_false_positive_rate_matches_at_reduced_scale() -> None:
    """20 nodes, 38,760 trials, 388 losses: standard error 5.1 %; three of them allowed."""
    rows = list(detector_runs.false_alarms(nodes=20))
    assert [line.published for line in rows] == pytest.approx([101.01, 102.03, 101.01], abs=0.01)
    for line in rows:
        assert line.ours == pytest.approx(line.published, rel=3 * 0.051)
