"""Summarizes how much a passing run evaluated, for the grader and the lab."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from splitbrain.sim.check.result import Evaluated, Obligation, Result


def format_activity(checks: Iterable[tuple[str, Result]]) -> list[str]:
    """List the counts that each check requires for a pass, summed over the results given."""
    totals: dict[str, Counter[Obligation]] = {}
    for check, result in checks:
        for rule, count in result.evaluated:
            if rule.required:
                totals.setdefault(check, Counter())[rule] += count
    return [
        f"{check} ({', '.join(str(Evaluated(*pair)) for pair in counts.items())})"
        for check, counts in totals.items()
    ]
