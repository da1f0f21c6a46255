"""Words what the late transactions of `transaction_probe` have found."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain._runtime.text import join_first, join_with_and
from splitbrain.scenarios.checks.advised_results import relaxation, with_problem, with_relaxation
from splitbrain.scenarios.checks.hints.timing_warnings import vote_warnings
from splitbrain.scenarios.checks.inputs.failed_operations import describe_failures
from splitbrain.scenarios.checks.inputs.lasting_conditions import keeps_link_loss, kept_faults
from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.checks.recovery.recovery_period import TOLERATE_NONE
from splitbrain.scenarios.checks.transactions.owed_transactions import (
    OwedTransactions,
    is_read_only,
)
from splitbrain.scenarios.checks.transactions.resent_messages import Resend
from splitbrain.scenarios.checks.transactions.transaction_names import name_transactions
from splitbrain.scenarios.runs.combined_verdict import SERVICE_RESUMES
from splitbrain.scenarios.runs.fault_entries import name_fault
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.commit import format_tx_id
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.node_lists import format_nodes
from splitbrain.sim.units import format_duration

if TYPE_CHECKING:
    from splitbrain.sim.check.result import Result

_MAX_NAMED_KEYS = 4
_OPT_OUT = relaxation("that is correct", TOLERATE_NONE)


def describe_longer_run(run: RunResult) -> str:
    """Name a run's extension by what it has left out, since it may not commit with that."""
    faults = (record.fault for record in run.fault_records)
    kept = kept_faults(run)
    left_out = [name_fault(fault) for fault in faults if fault.is_background and fault not in kept]
    if run.scenario.has_lossy_links and not keeps_link_loss(run.scenario):
        left_out.insert(0, "loss")
    return f"a longer run without {join_with_and(left_out)}" if left_out else "a longer run"


def report_eased_commits(run: RunResult, attempts: Sequence[OperationRecord]) -> Result:
    """Return the result for a transaction that commits only once the lasting faults are lifted."""
    lasting = [*dict.fromkeys(map(name_fault, kept_faults(run)))]
    if keeps_link_loss(run.scenario):
        lasting.insert(0, "the links' loss")
    why = (
        f"in a longer run, {attempts[-1].node} commits a transaction only without "
        f"{join_with_and(lasting)}: {recovers.describe_calls(run, attempts)}. Give the faults a "
        "length with `for`, end the loss with `loss_until`, or raise the timeouts"
    )
    return Evidence().undecided(SERVICE_RESUMES, why)


def report_failed_commit(
    run: RunResult, attempts: Sequence[OperationRecord], calm_us: int
) -> Result:
    """Return the violation for a transaction that commits in a new cluster, but not in this one."""
    last = attempts[-1]
    call: Any = last.call
    keys = join_first([*call.write, *call.add] or [*call.read], _MAX_NAMED_KEYS)
    kind = "read-only transaction" if is_read_only(last) else "transaction"
    why = (
        f"{last.node} cannot commit a {kind} on {keys}, although its nodes are up and connected, "
        f"and no message is lost from {format_duration(calm_us)} on: "
        f"{recovers.describe_calls(run, attempts)}. It commits in a new cluster, so look for a "
        "lock that is never released, or a node that never resumes its service"
    )
    violation = Evidence().violate(
        recovers.RECOVERS, why, [last.node], run.end_us, operations=[last], summary=why
    )
    return with_relaxation(violation, _OPT_OUT)


def describe_departure(run: RunResult, calls: Sequence[OperationRecord]) -> str:
    """Say that only the bundled class commits a transaction, given the subclass's attempts."""
    return (
        f"even in a new cluster without faults, {run.scenario.kinds.classes[0].__name__} never "
        f"commits one ({describe_failures(calls)}), although the bundled class always does"
    )


def report_no_reads(departure: str) -> Result:
    """Return the inconclusive result for a subclass that commits writes, but no reads."""
    return _inconclusive(f"no transaction that reads has committed; {departure}")


def report_no_commit(
    run: RunResult, owed: OwedTransactions, failed: OperationRecord, departure: str
) -> Result:
    """Return the inconclusive result for a kind of transaction that has committed nowhere."""
    nodes = format_nodes(owed.nodes_of(failed))
    if is_read_only(failed):
        absence = f"no read-only transaction that needs {nodes} has committed"
        cause = (
            "one does not commit even in a new cluster without faults, although one that writes "
            "the same keys does"
        )
    else:
        calls = recovers.describe_calls(run, owed.similar_calls(failed))
        absence = f"no transaction that needs {nodes} has committed: {calls}"
        # Switching the check off is no remedy for this, since still nothing would commit.
        if not departure and (late_votes := next(vote_warnings(run), None)):
            problem = Remark(absence, Kind.PROBLEM, sentence=f"{absence}; {late_votes}")
            return with_problem(Evidence().lacks(SERVICE_RESUMES, absence), problem)
        cause = (
            "one fails even in a new cluster without faults, so look for a bug in the voting, or "
            "a `vote_timeout` below the round trip"
        )
    return _inconclusive(f"{absence}; {departure or cause}")


def _inconclusive(why: str) -> Result:
    problem = Remark(why, Kind.PROBLEM, advice=str(_OPT_OUT))
    return with_problem(Evidence().lacks(SERVICE_RESUMES, why), problem)


def report_resend(run: RunResult, resend: Resend, calm_us: int) -> Result:
    """Return the violation for a message that is still being sent in an idle cluster."""
    tx = resend.message.tx
    name = name_transactions(run).by_id.get(tx) or format_tx_id(tx)
    why = (
        f"{resend.src} still sends {type(resend.message).__name__} for the finished transaction "
        f"{name} to {resend.dst}, although all nodes are up and connected, and no message is lost "
        f"from {format_duration(calm_us)} on. Look for an acknowledgement that is never sent or "
        "never counted, or a timer that is never cancelled"
    )
    nodes = [resend.src, resend.dst]
    violation = Evidence().violate(
        recovers.QUIESCENCE, why, nodes, resend.at_us, keys=[tx], summary=why
    )
    advice = relaxation("the retransmissions are intended", TOLERATE_NONE)
    return with_relaxation(violation, advice)
