"""The notes with which a pass of a watched program says what it left out of the log's checks."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from splitbrain.sim.check.watched_logs import NAME
from splitbrain.sim.programs.command.watch import GUIDE

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario

UNCHECKED_STALL = "unchecked_stall"
"""The fact with which a check of logs holds without a bound, although a follower ends stuck."""
UNDECIDED_CATCH_UP = "undecided_catch_up"
"""The fact with which it holds because the run ends before its bound can decide."""


def unchecked_log_notes(scenario: Scenario) -> Iterator[str]:
    """Say so if a scenario tests a program's elections, but not its log."""
    watched = scenario.kinds.watched
    if "role" in watched and all(check.id != NAME for check in scenario.checks):
        keys = "" if "log" in watched else "`log` and `commit` in `watch`, `submit`, and "
        yield f"no log was checked; that takes {keys}the check `{NAME}` ({GUIDE})"
