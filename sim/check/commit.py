"""Checks atomic commitment (properties AC1 to AC5) and measures in-doubt periods.

Source: Bernstein, Hadzilacos, Goodman, "Concurrency Control and Recovery in Database Systems",
1987, §7.3:

* AC1: all processes that reach a decision reach the same one.
* AC2: no process reverses its decision.
* AC3: commit can be decided only if all voted yes.
* AC4: if there are no failures and all voted yes, the decision is commit.
* AC5: if all failures are repaired and no new ones occur for long enough, all decide.

AC5 says nothing while a node stays down. `MayBlock` extends it to the survivors (§7.4, §7.5).

Coordinators must emit ``Began(tx, participants)`` and ``Counted(tx, participant)``; participants
``Voted(tx, yes)`` and, after a crash, ``InDoubt(tx)``; both ``Decided(tx, commit)``.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping, Sized
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, Literal, get_args

from splitbrain.sim.check.result import Ok, Result, Unknown, Violated, build_violation
from splitbrain.sim.units import format_duration

ObservationRecord = tuple[int, str, object, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""

MayBlock = Literal["any-crash", "coordinator-down", "all-uncertain", "total-failure", "never"]
"""When a node that is up may stay in doubt because another stays down.

* ``any-crash``: always, so the verdict on AC5 is Unknown.
* ``coordinator-down``: the transaction's coordinator is down (two-phase commit).
* ``all-uncertain``: and every surviving participant is in doubt (cooperative termination).
* ``total-failure``: a node of the transaction is down, and all the others have crashed and
  recovered undecided (three-phase commit).
* ``never``: every survivor must decide (Paxos Commit with a majority of acceptors).
"""
MAY_BLOCK: tuple[MayBlock, ...] = get_args(MayBlock)


@dataclass(slots=True)
class Transaction:
    """The votes and decisions of one transaction; ``decided`` lists every decision in order."""

    tx: Any
    coordinator: str
    participants: tuple[str, ...]
    began_us: int
    yes: dict[str, int] = field(default_factory=dict)  # participant → when it first voted yes
    no: dict[str, int] = field(default_factory=dict)
    counted: dict[str, int] = field(default_factory=dict)
    decided: list[tuple[int, str, bool, int]] = field(default_factory=list)
    # participant → length of ``decided`` when it last recovered in doubt
    recovered: dict[str, int] = field(default_factory=dict)

    @property
    def outcome(self) -> bool | None:
        """The first decision that any node made about this transaction.

        It is True for commit, False for abort, and None if no node has decided.
        """
        return self.decided[0][2] if self.decided else None

    def decided_us(self, node: str) -> int | None:
        """Return when ``node`` first decided, or None if it never did."""
        return next((at for at, who, _, _ in self.decided if who == node), None)

    def durably_decided_us(self, node: str) -> int | None:
        """Return when ``node`` decided, ignoring decisions that it lost in a crash."""
        kept = self.decided[self.recovered.get(node, 0) :]
        return next((at for at, who, _, _ in kept if who == node), None)


def format_tx_id(tx: Any) -> str:
    """Format a transaction id, for example as ``n1.1.3``."""
    return ".".join(map(str, tx)) if isinstance(tx, tuple) else str(tx)


_ANSWERS = {
    **dict.fromkeys(("yes", "commit", "committed"), True),
    **dict.fromkeys(("no", "abort", "aborted"), False),
}


def parse_vote_or_decision(value: object) -> bool | None:
    """Read a vote or decision given as a bool, a word or an enum member; None if it is neither."""
    if type(value) is bool:
        return value
    word = value.name if isinstance(value, Enum) else value
    if isinstance(word, str):
        return _ANSWERS.get(word.lower())
    return bool(word) if word in (0, 1) else None


def collect_transactions(
    observations: Iterable[ObservationRecord], byzantine: Container[str] = ()
) -> dict[Any, Transaction]:
    """Collect a run's transactions from its observations, in the order they began.

    Decisions of Byzantine nodes (``byzantine``) are ignored; their transactions and votes count.
    """
    found: dict[Any, Transaction] = {}
    # A coordinator may emit its own vote before Began, in the same step.
    begun_first = sorted(observations, key=lambda record: type(record[2]).__name__ != "Began")
    for at, node, observation, event in begun_first:
        kind, tx = type(observation).__name__, getattr(observation, "tx", None)
        one: Any = observation
        if kind == "Began":
            nodes = one.participants
            ordered = sorted(nodes) if isinstance(nodes, frozenset) else nodes
            found.setdefault(tx, Transaction(tx, node, tuple(ordered), at))
        elif tx not in found:
            continue
        elif kind in ("Voted", "InDoubt"):
            votes = (
                found[tx].yes
                if kind == "InDoubt" or parse_vote_or_decision(one.yes)
                else found[tx].no
            )
            votes.setdefault(node, at)
            if kind == "InDoubt":
                found[tx].recovered[node] = len(found[tx].decided)
        elif kind == "Counted":
            found[tx].counted.setdefault(one.participant, at)
        elif kind == "Decided" and node not in byzantine:
            found[tx].decided.append((at, node, bool(parse_vote_or_decision(one.commit)), event))
    return found


def check_commit_properties(
    found: Mapping[Any, Transaction],
    *,
    end_us: int,
    failure_free: bool = False,
    stable_us: int | None = None,
    bound_us: int | None = None,
    down: Iterable[str] = (),
    may_block: MayBlock = "any-crash",
    never_crashed: Container[str] = (),
) -> Result:
    """Check the atomic commitment properties AC1 to AC5.

    Args:
        found: The run's transactions by id.
        end_us: When the run ended.
        failure_free: Whether the run had no failures, so that AC4 (non-triviality) applies.
        stable_us: When the last failure ended.
        bound_us: If given, check AC5 (termination) with this deadline after ``stable_us``.
        down: Nodes still down at the end.
        may_block: When the survivors may wait for the nodes in ``down``.
        never_crashed: Coordinators that must decide even if no participant waits for them. Others
            may have forgotten the transaction in a crash.
    """
    for one in found.values():
        rules = (
            (
                _check_ac1_agreement,
                _check_ac2_irrevocability,
                _check_ac3_commit_validity,
                _check_ac4_non_triviality,
            )
            if failure_free
            else (_check_ac1_agreement, _check_ac2_irrevocability, _check_ac3_commit_validity)
        )
        for rule in rules:
            if (broken := rule(one)) is not None:
                return broken
    termination: Result | None = None
    if bound_us is not None:
        survivors = _Survivors(tuple(down), may_block, never_crashed)
        termination = _check_ac5_termination(
            found, max(stable_us or 0, 0), bound_us, end_us, survivors
        )
        if isinstance(termination, Violated):
            return termination
    decided = [one for one in found.values() if one.decided]
    if not decided:
        began = f"{_format_transaction_count(found)} began, and none was ever decided"
        return Unknown(began if found else "no transaction began")
    committed = sum(one.outcome is True for one in decided)
    facts: dict[str, object] = {
        "transactions": len(found),
        "committed": committed,
        "aborted": len(decided) - committed,
        "open": len(found) - len(decided),
    }
    if termination is not None:
        if not isinstance(termination, Ok):
            return termination
        facts |= termination.facts()
    was_or_were = "was" if len(decided) == 1 else "were"
    return Ok(
        f"{_format_transaction_count(decided)} {was_or_were} decided with no disagreement", facts
    )


def _format_transaction_count(some: Sized) -> str:
    """Format a count, such as ``3 transactions``."""
    return f"{len(some)} transaction{'s' * (len(some) != 1)}"


def _build_violation(
    one: Transaction, at: int, nodes: tuple[str, ...], events: Any, why: str
) -> Violated:
    return build_violation(f"{why} (transaction {format_tx_id(one.tx)})", nodes, at, events)


def _decision_name(commit: bool) -> str:
    return "commit" if commit else "abort"


def _check_ac1_agreement(one: Transaction) -> Violated | None:
    first = one.decided[0] if one.decided else None
    for at, node, commit, event in one.decided:
        assert first is not None
        if commit != first[2] and node != first[1]:
            why = (
                f"AC1: {first[1]} decided {_decision_name(first[2])} "
                f"at {format_duration(first[0])}, "
                f"{node} decided {_decision_name(commit)} at {format_duration(at)}"
            )
            return _build_violation(one, at, (first[1], node), (first[3], event), why)
    return None


def _check_ac2_irrevocability(one: Transaction) -> Violated | None:
    last: dict[str, tuple[bool, int]] = {}
    for at, node, commit, event in one.decided:
        before = last.setdefault(node, (commit, event))
        if before[0] != commit:
            why = (
                f"AC2: {node} decided {_decision_name(before[0])} and then {_decision_name(commit)}"
            )
            return _build_violation(one, at, (node,), (before[1], event), why)
    return None


def _check_ac3_commit_validity(one: Transaction) -> Violated | None:
    for at, node, commit, event in one.decided:
        without = [p for p in one.participants if one.yes.get(p, at + 1) > at]
        if commit and without:
            why = f"AC3: {node} decided commit, but {', '.join(without)} had not voted yes"
            return _build_violation(one, at, (node, *without), (event,), why)
    return None


def _check_ac4_non_triviality(one: Transaction) -> Violated | None:
    """Check AC4: without failures, a transaction commits if all participants vote yes.

    A vote that arrives after the first decision counts as a failure, and so permits an abort.
    """
    for at, node, commit, event in one.decided[:1]:
        arrived = all(one.counted.get(p, at + 1) <= at for p in one.participants)
        if not commit and arrived and not one.no:
            why = f"AC4: {node} decided abort, although all had voted yes and nothing had failed"
            return _build_violation(one, at, (node,), (event,), why)
    return None


@dataclass(frozen=True, slots=True)
class _Survivors:
    """Determines which nodes must still decide a transaction when other nodes have crashed.

    The fields have the same meaning as the arguments of `check_commit_properties`.
    """

    down: tuple[str, ...]
    may_block: MayBlock
    never_crashed: Container[str]

    def nodes_required_to_decide(self, one: Transaction) -> list[str]:
        nodes = dict.fromkeys((*one.yes, one.coordinator))
        return [node for node in nodes if node not in self.down]

    def may_have_forgotten(self, one: Transaction, node: str) -> bool:
        return node not in one.yes and node not in self.never_crashed

    def is_allowed_to_block(self, one: Transaction) -> bool:
        up = [node for node in one.participants if node not in self.down]
        uncertain = all(node in one.yes and one.durably_decided_us(node) is None for node in up)
        orphaned = one.coordinator in self.down
        if self.may_block == "coordinator-down":
            return orphaned
        if self.may_block == "all-uncertain":
            return orphaned and uncertain
        if self.may_block == "total-failure" and uncertain and set(up) <= one.recovered.keys():
            return orphaned or (
                len(up) < len(one.participants)
                and one.coordinator not in self.never_crashed
                and one.durably_decided_us(one.coordinator) is None
            )
        return False


def _check_ac5_termination(
    found: Mapping[Any, Transaction],
    stable_us: int,
    bound_us: int,
    end_us: int,
    survivors: _Survivors,
) -> Result:
    if survivors.down and survivors.may_block == "any-crash":
        return Unknown(
            f"AC5 cannot be checked: {', '.join(survivors.down)} is still down at the "
            "end; set may_block to check the survivors (AC5, termination, otherwise "
            "applies only once every node has recovered)"
        )
    checked, slowest = 0, 0
    for one in found.values():
        start = max(one.began_us, stable_us)
        if start + bound_us > end_us or survivors.is_allowed_to_block(one):
            continue
        for node in survivors.nodes_required_to_decide(one):
            at = one.durably_decided_us(node)
            if at is not None and at <= start + bound_us:
                checked, slowest = checked + 1, max(slowest, at - start)
            elif not survivors.may_have_forgotten(one, node):
                why = f"AC5: {node} had not decided {format_duration(bound_us)} after the failures"
                return _build_violation(one, start + bound_us, (node,), (), why)
    if not checked:
        return Unknown(
            "AC5: the run ended before any transaction's decision deadline, so termination "
            "cannot be checked"
        )
    return Ok("all decided", {"judged": checked, "slowest_us": slowest})


def in_doubt_periods(
    found: Mapping[Any, Transaction], end_us: int
) -> list[tuple[Any, str, int, int | None]]:
    """Return each in-doubt period as (transaction, participant, start µs, end µs or None).

    A participant is in doubt from its yes vote until its decision. Downtime counts, because its
    locks stay held. The periods are sorted by start.
    """
    spans = [
        (one.tx, node, since, one.decided_us(node))
        for one in found.values()
        for node, since in one.yes.items()
        if since <= end_us
    ]
    return sorted(spans, key=lambda span: (span[2], format_tx_id(span[0]), span[1]))
