"""Safety checker for single-value consensus, based on observations and acceptor state.

Source: Lamport, "Paxos Made Simple", 2001, §2.1: only a proposed value may be chosen (validity);
only a single value is chosen (agreement); a process never learns that a value has been chosen
unless a majority of the acceptors accepted it in one ballot.

Servers must emit ``Proposed(value)`` and either ``Chosen(value, ballot)`` or ``Decided(value,
round)``. Acceptors are recognized by their fields ``promised`` (or ``ballot``) and ``accepted``
(None, or a pair of a ballot and either a value or a proposal with a ``value``).
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from copy import copy
from typing import TYPE_CHECKING, Any

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import (
    Obligation,
    Ok,
    Result,
    Skipped,
    Unknown,
    Violated,
    build_violation,
)
from splitbrain.sim.check.step_watchers import add_after_step_callback

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node


ObservationRecord = tuple[int, str, object, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""

LEARNED = ("Chosen", "Decided")
"""Class names of the observations that a server emits on learning the chosen value."""

_MAJORITY = Skipped(
    "a majority accepted the chosen value",
    "non-Byzantine acceptors with the fields `promised` and `accepted` (None or (ballot, value))",
)


class AcceptorMonitor:
    """Monitors Paxos acceptors, recording the value that each accepts in each ballot.

    It also checks that an acceptor's promised ballot never decreases.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.votes: dict[Any, dict[str, Any]] = {}  # ballot → server → value
        self.chosen: dict[Any, Any] = {}  # value → the first ballot in which a majority accepted it
        self.broken: Violated | None = None
        self.cleared: dict[str, Violated] = {}  # server → its first reset of a promise to None
        self.servers = 0
        self._collects: dict[type, bool] = {}  # class → whether `promised` is not a ballot
        # (server, field) → (ballot, accepted); ballots read from different fields do not compare
        self._last: dict[tuple[str, str], tuple[Any, Any]] = {}
        self._promisers: dict[str, Any] = {}  # server → its process, while it holds a promise
        # A Byzantine node may have accepted anything, so majorities cannot be determined.
        for node in () if cluster.byzantine else cluster.nodes.values():
            process = node.process  # multi-slot acceptors start with a non-None `accepted`
            promises = hasattr(process, "promised") or hasattr(process, "ballot")
            if promises and getattr(process, "accepted", process) is None:
                self.servers += 1
                add_after_step_callback(node, self.after_step)

    def after_step(self, node: Node) -> None:
        """Check a Paxos acceptor's promised ballot and accepted value once they are on disk."""
        process, event = node.process, node.step_cause
        field = self._promised_ballot_field_name(process)
        ballot, accepted = getattr(process, field, None), process.accepted
        decided = getattr(process, "is_decided", False)
        if ballot is not None:
            self._promisers[node.id] = process
        elif (crashed := self._promisers.pop(node.id, process)) is not process and not decided:
            self._check_promise_after_restart(node, event, field, crashed)
        node.when_durable(
            lambda: self._check_promise_and_acceptance(
                node, event, field, ballot, accepted, decided
            )
        )

    def _check_promise_after_restart(
        self, node: Node, event: int, field: str, crashed: Any
    ) -> None:
        """Report a volatile promise that a crash erased, even if the node had learned the value."""
        recovered = copy(crashed)  # `field` may be a property, so its declaration does not tell
        for name in node.spec.volatile:
            setattr(recovered, name, node.spec.defaults[name])
        lost = self._last.get((node.id, field), (None,))[0]
        if self.servers and getattr(recovered, field, None) is None and lost not in (None, ()):
            self._record_violation(node, event, f"went back from ballot {lost} to None")

    def _promised_ballot_field_name(self, process: Any) -> str:
        """Name the promised ballot. Beside ``promised``, ``ballot`` is usually the proposer's."""
        promised: Any = getattr(process, "promised", frozenset())
        cls, accepted = type(process), process.accepted
        # The answer is remembered, because a tuple is ambiguous until a value is accepted under it.
        if promised and isinstance(accepted, tuple) and accepted[:1] == (promised,):
            self._collects[cls] = False
        elif _holds_received_promises(promised):
            self._collects.setdefault(cls, True)
        return "ballot" if self._collects.get(cls) else "promised"

    def _check_promise_and_acceptance(
        self, node: Node, event: int, field: str, ballot: Any, accepted: Any, decided: bool
    ) -> None:
        """Record the node's accepted value, and check that its promised ballot did not decrease."""
        before = self._last.get((node.id, field))
        if ballot is None and before is not None and before[0] not in (None, ()):
            ballot = before[0]  # the promise still binds the node
            if self.servers and not decided and node.id not in self.cleared:
                why = f"{node.id} went back from ballot {ballot} to None"
                self.cleared[node.id] = build_violation(why, (node.id,), self.cluster.now, (event,))
        if not _is_acceptor_state(ballot, accepted):
            self.servers = 0  # majorities cannot be counted without this acceptor
        if not self.servers:
            return
        self._last[node.id, field] = (ballot, accepted)
        if before is not None and _has_ballot_decreased(before[0], ballot) and not decided:
            self._record_violation(node, event, f"went back from ballot {before[0]} to {ballot}")
        if accepted is not None and (before is None or accepted is not before[1]):
            self._record_acceptance(node, event, *accepted)

    def _record_acceptance(self, node: Node, event: int, ballot: Any, proposal: Any) -> None:
        votes = self.votes.setdefault(ballot, {})
        votes[node.id] = accepted = _proposed_value(proposal)
        other = next((name for name, value in votes.items() if value != accepted), None)
        if other is not None:
            self._record_violation(
                node, event, f"and {other} accepted different values in ballot {ballot}"
            )
        elif len(votes) > self.servers // 2:
            self.chosen.setdefault(accepted, ballot)
            if len(self.chosen) > 1:
                both = " and ".join(f"{value!r} in {b}" for value, b in self.chosen.items())
                self._record_violation(
                    node, event, f"completes a second majority: the chosen values are {both}"
                )

    def _record_violation(self, node: Node, event: int, what: str) -> None:
        if self.broken is None:
            at = self.cluster.engine.now
            self.broken = build_violation(f"{node.id} {what}", (node.id,), at, (event,))


def _holds_received_promises(promised: Any) -> bool:
    """Distinguish the promises that a proposer has received from a ballot such as (round, node)."""
    if isinstance(promised, tuple) and promised:
        first = promised[0]
        return not isinstance(first, int | float) and all(type(p) is type(first) for p in promised)
    return isinstance(promised, (frozenset, Mapping))


def _is_acceptor_state(ballot: Any, accepted: Any) -> bool:
    return accepted is None or (
        isinstance(accepted, tuple) and len(accepted) == 2 and type(accepted[0]) is type(ballot)
    )


def _has_ballot_decreased(old: Any, new: Any) -> bool:
    try:
        return bool(new < old)
    except TypeError:  # None stands for no promise
        return False


def _proposed_value(proposal: Any) -> Any:
    return getattr(proposal, "value", proposal)


def check_agreement_and_validity(
    observations: Iterable[ObservationRecord],
    acceptors: AcceptorMonitor | None = None,
    byzantine: Container[str] = (),
) -> Result:
    """Check agreement and validity of the learned values; Unknown if none was learned.

    Args:
        observations: The run's observations, in time order.
        acceptors: If given, also check that a majority accepted the learned value.
        byzantine: Byzantine nodes. Their proposals count; the values they learn are ignored.
    """
    proposed: dict[Any, None] = {}
    first: tuple[int, str, Any, int] | None = None
    learned: dict[str, int] = {}  # node → when it first learned a value
    for at, node, observation, event in observations:
        kind, value = type(observation).__name__, getattr(observation, "value", None)
        if kind == "Proposed":
            proposed[value] = None
        if kind not in LEARNED or node in byzantine:
            continue
        learned.setdefault(node, at)
        if value not in proposed:
            why = f"{node} chose {value!r}, which nobody proposed"
            rule = Obligation("validity", "learned values", title="validity", kind="validity")
            return Evidence().violate(rule, why, (node,), at, (event,))
        if first is None:
            first = (at, node, value, event)
        elif first[2] != value:
            why = f"agreement: {first[1]} chose {first[2]!r}, {node} chose {value!r}"
            return build_violation(why, (first[1], node), at, (first[3], event))
    for node, cleared in acceptors.cleared.items() if acceptors is not None else ():
        # An acceptor that knows the result may retire.
        if node not in learned or learned[node] > cleared.counterexample.time_us:
            return cleared
    if acceptors is not None and acceptors.broken is not None:
        return acceptors.broken
    if first is None:
        return Unknown("no server ever learned a chosen value, so agreement cannot be checked")
    chosen = acceptors.chosen if acceptors is not None and acceptors.servers else None
    if chosen is not None and first[2] not in chosen and _proposed_value(first[2]) not in chosen:
        why = f"{first[1]} learned {first[2]!r}, but no majority accepted it in one ballot"
        return build_violation(why, (first[1],), first[0], (first[3],))
    facts = {"learned_by": len(learned), "proposed": len(proposed), "first_us": first[0]}
    skipped = (_MAJORITY,) if chosen is None else ()
    return Ok("one proposed value was chosen, and no other was learned", facts, skipped=skipped)
