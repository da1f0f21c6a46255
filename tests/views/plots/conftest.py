"""Shared run fixtures for the plot tests."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from splitbrain.scenarios.runs.result import RunResult
from splitbrain.views.plots import plot_run
from tests.views.plots.plot_scenarios import DETECTORS, RAFT, ran, texts


@pytest.fixture(scope="package")
def run() -> RunResult:
    """Run a failure detector scenario with faults."""
    return ran(DETECTORS)


@pytest.fixture(scope="package")
def raft_run() -> RunResult:
    """Run Raft with client traffic, through a cut, a crash and a pause."""
    return ran(RAFT)


@pytest.fixture(scope="package")
def folder(run: RunResult, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder that contains the trace of ``run``."""
    made = tmp_path_factory.mktemp("run")
    assert run.cluster.recorder is not None
    run.cluster.recorder.write(made / "trace.jsonl.gz", run.end_us)
    return made


@pytest.fixture
def plot_text(tmp_path: Path) -> Callable[..., str]:
    """Return a function that draws a plot and returns the text in it."""

    def draw(run: Any, kind: str, *choice: Any) -> str:
        return texts(plot_run(run, kind, tmp_path / "f.svg", *choice))

    return draw
