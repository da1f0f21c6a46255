"""Drawn configurations and parameter warnings, through the commands that run a scenario."""

from __future__ import annotations

import json
import warnings
from pathlib import Path
from typing import Any

import pytest

import splitbrain as sb
from splitbrain.classroom.live.session import Session
from splitbrain.scenarios.loader import read_raw
from splitbrain.search.crash_map import crash_map
from tests.cli.conftest import Splitbrain

pytestmark = [pytest.mark.moderate, pytest.mark.usefixtures("without_matplotlib")]


@sb.process
class Tank:
    """Fails if ``level`` is at least 6."""

    me: sb.NodeId
    level: int = 0
    low: int = 0
    high: int = 9

    def check_parameters(self) -> None:
        if self.low > self.high:
            raise ValueError("low is above high")
        if self.level < 0:
            warnings.warn("the level\nis negative", stacklevel=2)


def level_is_safe(nodes: Any) -> bool:
    return all(tank.level < 6 for _, tank in nodes.items())


BOUNDS = [{}, {"parameters.low": 20, "parameters.high": 30}]
TANKS = {
    "name": "tanks",
    "title": "Fails only in drawn configurations",
    "protocol": f"{__name__}:Tank",
    "nodes": 1,
    "checks": [{"finally": {"that": f"{__name__}:level_is_safe"}}],
    "duration": "1s",
    "draw": {"nodes": "2..4", "parameters.level": "0..12", "bounds": {"one_of": BOUNDS}},
}
CONFLICT = "draw={parameters.low: [0, 5, 5, 5], parameters.high: [9, 1, 1, 1]}"


@pytest.fixture
def tanks(tmp_path: Path) -> Path:
    path = tmp_path / "tanks.json"
    path.write_text(json.dumps(TANKS))
    return path


@pytest.mark.slow
def test_a_stored_run_replays_and_shrinks_without_the_original_file(
    splitbrain: Splitbrain, tanks: Path, tmp_path: Path
) -> None:
    scenario, run, small = sb.load(tanks), tmp_path / "run", tmp_path / "small"
    wanted = {"level": 11, "low": 20, "high": 30}
    seed = next(s for s in range(500) if scenario.for_seed(s).parameters == wanted)
    done = splitbrain("run", tanks, "--seed", str(seed), "--out", run)
    assert done.exit_code == 1
    assert "parameters.level=11, parameters.low=20" in done.stdout
    assert json.loads((run / "result.json").read_text())["drawn"]["parameters.level"] == 11
    tanks.unlink()
    assert "IDENTICAL" in splitbrain("replay", run).stdout
    splitbrain("shrink", run, "--out", small)
    minimal = read_raw(small / "minimal.yaml")
    assert (minimal["nodes"], minimal["parameters"]) == (1, {"level": 6})
    assert not {"draw", "drawn"} & minimal.keys()


@pytest.mark.slow
def test_workers_run_and_report_the_drawn_configuration(
    splitbrain: Splitbrain, tanks: Path
) -> None:
    done = splitbrain("campaign", tanks, "--seeds", "1..10", "--workers", "1", "--json")
    (failure,) = json.loads(done.stdout)["failures"]
    drawn = {seed: sb.load(tanks).for_seed(seed).drawn for seed in range(1, 11)}
    assert failure["seeds"] == [seed for seed in drawn if drawn[seed]["parameters.level"] >= 6]
    assert failure["drawn"] == drawn[failure["seeds"][0]]


@pytest.mark.slow
def test_a_sweep_pins_the_varied_path_and_draws_the_others() -> None:
    rows = sb.sweep(TANKS, {"parameters.level": [5, 6]}, seeds=range(3), workers=1).rows
    assert [row["verdict"] for row in rows] == ["ok"] * 3 + ["violated"] * 3
    assert [row["drawn"] for row in rows[:3]] == [row["drawn"] for row in rows[3:]]


@pytest.mark.parametrize(
    "command",
    [
        "run --no-trace",
        "sweep --vary nodes=1,2",
        pytest.param("campaign --workers 1", marks=pytest.mark.slow),
    ],
)
def test_an_invalid_combination_is_an_input_error(
    splitbrain: Splitbrain, tanks: Path, command: str
) -> None:
    done = splitbrain(*command.split(), tanks, "--seeds", "1..9", "--set", CONFLICT)
    assert done.exit_code == 2
    assert "drew parameters.low=5, parameters.high=1" in done.stderr


def test_a_live_session_runs_the_configuration_of_its_seed() -> None:
    scenario = sb.load(TANKS)
    assert Session(scenario, 4).branch.scenario.nodes == scenario.for_seed(4).nodes


def test_a_crash_map_covers_the_drawn_nodes() -> None:
    scenario = sb.load("two-phase-participant-crash", draw={"nodes": [6]})
    assert crash_map(scenario, nodes=("n6",), recover_after_us=None).rows[0].node == "n6"


@pytest.mark.filterwarnings("always::UserWarning")
def test_a_parameter_warning_is_printed_once_as_one_line(
    splitbrain: Splitbrain, tanks: Path
) -> None:
    done = splitbrain("validate", tanks, "--set", "parameters.level=-1")
    assert (done.exit_code, done.stderr) == (0, "splitbrain: warning: the level is negative\n")
