"""Extends a run of two-phase commit to find out what the faults have left behind.

Suppose that a participant keeps the locks of a transaction that a partition has aborted. All nodes
agree on every outcome, and transactions on other keys go on committing, so no other check notices.
We therefore continue the run until the faults are over. For each set of keys that it has used, a
transaction is then tried until it commits or the bound has passed:

    VIOLATED: recovers: each type of operation succeeds again once no fault prevents it
      n1 cannot commit a transaction on n2/k8, n3/k8, although …

These *late transactions* also read each key, and `atomic-transactions` is evaluated again with
them, so a committed write that a shard has lost comes to light. If no fault lasts, the nodes must
then fall silent; see `splitbrain.scenarios.checks.transactions.resent_messages`.

Most runs pass, so we first merge the transactions into a few large ones. If one of those does not
commit, that proves nothing, and a copy of the run tries each set of keys by itself.

A single lost message rightly aborts a transaction, so the extension has no loss, and none of the
delays or slowdowns that never end. `splitbrain.scenarios.checks.transactions.owed_transactions`
decides which keys the other lasting faults excuse. Nothing is demanded with ``service``, ``inbox``,
``bandwidth`` or ``simpy``, after a restart with other parameters, or while a ``message`` fault is
not used up.

The latency alone may exceed the vote timeout, and a subclass may refuse some transactions by
design. So there is a violation only if the same transaction commits in new clusters without faults.
If it does not, and the run committed nothing like it either, the run is inconclusive: a subclass
that never commits across nodes must not pass on its local transactions, nor one that never reads on
its writes. The report then says whether the bundled class commits that transaction.
"""

from __future__ import annotations

from copy import copy
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from splitbrain.protocols.commit.transactions import Transact
from splitbrain.protocols.values import MINUTE, MS, NodeId
from splitbrain.scenarios.checks.evaluation import evaluate_check
from splitbrain.scenarios.checks.inputs.connectivity import lasting_records
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.scenarios.checks.inputs.lasting_conditions import keeps_link_loss, kept_faults
from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.checks.recovery.tolerance import demands_commits
from splitbrain.scenarios.checks.transactions.commit import SUCCESSES, is_read_back
from splitbrain.scenarios.checks.transactions.owed_transactions import (
    Demand,
    OwedTransactions,
    decision_timeouts_us,
    exclusions,
    is_read_only,
)
from splitbrain.scenarios.checks.transactions.resent_messages import Resend, await_quiescence
from splitbrain.scenarios.checks.violation_kinds import error_as_violation
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.caveats import Caveat
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict import transaction_findings as findings
from splitbrain.scenarios.verdict.control import completed, repeat, run_control, seeds_from
from splitbrain.scenarios.verdict.experiment import NEVER_EXTENDED, Experiment, Outcome, is_violated
from splitbrain.scenarios.verdict.simulator import (
    Simulation,
    Simulator,
    Target,
    ease,
    without_checks,
)
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.cluster.node import RunError
from splitbrain.sim.faults.plan import Plan

if TYPE_CHECKING:
    from splitbrain.sim.check.result import Result

# If an attempt commits with probability p, all retries fail and all controls commit with
# probability (1 - p)^12 * p^12, which is below one in ten million for every p.
_RETRIES = _CONTROLS = 12
_TIMEOUTS_IN_BOUND = 20
_TIMEOUTS_IN_SILENCE = 2  # longer than the pause between two retransmissions, even on a slow clock
_ATOMICITY = "atomic-transactions"


class _Extension(NamedTuple):
    """The outcome of a run's extension.

    Attributes:
        calm_us: When the faults were over, or lasted unchanged.
        excused: Which transactions need not commit, as a clause.
        commits: The number of transactions that committed.
        failures: The attempts of the coordinator that could not commit, if there is one.
        error: The exception that ended the extension.
        resend: A message that was still being sent at the end, if there is one.
    """

    calm_us: int
    excused: str
    commits: int
    failures: list[OperationRecord]
    error: RunError | None
    resend: Resend | None = None

    @property
    def has_committed_all(self) -> bool:
        """Whether every transaction that was owed has committed."""
        return not (self.failures or self.error)


class TransactionProbe(Experiment):
    """Tries late transactions after the run ``first``, which had ``delivered_count`` messages."""

    name = "late-transactions"
    is_extension = True
    doubt = "a key may have stayed locked"

    def __init__(self, first: RunResult) -> None:
        self.first = first
        self.delivered_count = first.cluster.delivered_count
        self.start_us = first.end_us
        self._reads_back = is_read_back(first.scenario)
        self._merges = self._reads_back
        self._extension = _Extension(0, "", 0, [], None)
        self._is_continued = False  # whether the run itself is being extended, and not a copy
        self._is_read_wrong = False
        self._keeps_conditions = False  # whether the user's lasting losses and delays stay in force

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
            _deny_pass_if_unread(run, why)
            return Outcome(why, "skipped", Caveat.unchecked_service(why))

        self._is_continued = simulator.probing != "copy" and simulator.can_snapshot(run)
        atomicity = self._examine(simulator, "snapshot" if self._is_continued else "bare-copy")
        self._is_continued = False
        if self._merges and (_is_violation(atomicity) or not self._extension.has_committed_all):
            was_read_wrong = _is_violation(atomicity)
            self._merges = False
            atomicity = self._examine(simulator, "bare-copy")
            # A small transaction is easier to read in a report, but only a merged one may show it.
            if was_read_wrong and not _is_violation(atomicity):
                self._merges = True
                return self._show_violation(simulator, is_read_wrong=True)
        if _is_violation(atomicity):
            return self._show_violation(simulator, is_read_wrong=True)

        extension = self._extension
        if atomicity is not None:
            self._record_atomicity(atomicity)
        if extension.failures:
            failed = extension.failures[-1]
            if not self._commits_in_new_clusters(failed.node, failed.call, simulator):
                return self._record_failed_control(failed, simulator)
        if extension.has_committed_all and extension.resend is None:
            return self._confirm_pass(extension, simulator)
        return self._show_violation(simulator, is_read_wrong=False)

    def _confirm_pass(self, eased: _Extension, simulator: Simulator) -> Outcome:
        """Try again under the losses and delays that the user wrote, which ``eased`` has lifted.

        They may abort any number of transactions of a correct class, so they never convict it.
        """
        first = self.first
        if not (eased.commits and (keeps_link_loss(first.scenario) or kept_faults(first))):
            return self._record_pass(eased)
        self._keeps_conditions, self._merges = True, False
        simulator.extend(first, self, "bare-copy")
        if self._extension.error is not None:
            return self._show_violation(simulator, is_read_wrong=False)
        if not self._extension.failures:
            return self._record_pass(eased)
        result = findings.report_eased_commits(first, self._extension.failures)
        recovers.set_result(first, result)
        return Outcome(result.why)

    def skip(self, why: str) -> Outcome:
        """Return the caveat. No later run will read back what real processes have committed."""
        if self.first.on != "simulator":
            _deny_pass_if_unread(self.first, why)
        return super().skip(why)

    def repeat(self, simulator: Simulator) -> RunResult:
        """Simulate again the longer run that has shown a violation, without the search for it."""
        outcome = copy(self)._show_violation(simulator, is_read_wrong=self._is_read_wrong)
        return self.first if outcome.replacement is None else outcome.replacement

    def _examine(self, simulator: Simulator, target: Target) -> Result | None:
        """Extend the run out of sight, and return the result of ``atomic-transactions`` there."""
        longer = simulator.extend(self.first, self, target)
        # The analysis of the run's own history must stay attached to it.
        return self._check_atomicity(replace(longer, attached={**longer.attached}))

    def _show_violation(self, simulator: Simulator, *, is_read_wrong: bool) -> Outcome:
        """Repeat the extension in a copy that is fit to be shown, and record what it violates."""
        result = simulator.extend(self.first, self, "copy")
        result.probe = self
        self._is_read_wrong = is_read_wrong
        if (error := self._extension.error) is not None:
            result.error = error
            result.checks = [error_as_violation(error, result.end_us)]
            return Outcome("a longer run raises an exception", replacement=result)
        atomicity = self._check_atomicity(result) if is_read_wrong else None
        if atomicity is not None and atomicity.verdict == "violated":
            _set_atomicity(result, atomicity)
            return Outcome("in a longer run, a transaction reads a wrong value", replacement=result)
        calm_us = self._extension.calm_us
        if failures := self._extension.failures:
            recovers.set_result(result, findings.report_failed_commit(result, failures, calm_us))
            return Outcome("in a longer run, a transaction never commits", replacement=result)
        if (resend := self._extension.resend) is not None:
            recovers.set_result(result, findings.report_resend(result, resend, calm_us))
            return Outcome("in a longer run, a message is resent without end", replacement=result)
        return Outcome("the protocol is not deterministic")  # the first run has reported that

    # -- the extension --------------------------------------------------------------------

    def continue_run(self, simulation: Simulation, result: RunResult) -> None:
        """End the faults, try the transactions, and update the result."""
        if self._is_continued:
            for node in simulation.cluster.nodes.values():
                node.watch = None  # as in a bare copy, so that a campaign's coverage is the run's
        self._extension = self._try_transactions(simulation)
        later = simulation.result()
        result.end_us = later.end_us
        result.unstored = later.unstored
        result.plan = later.plan

    def _try_transactions(self, run: Simulation) -> _Extension:
        cluster = run.cluster
        run.stop_faults_and_invariants()
        if self._keeps_conditions:
            ease(run)
        else:
            _end_all_conditions(run)
        ends_us = (record.over_us or 0 for record in run.result().fault_records)
        calm_us = max([cluster.now, *ends_us])

        commits = 0
        attempts: list[OperationRecord] = []
        try:
            cluster.run_until(calm_us + min(self._timeouts_us, self._bound_us // _RETRIES))
            owed = OwedTransactions(run.result(), merges=self._merges)
            for demand in owed.demands:
                attempts = []
                if not self._try_until_committed(cluster, owed, demand, attempts):
                    return _Extension(calm_us, "", commits, attempts, None)
                commits += bool(attempts) and has_succeeded(attempts[-1])
            excused = owed.describe_excused()
            # A coordinator rightly goes on resending to a participant that stays away.
            resend = None if excused else self._await_quiescence(run.result())
        except RunError as error:
            return _Extension(calm_us, "", commits, attempts, error)
        return _Extension(calm_us, excused, commits, [], None, resend)

    def _await_quiescence(self, run: RunResult) -> Resend | None:
        if not self._reads_back or self._keeps_conditions or lasting_records(run):
            return None
        return await_quiescence(run, _TIMEOUTS_IN_SILENCE * self._timeouts_us, self._bound_us)

    def _check_atomicity(self, longer: RunResult) -> Result | None:
        """Evaluate ``atomic-transactions`` on an extended run, if it has read and has the check."""
        spec = next((one for one in self.first.scenario.checks if one.id == _ATOMICITY), None)
        has_read = self._reads_back and self._extension.commits > 0
        if spec is None or not has_read or self._extension.error is not None:
            return None
        return dict(evaluate_check(spec, longer)).get(_ATOMICITY)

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

    def _commits_in_new_clusters(
        self, node: NodeId, transaction: Any, simulator: Simulator
    ) -> bool:
        def commits(scenario: Scenario, seed: int) -> bool:
            return _has_committed(self._try_anew(scenario, seed, node, transaction, simulator))

        seeds = seeds_from(self.first.seed, _CONTROLS)
        return repeat(self.first.scenario, commits, seeds).answer == "passes"

    def _find_departure(self, node: NodeId, transaction: Any, simulator: Simulator) -> str:
        """Say that only the bundled class commits this in new clusters, or return ""."""
        attempt = partial(self._try_anew, node=node, transaction=transaction, simulator=simulator)

        def commits(scenario: Scenario, seed: int) -> bool:
            return _has_committed(completed(attempt(scenario, seed)))

        seeds = seeds_from(self.first.seed, _CONTROLS)
        if run_control(self.first.scenario, commits, seeds).answer != "passes":
            return ""
        runs = [attempt(self.first.scenario, seed) for seed in seeds]
        if any(run.error or _has_committed(run) for run in runs):
            return ""
        return findings.describe_departure(self.first, [run.history[-1] for run in runs])

    def _try_anew(
        self, scenario: Scenario, seed: int, node: NodeId, transaction: Any, simulator: Simulator
    ) -> RunResult:
        scenario = replace(without_checks(scenario), workload=())

        def script(run: Simulation) -> RunResult:
            cluster = run.cluster
            try:
                cluster.start()
                run.finish_startup()
                _end_all_conditions(run)
                call = cluster.history[cluster.invoke(node, transaction)]
                self._await_outcome(cluster, call)
            except RunError as error:
                return replace(run.result(), error=error)
            return run.result()

        return simulator.run_variant(scenario, seed, script=script, plan=Plan())

    # -- results --------------------------------------------------------------------------

    def _record_atomicity(self, result: Result) -> None:
        """Keep the run's own result, unless it has none, or it held and the longer run does not."""
        own = dict(self.first.checks).get(_ATOMICITY)
        if own is None or (own.verdict == "ok" and result.verdict != "ok"):
            _set_atomicity(self.first, result)

    def _record_pass(self, extension: _Extension) -> Outcome:
        first = self.first
        excused = extension.excused
        caveat = Caveat("service-not-owed", excused) if excused else None
        if not extension.commits:
            why = excused or "no transaction uses a key"
            _deny_pass_if_unread(first, why)
            return Outcome(why, caveat=caveat)
        keys = "the other keys" if excused else "the same keys"
        summary = f"in {findings.describe_longer_run(first)}, transactions on {keys} commit"
        text = f"{excused}; {summary}" if excused else summary
        evidence = Evidence()
        evidence.count(recovers.RECOVERS, 1)
        is_implicit = recovers.listed_bound_us(first.scenario) is None
        recovers.set_result(first, None if is_implicit else evidence.verdict(text))
        return Outcome(text, caveat=caveat, is_extended=True)

    def _record_failed_control(self, failed: OperationRecord, simulator: Simulator) -> Outcome:
        first = self.first
        owed = OwedTransactions(self.first)
        attempts = owed.similar_calls(failed)
        finding = "a transaction on the same keys may abort even in a new cluster without faults"
        if departure := self._find_departure(failed.node, failed.call, simulator):
            finding = f"a transaction on the same keys fails; {departure}"
            if of_reads := self._find_departure_of_reads(failed, simulator):
                recovers.set_result(first, findings.report_no_reads(of_reads))
                return Outcome(finding)
        if any(map(has_succeeded, attempts)) or self._is_read_unlucky(failed, owed, simulator):
            caveat = Caveat.unchecked_service(finding)
            return Outcome(caveat.text, caveat=caveat)
        recovers.set_result(first, findings.report_no_commit(first, owed, failed, departure))
        return Outcome(finding)

    def _find_departure_of_reads(self, failed: OperationRecord, simulator: Simulator) -> str:
        """Return the departure if a write has failed only because the subclass commits no read."""
        call: Any = failed.call
        committed = (one.call for one in self.first.history if has_succeeded(one))
        has_read = any(isinstance(one, Transact) and one.read for one in committed)
        if has_read or not call.read or is_read_only(failed):
            return ""
        if not self._commits_in_new_clusters(failed.node, replace(call, read=()), simulator):
            return ""
        return self._find_departure(failed.node, Transact(call.read), simulator)

    def _is_read_unlucky(
        self, failed: OperationRecord, owed: OwedTransactions, simulator: Simulator
    ) -> bool:
        """Return whether a read has failed where a write may abort too, as on slow links."""
        if not is_read_only(failed):
            return False
        call: Any = failed.call
        writing = owed.transaction_for(Demand(failed.node, call.read))
        return writing is None or not self._commits_in_new_clusters(failed.node, writing, simulator)


def _end_all_conditions(run: Simulation) -> None:
    run.cluster.network.stop_losing_messages()
    run.end_background_faults(lambda usage: True)


def _has_committed(run: RunResult) -> bool:
    return not run.error and has_succeeded(run.history[-1])


def _is_violation(result: Result | None) -> bool:
    return result is not None and result.verdict == "violated"


def _deny_pass_if_unread(run: RunResult, why: str) -> None:
    """Make ``atomic-transactions`` undecided if it was waiting for late transactions in vain."""
    is_listed = any(spec.id == _ATOMICITY for spec in run.scenario.checks)
    if is_listed and _ATOMICITY not in dict(run.checks):
        advice = "`read` a key after a write to it has committed"
        why = f"no transaction reads anything, and none can be added: {why}; {advice}"
        _set_atomicity(run, Evidence().lacks(SUCCESSES, why))


def _set_atomicity(run: RunResult, result: Result) -> None:
    names = [name for name, _ in run.checks]
    if _ATOMICITY in names:
        run.checks[names.index(_ATOMICITY)] = _ATOMICITY, result
    else:
        run.checks.append((_ATOMICITY, result))
