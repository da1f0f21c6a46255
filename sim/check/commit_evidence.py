"""Detect vacuous passes of the atomic commitment check, in simulation and model checking."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.agreement import ObservationRecord
from splitbrain.sim.check.commit import Transaction
from splitbrain.sim.check.result import Skipped

NO_COUNTED = Skipped("AC4", "Counted(tx, participant) when the coordinator receives a vote")
ONE_DECIDER = Skipped("AC1", "Decided(tx, commit) from participants and the coordinator")


def find_inconclusive_reasons(
    observations: Iterable[ObservationRecord], found: Mapping[Any, Transaction], failure_free: bool
) -> Iterator[tuple[str, Skipped]]:
    """Yield the reasons why the absence of a violation does not show that a property held."""
    every, observations = found.values(), list(observations)
    for kind, verb in (("Decided", "decided"), ("Voted", "voted on")):
        emitted = (one[2] for one in observations if kind_of(one[2]) == kind)
        if any(field_of(one, "tx") not in found for one in emitted):
            needs = f"Began(tx, participants) with the same tx as in {kind}"
            yield f"a transaction was {verb} that never began", Skipped("AC1", needs)
    if not any(one.participants for one in every):
        yield "no transaction had participants", Skipped("AC3", "the voters in Began.participants")
    # An abort without a no vote is legitimate only after a timeout, which Counted reveals.
    if failure_free and any(one.outcome is False and not one.no for one in every):
        why = "a transaction aborted although nobody voted no and nothing failed"
        if not any(one.counted for one in every):
            yield why, NO_COUNTED
        elif not any(one.outcome for one in every):
            yield why, Skipped("AC4", "a coordinator that waits long enough to count every vote")
    if not any(len({node for _, node, _, _ in one.decided}) > 1 for one in every):
        yield "no two nodes decided the same transaction", ONE_DECIDER
