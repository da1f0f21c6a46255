"""Says in pytest's summary what the runs of the tests that passed did not check.

A test has a case for each seed, and under pytest-xdist they run in different processes. So each
report carries the caveats of its runs, and the process that receives all reports counts them. A
report also carries the limits of its pass; see `splitbrain.testing.pass_limits`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Generator, Iterable, Iterator
from typing import TYPE_CHECKING

import pytest

from splitbrain._runtime.caveat_counts import CaveatCounts, Row
from splitbrain._runtime.example_tally import OPEN, Tally

if TYPE_CHECKING:
    from pluggy import Result

    from splitbrain.testing.subtests import Subtests

_ROWS = "splitbrain_caveats"  # an attribute of a report; a property would also go into JUnit files
_LIMITS = "splitbrain_limits"


class CaveatRows:
    """The pytest hook that attaches the rows of a case's runs to its report."""

    def __init__(self, subtests: Subtests) -> None:
        self._subtests = subtests

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item
    ) -> Generator[None, Result[pytest.TestReport]]:
        report = (yield).get_result()
        if self._subtests.is_subtest_report(item):
            return
        if report.when == "call" and OPEN and OPEN[-1].caveat_rows:
            setattr(report, _ROWS, OPEN[-1].caveat_rows)
            if report.passed:
                setattr(report, _LIMITS, [*_limits_by_scenario(OPEN[-1])])


def _limits_by_scenario(tally: Tally) -> Iterator[tuple[str, list[str]]]:
    """Yield each scenario's limits, except those for which the summary has another line."""
    said = {caveat["text"] for row in tally.caveat_rows for caveat in row.get("caveats", ())}
    said.add(f"not tried: {tally.not_tried}")
    for runs in tally.passed_runs.values():
        subject = f"{runs.scenario.name} with {runs.scenario.kinds}"
        yield subject, [text for text in runs.limits() if text not in said]


def limit_lines(reports: Iterable[pytest.TestReport]) -> Iterator[str]:
    """Yield the limits that all of a test's cases of one scenario have.

    A fault that took no effect in one seed is no limit of the test if it did in another.
    """
    by_test: dict[str, dict[str, list[str]]] = defaultdict(dict)
    for report in reports:
        for subject, limits in getattr(report, _LIMITS, ()):
            common = by_test[report.nodeid.partition("[")[0]]
            common[subject] = [text for text in common.get(subject, limits) if text in limits]
    for test, common in sorted(by_test.items()):
        from splitbrain.report.sanitize import one_line  # most sessions need no report

        for subject, limits in sorted(common.items()):
            label = test if len(common) == 1 else f"{test} ({subject})"
            yield from (one_line(f"splitbrain: {label}: {text}") for text in limits)


def caveat_lines(reports: Iterable[pytest.TestReport]) -> Iterator[str]:
    """Yield a line for each test and kind of caveat."""
    rows_by_test: dict[str, list[Row]] = defaultdict(list)
    for report in reports:
        rows_by_test[report.nodeid.partition("[")[0]] += getattr(report, _ROWS, ())
    for test, rows in sorted(rows_by_test.items()):
        # The order in which the reports arrive is not reproducible.
        rows.sort(key=lambda row: row.get("seed", 0))
        if notes := CaveatCounts(rows).notes():
            from splitbrain.report.sanitize import one_line  # most sessions need no report

            yield from (f"splitbrain: {test}: {one_line(note)}" for note in notes)
