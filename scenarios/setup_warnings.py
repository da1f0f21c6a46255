"""Warns of a scenario that did not run as its author probably meant it to.

These warnings are lines of a single run's report and JSON. They are not Python warnings, which
would fail the tests of those who treat warnings as errors.
"""

from __future__ import annotations

from splitbrain.scenarios.process.parameters import start_parameters
from splitbrain.scenarios.runs.result import RunResult


def setup_warnings(run: RunResult) -> tuple[str, ...]:
    """Return the warnings on a finished run."""
    has_start = any(start_parameters(kind.protocol.cls) for kind in run.scenario.kinds)
    found = run.scenario.maker().warnings() if has_start else []
    return tuple(dict.fromkeys(found))
