"""The notes with which a pass of a watched program says what it left out of the log's checks."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from splitbrain.sim.check.result import Ok, Result
from splitbrain.sim.check.watched_logs import LOSS_IN_RESTART, NAME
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


def restart_notes(results: Iterable[Result]) -> Iterator[str]:
    """Say so if ``raft-logs`` holds, although a node restarted without committed entries."""
    for result in results:
        if isinstance(result, Ok) and (loss := result.facts().get(LOSS_IN_RESTART)):
            yield str(loss)


def catch_up_notes(results: Iterable[Result]) -> Iterator[str]:
    """Say so if a check of logs holds, but leaves open whether the followers catch up."""
    for result in results:
        facts = result.facts() if isinstance(result, Ok) else {}
        yield from (
            str(facts[name]) for name in (UNCHECKED_STALL, UNDECIDED_CATCH_UP) if name in facts
        )
