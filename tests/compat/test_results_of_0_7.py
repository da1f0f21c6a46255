"""Calls whose results must stay those of release 0.7, which gave the expected values."""

import json

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("overrides", "end_us", "observations"),
    [({"release": "0.7"}, 77_200_000, 199), ({"nemesis": None, "release": "1.0"}, 72_000_000, 84)],
)
@pytest.mark.parametrize("read", [str, sb.load], ids=["by name", "loaded"])
def test_fuzz_phi_accrual_keeps_its_events_and_passes(read, overrides, end_us, observations):
    run = sb.run(read("fuzz-phi-accrual"), 2, **overrides)
    assert run.passed
    assert (run.end_us, len(run.observations)) == (end_us, observations)


@pytest.mark.parametrize("overrides", [{"faults": []}, {"duration": "71s"}])
def test_fuzz_phi_accrual_passes_without_its_faults_or_with_a_shorter_duration(overrides):
    assert sb.run("fuzz-phi-accrual", 3, **overrides).passed


def test_sweep_of_two_phase_commit_keeps_its_default_metrics(tmp_path):
    command = "sweep two-phase-partition --vary link.latency=1ms --num-seeds 1 --workers 1 --json"
    result = CliRunner().invoke(main, [*command.split(), "--out", str(tmp_path / "sweep")])
    (point,) = json.loads(result.stdout)["points"]
    names = ("transactions", "committed", "aborted", "doubts")
    assert list(point["metrics"]) == [f"in-doubt.{name}" for name in names]


def terms_are_small(state):
    return all(process.current_term < 1000 for _, process in state.items())


def test_row_of_a_campaign_lists_each_invariant_under_properties():
    checks = [{"always": {"that": terms_are_small}}]
    campaign = sb.campaign("raft", seeds=1, workers=1, checks=checks)
    (name,) = campaign.rows[0]["properties"]
    assert "terms_are_small" in name
