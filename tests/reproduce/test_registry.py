"""The registry of reproductions and the ``reproduce`` command."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

import splitbrain.cli.reproduce  # noqa: F401  # it reads the targets, before a test replaces them
from splitbrain.cli import main
from splitbrain.reproduce import registry as targets
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.reproduce.registry import TARGETS, Part
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.moderate


def test_every_part_can_be_imported() -> None:
    from importlib import import_module

    for part in (*targets.parts("all"), *targets.parts("real-systems")):
        assert callable(getattr(import_module(f"splitbrain.{part.module}"), part.function))
    assert targets.names() == [*targets.TARGETS, "all"]
    assert {"detectors", "gossip", "raft", "commit"} <= {*targets.TARGETS}
    left_out = {part for parts in TARGETS.values() for part in parts} - {*targets.parts("all")}
    assert left_out == {*TARGETS["real-systems"]}


@pytest.mark.slow
@pytest.mark.long
def test_quick_detectors_from_the_command_line(tmp_path: Path) -> None:
    done = CliRunner().invoke(
        main, ["reproduce", "detectors", "--quick", "--json", "--out", str(tmp_path)]
    )
    assert done.exit_code == 0, done.output
    data = json.loads(done.stdout)
    assert data["ok"] is True
    assert data["quick"] is True
    assert {"published", "ours", "tolerance", "ok", "source", "assumption", "part"} <= {
        *data["rows"][0]
    }
    assert json.loads((tmp_path / "reproduce.json").read_text()) == data
    assert "## NFD-S in closed form" in (tmp_path / "reproduce.md").read_text()
    assert "crash to suspicion in a run" in done.stderr


def parts_of(*rows: Row) -> dict[str, tuple[Part, ...]]:
    class Fixed(Part):
        def rows(self, *, quick: bool = False) -> list[Row]:
            return list(rows)

    return {"detectors": (Fixed("fixed", "none", "none", "at once"),)}


def test_one_result_out_of_tolerance_exits_with_1(monkeypatch: pytest.MonkeyPatch) -> None:
    good = Source("here", "assumed").row("good", 1.0, 1.01, 0.02)
    bad = Source("here").row("bad", 1.0, 1.03, 0.02)
    monkeypatch.setattr(targets, "TARGETS", parts_of(good, bad))
    done = CliRunner().invoke(main, ["reproduce", "detectors"])
    assert done.exit_code == 1
    assert "1 of 2 results within their tolerance" in done.stdout
    assert "not reproduced: bad" in done.stderr
    for text in ("source: here", "assumption: assumed", "1.03", "0.02"):
        assert text in done.stdout


def test_all_results_in_tolerance_exit_with_0(monkeypatch: pytest.MonkeyPatch) -> None:
    good = Source("here").row("good", 1.0, 1.0)
    monkeypatch.setattr(targets, "TARGETS", parts_of(good))
    done = CliRunner().invoke(main, ["reproduce", "detectors"])
    assert done.exit_code == 0
    assert "1 of 1 results within their tolerance" in done.stdout


def test_a_not_a_number_is_not_reproduced(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(targets, "TARGETS", parts_of(Source("x").row("nan", 1.0, float("nan"))))
    assert CliRunner().invoke(main, ["reproduce", "detectors"]).exit_code == 1


def test_an_unknown_target_gives_code_2() -> None:
    done = CliRunner().invoke(main, ["reproduce", "detector"])
    assert done.exit_code == 2
    assert all(f"'{name}'" in done.output for name in targets.names())


@pytest.mark.long
@pytest.mark.slow
@pytest.mark.parametrize("part", TARGETS["detectors"], ids=lambda part: part.title)
def test_targets_reproduce_at_full_size(part: Part) -> None:
    assert wrong(part.rows()) == []


def test_plot_file_names_are_stable() -> None:
    """A plot file is named after its module, so renaming the module would rename the output."""
    plotted = [part.module for part in targets.parts("all") if part.figure]
    assert plotted == ["reproduce.gossip_heartbeat", "reproduce.raft_lan"]
