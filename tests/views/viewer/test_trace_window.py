"""Tests for selecting the window of a trace that a viewer page embeds."""

from __future__ import annotations

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.validation import FieldError
from splitbrain.views.viewer.page_data import page_data
from splitbrain.views.viewer.run_loading import source_of
from splitbrain.views.viewer.trace_window import select_window
from tests.browser.conftest import run_first_seed

pytestmark = pytest.mark.moderate


NAMES = ("two-phase-coordinator-crash", "abd-rolling-restarts", "flapping-node")


@pytest.fixture(scope="module", params=NAMES)
def run(request: pytest.FixtureRequest) -> RunResult:
    return run_first_seed(request.param)


@pytest.mark.slow
def test_the_events_of_a_span_are_found(run: RunResult) -> None:
    trace = source_of(run).trace
    assert run.cluster.recorder is not None
    times = [event["t"] for event in run.cluster.recorder.events()]
    for window in ((0, 0), (1_000_000, 2_000_000), (1_015_000, 10**12), (10**12, 10**13)):
        part = select_window(trace, window, {})
        inside = [i for i, t in enumerate(times) if window[0] <= t <= window[1]]
        assert list(range(part.first, part.last)) == inside


def test_long_run_is_truncated_around_the_point_of_interest(run: RunResult) -> None:
    trace = source_of(run).trace
    for at in (0, 150, 10**6):
        part = select_window(trace, None, {"event": at}, max_events=100)
        assert part.last - part.first == 100
        assert part.first <= at < part.last or at == 10**6
    assert select_window(trace, None, {}, max_events=10**6).first == 0


def test_windowed_page_is_marked_as_partial() -> None:
    run = run_scenario(load("two-phase-coordinator-crash"), 1)
    whole, part = page_data(run), page_data(run, window=(1_000_000, 2_000_000))
    assert whole.about["whole"] and not part.about["whole"]
    assert part.about["all"] == whole.about["all"] == {"events": 299, "end_us": 9_000_000}
    assert part.about["first"] == 18
    assert len(part.trace) < len(whole.trace) / 2


def test_position_beyond_the_end_is_rejected(run: RunResult) -> None:
    """Regression: an out-of-range position silently produced a page without events."""
    end_us = run.end_us
    with pytest.raises(FieldError, match="which ends at"):
        page_data(run, window=(end_us + 1, end_us + 2))
    for at in ({"us": end_us + 1}, {"event": 10**6}):
        with pytest.raises(FieldError, match=r"a time within the run|an event id from 0"):
            page_data(run, at=at)
