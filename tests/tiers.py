"""Assign each test to exactly one tier, by its markers.

``python -m tests.tiers`` reports where the recorded time went, and which test functions cost more
than their tier allows.
"""

from __future__ import annotations

import argparse
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from functools import cache
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.durations import FOLDER, Duration, costs, read_durations

TESTS = Path(__file__).resolve().parent
# From the cheapest to the costliest. Each tier but the first has a marker of the same name.
TIERS = ("quick", "moderate", "slow", "realtime", "long")

MODULE_MARKER = re.compile(rf"(?m)^pytestmark = \[?\s*pytest\.mark\.({'|'.join(TIERS[1:])})\b")


class Budget(NamedTuple):
    """What a test function may cost in a tier, and what to do with one that costs more."""

    tier: str
    seconds_per_case: float  # on average
    seconds_in_all: float
    advice: str


QUICK = Budget("quick", 0.05, 0.5, "Over the budget of `make test`; mark them `moderate`")
MODERATE = Budget("moderate", 0.1, 1.0, "Over the budget of `make test-all`; mark them `slow`")
# The budget of a test function in CI.
MAX_SLOW_SECONDS = 30.0


@cache
def has_quick_tests(path: Path) -> bool:
    """Return whether ``make test`` imports a file, or looks into a folder.

    It skips a file whose ``pytestmark`` begins with the marker of a tier.
    """
    if path.is_dir():
        return any(has_quick_tests(file) for file in path.rglob("test_*.py"))
    return path.match("test_*.py") and not MODULE_MARKER.search(path.read_text(encoding="utf-8"))


def is_slow_file(path: Path) -> bool:
    """Return whether a file's ``pytestmark`` begins with a tier slower than ``moderate``."""
    if not path.match("test_*.py"):
        return False
    marker = MODULE_MARKER.search(path.read_text(encoding="utf-8"))
    return marker is not None and marker[1] != "moderate"


def tier_of(name: str, markers: Collection[str]) -> str:
    """Return the costliest tier among the markers of the test ``name``, or else ``quick``."""
    tier = next((tier for tier in reversed(TIERS) if tier in markers), "quick")
    if "smoke" in markers and tier != "quick":
        raise ValueError(f"{name} is a smoke test, so it cannot be marked {tier}")
    return tier


def long_except(kept: Collection[object], cases: Collection[object]) -> list[object]:
    """Return ``cases`` for ``parametrize``, all marked ``long`` except those that CI keeps."""
    assert kept and all(case in cases for case in kept), f"{kept} are not among the cases"
    return [case if case in kept else pytest.param(case, marks=pytest.mark.long) for case in cases]


def function_of(test_id: str) -> str:
    return test_id.partition("[")[0]


def file_of(test_id: str) -> str:
    return test_id.partition("::")[0]


def over_budget(durations: list[Duration], budget: Budget) -> set[str]:
    """Return the functions whose cases in the budget's tier cost too much, except smoke tests."""
    cost_by_id = costs(durations)
    costs_by_function = defaultdict(list)
    for duration in durations:
        if duration.tier == budget.tier and not duration.is_smoke:
            costs_by_function[function_of(duration.id)].append(cost_by_id[duration.id])
    too_costly = set()
    for function, case_costs in costs_by_function.items():
        allowed = min(budget.seconds_per_case * len(case_costs), budget.seconds_in_all)
        if sum(case_costs) > allowed:
            too_costly.add(function)
    return too_costly


class Total(NamedTuple):
    seconds: float
    cases: int
    name: str


def totals(durations: Iterable[Duration], key: Callable[[Duration], str]) -> list[Total]:
    """Add up the durations that have the same key, and put the most expensive group first."""
    groups = defaultdict(list)
    for duration in durations:
        groups[key(duration)].append(duration.seconds)
    rows = [Total(sum(seconds), len(seconds), name) for name, seconds in groups.items()]
    return sorted(rows, reverse=True)


def totals_by_function(durations: Iterable[Duration]) -> list[Total]:
    return totals(durations, lambda duration: function_of(duration.id))


def cost_tables(durations: list[Duration]) -> dict[str, list[Total]]:
    return {
        "Tiers": totals(durations, lambda duration: duration.tier),
        "Most expensive files": totals(durations, lambda duration: file_of(duration.id)),
        "Most expensive functions": totals_by_function(durations),
    }


def budget_tables(durations: list[Duration]) -> dict[str, list[Total]]:
    tables = {}
    for budget in (QUICK, MODERATE):
        too_costly = over_budget(durations, budget)
        in_tier = totals_by_function(case for case in durations if case.tier == budget.tier)
        tables[budget.advice] = [row for row in in_tier if row.name in too_costly]
    in_ci = totals_by_function(case for case in durations if case.tier != "long")
    tables["Over the budget of CI; look for work that their cases could share"] = [
        row for row in in_ci if row.seconds > MAX_SLOW_SECONDS
    ]
    return tables


def format_tables(tables: dict[str, list[Total]], top: int) -> str:
    lines = []
    for title, rows in tables.items():
        if rows:
            lines.append(f"\n{title} ({min(top, len(rows))} of {len(rows)}):")
            lines += [f"{row.seconds:8.1f} s {row.cases:5} cases  {row.name}" for row in rows[:top]]
    return "\n".join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.tiers", description=__doc__)
    parser.add_argument("folder", nargs="?", type=Path, default=FOLDER, help="the records")
    parser.add_argument("--top", type=int, default=15, help="number of rows in each table")
    parser.add_argument("--over-budget", action="store_true", help="list every test over budget")
    arguments = parser.parse_args()
    durations = read_durations(arguments.folder)
    if not durations:
        parser.error(f"no durations in {arguments.folder}; run `make test-all` or .ci/run")
    if arguments.over_budget:
        print(format_tables(budget_tables(durations), len(durations)) or "No test is over budget.")
    else:
        print(format_tables(cost_tables(durations) | budget_tables(durations), arguments.top))


if __name__ == "__main__":
    main()
