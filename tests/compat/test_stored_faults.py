"""Stored runs keep their events, whatever a later release concludes about their faults."""

from __future__ import annotations

import pytest

from tests.compat.support import cli_json, read_json, since

pytestmark = [pytest.mark.moderate, pytest.mark.usefixtures("stored")]


@since("53a1f651")
@pytest.mark.parametrize("run", ["repeating", "loss_until", "full_disk", "early_recover"])
def test_run_replays_with_its_recorded_events(run: str) -> None:
    """The verdict is not compared, because a correction applies to stored runs too."""
    assert cli_json(f"replay runs/{run}")["outcome"] in ("identical", "same-events")


@since("4e94e5e5")
@pytest.mark.parametrize("run", ["keep_alive", "no_checks"])
def test_scenario_without_a_release_keeps_its_events_and_verdict(run: str) -> None:
    again = cli_json(f"run {run}.yaml --out new")
    assert again["verdict"] == read_json(f"runs/{run}/result.json")["verdict"]
    assert cli_json("trace new")["events"] == cli_json(f"trace runs/{run}")["events"]


@pytest.mark.parametrize("release", ["53a1f651"])  # later releases count from the restart
def test_extension_after_an_early_recover_keeps_its_end() -> None:
    """The bound counts from the crash's ``until``, although the servers restart before it."""
    stored = read_json("runs/early_recover/result.json")
    again = cli_json("run early_recover.yaml --set release=0.7 --no-trace")
    assert again["simulated_us"] == stored["simulated_us"] == 6_900_000 + 1_500_000
