"""The course of transactions, as facts: votes, outcomes and their reasons, and doubts."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from statistics import median
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.text import pluralize
from splitbrain.report.diagnosis.suspicions import timer_length_us
from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.facts import (
    TEXT_WIDTH,
    Fact,
    first_fitting,
    format_lengths,
    format_nodes,
    format_range,
    group_by,
    joined,
    nodes_of,
    with_verb,
)
from splitbrain.report.run_timeline.faults import find_stops
from splitbrain.report.run_timeline.model import MAX_LINES
from splitbrain.report.run_timeline.operations import format_call
from splitbrain.scenarios.checks.transaction_names import TransactionNames
from splitbrain.sim.check.commit import (
    Doubt,
    Transaction,
    format_tx_id,
)

if TYPE_CHECKING:
    from splitbrain.report.diagnosis.model import Cause
    from splitbrain.report.run_timeline.record import RunRecord

_LONG_DOUBT = 3
"""A period in doubt is notable if it lasts more than this many round trips."""


class Transactions:
    """The transactions of a run, and their names.

    Attributes:
        found: The transactions by id, in the order in which they began.
        names: Each transaction's name as the subject of a sentence; see `TransactionNames`.
    """

    def __init__(self, record: RunRecord) -> None:
        self._record = record
        self.found = record.facts.transactions
        self._named = TransactionNames(self.found, record.history, record.facts.stops)
        self.names = {
            tx: f"transaction {name}" if name.isdecimal() else name
            for tx, name in self._named.by_id.items()
        }
        self._names_by_id = {format_tx_id(tx): name for tx, name in self.names.items()}

    def facts(self, until_us: int, is_detailed: bool) -> Iterator[Fact]:
        """Yield all facts about transactions.

        Args:
            until_us: The end of the timeline: the first violation, or else the end of the run.
            is_detailed: Whether to include routine facts, such as a short period in doubt.
        """
        for call, name in self._named.refused:
            text = f"{name or format_call(call.call)[1]} does not begin: {call.node} is down"
            fact = Fact(
                call.invoked_us, "transaction", _describe_outcomes, (call.node,), text, call.id
            )
            fact.label = "refused"
            yield fact
        threshold_us = 0 if is_detailed else _LONG_DOUBT * self._round_trip_us()
        doubts = [
            one
            for one in self._record.facts.doubts
            if self._length_us(one) > threshold_us or (is_detailed and one.decision is None)
        ]
        decisions = {
            (tx, one[1]): one for tx, own in self.found.items() for one in reversed(own.decided)
        }
        aborts = [one.decided[0][3] for one in self.found.values() if one.outcome is False]
        ends = [one.decision.event for one in doubts if one.decision is not None]
        no_votes = [event for one in self.found.values() for _, event in one.refused.values()]
        steps = self._record.events({*aborts, *ends, *no_votes})
        timers = (steps[n] for n in aborts if steps.get(n, {}).get("kind") == "timer")
        steps |= self._record.events({timer["cause"] for timer in timers} - {None})
        locks = self._record.refusals(steps[n] for n in no_votes if n in steps)
        silent = self._find_silent_participants(steps)
        for tx, one in self.found.items():
            is_notable = not one.outcome and len(self.found) < MAX_LINES
            # `watch` names no participants, and may first see a transaction when it is decided.
            if one.participants and (is_detailed or is_notable):
                nodes, others = (one.coordinator,), format_nodes(one.participants)
                text = f"{one.coordinator} begins {self.names[tx]} with {others}"
                yield Fact(one.began_us, "transaction", joined, nodes, text, tx, is_minor=True)
            yield from self._outcome_facts(one, steps, silent.get(tx, ()), locks)
        for tx, start, decision in doubts:
            name, node, since = self.names[tx], start.node, start.at_us
            until = None if decision is None else decision.at_us
            is_told = until is not None and until <= until_us
            if decision is not None and is_told:
                at, commit, step = decision.at_us, decision.act == "commit", decision.event
                src = steps.get(step, {}).get("src")
                known = decisions.get((tx, src or ""))
                is_informed = known is not None and known[2] == commit and known[3] < step
                if not is_informed and src != self.found[tx].coordinator:
                    src = None  # the message only prompted a decision of the node's own
                key = name, commit, src
                yield Fact(at, "doubt", _describe_resolutions, (node,), name, key, data=at - since)
            if is_detailed or not is_told:
                yield Fact(
                    since, "doubt", _describe_doubts, (node,), name, tx, until, is_period=True
                )
        if not is_detailed and len(self.found) < MAX_LINES:
            yield from self._unasked_facts(doubts, until_us)
        yield from self._conflict_facts()

    def _length_us(self, doubt: Doubt) -> int:
        until_us = self._record.end_us if doubt.until_us is None else doubt.until_us
        return until_us - doubt.start.at_us

    def _unasked_facts(self, doubts: Sequence[Doubt], until_us: int) -> Iterator[Fact]:
        """Yield the nodes that stayed in doubt and never asked a reachable peer that voted no."""
        for tx, (since, node, _, _), decision in doubts:
            end = until_us if decision is None else min(decision.at_us, until_us)
            voters = [
                voter
                for voter, at in self.found[tx].no.items()
                if at < (since + end) // 2 and voter != self.found[tx].coordinator
            ]
            if not voters or not self._is_undisturbed({node, voters[0]}, since, end):
                continue
            sent = [
                effect["send"]
                for event in self._record.events_with(b'"send":')
                if event["node"] == node and since <= event["t"] <= end
                for effect in event.get("effects", ())
                if "send" in effect
            ]
            if sent and not {*sent}.intersection(voters):  # an untraced run shows no sends at all
                yield Fact(end, "doubt", _describe_unasked, (node,), voters[0], (tx, voters[0]))

    def _is_undisturbed(self, nodes: set[str], from_us: int, to_us: int) -> bool:
        """Return whether some nodes were up and running, and no partition existed, in a period."""
        stops = [stop for stop in find_stops(self._record) if stop.node in nodes]
        periods = [(one.at_us, one.until_us) for one in stops]
        periods += [(cut.began_us, cut.ended_us) for cut in self._record.partitions]
        return not any(start <= to_us and (end or to_us) > from_us for start, end in periods)

    def _round_trip_us(self) -> float:
        """Return the usual time from asking a remote participant until its vote arrives."""
        counted, voted = [], []
        for one in self.found.values():
            if not one.participants:  # a watched transaction may first be seen at its first vote
                since_us = min([one.began_us, *one.yes.values()])
                voted += [at - since_us for at, *_ in one.decided[-1:]]
                continue
            counted += [at - one.began_us for n, at in one.counted.items() if n != one.coordinator]
            voted += [2 * (at - one.began_us) for n, at in one.yes.items() if n != one.coordinator]
        if counted and voted:  # a paused coordinator counts votes late, and would hide the doubt
            return min(median(counted), 2 * median(voted))
        return median(counted or voted or [0])

    def _find_silent_participants(self, steps: Mapping[int, Any]) -> dict[Any, list[str]]:
        """Return whose votes each coordinator lacked when a timer made it abort."""
        timed_out = [
            one
            for one in self.found.values()
            if one.outcome is False
            and one.decided[0][1] == one.coordinator
            and steps.get(one.decided[0][3], {}).get("kind") == "timer"
        ]
        heard: dict[tuple[str, str], list[int]] = {}
        is_counted = any(one.counted for one in self.found.values())
        if timed_out and not is_counted:  # then only silence proves that a vote is missing
            for event in self._record.events_with(b'"kind":"message"'):
                heard.setdefault((event["node"], event.get("src", "")), []).append(event["t"])

        def was_heard(one: Transaction, node: str) -> bool:
            at = one.decided[0][0]
            if is_counted:
                return one.counted.get(node, at + 1) <= at
            times = heard.get((one.coordinator, node), [])
            place = bisect_left(times, one.began_us)
            return node == one.coordinator or (place < len(times) and times[place] <= at)

        return {one.tx: [n for n in one.participants if not was_heard(one, n)] for one in timed_out}

    def _outcome_facts(
        self,
        one: Transaction,
        steps: Mapping[int, Any],
        silent: Sequence[str],
        locks: Mapping[int, Cause],
    ) -> Iterator[Fact]:
        name = self.names[one.tx]

        def outcome(at: int, nodes: Sequence[str], verb: str, reason: str) -> Fact:
            text = f"{name} {verb}s: {reason}" if reason else f"{name} {verb}s"
            fact = Fact(at, "transaction", _describe_outcomes, tuple(nodes), text, one.tx)
            fact.label, fact.data = verb, reason
            return fact

        at, node, commit, _ = one.decided[0] if one.decided else (self._record.end_us, "", 0, -1)
        if one.no and (no_us := min(one.no.values())) <= at:
            voters = [voter for voter, us in one.no.items() if us == no_us]
            votes = f"{with_verb(voters, 'votes', 'vote')} no"
            events = (one.refused[voter][1] for voter in voters if voter in one.refused)
            causes = tuple(locks[event] for event in events if event in locks)
            lock = self._describe_lock(causes[0], voters) if causes else ""
            if one.outcome is False:  # a no vote is a unilateral abort, so that is when it aborted
                yield replace(outcome(no_us, voters, "abort", votes + lock), causes=causes)
            else:  # nobody has decided yet, a crash erased the vote, or the protocol ignores it
                describe = _describe_conflicts if commit else _describe_no_votes
                text = f"{votes} on {name}{lock}"
                yield Fact(no_us, "transaction", describe, (*voters,), text, one.tx, causes=causes)
        elif one.outcome is False:
            yield outcome(at, [node], "abort", self._abort_reason(one, steps, silent))
        if commit:
            yes = [voter for voter, us in one.yes.items() if us <= at]
            reason = f"{format_nodes(yes)} voted yes" if yes else ""
            if yes and (others := {*one.participants}.difference(yes)):
                reason += f", but not {format_nodes(sorted(others))}"
            yield outcome(at, [node], "commit", reason)

    def _describe_lock(self, cause: Cause, voters: Sequence[str]) -> str:
        holder = self._names_by_id.get(cause.holder, cause.holder)
        where = f" at {cause.node}" if len(voters) > 1 else ""
        return f", because {holder} holds the lock on {cause.key}{where}"

    def _conflict_facts(self) -> Iterator[Fact]:
        for tx, one in self.found.items():
            for at, node, commit, _ in one.decided:
                if commit != one.outcome:
                    does, did = ("commits", "aborted") if commit else ("aborts", "committed")
                    text = f"{node} {does} {self.names[tx]}, which {one.decided[0][1]} has {did}"
                    yield Fact(at, "transaction", _describe_conflicts, (node,), text, tx)

    def _abort_reason(
        self, one: Transaction, steps: Mapping[int, Any], silent: Sequence[str]
    ) -> str:
        """Say why the first node aborted, or return "" if the run does not tell."""
        at, node, _, event = one.decided[0]
        step = steps.get(event, {})
        src = step.get("src")
        is_involved = one.coordinator in (node, src)
        if is_involved and self._named.has_crashed(one.coordinator, one.began_us, at):
            return f"{one.coordinator} crashed before it decided"
        if silent:
            # Only a timer that was set at the beginning is the vote timeout; others may poll.
            armed, missing = steps.get(step["cause"], {}), f"no vote from {format_nodes(silent)}"
            if armed.get("t") == one.began_us and (timeout_us := timer_length_us(armed, step)):
                return f"{missing} within the vote timeout ({duration(timeout_us)})"
            return f"{missing} after {duration(at - one.began_us)}"
        # A watched script's timer may as well be a sleep, or its thread's turn to run.
        if step.get("kind") == "timer" and self._record.untraced.needs_began:
            return f"{node} times out"
        is_asked = one.yes.get(src or "", at + 1) <= at < one.yes.get(node, at + 1)
        if is_asked and one.coordinator not in (node, src):
            return f"{node} has not voted yet when it hears from {src}, who is in doubt"
        return f"{node} decides so on a message from {src}" if src else ""


def _describe_outcomes(facts: Sequence[Fact]) -> str:
    if len(facts) == 1:
        return facts[0].text
    counts = Counter(fact.label for fact in facts)
    total = f"{len(facts)} transactions: {counts['commit']} commit, {counts['abort']} abort"
    if counts["refused"]:
        total += f", {counts['refused']} cannot begin"
    reasons = {fact.data for fact in facts if fact.label == "abort"}
    details = [*reasons] if len(reasons) == 1 and all(reasons) and not counts["refused"] else []
    if locked := sum(bool(fact.causes) for fact in facts):
        details.append(pluralize(locked, "lock conflict"))
    total = first_fitting(*(f"{total} ({detail})" for detail in details), total)
    return first_fitting(joined(facts), total) if len(facts) < 4 else total


def _describe_conflicts(facts: Sequence[Fact]) -> str:
    return first_fitting(joined(facts), f"{facts[0].text}; {len(facts) - 1} more such conflicts")


def _describe_no_votes(facts: Sequence[Fact]) -> str:
    return first_fitting(joined(facts), f"no votes on {len(facts)} undecided transactions")


def _format_names(facts: Sequence[Fact]) -> str:
    names = {fact.text: None for fact in facts}
    listed = ", ".join(names)
    is_short = len(names) == 1 or (len(names) < 4 and len(listed) < TEXT_WIDTH // 3)
    return listed if is_short else f"{len(names)} transactions"


def _describe_doubts(facts: Sequence[Fact]) -> str:
    who = with_verb(nodes_of(facts), "is", "are")
    return f"{who} in doubt about {_format_names(facts)}{format_lengths(facts)}"


def _describe_unasked(facts: Sequence[Fact]) -> str:
    clauses = [
        f"{format_nodes(nodes_of(same))} never asked {voter}, which knew the outcome"
        for voter, same in group_by(facts, lambda fact: fact.text).items()
    ]
    return first_fitting("; ".join(clauses), clauses[0])


def _describe_resolutions(facts: Sequence[Fact]) -> str:
    nodes, after = nodes_of(facts), f"after {format_range([f.data for f in facts])} in doubt"
    if len({fact.key for fact in facts}) > 1:
        return f"{with_verb(nodes, 'decides', 'decide')} {_format_names(facts)}, {after}"
    assert isinstance(facts[0].key, tuple)
    name, commit, src = facts[0].key
    if src is None:
        verb = "commit" if commit else "abort"
        return f"{with_verb(nodes, f'{verb}s', verb)} {name}, {after}"
    outcome = "committed" if commit else "aborted"
    return f"{with_verb(nodes, 'learns', 'learn')} from {src} that {name} {outcome}, {after}"
