"""Applies a campaign's rules about seeds without activity to the cases of a test.

A case cannot tell whether it is one too many, because under pytest-xdist the others run in other
processes. So it skips itself and labels its report. The process that receives all reports counts
the labels, and turns the skips beyond the limit into failures. It also fails the last case if no
seed tested a required rule, or if a property cannot fail.

The limit is a quarter of the selected seeds, so a seed without activity fails when it runs alone.
A case counts once, with the runs of all its subtests. A skip within a subtest ends only that.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Generator
from typing import TYPE_CHECKING, NamedTuple, TypedDict

import pytest

from splitbrain._runtime.method_coverage import MethodCoverage
from splitbrain._runtime.property_coverage import PropertyCoverage
from splitbrain._runtime.rule_coverage import RuleCoverage

if TYPE_CHECKING:
    from pluggy import Result

    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.search.campaign.invariant_trials import InvariantTrials
    from splitbrain.sim.campaign.result_store import Row
    from splitbrain.testing.subtests import Subtests

TOO_MANY = "more than a quarter of the test's seeds had too little activity"
REMARK = "splitbrain_remark"
"""The name of a report's properties that pytest's summary prints."""
# The extra attributes of a report, which pytest-xdist transfers. Each identifies its test by the
# id of the test's first case.
_LABEL = "splitbrain_vacuous"  # on a case that was skipped as vacuous
_ROWS = "splitbrain_rows"  # on every case: the rules that its runs tested


# A test may skip at most a quarter of its cases as vacuous. The two dicts below carry what is
# needed to enforce that limit, and the required rules, over all of its cases.


class _SkipLabel(TypedDict):
    """The attribute `_LABEL` of a report."""

    test: str  # the id of the test's first case
    limit: int  # how many of the test's cases may be skipped
    seed: int
    why: str


class _CaseSummary(TypedDict):
    """The attribute `_ROWS` of a report."""

    test: str  # the id of the test's first case
    cases: int  # how many cases the test has
    rows: list[Row]  # one for each run, as in a campaign's results: the rules that it tested
    notes: list[str]  # about invariants that cannot fail; each is printed as a `REMARK`
    harsh: list[Row]  # the runs that were skipped, as their environment left too little to check
    has_failed_subtest: bool


class _Case(NamedTuple):
    """What one case of a test has reported. Only the last case has notes."""

    rows: list[Row]
    notes: list[str]
    has_failed: bool
    harsh: list[Row]


class VacuousSeeds:
    """The pytest hooks for one session. ``parameter`` is the name of the seed's fixture."""

    def __init__(self, parameter: str, subtests: Subtests) -> None:
        self._parameter = parameter
        self._subtests = subtests
        self._cases: dict[object, list[str]] = defaultdict(list)  # by `_apart_from_seed`
        # A case is identified by its node id, and a test by that of its first case.
        # In the process that runs the cases:
        self._label_by_case: dict[str, _SkipLabel] = {}
        self._rows_by_case: dict[str, list[Row]] = defaultdict(list)
        self._harsh_by_case: dict[str, list[Row]] = defaultdict(list)
        self._trials_by_test: dict[str, InvariantTrials] = {}
        # In the process that receives all reports:
        self._skipped_seeds_by_test: dict[str, list[int]] = {}
        self._reported_by_test: dict[str, list[_Case]] = defaultdict(list)

    def add(self, item: pytest.Item, run: RunResult) -> None:
        """Record which rules a run tested, and which invariants."""
        from splitbrain.search.campaign.invariant_trials import InvariantTrials
        from splitbrain.search.campaign.tally import decision_fields

        self._rows_by_case[item.nodeid].append(decision_fields(run))
        first_case = self._cases_of_test(item)[0]
        self._trials_by_test.setdefault(first_case, InvariantTrials()).add_run(run)

    def skip_if_tolerable(self, item: pytest.Item, run: RunResult) -> None:
        """Skip the case of a vacuous run, unless its test has too few seeds to tolerate one."""
        from splitbrain.report.sanitize import printable
        from splitbrain.search.campaign.tally import tolerated_vacuous_runs

        __tracebackhide__ = True
        cases = self._cases_of_test(item)
        limit = tolerated_vacuous_runs(len(cases))
        if limit and not item.get_closest_marker("xfail"):
            why = printable(f"{run.scenario.name}, seed {run.seed}: unknown: {run.verdict.why}")
            label: _SkipLabel = {"test": cases[0], "limit": limit, "seed": run.seed, "why": why}
            self._label_by_case[item.nodeid] = label
            pytest.skip(why)

    def skip_if_among_others(self, item: pytest.Item, run: RunResult) -> None:
        """Skip the case of a run that may be vacuous by design, without counting it."""
        from splitbrain.search.campaign.decided_checks import lacks_nodes
        from splitbrain.search.campaign.tally import decision_fields

        __tracebackhide__ = True
        if len(self._cases_of_test(item)) == 1:
            return
        row = decision_fields(run)
        if lacks_nodes(row):
            self._harsh_by_case[item.nodeid].append(row)
            pytest.skip(f"seed {run.seed} keeps down nodes without which a property need not hold")
        if run.scenario.environment is None:
            pytest.skip(f"seed {run.seed} has no faults, which the checks need")
        self._harsh_by_case[item.nodeid].append(row)
        pytest.skip(f"the environment of seed {run.seed} left too little to check")

    def _cases_of_test(self, item: pytest.Item) -> list[str]:
        if not self._cases:
            for case in item.session.items:
                self._cases[self._apart_from_seed(case)].append(case.nodeid)
        return self._cases.get(self._apart_from_seed(item), [item.nodeid])

    def _apart_from_seed(self, item: pytest.Item) -> object:
        """Return a value that cases share if they differ only in their seed."""
        if not isinstance(item, pytest.Function) or not hasattr(item, "callspec"):
            return item.nodeid
        # Parameters may not support ==, and pytest numbers them by case. The objects are shared.
        others = [
            id(value) for name, value in item.callspec.params.items() if name != self._parameter
        ]
        return item.parent, item.originalname, *others

    def _invariant_notes(self, last_case: pytest.Item) -> list[str]:
        """Name the invariants of a test that cannot fail."""
        cases = self._cases_of_test(last_case)
        trials = self._trials_by_test.pop(cases[0], None)
        if trials is None:
            return []
        from splitbrain.search.campaign.invariant_trials import MIN_RUNS

        is_xdist_worker = hasattr(last_case.config, "workerinput")
        if is_xdist_worker and len(cases) >= MIN_RUNS:
            trials.make_up_for_runs_elsewhere()
        return trials.notes()

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item
    ) -> Generator[None, Result[pytest.TestReport]]:
        """Label the report of a case with its runs, and with whether it was skipped as vacuous."""
        report = (yield).get_result()
        if self._subtests.is_subtest_report(item):
            return
        has_failed_subtest = self._subtests.has_failed(item)
        has_failed = report.failed or has_failed_subtest
        # Every case reports once, even without a run, so that the last one can be recognized.
        is_outcome = report.when == "call" or (report.when == "setup" and not report.passed)
        if is_outcome and self._parameter in getattr(item, "fixturenames", ()):
            cases = self._cases_of_test(item)
            rows = self._rows_by_case.pop(item.nodeid, [])
            is_last = item.nodeid == cases[-1]
            notes = self._invariant_notes(item) if is_last and not has_failed else []
            summary: _CaseSummary = {
                "test": cases[0],
                "cases": len(cases),
                "rows": rows,
                "notes": notes,
                "harsh": self._harsh_by_case.pop(item.nodeid, []),
                "has_failed_subtest": has_failed_subtest,
            }
            setattr(report, _ROWS, summary)
        label = self._label_by_case.pop(item.nodeid, None)
        if label and is_outcome and not has_failed:
            setattr(report, _LABEL, label)
            line_number = (item.location[1] or 0) + 1  # `location` counts from 0
            report.outcome = "skipped"  # it is not yet if the skip ended only a subtest
            report.longrepr = str(item.path), line_number, label["why"]  # pytest's form for a skip

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Turn the case that exceeds a limit into a failure, before other plugins see it."""
        if label := getattr(report, _LABEL, None):
            seeds = self._skipped_seeds_by_test.setdefault(label["test"], [])
            seeds.append(label["seed"])
            if len(seeds) > label["limit"]:
                report.outcome = "failed"
                listed = ", ".join(map(str, sorted(seeds)))
                report.longrepr = f"{label['why']}\n{TOO_MANY}: {listed}"
        if summary := getattr(report, _ROWS, None):
            reported = self._reported_by_test[summary["test"]]
            is_failure = report.failed or summary["has_failed_subtest"]
            reported.append(_Case(summary["rows"], summary["notes"], is_failure, summary["harsh"]))
            if len(reported) == summary["cases"] and not is_failure:
                rows = [row for case in reported for row in case.rows]
                _require_coverage(report, rows)
                # Under pytest-xdist, only the controller knows whether every case has passed.
                has_failed = any(case.has_failed for case in reported)
                harsh = [row for case in reported for row in case.harsh]
                if harsh and not has_failed:
                    _require_decisions(report, harsh, rows)
                _add_remarks(report, MethodCoverage(rows).notes(has_failed=has_failed))
                if report.outcome != "failed" and not has_failed:
                    _add_remarks(report, [note for case in reported for note in case.notes])


def _require_coverage(report: pytest.TestReport, rows: list[Row]) -> None:
    if not rows:
        return
    rules = RuleCoverage()
    for row in rows:
        rules.add(row)
    properties = PropertyCoverage(rows)
    if problem := properties.problem or rules.gap:
        report.outcome = "failed"
        report.longrepr = f"the test's seeds as a whole: unknown: {problem}"
    else:
        _add_remarks(report, properties.mostly_undecided())
    _add_remarks(report, properties.notes())


def _require_decisions(report: pytest.TestReport, harsh: list[Row], rows: list[Row]) -> None:
    from splitbrain.search.campaign.decided_checks import DecidedChecks

    if not all(map(DecidedChecks(rows).excuses, harsh)):
        report.outcome = "failed"
        report.longrepr = (
            "the test's seeds as a whole: unknown: no other seed was conclusive "
            "where an environment left too little to check"
        )


def _add_remarks(report: pytest.TestReport, notes: list[str]) -> None:
    test = report.nodeid.partition("[")[0]
    for note in notes:
        report.user_properties.append((REMARK, f"{test}: {note}"))
