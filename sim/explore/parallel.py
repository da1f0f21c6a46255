"""Parallel breadth-first search, in which workers expand the states that they discover.

The search starts in one process and forks once the frontier is large enough, so that workers
inherit the interned states, messages and handler results. They then proceed level by level. To
deduplicate, state fingerprints are sharded across the workers, each worker decides who expands the
states in its shard, and only fingerprints are exchanged. Stern and Dill ("Parallelizing the Murphi
Verifier", CAV 1997) send whole states to their owner instead, but here states cost more to send
than to compute.

Counts, depths and verdicts equal those of a single process. After a violation the search is
repeated in one process, so the counterexample is the same too.
"""

from __future__ import annotations

import multiprocessing
import warnings
from dataclasses import replace
from multiprocessing.connection import Connection, wait

from splitbrain._runtime.gc_tuning import rare_gc
from splitbrain.sim.check.result import Result
from splitbrain.sim.explore.limits import Budget, BudgetExhausted, describe_depth_limit
from splitbrain.sim.explore.memories import state_space_of
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.property_checker import PropertyChecker
from splitbrain.sim.explore.result import Exploration
from splitbrain.sim.explore.search import SearchState
from splitbrain.sim.explore.state_space import EncodedState
from splitbrain.sim.explore.verdicts import (
    verdict_for_reached_goal,
    verdict_when_nothing_found,
    verdict_when_unsupported,
)
from splitbrain.sim.explore.worker import Report, ReportBuilder, run_worker

MIN_STATES_PER_WORKER = 500
"""The frontier size per worker at which forking becomes worthwhile."""

# The coordinator's commands to a worker.
_EXPAND_LEVEL = True
_EXIT = False


def explore_in_parallel(
    model: Model, workers: int, budget: Budget, *, continues: bool = False
) -> Exploration | None:
    """Run a parallel breadth-first search; return None if a property is violated."""
    coordinator = _Coordinator(model, workers, budget, continues)
    try:
        with rare_gc():
            return coordinator.execute()
    finally:
        coordinator.stop_workers()


def _has_new_states(reports: list[Report]) -> bool:
    return any(report.fresh for report in reports)


def _has_violation(reports: list[Report]) -> bool:
    return any(report.broken for report in reports)


class _Coordinator:
    """Coordinates a parallel breadth-first search.

    It forks the workers, synchronizes them after each depth level and merges their statistics.
    """

    def __init__(self, model: Model, workers: int, budget: Budget, continues: bool) -> None:
        self.model = model
        self.budget = budget
        self.worker_count = workers
        space = state_space_of(model)
        checker = PropertyChecker(space, continues=continues)
        self.report_builder = ReportBuilder(SearchState(space, checker, budget))
        self.frontier: list[EncodedState] = []
        self.pipes: list[Connection] = []
        self.processes: list[multiprocessing.process.BaseProcess] = []
        self.level = 0  # the level being expanded
        self.depth = 0  # the last completed level that had new states
        self.interrupted = False
        self.reached: dict[str, int] = {}  # property → steps
        # The unions of the reports' fields of the same names, which `Report` explains.
        self.locals: set[int] = set()
        self.held: set[int] = set()
        self.messages: set[int] = set()
        self.histories: set[tuple[str, int]] = set()

    @property
    def has_forked(self) -> bool:
        """Whether the workers have taken over the search."""
        return bool(self.pipes)

    def execute(self) -> Exploration | None:
        """Run the parallel breadth-first search; return None if a property is violated."""
        self.budget.start_timer()
        try:
            self.frontier = self.report_builder.search.visit_initial_states()
        except BudgetExhausted as spent:
            return self._build_exploration_result([self._build_coordinator_report()], str(spent))
        reports = [self._build_coordinator_report()]  # the workers' reports will follow this one
        why_stopped = ""
        while _has_new_states(reports) and not _has_violation(reports):
            why_stopped = self._describe_reached_limit(reports)
            if why_stopped:
                break
            self.level += 1
            try:
                reports = self._expand_next_level(coordinator_report=reports[0])
            except BudgetExhausted as spent:
                why_stopped = str(spent)
                if not self.has_forked:
                    reports = [self._build_coordinator_report()]
                break
            except KeyboardInterrupt:
                why_stopped = "interrupted"
                self.interrupted = True
                break
            if _has_new_states(reports):
                self.depth += 1
        if _has_violation(reports):
            return None
        return self._build_exploration_result(reports, why_stopped)

    def _expand_next_level(self, coordinator_report: Report) -> list[Report]:
        """Expand one level of the breadth-first search, and return each process's statistics.

        Worker processes are forked once the frontier is large enough.
        """
        if not self.has_forked and len(self.frontier) < MIN_STATES_PER_WORKER * self.worker_count:
            expand = self.report_builder.search.expand
            self.frontier = [successor for state in self.frontier for successor in expand(state)]
            return [self._build_coordinator_report()]
        if not self.has_forked:
            self._fork_workers()
        for pipe in self.pipes:
            pipe.send(_EXPAND_LEVEL)
        # The coordinator's counters still count, but the workers now have its frontier and memory.
        before_fork = replace(coordinator_report, fresh=0, bytes=0)
        return [before_fork, *self._collect_reports()]

    def _fork_workers(self) -> None:
        context = multiprocessing.get_context("fork")
        inboxes = [context.Queue() for _ in range(self.worker_count)]
        for number in range(self.worker_count):
            ours, theirs = context.Pipe()
            self.pipes.append(ours)
            arguments = (self.report_builder, self.frontier, number, inboxes, theirs, self.pipes)
            process = context.Process(target=run_worker, args=arguments, daemon=True)
            # Python warns if the caller has threads, as a notebook does. Workers need none of them.
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                process.start()
            theirs.close()
            self.processes.append(process)
        self.frontier = []

    def _build_coordinator_report(self) -> Report:
        """Return the coordinator's own search statistics."""
        self.report_builder.unique = len(self.report_builder.search.parents)
        return self._merge_report(self.report_builder.build_report(len(self.frontier)))

    def _collect_reports(self) -> list[Report]:
        """Collect a report from every worker, in order of arrival.

        Waiting in a fixed order could hang, because the other workers block when one of them fails.
        """
        reports: list[Report] = []
        while len(reports) < self.worker_count:
            for pipe in wait(self.pipes):
                assert isinstance(pipe, Connection)
                try:
                    report = pipe.recv()
                except EOFError:
                    why = "a model-checking worker exited unexpectedly (killed or out of memory)"
                    raise RuntimeError(why) from None
                if isinstance(report, BaseException):
                    raise report
                reports.append(self._merge_report(report))
        return reports

    def _merge_report(self, report: Report) -> Report:
        for name in report.reached:
            self.reached.setdefault(name, self.level)
        self.locals.update(report.locals)
        self.held.update(report.held)
        self.messages.update(report.messages)
        self.histories.update(report.histories)
        return report

    def _describe_reached_limit(self, reports: list[Report]) -> str:
        unique = sum(report.unique for report in reports)
        try:
            self.budget.check_limits_and_report(
                unique, sum(report.generated for report in reports), self.depth
            )
        except BudgetExhausted as spent:
            return str(spent)
        if self.budget.depth is not None and self.depth >= self.budget.depth:
            waiting = sum(report.fresh for report in reports)
            return describe_depth_limit(self.budget.depth, waiting)
        return ""

    def stop_workers(self) -> None:
        """Ask the workers to exit, and terminate any that do not."""
        for pipe in self.pipes:
            try:
                pipe.send(_EXIT)
            except OSError:
                continue
        for process in self.processes:
            process.join(0.5)
            if process.is_alive():
                process.terminate()
                process.join()

    def _build_exploration_result(self, reports: list[Report], why_stopped: str) -> Exploration:
        unique = sum(report.unique for report in reports)
        search = Exploration(
            strategy="bfs",
            generated=sum(report.generated for report in reports),
            handled=sum(report.handled for report in reports),
            unique=unique,
            depth=self.depth,
            exhausted=not why_stopped,
            results={},
            paths={},
            bounds=self.model.bounds(),
            time_s=self.budget.elapsed_seconds(),
            bytes_per_state=round(sum(report.bytes for report in reports) / max(unique, 1)),
            local_states=len(self.locals),
            handler_runs=sum(report.runs for report in reports),
            messages=len(self.messages),
            workers=self.worker_count,
            refused=sum(report.refused for report in reports),
            why_not_exhausted=why_stopped,
            interrupted=self.interrupted,
            omitted=self.model.omitted,
            notes=self.model.clock_notes(bundled=True),
            warnings=self.model.warnings(),
        )
        results = {
            prop.name: self._property_result(prop, reports, search)
            for prop in self.model.properties
        }
        return replace(search, results=results)

    def _property_result(
        self, prop: Property, reports: list[Report], search: Exploration
    ) -> Result:
        if prop.name in self.reached:
            return verdict_for_reached_goal(self.reached[prop.name])
        if prop.kind == "eventually" and search.exhausted:
            return verdict_when_unsupported(prop, "liveness can only be checked with one worker")
        checked = sum(report.counts[prop.name] for report in reports)
        if prop.kind == "each":  # two processes may have met the same local state
            checked = len(self.held)
        elif prop.memory is not None:
            checked = sum(name == prop.name for name, _ in self.histories)
        gaps = {gap for report in reports for gap in report.gaps}
        return verdict_when_nothing_found(prop, checked, self.model, search, gaps)
