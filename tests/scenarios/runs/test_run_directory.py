"""Tests for locating and validating the output directories of runs."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.run_directory import check_writable, default_folder
from splitbrain.sim.validation import FieldError


@pytest.mark.moderate
def test_environment_variable_sets_the_runs_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    run = run_scenario(load("single-copy-register"), 7, trace=False)
    monkeypatch.delenv("SPLITBRAIN_RUNS", raising=False)
    assert default_folder(run) == Path("runs/single-copy-register-seed7-untraced")
    monkeypatch.setenv("SPLITBRAIN_RUNS", "else/where")
    assert default_folder(run).parent == Path("else/where")


def test_a_folder_that_cannot_be_written_to_is_refused_before_the_run(tmp_path: Path) -> None:
    check_writable(tmp_path / "new" / "newer")
    assert list(tmp_path.iterdir()) == []
    (tmp_path / "a.txt").write_text("a")
    with pytest.raises(FieldError, match=r"a writable folder; .*a\.txt"):
        check_writable(tmp_path / "a.txt" / "runs")
