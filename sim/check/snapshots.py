"""Checks distributed snapshots by a conservation law: each must sum to the initial total.

Source: Chandy, Lamport, "Distributed Snapshots", 1985: the recorded process and channel states must
form a consistent cut. A message that is missed or counted twice changes the sum.

Each node must emit ``Recorded(snapshot, balance, arrived)`` when it finishes its part, with its
recorded balance and the amount in flight to it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from numbers import Real
from typing import Any

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result

ObservationRecord = tuple[int, str, Any, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""

CONSERVATION = Obligation("snapshots", "complete snapshots", "no snapshot was completed")
OBLIGATIONS = (CONSERVATION,)
NEEDS_BALANCE = "a numeric field `balance` whose default is the node's initial amount"


def check_snapshot_totals(
    observations: Iterable[ObservationRecord], nodes: Collection[str], total: int
) -> Result:
    """Check that the balances and in-flight amounts in each snapshot add up to ``total``.

    Only snapshots that all ``nodes`` have completed are checked.
    """
    parts: dict[Any, list[ObservationRecord]] = {}
    evidence = Evidence(CONSERVATION)
    in_flight = 0  # the number of complete snapshots that recorded an amount in a channel
    for record in observations:
        at, node, observation, _ = record
        if kind_of(observation) != "Recorded" or node not in nodes:
            continue
        taken = parts.setdefault(observation.snapshot, [])
        taken.append(record)
        if len(taken) < len(nodes) or len({recorder for _, recorder, _, _ in taken}) < len(nodes):
            continue  # some node has not finished its part yet
        evidence.count(CONSERVATION, int(len(nodes) > 1))
        arrived = sum(part.arrived for _, _, part, _ in taken)
        found = arrived + sum(part.balance for _, _, part, _ in taken)
        in_flight += arrived > 0
        if found != total:
            off = f"{total - found} are missing" if found < total else f"{found - total} too many"
            why = (
                f"snapshot {format_snapshot_id(observation.snapshot)} sums to {found} instead of "
                f"{total}: {off}"
            )
            events = [event for *_, event in taken]
            keys = [observation.snapshot]
            return evidence.violate(CONSERVATION, why, nodes, at, events, keys=keys)
    complete = evidence[CONSERVATION]
    if not complete:
        why = f"nothing to check: no snapshot was completed ({len(parts)} started)"
        why = why if len(nodes) > 1 else "nothing to check: a snapshot needs two or more nodes"
        return evidence.lacks(CONSERVATION, why)
    facts = {"snapshots": complete, "with_something_on_its_way": in_flight}
    return evidence.verdict(f"each of {complete:,} snapshots sums to {total}", facts)


def expected_total(processes: Iterable[Any]) -> int | None:
    """Return the total that snapshots of these new processes must have, or None if it is unknown.

    Defaults that sum to zero say nothing, because the nodes may set their balances on booting.
    """
    return total_balance(processes) or None


def total_balance(processes: Iterable[Any]) -> int:
    """Sum the account balances of the processes."""
    balances: list[Any] = [field_of(process, "balance", 0) for process in processes]
    return sum(balance for balance in balances if is_numeric_amount(balance))


def is_numeric_amount(value: object) -> bool:
    """Return whether a value is a number that can be added to a balance."""
    return isinstance(value, Real)


def format_snapshot_id(snapshot: Any) -> str:
    """Format a snapshot id, for example as ``n1.3``."""
    return ".".join(map(str, snapshot)) if isinstance(snapshot, tuple) else str(snapshot)
