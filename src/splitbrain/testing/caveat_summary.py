"""Says in pytest's summary what the runs of the tests that passed did not check.

A test has a case for each seed, and under pytest-xdist they run in different processes. So each
report carries the caveats of its runs, and the process that receives all reports counts them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Generator, Iterable, Iterator

import pytest

from splitbrain._runtime.caveat_counts import CaveatCounts, Row
from splitbrain._runtime.example_tally import OPEN

_ROWS = "splitbrain_caveats"  # an attribute of a report; a property would also go into JUnit files


class CaveatRows:
    """The pytest hook that attaches the rows of a case's runs to its report."""

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "call" and OPEN and OPEN[-1].caveat_rows:
            setattr(report, _ROWS, OPEN[-1].caveat_rows)
        return report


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
