"""Extends a run of two-phase commit to find out whether its keys can still be written.

Suppose that a participant keeps the locks of a transaction that a partition has aborted. All nodes
agree on every outcome, and transactions on other keys go on committing, so no other check notices.
We therefore simulate the seed again, and continue it once the faults are over. For each set of keys
that the run has used, a transaction is then tried until it commits or the bound has passed:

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

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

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
from splitbrain.scenarios.checks.violation_kinds import error_as_violation
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.recovery_probe import (
    Body,
    Execute,
    Simulation,
    copy_measurements,
    silence,
    without_checks,
)
from splitbrain.scenarios.runs.fault_entries import name_fault
from splitbrain.scenarios.runs.result import SERVICE_RESUMES, RunResult
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.cluster.node import RunError
from splitbrain.sim.node_lists import format_nodes
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.sim.check.result import Result

ExecuteWithoutFaults = Callable[[Scenario, int, Body], RunResult]
"""Sets up a run of a scenario and a seed, passes it to a function and closes it."""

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


def probe_transactions(
    run: RunResult, execute: Execute, execute_without_faults: ExecuteWithoutFaults
) -> RunResult:
    """Return the extended copy of a finished run if that is violated, and else the run."""
    if run.verdict.verdict == "violated" or not run.history:
        return run
    end_us = run.startup_us + run.scenario.duration_us
    if why := next(exclusions(run, latest_us=end_us + MINUTE), ""):
        return _unchecked(run, why)
    with silence():
        return TransactionProbe(run, execute, execute_without_faults).conclude()


def _unchecked(run: RunResult, why: str) -> RunResult:
    run.probe_summary = f"service was not checked, because {why}"
    run.is_recovery_probed = False
    return run


class TransactionProbe:
    """Tries late transactions in a copy of the run ``first``."""

    def __init__(
        self, first: RunResult, execute: Execute, execute_without_faults: ExecuteWithoutFaults
    ) -> None:
        self.first = first
        self.delivered_count: int = (first.probe or first.cluster).delivered_count
        self._execute = execute
        self._execute_without_faults = execute_without_faults
        processes = (first.cluster.nodes[node].process for node in first.scenario.nodes)
        self._timeouts_us = max(map(decision_timeouts_us, processes))
        default_bound_us = max(MINUTE, _TIMEOUTS_IN_BOUND * self._timeouts_us)
        self._bound_us = recovers.listed_bound_us(first.scenario) or default_bound_us

    def conclude(self) -> RunResult:
        """Return the extended copy if it is violated, and else the run with our findings."""
        first = self.first
        _, extension = self._simulate(bare=without_checks(first.scenario))
        if not (extension.failures or extension.error):
            self._record_pass(extension)
            return first
        if extension.failures and not self._commits_in_new_clusters(extension.failures[-1]):
            self._record_failed_control(extension.failures[-1])
            return first

        result, extension = self._simulate(bare=None)  # with the caller's trace and hook
        result.scenario = first.scenario
        result.checks = list(first.checks)
        result.probe = self
        copy_measurements(first, result)
        if extension.error is not None:
            result.error = extension.error
            result.checks = [error_as_violation(extension.error, result.end_us)]
        elif extension.failures:
            recovers.set_result(result, self._violation(result, extension))
        else:  # the protocol is not deterministic, which the first run has reported
            return first
        return result

    # -- the extension --------------------------------------------------------------------

    def _simulate(self, bare: Scenario | None) -> tuple[RunResult, _Extension]:
        extensions = []

        def body(run: Simulation) -> RunResult:
            extensions.append(self._extend(run))
            return run.result()

        return self._execute(body, bare=bare), extensions[-1]

    def _extend(self, run: Simulation) -> _Extension:
        cluster = run.cluster
        cluster.start()
        run.finish_startup()
        cluster.run_until(self.first.startup_us + self.first.scenario.duration_us)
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

    def _commits_in_new_clusters(self, failed: OperationRecord) -> bool:
        scenario = replace(without_checks(self.first.scenario), workload=())

        def body(run: Simulation) -> RunResult:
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
        controls = (self._execute_without_faults(scenario, seed, body) for seed in seeds)
        return all(not run.error and has_succeeded(run.history[-1]) for run in controls)

    # -- results --------------------------------------------------------------------------

    def _record_pass(self, extension: _Extension) -> None:
        first, excused = self.first, extension.excused
        if not extension.commits:
            first.probe_summary = excused
            return
        keys = "the other keys" if excused else "the same keys"
        summary = f"in {self._describe_longer_run()}, transactions on {keys} commit"
        first.probe_summary = f"{excused}; {summary}" if excused else summary
        first.is_recovery_probed = True
        evidence = Evidence()
        evidence.count(recovers.RECOVERS, 1)
        is_implicit = recovers.listed_bound_us(first.scenario) is None
        recovers.set_result(first, None if is_implicit else evidence.verdict(first.probe_summary))

    def _record_failed_control(self, failed: OperationRecord) -> None:
        first, owed = self.first, OwedTransactions(self.first)
        attempts = owed.similar_calls(failed)
        if any(map(has_succeeded, attempts)):
            why = "a transaction on the same keys may abort even in a new cluster without faults"
            _unchecked(first, why)
            return
        why = (
            f"no transaction that needs {format_nodes(owed.nodes_of(failed))} has committed: "
            f"{recovers.describe_calls(first, attempts)}. One aborts even in a new cluster without "
            "faults, so look for a bug in the voting, or a `vote_timeout` below the round trip. If "
            "the refusal is correct, put `recovers: {tolerates: none}` in `checks`"
        )
        recovers.set_result(first, Evidence().lacks(SERVICE_RESUMES, why))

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
