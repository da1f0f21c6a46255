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
from splitbrain.sim.explore.limits import Budget, BudgetExhausted
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import Property
from splitbrain.sim.explore.property_checker import PropertyChecker
from splitbrain.sim.explore.result import Exploration
from splitbrain.sim.explore.search import SearchState
from splitbrain.sim.explore.state_space import EncodedState, StateSpace
from splitbrain.sim.explore.verdicts import (
    verdict_for_reached_goal,
    verdict_when_nothing_found,
    verdict_when_unsupported,
)
from splitbrain.sim.explore.worker import Report, ReportBuilder, run_worker

MIN_STATES_PER_WORKER = 500
"""The frontier size per worker at which forking becomes worthwhile."""


def explore_in_parallel(
    model: Model, workers: int, budget: Budget, *, continues: bool = False
) -> Exploration | None:
    """Run a parallel breadth-first search; return None if a property is violated."""
    run = _Coordinator(model, workers, budget, continues)
    try:
        with rare_gc():
            return run.execute()
    finally:
        run.stop_workers()


class _Coordinator:
    """Coordinates a parallel breadth-first search.

    It forks the workers, synchronizes them after each depth level and merges their statistics.
    """

    def __init__(self, model: Model, workers: int, budget: Budget, continues: bool) -> None:
        self.model, self.budget, self.count = model, budget, workers
        space = StateSpace(model)
        checker = PropertyChecker(space, continues=continues)
        self.tally = ReportBuilder(SearchState(space, checker, budget))
        self.frontier: list[EncodedState] = []
        self.pipes: list[Connection] = []
        self.processes: list[multiprocessing.process.BaseProcess] = []
        self.level = self.depth = 0
        self.interrupted = False
        self.reached: dict[str, int] = {}  # property → steps
        self.locals: set[int] = set()
        self.held: set[int] = set()
        self.messages: set[int] = set()
        self.histories: set[tuple[str, int]] = set()

    def execute(self) -> Exploration | None:
        """Run the parallel breadth-first search; return None if a property is violated."""
        self.budget.start_timer()
        try:
            self.frontier = self.tally.search.visit_initial_states()
        except BudgetExhausted as spent:
            return self._build_exploration_result([self._build_coordinator_report()], str(spent))
        reports, why = [self._build_coordinator_report()], ""
        while any(r.fresh for r in reports) and not any(r.broken for r in reports):
            why = self._describe_reached_limit(reports)
            if why:
                break
            self.level += 1
            try:
                reports = self._expand_next_level(reports[0])
            except BudgetExhausted as spent:
                why, reports = (
                    str(spent),
                    reports if self.pipes else [self._build_coordinator_report()],
                )
                break
            except KeyboardInterrupt:
                why, self.interrupted = "interrupted", True
                break
            self.depth += any(r.fresh for r in reports)
        if any(r.broken for r in reports):
            return None
        return self._build_exploration_result(reports, why)

    def _expand_next_level(self, before: Report) -> list[Report]:
        """Expand one level of the breadth-first search, and return each process's statistics.

        Worker processes are forked once the frontier is large enough.
        """
        if not self.pipes and len(self.frontier) < MIN_STATES_PER_WORKER * self.count:
            expand = self.tally.search.expand
            self.frontier = [new for code in self.frontier for new in expand(code)]
            return [self._build_coordinator_report()]
        if not self.pipes:
            self._fork_workers()
        for pipe in self.pipes:
            pipe.send(True)
        return [replace(before, fresh=0, bytes=0), *self._collect_reports()]

    def _fork_workers(self) -> None:
        context = multiprocessing.get_context("fork")
        inboxes = [context.Queue() for _ in range(self.count)]
        for number in range(self.count):
            ours, theirs = context.Pipe()
            self.pipes.append(ours)
            given = (self.tally, self.frontier, number, inboxes, theirs, self.pipes)
            process = context.Process(target=run_worker, args=given, daemon=True)
            # Python warns if the caller has threads, as a notebook does. Workers need none of them.
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                process.start()
            theirs.close()
            self.processes.append(process)
        self.frontier = []

    def _build_coordinator_report(self) -> Report:
        """Return the coordinator's own search statistics."""
        self.tally.unique = len(self.tally.search.parents)
        return self._merge_report(self.tally.build_report(len(self.frontier)))

    def _collect_reports(self) -> list[Report]:
        """Collect a report from every worker, in order of arrival.

        Waiting in a fixed order could hang, because the other workers block when one of them fails.
        """
        reports: list[Report] = []
        while len(reports) < self.count:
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
        unique = sum(r.unique for r in reports)
        try:
            self.budget.check_limits_and_report(
                unique, sum(r.generated for r in reports), self.depth
            )
        except BudgetExhausted as spent:
            return str(spent)
        if self.budget.depth is not None and self.depth >= self.budget.depth:
            waiting = sum(r.fresh for r in reports)
            return f"depth limit of {self.budget.depth} steps reached, {waiting} states unexpanded"
        return ""

    def stop_workers(self) -> None:
        """Ask the workers to exit, and terminate any that do not."""
        for pipe in self.pipes:
            try:
                pipe.send(False)
            except OSError:
                continue
        for process in self.processes:
            process.join(0.5)
            if process.is_alive():
                process.terminate()
                process.join()

    def _build_exploration_result(self, reports: list[Report], why: str) -> Exploration:
        unique = sum(r.unique for r in reports)
        search = Exploration(
            strategy="bfs",
            generated=sum(r.generated for r in reports),
            handled=sum(r.handled for r in reports),
            unique=unique,
            depth=self.depth,
            exhausted=not why,
            results={},
            paths={},
            bounds=self.model.bounds(),
            time_s=self.budget.elapsed_seconds(),
            bytes_per_state=round(sum(r.bytes for r in reports) / max(unique, 1)),
            local_states=len(self.locals),
            handler_runs=sum(r.runs for r in reports),
            messages=len(self.messages),
            workers=self.count,
            refused=sum(r.refused for r in reports),
            why_not_exhausted=why,
            interrupted=self.interrupted,
            omitted=self.model.omitted,
            notes=self.model.clock_notes(bundled=True),
            warnings=self.model.warnings(),
        )
        results = {p.name: self._property_result(p, reports, search) for p in self.model.properties}
        return replace(search, results=results)

    def _property_result(self, one: Property, reports: list[Report], search: Exploration) -> Result:
        if one.name in self.reached:
            return verdict_for_reached_goal(self.reached[one.name])
        if one.kind == "eventually" and search.exhausted:
            return verdict_when_unsupported(one, "liveness can only be checked with one worker")
        checked = sum(r.counts[one.name] for r in reports)
        if one.kind == "each":  # two processes may have met the same local state
            checked = len(self.held)
        elif one.memory is not None:
            checked = sum(name == one.name for name, _ in self.histories)
        gaps = {gap for report in reports for gap in report.gaps}
        return verdict_when_nothing_found(one, checked, self.model, search, gaps)
