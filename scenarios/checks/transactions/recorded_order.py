"""Reads from a run the order in which its operations took effect, as a hint for the search.

The system under test may have recorded anything, so a hint need be neither right nor complete; see
`splitbrain.sim.check.linearizable.guided_search`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.scenarios.checks.consensus.run_facts import facts_of
from splitbrain.scenarios.checks.transactions.transaction_names import name_transactions

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def commit_order(run: RunResult) -> list[int]:
    """Return the ids of the operations whose transactions committed, in the order of decision."""
    invocations = name_transactions(run).invocations
    committed = [
        transaction
        for transaction in facts_of(run).transactions.values()
        if transaction.outcome and transaction.tx in invocations
    ]
    committed.sort(key=lambda transaction: transaction.decided[0].at_us)
    return [invocations[transaction.tx].id for transaction in committed]


def log_order(run: RunResult) -> list[int]:
    """Return the ids of the operations that ``replicated-log`` saw committed, in log order."""
    from splitbrain.sim.check.replicated_log import ReplicatedLogInvariants

    monitor = run.attached.get("replicated-log")
    if not isinstance(monitor, ReplicatedLogInvariants):
        return []
    # A request carries the very object that was invoked, which tells equal calls apart.
    operation_ids = {id(record.call): record.id for record in run.history}
    calls = monitor.known.committed_calls()
    return [operation_ids[id(call)] for call in calls if id(call) in operation_ids]
