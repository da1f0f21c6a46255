"""Detect vacuous passes of the atomic commitment check, in simulation and model checking."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.agreement import ObservationRecord
from splitbrain.sim.check.commit_records import Transaction
from splitbrain.sim.check.result import Skipped

NO_COUNTED = Skipped("AC4", "Counted(tx, participant) when the coordinator receives a vote")
ONE_DECIDER = Skipped("AC1", "Decided(tx, commit) from participants and the coordinator")


def find_inconclusive_reasons(
    observations: Iterable[ObservationRecord], found: Mapping[Any, Transaction], failure_free: bool
) -> Iterator[tuple[str, Skipped]]:
    """Yield the reasons why the absence of a violation does not show that a property held."""
    transactions = found.values()
    emitted = [observation for _, _, observation, _ in observations]
    for kind, verb in (("Decided", "decided"), ("Voted", "voted on")):
        of_kind = [observation for observation in emitted if kind_of(observation) == kind]
        if any(field_of(observation, "tx") not in found for observation in of_kind):
            needs = f"Began(tx, participants) with the same tx as in {kind}"
            yield f"a transaction was {verb} that never began", Skipped("AC1", needs)
    if not any(transaction.participants for transaction in transactions):
        yield "no transaction had participants", Skipped("AC3", "the voters in Began.participants")
    # An abort without a no vote is legitimate only after a timeout, which Counted reveals.
    if failure_free and any(map(_has_aborted_without_no_vote, transactions)):
        why = "a transaction aborted although nobody voted no and nothing failed"
        if not any(transaction.counted for transaction in transactions):
            yield why, NO_COUNTED
        elif not any(transaction.outcome for transaction in transactions):
            yield why, Skipped("AC4", "a coordinator that waits long enough to count every vote")
    if not any(map(_has_several_deciders, transactions)):
        yield "no two nodes decided the same transaction", ONE_DECIDER


def _has_aborted_without_no_vote(transaction: Transaction) -> bool:
    return transaction.outcome is False and not transaction.no


def _has_several_deciders(transaction: Transaction) -> bool:
    deciders = {decision.node for decision in transaction.decided}
    return len(deciders) > 1
