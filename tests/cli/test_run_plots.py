"""The plots of ``splitbrain run``: default plots and ``--plot``."""

from __future__ import annotations

import json
import sys
from contextlib import closing
from dataclasses import dataclass, replace
from importlib.util import find_spec
from multiprocessing import active_children
from pathlib import Path
from unittest.mock import Mock

import pytest

from splitbrain.cli import run_plots as figures
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from tests.cli.conftest import Splitbrain

pytestmark = [pytest.mark.moderate, pytest.mark.usefixtures("without_matplotlib")]


VIOLATED = "mistake-never-trusts-again"


def test_the_plot_option_needs_matplotlib(splitbrain: Splitbrain, tiny: Path) -> None:
    done = splitbrain("run", tiny, "--plot", "figure.svg")
    assert (done.exit_code, done.stdout) == (2, "")
    (line,) = done.stderr.splitlines()
    assert line.startswith("splitbrain: ")
    assert "needs matplotlib; install the extra 'plot'" in line
    assert not Path("runs").exists()


@pytest.mark.slow
def test_default_plots_are_skipped_with_a_note_without_matplotlib(splitbrain: Splitbrain) -> None:
    done = splitbrain("run", VIOLATED)
    assert "no plot: it needs matplotlib; install the extra 'plot'" in done.stderr
    assert "extra 'plot'" not in splitbrain("run", VIOLATED, "--quiet").stderr


class TestWithMatplotlib:
    @pytest.fixture(autouse=True)
    def installed(self, without_matplotlib: None, monkeypatch: pytest.MonkeyPatch) -> None:
        if find_spec("matplotlib") is None:
            pytest.skip("matplotlib is not installed")
        monkeypatch.setattr("splitbrain.cli.run_plots._installed", lambda: True)

    @pytest.mark.slow
    def test_the_run_folder_has_suspicion_plots(self, splitbrain: Splitbrain) -> None:
        done = splitbrain("run", VIOLATED)
        (result,) = Path("runs").glob("*/result.json")
        named = json.loads(result.read_text())["artifacts"]["figures"]
        assert [Path(path).name for path in named] == ["suspicion.png", "suspicion.svg"]
        assert all(Path(path).stat().st_size > 1000 for path in named)
        assert named[0] in done.stdout

    @pytest.mark.slow
    def test_a_second_plot_follows_the_first(self, splitbrain: Splitbrain) -> None:
        done = splitbrain("run", "paxos-duelling", "--out", "duel")
        named = json.loads(Path("duel/result.json").read_text())["artifacts"]["figures"]
        names = ["operations.png", "operations.svg", "spacetime.png", "spacetime.svg"]
        assert [Path(path).name for path in named] == names
        assert done.stdout.splitlines()[-2:] == [f"plot:     {named[0]}", f"also:     {named[2]}"]

    @pytest.mark.slow
    def test_run_and_plot_choose_the_same_kind(self, splitbrain: Splitbrain) -> None:
        splitbrain("run", "two-phase-coordinator-crash")
        (result,) = Path("runs").glob("*/result.json")
        drawn = Path(json.loads(result.read_text())["artifacts"]["figures"][1])
        planned = json.loads(splitbrain("plot", drawn.parent, "--json").stdout)["figure"]
        assert drawn.name == Path(planned).name == "in-doubt.svg"

    @pytest.mark.slow
    def test_the_plot_option_writes_to_the_given_path(
        self, splitbrain: Splitbrain, tiny: Path
    ) -> None:
        done = splitbrain("run", tiny, "--plot", "sub/figure.svg", "--json")
        assert json.loads(done.stdout)["artifacts"]["figures"] == ["sub/figure.svg"]
        assert Path("sub/figure.svg").read_text().startswith("<?xml")

    def test_an_unsupported_extension_is_rejected_before_the_run(
        self, splitbrain: Splitbrain, tiny: Path
    ) -> None:
        done = splitbrain("run", tiny, "--plot", "figure.txt")
        assert (done.exit_code, done.stdout) == (2, "")
        assert ".svg" in done.stderr and not Path("runs").exists()


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks safely")
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")  # numpy's threads, in tests
class TestBackgroundPlots:
    """Plots are rendered in a child process while the parent writes the run's folder."""

    @pytest.fixture
    def run(self, without_matplotlib: None, monkeypatch: pytest.MonkeyPatch) -> RunResult:
        pytest.importorskip("matplotlib")
        monkeypatch.setattr(figures, "_installed", lambda: True)
        monkeypatch.setattr(figures, "_may_fork", lambda: True)
        return run_scenario(load_scenario(VIOLATED), 1)

    @pytest.mark.slow
    def test_background_plots_equal_in_process_plots(self, run: RunResult) -> None:
        with figures.plot_in_background(run, remarks=False) as drawn:
            assert len(active_children()) == 1
            beside = drawn()
        assert beside == figures.figures_of(run, remarks=False)
        assert list(beside) == ["suspicion.png", "suspicion.svg"]

    @pytest.mark.slow
    @pytest.mark.usefixtures("run")
    def test_the_child_draws_a_spacetime_diagram_too(self) -> None:
        run = run_scenario(load_scenario("two-generals"), 1)
        with closing(figures.Painter()) as painter:
            painter.submit(figures._plots_of(run))
            drawn = painter.figures()
        assert next(iter(drawn)) == "spacetime.png"
        assert b"<!-- Decided(attack) -->" in drawn["spacetime.svg"]

    @pytest.mark.slow
    @pytest.mark.long
    @pytest.mark.parametrize("name", [VIOLATED, "raft-figure-8"])
    @pytest.mark.usefixtures("run")
    def test_a_painter_started_before_the_run_draws_the_same_plots(self, name: str) -> None:
        scenario = load_scenario(name)
        with figures.early_painter(replace(scenario, metrics=("elections",))) as painter:
            assert painter is not None
            run = run_scenario(scenario, 1)
            painter.submit(figures._plots_of(run))
            assert painter.figures() == figures.figures_of(run, remarks=False) != {}

    def test_no_painter_starts_early_if_a_plot_is_unlikely(self) -> None:
        scenario = replace(load_scenario("two-generals"), metrics=("operations",))
        with figures.early_painter(scenario) as painter:
            assert painter is None

    @pytest.mark.parametrize("name", ["heartbeat", "phi-accrual", "gossip", "raft", "2pc"])
    def test_a_painter_starts_early_for_a_core_protocol(self, name: str, monkeypatch) -> None:
        monkeypatch.setattr(figures, "_new_painter", Mock)
        with figures.early_painter(replace(load_scenario(name), metrics=())) as painter:
            assert painter is not None

    @pytest.mark.slow
    def test_a_run_that_cannot_be_pickled_is_plotted_in_process(self, run: RunResult) -> None:
        @dataclass(frozen=True)
        class Local:
            inner: object = None

        run.observations.append((run.end_us, "n1", Local(Local()), -1))
        with figures.plot_in_background(run, remarks=False) as drawn:
            assert list(drawn()) == ["suspicion.png", "suspicion.svg"]

    @pytest.mark.slow
    def test_ctrl_c_leaves_no_process_behind(self, run: RunResult) -> None:
        with pytest.raises(KeyboardInterrupt), figures.plot_in_background(run, remarks=False):
            raise KeyboardInterrupt
        assert not active_children()

    @pytest.mark.slow
    def test_plots_are_rendered_in_process_if_the_child_dies(self, run: RunResult) -> None:
        with figures.plot_in_background(run, remarks=False) as drawn:
            active_children()[0].kill()
            assert list(drawn()) == ["suspicion.png", "suspicion.svg"]
