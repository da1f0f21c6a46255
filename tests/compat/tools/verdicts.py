"""Run an edit of a release's frozen starter, and reduce the run to its verdicts."""

from __future__ import annotations

from typing import Any
from warnings import catch_warnings

import yaml

import splitbrain as sb
from tests.compat.support import HERE


def edited_starter(release: str, protocol: str, changes: dict[str, Any]) -> dict[str, Any]:
    """Replace top-level keys of a starter; None removes one."""
    text = (HERE / release / "starters" / f"my-{protocol}.yaml").read_text(encoding="utf-8")
    scenario = yaml.safe_load(text) | {"metrics": None} | changes
    return {key: value for key, value in scenario.items() if value is not None}


def run_quietly(scenario: dict[str, Any]) -> sb.RunResult:
    with catch_warnings(action="ignore", category=UserWarning):  # some edits cannot work
        return sb.run(scenario, seed=1, trace=False)


def verdicts_of(run: sb.RunResult) -> dict[str, str]:
    """Return the verdict of the run, and that of each check."""
    return {"(run)": run.verdict.verdict} | {name: one.verdict for name, one in run.checks}
