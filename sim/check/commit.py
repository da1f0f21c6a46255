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

from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, Literal, NamedTuple

from splitbrain._runtime.text import join_nodes
from splitbrain.protocols.contract import MAY_BLOCK as MAY_BLOCK
from splitbrain.protocols.contract import MayBlock as MayBlock
from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.stream import NodeEvent
from splitbrain.sim.units import format_duration

ObservationRecord = tuple[int, str, object, int]
"""An emitted observation: ``(time in µs, node, observation, trace event id or -1)``."""

DECISIONS = Obligation(
    "decisions", "decided transactions", "no transaction was ever decided", standalone=True
)
BLOCKING = Obligation("blocking", "blocked transactions", standalone=True)
AC1, AC2, AC3, AC4 = (
    Obligation(name, unit, title=name, text=text)
    for name, unit, text in (
        ("AC1", "decisions compared", "all nodes that reach a decision reach the same one"),
        ("AC2", "repeated decisions", "no node reverses its decision"),
        ("AC3", "commits", "a node decides commit only if all participants voted yes"),
        ("AC4", "unanimous votes", "in a run with no fault at all, unanimous yes leads to commit"),
    )
)
AC5 = Obligation(
    "AC5",
    "decisions due",
    "AC5: no node that stayed up had to decide, so termination was not tested",
    title="AC5",
    text="all nodes decide within the time bound after the last failure",
    liveness=True,
    standalone=True,
)
OBLIGATIONS = (DECISIONS, AC1, AC2, AC3, AC4, AC5)


Act = Literal["yes", "no", "recovered", "commit", "abort"]
"""A vote, a recovery without the decision, or a decision."""
Status = Literal["undecided", "committed", "aborted", "split"]


class TransactionStep(NamedTuple):
    """What a node did about a transaction, in the trace event ``event``, which may be -1."""

    at_us: int
    node: str
    act: Act
    event: int

    @property
    def is_decision(self) -> bool:
        """Whether the node committed or aborted."""
        return self.act in ("commit", "abort")


class Doubt(NamedTuple):
    """A period in which a participant may neither commit nor abort alone.

    It begins with a yes vote, or with a recovery after a crash has erased the node's decision.
    ``decision`` is None if it lasts until the end of the run.
    """

    tx: Any
    start: TransactionStep
    decision: TransactionStep | None

    @property
    def until_us(self) -> int | None:
        """When the node decided, if it did."""
        return None if self.decision is None else self.decision.at_us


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
    # participant → its number of crashes and the event, at a no vote that it has not forgotten
    refused: dict[str, tuple[int, int]] = field(default_factory=dict)
    counted_in: list[int] = field(default_factory=list)  # trace events, before the first decision
    began_event: int = -1
    steps: list[TransactionStep] = field(default_factory=list)
    name: str = ""  # what a verdict calls it, instead of its id

    def status_at(self, at_us: int) -> Status:
        """Return what the nodes had decided by some time.

        A no vote alone decides nothing, because a crash may erase it.
        """
        commits = {commit for decided_us, _, commit, _ in self.decided if decided_us <= at_us}
        if len(commits) == 1:
            return "committed" if True in commits else "aborted"
        return "split" if commits else "undecided"

    @property
    def outcome(self) -> bool | None:
        """The first decision that any node made about this transaction.

        It is True for commit, False for abort, and None if no node has decided.
        """
        return self.decided[0][2] if self.decided else None

    def record_vote(self, node: str, yes: bool, at_us: int, event: int, crashes: int) -> None:
        """Record a vote that ``node`` cast after the given number of crashes."""
        (self.yes if yes else self.no).setdefault(node, at_us)
        if not yes and not self.decided:
            self.refused[node] = crashes, event
        elif yes and self.refused.get(node, (crashes,))[0] < crashes:
            # Presumed abort does not force a no vote, so a crash may erase it (R* §3.1).
            del self.refused[node]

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
    observations: Iterable[ObservationRecord],
    byzantine: Container[str] = (),
    *,
    needs_began: bool = True,
) -> dict[Any, Transaction]:
    """Collect a run's transactions from its observations or stream, in the order they began.

    Decisions of Byzantine nodes (``byzantine``) are ignored; their transactions and votes count.
    Without ``needs_began``, a vote or a decision also begins a transaction; its coordinator is "".
    """
    found: dict[Any, Transaction] = {}
    crashes: Counter[str] = Counter()
    # A coordinator may emit its own vote before Began, in the same step.
    begun_first = sorted(observations, key=lambda record: kind_of(record[2]) != "Began")
    for at, node, observation, event in begun_first:
        kind, tx = kind_of(observation), field_of(observation, "tx")
        one: Any = observation
        if not needs_began and tx not in found and kind in ("Voted", "InDoubt", "Decided"):
            found[tx] = Transaction(tx, "", (), at, began_event=event)
        if kind == "Began":
            nodes = one.participants
            ordered = sorted(nodes) if isinstance(nodes, frozenset) else nodes
            found.setdefault(tx, Transaction(tx, node, tuple(ordered), at, began_event=event))
        elif observation is NodeEvent.CRASH:
            crashes[node] += 1
        elif tx not in found:
            continue
        elif kind in ("Voted", "InDoubt"):
            yes = kind == "InDoubt" or bool(parse_vote_or_decision(one.yes))
            found[tx].record_vote(node, yes, at, event, crashes[node])
            act: Act = "yes" if yes else "no"
            if kind == "InDoubt":
                act = "recovered"
                found[tx].recovered[node] = len(found[tx].decided)
            found[tx].steps.append(TransactionStep(at, node, act, event))
        elif kind == "Counted":
            found[tx].counted.setdefault(one.participant, at)
            if event >= 0 and not found[tx].decided:
                found[tx].counted_in.append(event)
        elif kind == "Decided" and node not in byzantine:
            commit = bool(parse_vote_or_decision(one.commit))
            found[tx].decided.append((at, node, commit, event))
            act = "commit" if commit else "abort"
            found[tx].steps.append(TransactionStep(at, node, act, event))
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
    crashes_known: bool = False,
    evidence: Evidence | None = None,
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
        crashes_known: Whether ``found`` was collected from a stream, which shows every crash. Only
            then, or without failures, is a no vote known to stand despite a later yes.
        evidence: The caller's evidence, if it has findings of its own.
    """
    evidence = evidence or Evidence(*OBLIGATIONS)
    decided = [one for one in found.values() if one.decided]
    evidence.count(DECISIONS, len(decided))
    for one in decided:
        stands = crashes_known or failure_free
        refused = {p: vote for p, vote in one.refused.items() if stands or p not in one.yes}
        for rule, why, at, nodes, events in _safety_violations(
            evidence, one, refused, failure_free
        ):
            detail, summary = _with_tx(why, one), ""
            if one.outcome and (refused or _without_yes(one)):
                # The commit is the wrong decision, so show the votes on which it was based.
                commit = one.decided[0][3]
                causes = {*one.counted_in, *(event for _, event in refused.values()), *events}
                events = (*sorted(causes - {commit}), commit)
                if rule is AC1:
                    against = ", ".join(sorted({*refused, *_without_yes(one)}))
                    summary = f"{detail}; {against} had not voted yes before the commit"
            return evidence.violate(rule, detail, nodes, at, events, keys=[one.tx], summary=summary)
    committed = sum(one.outcome is True for one in decided)
    facts: dict[str, object] = {
        "transactions": len(found),
        "committed": committed,
        "aborted": len(decided) - committed,
        "open": len(found) - len(decided),
    }
    survivors = _Survivors(tuple(down), may_block, never_crashed)
    if bound_us is not None and found:
        stable_us = max(stable_us or 0, 0)
        slowest_us = _check_termination(evidence, found, stable_us, bound_us, end_us, survivors)
        facts |= {"judged": evidence[AC5], "slowest_us": slowest_us}
    count = "1 transaction was" if len(decided) == 1 else f"{len(decided)} transactions were"
    summary = f"{count} decided with no disagreement"
    if blocking := _describe_blocking(evidence, found, survivors):
        facts |= {"blocked": evidence[BLOCKING], "caveat": blocking}
        summary += f"; {blocking}"
    return evidence.verdict(summary, facts)


def _with_tx(why: str, one: Transaction) -> str:
    return f"{why} (transaction {one.name or format_tx_id(one.tx)})"


def _without_yes(one: Transaction) -> list[str]:
    """Return the participants that had not voted yes by the first decision."""
    first_us = one.decided[0][0]
    return [p for p in one.participants if one.yes.get(p, first_us + 1) > first_us]


def _decision_name(commit: bool) -> str:
    return "commit" if commit else "abort"


def _safety_violations(
    evidence: Evidence, one: Transaction, refused: Mapping[str, tuple[int, int]], failure_free: bool
) -> Iterator[tuple[Obligation, str, int, tuple[str, ...], tuple[int, ...]]]:
    """Count the instances of AC1 to AC4; yield violations as (rule, why, time, nodes, events)."""
    first_us, first, outcome, first_event = one.decided[0]
    deciders = len({node for _, node, _, _ in one.decided})
    evidence.count(AC1, deciders - 1)
    evidence.count(AC2, len(one.decided) - deciders)
    for at, node, commit, event in one.decided:
        if commit != outcome and node != first:
            why = (
                f"{first} decided {_decision_name(outcome)} at {format_duration(first_us)}, "
                f"{node} decided {_decision_name(commit)} at {format_duration(at)}"
            )
            yield AC1, why, at, (first, node), (first_event, event)
    for at, node, commit, event in one.decided:
        if commit != outcome:  # by AC1, this is the node that decided first
            why = f"{node} decided {_decision_name(outcome)} and then {_decision_name(commit)}"
            yield AC2, why, at, (node,), (first_event, event)
    if outcome:
        evidence.count(AC3, int(bool(one.participants)))
        if without := _without_yes(one):
            why = f"{first} decided commit, but {', '.join(without)} had not voted yes"
            yield AC3, why, first_us, (first, *without), (first_event,)
        if against := sorted(refused):  # even if Began does not list them
            why = f"{first} decided commit, but {', '.join(against)} had voted no"
            yield AC3, why, first_us, (first, *against), (first_event,)
    # A vote that arrives after the first decision counts as a failure, and so permits an abort.
    arrived = all(one.counted.get(p, first_us + 1) <= first_us for p in one.participants)
    if failure_free and not one.no and (outcome or arrived):
        evidence.count(AC4)
        if not outcome:
            why = f"{first} decided abort, although all had voted yes and nothing had failed"
            yield AC4, why, first_us, (first,), (first_event,)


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

    def have_decided(self, one: Transaction) -> bool:
        required = self.nodes_required_to_decide(one)
        return bool(required) and None not in map(one.durably_decided_us, required)

    def down_among(self, one: Transaction) -> frozenset[str]:
        return frozenset(self.down).intersection((one.coordinator, *one.participants))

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


def _check_termination(
    evidence: Evidence,
    found: Mapping[Any, Transaction],
    stable_us: int,
    bound_us: int,
    end_us: int,
    survivors: _Survivors,
) -> int:
    """Check AC5, and return the longest time that a decision took."""
    slowest, has_reached_deadline = 0, False
    pending: list[tuple[int, str, Transaction]] = []
    for one in found.values():
        start = max(one.began_us, stable_us)
        due_us, may_block = start + bound_us, survivors.is_allowed_to_block(one)
        for node in survivors.nodes_required_to_decide(one):
            at = one.durably_decided_us(node)
            if at is not None and at <= due_us:  # a decision is final, so the run may end first
                evidence.count(AC5)
                slowest = max(slowest, at - start)
                has_reached_deadline |= due_us <= end_us and not may_block
            elif may_block or survivors.may_have_forgotten(one, node):
                continue
            elif survivors.down and survivors.may_block == "any-crash":
                evidence.undecided(AC5, _describe_missing_promise(one, node, survivors.down))
            elif due_us > end_us:
                pending.append((due_us, node, one))
            else:
                why = f"{node} had not decided {format_duration(bound_us)} after the failures"
                evidence.violate(AC5, _with_tx(why, one), (node,), due_us, keys=[one.tx])
    # Under steady load, every run ends with some transactions in progress. They are not owed once
    # the deadline of an earlier one has passed, and with it that of all from before the faults. But
    # the faults may affect them too, unless one that began under the same conditions was decided.
    decided_despite = {
        survivors.down_among(one)
        for one in found.values()
        if one.began_us >= stable_us and survivors.have_decided(one)
    }
    for due_us, node, one in pending:
        if has_reached_deadline and any(survivors.down_among(one) <= d for d in decided_despite):
            continue
        why = f"the run ended before {format_duration(due_us)}, by when {node} must have decided"
        evidence.undecided(AC5, AC5.render(_with_tx(why, one)), due_us=due_us)
    return slowest


def _describe_missing_promise(one: Transaction, node: str, down: Sequence[str]) -> str:
    why = _with_tx(f"{node} did not decide in time while {_are_down(down)}", one)
    return (
        f"AC5 cannot be checked: {why}, and no promise says whether it may wait; set the check's "
        "`may_block: coordinator-down` or another condition, or end the crash with `for`"
    )


def _are_down(nodes: Sequence[str]) -> str:
    return f"{join_nodes(nodes)} {'is' if len(nodes) == 1 else 'are'} down"


def _describe_blocking(
    evidence: Evidence, found: Mapping[Any, Transaction], survivors: _Survivors
) -> str:
    """Count the transactions that block as the protocol allows, and describe them if any do."""
    in_doubt: dict[str, None] = {}
    for one in filter(survivors.is_allowed_to_block, found.values()):
        up = [node for node in one.yes if node not in survivors.down]
        if waiting := [node for node in up if one.durably_decided_us(node) is None]:
            evidence.count(BLOCKING)
            in_doubt |= dict.fromkeys(sorted(waiting))
    if not in_doubt:
        return ""
    count = evidence[BLOCKING]
    blocks = "1 transaction blocks" if count == 1 else f"{count} transactions block"
    return (
        f"{blocks} while {_are_down(survivors.down)}, leaving {join_nodes([*in_doubt])} in doubt "
        f"(may_block: {survivors.may_block})"
    )


def collect_doubts(found: Mapping[Any, Transaction]) -> list[Doubt]:
    """Return the periods of doubt, sorted by start. Downtime counts, because locks stay held."""
    doubts: list[Doubt] = []
    for one in found.values():
        waiting: dict[str, TransactionStep] = {}
        decided: set[str] = set()
        for step in one.steps:
            if step.is_decision:
                decided.add(step.node)
                if step.node in waiting:
                    doubts.append(Doubt(one.tx, waiting.pop(step.node), step))
            elif step.act == "recovered" or (step.act == "yes" and step.node not in decided):
                waiting.setdefault(step.node, step)
        doubts += (Doubt(one.tx, start, None) for start in waiting.values())
    return sorted(doubts, key=lambda one: (one.start.at_us, format_tx_id(one.tx), one.start.node))


def in_doubt_periods(
    found: Mapping[Any, Transaction], end_us: int
) -> list[tuple[Any, str, int, int | None]]:
    """Return the `collect_doubts` as (transaction, participant, start µs, end µs or None)."""
    return [
        (one.tx, one.start.node, one.start.at_us, one.until_us)
        for one in collect_doubts(found)
        if one.start.at_us <= end_us
    ]
