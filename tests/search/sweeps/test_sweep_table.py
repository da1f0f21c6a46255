"""The summary of a sweep: metrics, means, intervals, units."""

from __future__ import annotations

import json

import pytest

from splitbrain.search.sweeps.sweep import CampaignError, Sweep
from splitbrain.search.sweeps.sweep_metrics import choose_metrics
from splitbrain.search.sweeps.sweep_table import (
    few_seeds_warning,
    flatten_metrics,
    points,
    to_json,
)
from splitbrain.search.sweeps.sweep_text import table
from splitbrain.sim.campaign.result_store import Row

pytestmark = pytest.mark.moderate


def rows_of(*values: float | None) -> list[Row]:
    """Build result rows with three seeds per setting."""
    return [
        {
            "job": job,
            "settings": {"x": job // 3},
            "seed": job % 3 + 1,
            "verdict": "ok" if job else "violated",
            "why": "",
            "metrics": {"qos": {"d": {"t_d": None if value is None else {"value": value}}}},
        }
        for job, value in enumerate(values)
    ]


SMALL = Sweep("small", {"protocol": "heartbeat"}, (("x", (0, 1)),), (1, 2, 3))


def test_means_and_student_intervals_over_the_seeds() -> None:
    found = points(SMALL, rows_of(1.0, 2.0, 3.0, 5.0, None, 5.0), ["qos.d.t_d"])
    cell = found[0].cells["qos.d.t_d"]
    # mean 2, s = 1, n = 3: half = t(0.975; 2)/sqrt(3) = 4.302653/1.732051 = 2.484138
    assert (cell.n, cell.mean) == (3, 2.0)
    assert cell.interval is not None
    assert cell.interval.high - 2.0 == pytest.approx(2.484138, abs=1e-6)
    assert found[0].verdicts == {"ok": 2, "violated": 1, "unknown": 0, "error": 0}
    second = found[1].cells["qos.d.t_d"]
    assert (second.n, second.mean, second.interval) == (2, 5.0, None)  # no spread, no interval


def test_metrics_are_flattened_to_dotted_paths() -> None:
    metrics = {"qos": {"d": {"p_a": {"value": 0.5, "n": 3}, "t_r": None, "pairs": 2}, "ok": True}}
    assert flatten_metrics(metrics) == {"qos.d.p_a": 0.5, "qos.d.pairs": 2.0}


def test_unknown_metric_error_lists_the_available_metrics() -> None:
    rows = rows_of(1.0)
    assert choose_metrics(rows) == ["qos.d.t_d"]
    with pytest.raises(
        CampaignError, match=r"no run has the metric qos\.d\.td; did you mean qos\.d\.t_d"
    ):
        choose_metrics(rows, ["qos.d.td"])


def test_times_are_shown_in_seconds() -> None:
    text = table(points(SMALL, rows_of(2e6, 3e6, 4e6), ["qos.d.t_d"]), ["qos.d.t_d"])
    assert text.split()[-9:] == ["verdicts", "0", "3.00", "±", "2.48", "2", "ok,", "1", "violated"]
    assert "(s)" in text


def test_the_interval_of_a_proportion_ends_at_0_and_1() -> None:
    rows = rows_of(0.0, 0.9, 1.0)
    for row in rows:
        row["metrics"] = {"qos": {"d": {"p_a": row["metrics"]["qos"]["d"]["t_d"]}}}
    (point,) = points(SMALL, rows, ["qos.d.p_a"])
    interval = point.cells["qos.d.p_a"].interval
    # mean 0.633, s = 0.551, n = 3: half = 4.303 * 0.551 / 1.732 = 1.368, beyond both ends.
    assert interval is not None
    assert (interval.low, interval.high) == (0.0, 1.0)
    rare = points(SMALL, rows_of(0.0, 0.9, 1.0), ["qos.d.t_d"])[0].cells["qos.d.t_d"].interval
    assert rare is not None and rare.low < 0 < 1 < rare.high  # durations are not clamped


def test_warning_names_a_cell_that_has_fewer_values_than_seeds() -> None:
    warning = few_seeds_warning(points(SMALL, rows_of(1.0, 2.0, None), ["qos.d.t_d"]))
    assert "(only 2 of the 3 runs at x=0 have a value of qos.d.t_d)" in warning


def test_too_few_seeds_give_a_warning() -> None:
    three = points(SMALL, rows_of(1.0, 2.0, 3.0), ["qos.d.t_d"])
    assert (
        few_seeds_warning(three) == "confidence intervals from 3 seeds are rough: try --seeds 1..20"
    )
    many = Sweep("small", {"protocol": "heartbeat"}, (("x", (0,)),), tuple(range(1, 11)))
    rows = [{**row, "settings": {"x": 0}} for row in rows_of(*map(float, range(10)))]
    assert few_seeds_warning(points(many, rows, ["qos.d.t_d"])) == ""
    assert (
        few_seeds_warning(points(SMALL, rows_of(1.0, None, None), ["qos.d.t_d"])) == ""
    )  # no interval


def test_the_summary_as_data_keeps_microseconds() -> None:
    data = to_json(SMALL, points(SMALL, rows_of(2e6, 3e6, 4e6), ["qos.d.t_d"]))
    assert data["schema"] == "splitbrain.sweep/1"
    assert data["points"][0]["metrics"]["qos.d.t_d"]["mean"] == 3e6
    json.dumps(data)


def test_seeds_without_a_mistake_count_for_the_recurrence_time() -> None:
    # 300 s observed and 2 mistakes, both in one seed: 150 s, not that seed's 50 s
    rows = rows_of(2e6, None, None)
    for row, mistakes in zip(rows, (2, 0, 0), strict=True):
        found = row["metrics"]["qos"]["d"]
        found |= {"mistakes": mistakes, "observed_us": 100e6, "p_a": {"value": 1 - mistakes / 100}}
        found |= {"t_mr": {"value": 50e6} if mistakes else None, "undetected": int(not mistakes)}
    paths = ["qos.d.t_mr", "qos.d.t_d"]
    summary = points(SMALL, rows, paths)
    assert summary[0].cells["qos.d.t_mr"].mean == 150e6
    assert "2 (1 of 3 runs) (2 missed in 3 runs)" in table(summary, paths)


def test_a_percentile_with_too_few_samples_is_not_called_a_misspelling() -> None:
    operations = {"ok": 12, "latency_us": {"p90": 5.0, "p99": None, "max": 6}}
    rows = [{**rows_of(1.0)[0], "metrics": {"operations": operations}}]
    with pytest.raises(CampaignError, match="p99 needs at least 100 successful operations"):
        choose_metrics(rows, ["operations.latency_us.p99"])
    with pytest.raises(CampaignError, match="did you mean"):
        choose_metrics(rows, ["operations.latency_us.p95"])
