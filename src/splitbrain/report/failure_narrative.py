"""The functions with which earlier releases described a failure. Each renders its explanation."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from splitbrain.report.explanation.explainer import explain
from splitbrain.scenarios.checks.violation_kinds import failures

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Violated


def narrate_failure(run: RunResult, kind: str | None = None) -> str:
    """Return the explanation of the run's failure of ``kind`` as text."""
    return str(explain(run, kind) or "")


def summarize_violation(run: RunResult) -> Iterator[str]:
    """Yield the first lines of the explanation: the property, what happened, and the faults."""
    yield from narrate_failure(run).partition("\n\n")[0].splitlines()


def counterexample(run: RunResult, name: str, found: Violated, folder: str = "") -> Iterator[str]:
    """Yield the lines that explain the violation ``found``."""
    kind = next((kind for kind, violation in failures(run) if violation is found), None)
    yield from narrate_failure(run, kind).splitlines()


def program_activity(run: RunResult) -> Iterator[str]:
    """Yield the lines that explain a program's failure."""
    yield from narrate_failure(run).splitlines()


timeline = counterexample
