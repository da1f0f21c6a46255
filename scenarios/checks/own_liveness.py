"""Checks a user's own liveness properties, and says what a pass under generated faults leaves out.

A bundled check declares that it needs a node that stays down, and ``nemesis: auto`` then crashes
one for good. A user's predicate cannot, so "every crashed node is suspected" would pass unnoticed.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.checker_inputs import crashed_nodes, stable_from
from splitbrain.scenarios.checks.definition import Parameters, display_name, monitor_key
from splitbrain.sim.check.result import Ok, Result
from splitbrain.sim.validation import unknown_name_error

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

NO_PERMANENT_CRASH = "a node that stays down; to test one, set `assumptions: {crashes: stop}`"


def parse_after(value: object) -> object:
    """Parse the event from which a bound counts: the last fault, or also the last call."""
    if value not in ("faults", "calls"):
        raise unknown_name_error(value, ("faults", "calls"), "what the bound counts from")
    return value


def check_eventually_always(run: RunResult, p: Parameters) -> Result:
    """Check that a predicate holds from the bound after the last fault, or call, until the end."""
    monitor = run.attached[display_name("eventually-always", p)]
    from_us = stable_from(run)
    if p["after"] == "calls":
        from_us = max([from_us, *(call.invoked_us for call in run.history)])
    return _with_crash_caveat(run, monitor.result(from_us + p["bound_us"]))


def check_finally(run: RunResult, p: Parameters) -> Result:
    """Check that a predicate holds at the end."""
    return _with_crash_caveat(run, run.attached[monitor_key("finally", p)].result())


def _with_crash_caveat(run: RunResult, result: Result) -> Result:
    """Add a caveat to a pass under ``nemesis: auto`` if every node is up at the end."""
    if not (isinstance(result, Ok) and run.scenario.from_auto_nemesis):
        return result
    if "crashes" in run.scenario.assumptions or crashed_nodes(run):
        return result
    return replace(
        result, evidence={**result.facts(), "caveat": f"not tried: {NO_PERMANENT_CRASH}"}
    )
