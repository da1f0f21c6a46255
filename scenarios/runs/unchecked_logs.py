"""The note with which a pass of a watched program says that it left out the log."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from splitbrain.sim.check.watched_logs import NAME
from splitbrain.sim.programs.command.watch import GUIDE

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario


def unchecked_log_notes(scenario: Scenario) -> Iterator[str]:
    """Say so if a scenario tests a program's elections, but not its log."""
    watched = scenario.kinds.watched
    if "role" in watched and all(check.id != NAME for check in scenario.checks):
        keys = "" if "log" in watched else "`log` and `commit` in `watch`, `submit`, and "
        yield f"no log was checked; that takes {keys}the check `{NAME}` ({GUIDE})"
