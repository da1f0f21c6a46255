"""Extends a run of two-phase commit to find out whether its keys can still be written.

Suppose that a participant keeps the locks of a transaction that a partition has aborted. All nodes
agree on every outcome, and transactions on other keys go on committing, so no other check notices.
We therefore continue the run until the faults are over. For each set of keys that it has used, a
transaction is then tried until it commits or the bound has passed:

    VIOLATED: recovers: each type of operation succeeds again once no fault prevents it
      n1 cannot commit a transaction on n2/k8, n3/k8, although …

A single lost message rightly aborts a transaction, so the extension has no loss, and none of the
delays or slowdowns that never end. `splitbrain.scenarios.checks.owed_transactions` decides which
keys the other lasting faults excuse.

The latency alone may exceed the vote timeout, and a subclass may refuse some transactions by
design. So there is a violation only if the same transaction commits in new clusters without faults.
If it does not, and the run committed nothing like it either, the run is inconclusive: a subclass
that never commits across nodes must not pass on its local transactions.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from splitbrain._runtime.text import join_first, join_with_and
from splitbrain.protocols.values import MINUTE, MS, NodeId
from splitbrain.scenarios.checks import recovers
from splitbrain.scenarios.checks.failed_operations import has_succeeded
from splitbrain.scenarios.checks.owed_transactions import (
    Demand,
    OwedTransactions,
    decision_timeouts_us,
    exclusions,
)
from splitbrain.scenarios.checks.tolerance import demands_commits
from splitbrain.scenarios.checks.violation_kinds import error_as_violation
from splitbrain.scenarios.runs.caveats import Caveat
from splitbrain.scenarios.runs.fault_entries import name_fault
from splitbrain.scenarios.runs.result import SERVICE_RESUMES, RunResult
from splitbrain.scenarios.verdict.experiment import NEVER_EXTENDED, Experiment, Outcome, is_violated
from splitbrain.scenarios.verdict.simulator import Simulation, Simulator, without_checks
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.cluster.node import RunError
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.node_lists import format_nodes
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.sim.check.result import Result

# If an attempt commits with probability p, all retries fail and all controls commit with
# probability (1 - p)^12 * p^12, which is below one in ten million for every p.
_RETRIES = _CONTROLS = 12
_TIMEOUTS_IN_BOUND = 20
_MAX_NAMED_KEYS = 4


class _Extension(NamedTuple):
    """The outcome of a run's extension.

    Attributes:
        calm_us: When the faults were over, or lasted unchanged.
        excused: Which transactions need not commit, as a clause.
        commits: The number of transactions that committed.
        failures: The attempts of the coordinator that could not commit, if there is one.
        error: The exception that ended the extension.
    """

    calm_us: int
    excused: str
    commits: int
    failures: list[OperationRecord]
    error: RunError | None


class TransactionProbe(Experiment):
    """Tries late transactions after the run ``first``, which had ``delivered_count`` messages."""

    name = "late-transactions"
    is_extension = True
    doubt = "a key may have stayed locked"

    def __init__(self, first: RunResult) -> None:
        self.first = first
        self.delivered_count = first.cluster.delivered_count
        self.start_us = first.startup_us + first.scenario.duration_us
        self._extension = _Extension(0, "", 0, [], None)
        self._is_continued = False  # whether the run itself is being extended, and not a copy

    @cached_property
    def _timeouts_us(self) -> int:
        nodes = self.first.cluster.nodes
        return max(decision_timeouts_us(nodes[name].process) for name in self.first.scenario.nodes)

    @cached_property
    def _bound_us(self) -> int:
        default_us = max(MINUTE, _TIMEOUTS_IN_BOUND * self._timeouts_us)
        return recovers.listed_bound_us(self.first.scenario) or default_us

    @classmethod
    def owed_by(cls, run: RunResult) -> Self | None:
        """Return the probe if two-phase commit has had transactions under ``tolerates: auto``."""
        scenario = run.scenario
        if not demands_commits(scenario) or recovers.listed_bound_us(scenario) == recovers.OFF:
            return None
        return cls(run) if run.history and not is_violated(run) else None

    def perform(self, run: RunResult, simulator: Simulator) -> Outcome:
        """Extend the run, and replace it by the longer one if that is violated."""
        self.first = run  # an earlier extension may have replaced it
        if simulator.probing == "never":
            return self.skip(NEVER_EXTENDED)
        if why := next(exclusions(run, latest_us=self.start_us + MINUTE), ""):
            return Outcome(why, "skipped", Caveat.unchecked_service(why))

        self._is_continued = simulator.probing != "copy" and simulator.can_snapshot(run)
        simulator.extend(run, self, "snapshot" if self._is_continued else "bare-copy")
        self._is_continued = False
        failures = self._extension.failures
        if not (failures or self._extension.error):
            return self._record_pass(self._extension)
        if failures and not self._commits_in_new_clusters(failures[-1], simulator):
            return self._record_failed_control(failures[-1])

        result = simulator.extend(run, self, "copy")
        result.probe = self
        if (error := self._extension.error) is not None:
            result.error = error
            result.checks = [error_as_violation(error, result.end_us)]
            return Outcome("a longer run raises an exception", replacement=result)
        if not self._extension.failures:
            return Outcome("the protocol is not deterministic")  # the first run has reported that
        recovers.set_result(result, self._violation(result, self._extension))
        return Outcome("in a longer run, a transaction never commits", replacement=result)

    # -- the extension --------------------------------------------------------------------

    def continue_run(self, simulation: Simulation, result: RunResult) -> None:
        """End the faults, try the transactions, and update the result."""
        if self._is_continued:
            for node in simulation.cluster.nodes.values():
                node.watch = None  # as in a bare copy, so that a campaign's coverage is the run's
        self._extension = self._try_transactions(simulation)
        later = simulation.result()
        result.end_us, result.unstored, result.plan = later.end_us, later.unstored, later.plan

    def _try_transactions(self, run: Simulation) -> _Extension:
        cluster = run.cluster
        run.stop_faults_and_invariants()
        run.end_background_faults()
        ends_us = (record.over_us or 0 for record in run.result().fault_records)
        calm_us = max([cluster.now, *ends_us])

        commits = 0
        attempts: list[OperationRecord] = []
        try:
            cluster.run_until(calm_us + min(self._timeouts_us, self._bound_us // _RETRIES))
            owed = OwedTransactions(run.result())
            for demand in owed.demands:
                attempts = []
                if not self._try_until_committed(cluster, owed, demand, attempts):
                    return _Extension(calm_us, "", commits, attempts, None)
                commits += bool(attempts) and has_succeeded(attempts[-1])
        except RunError as error:
            return _Extension(calm_us, "", commits, attempts, error)
        return _Extension(calm_us, owed.describe_excused(), commits, [], None)

    def _try_until_committed(
        self,
        cluster: Cluster,
        owed: OwedTransactions,
        demand: Demand,
        attempts: list[OperationRecord],
    ) -> bool:
        """Return whether a demand is met or excused. Append the calls to ``attempts``."""
        for retry in range(1 + _RETRIES):
            if retry:
                cluster.run_until(cluster.now + self._bound_us // _RETRIES)
            # A late Prepare may have blocked more keys since the last attempt.
            if (transaction := owed.transaction_for(demand)) is None:
                return True
            attempts.append(cluster.history[cluster.invoke(demand.coordinator, transaction)])
            self._await_outcome(cluster, attempts[-1])
            if has_succeeded(attempts[-1]):
                return True
        return False

    def _await_outcome(self, cluster: Cluster, call: OperationRecord) -> None:
        """Simulate until a call has ended, and for as long again so that its locks are released."""
        wait_us = min(MS, self._timeouts_us)
        while call.outcome is None and wait_us < 2 * self._timeouts_us:
            cluster.run_until(call.invoked_us + wait_us)
            wait_us *= 2
        cluster.run_until(call.invoked_us + wait_us)

    def _commits_in_new_clusters(self, failed: OperationRecord, simulator: Simulator) -> bool:
        scenario = replace(without_checks(self.first.scenario), workload=())

        def script(run: Simulation) -> RunResult:
            cluster = run.cluster
            try:
                cluster.start()
                run.finish_startup()
                run.end_background_faults()
                call = cluster.history[cluster.invoke(failed.node, failed.call)]
                self._await_outcome(cluster, call)
            except RunError as error:
                return replace(run.result(), error=error)
            return run.result()

        seeds = range(self.first.seed, self.first.seed + _CONTROLS)
        controls = (
            simulator.run_variant(scenario, seed, script=script, plan=Plan()) for seed in seeds
        )
        return all(not run.error and has_succeeded(run.history[-1]) for run in controls)

    # -- results --------------------------------------------------------------------------

    def _record_pass(self, extension: _Extension) -> Outcome:
        first, excused = self.first, extension.excused
        caveat = Caveat("service-not-owed", excused) if excused else None
        if not extension.commits:
            return Outcome(excused or "no transaction uses a key", caveat=caveat)
        keys = "the other keys" if excused else "the same keys"
        summary = f"in {self._describe_longer_run()}, transactions on {keys} commit"
        text = f"{excused}; {summary}" if excused else summary
        evidence = Evidence()
        evidence.count(recovers.RECOVERS, 1)
        is_implicit = recovers.listed_bound_us(first.scenario) is None
        recovers.set_result(first, None if is_implicit else evidence.verdict(text))
        return Outcome(text, caveat=caveat, is_extended=True)

    def _record_failed_control(self, failed: OperationRecord) -> Outcome:
        first, owed = self.first, OwedTransactions(self.first)
        attempts = owed.similar_calls(failed)
        finding = "a transaction on the same keys may abort even in a new cluster without faults"
        if any(map(has_succeeded, attempts)):
            caveat = Caveat.unchecked_service(finding)
            return Outcome(caveat.text, caveat=caveat)
        why = (
            f"no transaction that needs {format_nodes(owed.nodes_of(failed))} has committed: "
            f"{recovers.describe_calls(first, attempts)}. One aborts even in a new cluster without "
            "faults, so look for a bug in the voting, or a `vote_timeout` below the round trip. If "
            "the refusal is correct, put `recovers: {tolerates: none}` in `checks`"
        )
        recovers.set_result(first, Evidence().lacks(SERVICE_RESUMES, why))
        return Outcome(finding)

    def _describe_longer_run(self) -> str:
        """Name the extension by what it has left out, since it may not commit with that."""
        first = self.first
        faults = (record.fault for record in first.fault_records)
        left_out = [name_fault(fault) for fault in faults if fault.is_background]
        if first.scenario.has_lossy_links:
            left_out.insert(0, "loss")
        return f"a longer run without {join_with_and(left_out)}" if left_out else "a longer run"

    def _violation(self, run: RunResult, extension: _Extension) -> Result:
        last = extension.failures[-1]
        coordinator: NodeId = last.node
        transaction: Any = last.call
        keys = join_first([*transaction.write, *transaction.add], _MAX_NAMED_KEYS)
        why = (
            f"{coordinator} cannot commit a transaction on {keys}, although its "
            f"nodes are up and connected, and no message is lost from "
            f"{format_duration(extension.calm_us)} on: "
            f"{recovers.describe_calls(run, extension.failures)}. It commits in a new cluster, so "
            "look for a lock that is never released, or a node that never stops refusing. If the "
            "refusal is correct, put `recovers: {tolerates: none}` in `checks`"
        )
        return Evidence().violate(
            recovers.RECOVERS, why, [coordinator], run.end_us, operations=[last], summary=why
        )
