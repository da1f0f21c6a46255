"""Summarizes how much a passing run evaluated, for the grader and the lab."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from splitbrain.sim.check.result import Evaluated, Obligation, Result


def format_activity(checks: Iterable[tuple[str, Result]]) -> list[str]:
    """List the first count that each check requires for a pass, summed over the results given."""
    totals = Counter[tuple[str, Obligation]]()
    for check, result in checks:
        tested = [one for one in result.evaluated if one.obligation.required and one.instances]
        for rule, count in tested[:1]:
            totals[check, rule] += count
    return [f"{check} ({Evaluated(rule, count)})" for (check, rule), count in totals.items()]
