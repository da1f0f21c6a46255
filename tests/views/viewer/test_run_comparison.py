"""Tests for the viewer's comparison of two runs."""

import pytest

from splitbrain.views.viewer.run_comparison import comparison_data
from tests.views.viewer.commit_runs import commit

pytestmark = pytest.mark.moderate


def test_runs_diverge_at_the_missing_fault():
    run, other = commit(), commit(faults=[])
    found = comparison_data(run, other)
    recorder = run.cluster.recorder
    assert recorder is not None
    assert recorder.events()[found["event"]]["t"] == found["us"] == run.plan.faults[0].at_us
    assert [path for path, _, _ in found["causes"]] == ["scenario.faults[0]", "plan[0]"]
    dropped = [one for one in found["effects"] if one[0] == "messages.dropped.partition"]
    assert dropped == [
        [
            "messages.dropped.partition",
            run.cluster.network.drop_counts_by_reason()["partition"],
            "–",
        ]
    ]
    assert set(found["other"]) == {"index", "trace"}


def test_identical_runs_have_no_differences():
    found = comparison_data(commit(), commit())
    assert found["event"] is None and found["us"] is None
    assert found["causes"] == found["fields"] == found["effects"] == []
