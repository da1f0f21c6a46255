"""The course of transactions, as facts: votes, outcomes and their reasons, and doubts."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from statistics import median
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain._runtime.text import pluralize
from splitbrain.report.diagnosis.suspicions import timer_length_us
from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.facts import (
    TEXT_WIDTH,
    Fact,
    first_fitting,
    first_wrapping,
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
from splitbrain.report.run_timeline.operations import format_call, is_scripted
from splitbrain.report.run_timeline.values import as_data, format_result, shorten
from splitbrain.scenarios.checks.transactions.transaction_names import TransactionNames
from splitbrain.sim.check.commit_records import Decision, Doubt, Transaction, format_tx_id

if TYPE_CHECKING:
    from splitbrain.report.diagnosis.model import Cause
    from splitbrain.report.run_timeline.record import RunRecord

# A transaction's `outcome` is True for a commit, False for an abort, and None while undecided.

_LONG_DOUBT = 3
"""A period in doubt is notable if it lasts more than this many round trips."""
_MAX_LISTED_OUTCOMES = 3


class _Resolution(NamedTuple):
    """How a doubt ended. ``informant`` is None if the node decided by itself."""

    transaction_name: str
    is_commit: bool
    informant: str | None


def _first_decision(transaction: Transaction) -> Decision:
    return transaction.decided[0]


class Transactions:
    """The transactions of a run, and their names.

    Attributes:
        found: The transactions by id, in the order in which they began.
        names: Each transaction's name as the subject of a sentence; see `TransactionNames`.
        names_by_id: The same, by the id as text, which is how a `Cause` names a lock's holder.
    """

    def __init__(self, record: RunRecord) -> None:
        self._record = record
        self.found = record.facts.transactions
        self._named = TransactionNames(self.found, record.history, record.facts.stops, record.on)
        self.names = {
            tx: f"transaction {name}" if name.isdecimal() else name
            for tx, name in self._named.by_id.items()
        }
        self._commit_points = dict(record.untraced.commit_points)
        self.names_by_id = {format_tx_id(tx): name for tx, name in self.names.items()}

    def facts(self, until_us: int, is_detailed: bool) -> Iterator[Fact]:
        """Yield all facts about transactions.

        Args:
            until_us: The end of the timeline: the first violation, or else the end of the run.
            is_detailed: Whether to include routine facts, such as a short period in doubt.
        """
        yield from self._refusal_facts()
        doubts = self._notable_doubts(is_detailed)
        no_votes = [
            event
            for transaction in self.found.values()
            for _, event in transaction.refused.values()
        ]
        steps = self._read_steps(doubts, no_votes)
        locks = self._record.refusals(steps[event] for event in no_votes if event in steps)
        silent = self._find_silent_participants(steps)
        are_few = len(self.found) < MAX_LINES
        # With several coordinators, only its beginning says for whom a blocked transaction waits.
        coordinators = {transaction.coordinator for transaction in self.found.values()}
        blocked = {doubt.tx for doubt in doubts} if len(coordinators) > 1 else set()
        for tx, transaction in self.found.items():
            is_notable = are_few and (not transaction.outcome or tx in blocked)
            # `watch` names no participants, and may first see a transaction when it is decided.
            if transaction.participants and (is_detailed or is_notable):
                yield self._begin_fact(tx)
            yield from self._abort_facts(transaction, steps, silent.get(tx, ()), locks)
            if transaction.outcome:
                yield self._commit_fact(transaction, until_us)
        yield from self._read_facts()
        yield from self._doubt_facts(doubts, steps, until_us, is_detailed)
        if are_few and not is_detailed:
            yield from self._unasked_facts(doubts, until_us)
            yield from self._spared_facts(doubts)
        yield from self._conflict_facts()

    def _read_facts(self) -> Iterator[Fact]:
        """Yield what a script's transactions read, at the time of the reply, if they are few."""
        reads = [
            (tx, call, result)
            for tx, call in self._named.invocations.items()
            if call.outcome and call.outcome.kind == "ok"
            if (result := _format_reads(call.outcome.value))
        ]
        if len(reads) >= MAX_LINES or not is_scripted(self._record):
            return
        for tx, call, result in reads:
            text = f"{self.names[tx]} returns {result}"
            at_us = call.completed_us or 0
            yield Fact(at_us, "operation", _describe_reads, (call.node,), text, key=call.id)

    def _refusal_facts(self) -> Iterator[Fact]:
        for request, name in self._named.refused:
            if not name:
                _, name = format_call(request.call)
            yield Fact(
                request.invoked_us,
                "transaction",
                _describe_outcomes,
                (request.node,),
                f"{name} does not begin: {request.node} is down",
                key=request.id,
                label="refused",
            )

    def _notable_doubts(self, is_detailed: bool) -> list[Doubt]:
        threshold_us = 0 if is_detailed else self._long_wait_us
        return [
            doubt
            for doubt in self._record.facts.doubts
            if self._length_us(doubt) > threshold_us or (is_detailed and doubt.decision is None)
        ]

    def _read_steps(self, doubts: Sequence[Doubt], no_votes: Sequence[int]) -> dict[int, Any]:
        """Return the trace events that explain the aborts, the ends of doubts and the no votes.

        If a timer caused an abort, the event that set the timer is included.
        """
        aborts = [
            _first_decision(transaction).event
            for transaction in self.found.values()
            if transaction.outcome is False
        ]
        resolutions = [doubt.decision.event for doubt in doubts if doubt.decision is not None]
        steps = self._record.events({*aborts, *resolutions, *no_votes})
        timers = [steps[event] for event in aborts if steps.get(event, {}).get("kind") == "timer"]
        timer_causes = {timer["cause"] for timer in timers} - {None}
        return steps | self._record.events(timer_causes)

    def _begin_fact(self, tx: Any) -> Fact:
        transaction = self.found[tx]
        coordinator = transaction.coordinator
        participants = format_nodes(transaction.participants)
        text = f"{coordinator} begins {self.names[tx]} with {participants}"
        return Fact(
            transaction.began_us, "transaction", joined, (coordinator,), text, key=tx, is_minor=True
        )

    def _doubt_facts(
        self, doubts: Sequence[Doubt], steps: Mapping[int, Any], until_us: int, is_detailed: bool
    ) -> Iterator[Fact]:
        """Yield the end of each doubt, or the period itself if the timeline ends before that."""
        first_decisions: dict[tuple[Any, str], Decision] = {}
        for tx, transaction in self.found.items():
            for decided in transaction.decided:
                first_decisions.setdefault((tx, decided.node), decided)
        for doubt in doubts:
            tx, start, decision = doubt
            name = self.names[tx]
            is_resolved = decision is not None and decision.at_us <= until_us
            if decision is not None and is_resolved:
                is_commit = decision.act == "commit"
                sender = steps.get(decision.event, {}).get("src")
                senders_decision = first_decisions.get((tx, sender or ""))
                sender_knew = (
                    senders_decision is not None
                    and senders_decision.commit == is_commit
                    and senders_decision.event < decision.event
                )
                # Any other message only prompted a decision of the node's own.
                is_informed = sender_knew or sender == self.found[tx].coordinator
                yield Fact(
                    self._effective_us(decision.at_us, decision.event, until_us),
                    "doubt",
                    _describe_resolutions,
                    (start.node,),
                    name,
                    key=_Resolution(name, is_commit, sender if is_informed else None),
                    data=decision.at_us - start.at_us,
                )
            if is_detailed or not is_resolved:
                yield Fact(
                    start.at_us,
                    "doubt",
                    _describe_doubts,
                    (start.node,),
                    name,
                    key=tx,
                    until_us=doubt.until_us,
                    is_period=True,
                )

    def _spared_facts(self, doubts: Sequence[Doubt]) -> Iterator[Fact]:
        """Yield the participants that learned an outcome promptly, if most others did not."""
        for tx, long_doubts in group_by(doubts, lambda doubt: doubt.tx).items():
            transaction = self.found[tx]
            blocked = {doubt.start.node for doubt in long_doubts}
            spared = [
                (start.node, decision)
                for own_tx, start, decision in self._record.facts.doubts
                if own_tx == tx and decision and start.node not in blocked
                if start.node not in (transaction.coordinator, _first_decision(transaction).node)
            ]
            if len(spared) > len(blocked):
                continue
            for node, decision in spared:
                outcome = "committed" if decision.act == "commit" else "aborted"
                text = f"{self.names[tx]} {outcome}"
                yield Fact(
                    decision.at_us,
                    "transaction",
                    _describe_spared,
                    (node,),
                    text,
                    key=tx,
                    is_minor=True,
                )

    def _length_us(self, doubt: Doubt) -> int:
        until_us = self._record.end_us if doubt.until_us is None else doubt.until_us
        return until_us - doubt.start.at_us

    def _unasked_facts(self, doubts: Sequence[Doubt], until_us: int) -> Iterator[Fact]:
        """Yield the nodes that stayed in doubt and never asked a reachable peer that voted no."""
        for tx, start, decision in doubts:
            transaction = self.found[tx]
            end_us = until_us if decision is None else min(decision.at_us, until_us)
            halfway_us = (start.at_us + end_us) // 2
            no_voters = [
                voter
                for voter, voted_us in transaction.no.items()
                if voted_us < halfway_us and voter != transaction.coordinator
            ]
            if not no_voters:
                continue
            peer = no_voters[0]
            if not self._is_undisturbed({start.node, peer}, start.at_us, end_us):
                continue
            recipients = self._recipients(start.node, start.at_us, end_us)
            if recipients and recipients.isdisjoint(no_voters):  # an untraced run shows no sends
                yield Fact(
                    end_us, "doubt", _describe_unasked, (start.node,), text=peer, key=(tx, peer)
                )

    def _recipients(self, sender: str, from_us: int, to_us: int) -> set[str]:
        return {
            effect["send"]
            for event in self._record.events_with(b'"send":')
            if event["node"] == sender and from_us <= event["t"] <= to_us
            for effect in event.get("effects", ())
            if "send" in effect
        }

    def _is_undisturbed(self, nodes: set[str], from_us: int, to_us: int) -> bool:
        """Return whether some nodes were up and running, and no partition existed, in a period."""
        stops = [stop for stop in find_stops(self._record) if stop.node in nodes]
        periods = [(stop.at_us, stop.until_us) for stop in stops]
        periods += [(cut.began_us, cut.ended_us) for cut in self._record.partitions]
        return not any(start <= to_us and (end or to_us) > from_us for start, end in periods)

    def _round_trip_us(self) -> float:
        """Return the usual time from asking a remote participant until its vote arrives."""
        until_counted: list[int] = []  # round trips that end when the coordinator counts a vote
        estimated_from_votes: list[int] = []  # round trips inferred from when the nodes voted
        for transaction in self.found.values():
            began_us = transaction.began_us
            if not transaction.participants:
                # A watched transaction may first be seen at its first vote.
                since_us = min([began_us, *transaction.yes.values()])
                if transaction.decided:
                    last_decision = transaction.decided[-1]
                    estimated_from_votes.append(last_decision.at_us - since_us)
                continue
            for node, counted_us in transaction.counted.items():
                if node != transaction.coordinator:
                    until_counted.append(counted_us - began_us)
            for node, voted_us in transaction.yes.items():
                if node != transaction.coordinator:
                    estimated_from_votes.append(2 * (voted_us - began_us))
        if until_counted and estimated_from_votes:
            # A paused coordinator counts votes late, and would hide the doubt.
            return min(median(until_counted), 2 * median(estimated_from_votes))
        return median(until_counted or estimated_from_votes or [0])

    def _find_silent_participants(self, steps: Mapping[int, Any]) -> dict[Any, list[str]]:
        """Return whose votes each coordinator lacked when a timer made it abort."""
        timed_out = [
            transaction for transaction in self.found.values() if _has_timed_out(transaction, steps)
        ]
        arrival_times: dict[tuple[str, str], list[int]] = {}  # by receiver and sender
        reports_counting = any(transaction.counted for transaction in self.found.values())
        if timed_out and not reports_counting:  # then only silence proves that a vote is missing
            for event in self._record.events_with(b'"kind":"message"'):
                link = event["node"], event.get("src", "")
                arrival_times.setdefault(link, []).append(event["t"])

        def was_heard(transaction: Transaction, node: str) -> bool:
            aborted_us = _first_decision(transaction).at_us
            if reports_counting:
                return node in transaction.counted and transaction.counted[node] <= aborted_us
            if node == transaction.coordinator:
                return True
            times = arrival_times.get((transaction.coordinator, node), [])
            first = bisect_left(times, transaction.began_us)
            return first < len(times) and times[first] <= aborted_us

        return {
            transaction.tx: [
                node for node in transaction.participants if not was_heard(transaction, node)
            ]
            for transaction in timed_out
        }

    def _abort_facts(
        self,
        transaction: Transaction,
        steps: Mapping[int, Any],
        silent: Sequence[str],
        locks: Mapping[int, Cause],
    ) -> Iterator[Fact]:
        decided_us = self._record.end_us
        if transaction.decided:
            decided_us = _first_decision(transaction).at_us
        if any(voted_us <= decided_us for voted_us in transaction.no.values()):
            yield self._no_vote_fact(transaction, locks)
        elif transaction.outcome is False:
            decider = _first_decision(transaction).node
            reason = self._abort_reason(transaction, steps, silent)
            yield self._outcome_fact(transaction, decided_us, [decider], "abort", reason)

    def _commit_fact(self, transaction: Transaction, until_us: int) -> Fact:
        decided_us, decider, _, step = _first_decision(transaction)
        committed_us = self._effective_us(decided_us, step, until_us)
        reasons = [_commit_reason(transaction, decided_us)]
        waited_us = committed_us - decided_us
        if waited_us and waited_us > self._long_wait_us:
            reasons.append(f"{decider} has waited {duration(waited_us)} for its disk")
        reason = ", and ".join(filter(None, reasons))
        return self._outcome_fact(transaction, committed_us, [decider], "commit", reason)

    def _effective_us(self, decided_us: int, step: int, until_us: int) -> int:
        """Return a decision's commit point. Until its record is durable, a crash would undo it."""
        durable_us = self._commit_points.get(step, decided_us)
        return durable_us if durable_us <= until_us else decided_us

    @cached_property
    def _long_wait_us(self) -> float:
        return _LONG_DOUBT * self._round_trip_us()

    def _outcome_fact(
        self, transaction: Transaction, at_us: int, nodes: Sequence[str], verb: str, reason: str
    ) -> Fact:
        text = f"{self.names[transaction.tx]} {verb}s"
        if reason:
            text += f": {reason}"
        return Fact(
            at_us,
            "transaction",
            _describe_outcomes,
            tuple(nodes),
            text,
            key=transaction.tx,
            label=verb,
            data=reason,
        )

    def _no_vote_fact(self, transaction: Transaction, locks: Mapping[int, Cause]) -> Fact:
        """Return the fact of a transaction's earliest no votes, with the locks that caused them."""
        first_us = min(transaction.no.values())
        voters = [voter for voter, voted_us in transaction.no.items() if voted_us == first_us]
        causes = _lock_conflicts(transaction, voters, locks)
        votes = f"{with_verb(voters, 'votes', 'vote')} no"
        because = self._describe_lock(causes[0], voters) if causes else ""
        if transaction.outcome is False:
            # A no vote is a unilateral abort, so that is when the transaction aborted.
            abort = self._outcome_fact(transaction, first_us, voters, "abort", votes + because)
            return replace(abort, causes=causes)
        # Nobody has decided yet, a crash erased the vote, or the protocol ignores it.
        describe = _describe_conflicts if transaction.outcome else _describe_no_votes
        text = f"{votes} on {self.names[transaction.tx]}{because}"
        return Fact(
            first_us,
            "transaction",
            describe,
            tuple(voters),
            text,
            key=transaction.tx,
            causes=causes,
        )

    def _describe_lock(self, cause: Cause, voters: Sequence[str]) -> str:
        holder = self.names_by_id.get(cause.holder, cause.holder)
        where = f" at {cause.node}" if len(voters) > 1 else ""
        return f", because {holder} holds the lock on {cause.key}{where}"

    def _conflict_facts(self) -> Iterator[Fact]:
        for tx, transaction in self.found.items():
            for at_us, node, is_commit, _ in transaction.decided:
                if is_commit == transaction.outcome:
                    continue
                does, did = ("commits", "aborted") if is_commit else ("aborts", "committed")
                first_decider = _first_decision(transaction).node
                text = f"{node} {does} {self.names[tx]}, which {first_decider} has {did}"
                yield Fact(at_us, "transaction", _describe_conflicts, (node,), text, key=tx)
            if transaction.outcome:
                yield from self._late_no_vote_facts(transaction)

    def _late_no_vote_facts(self, committed: Transaction) -> Iterator[Fact]:
        """Yield the participants whose vote a commit did not wait for, and that then vote no."""
        commit = _first_decision(committed)
        aborting = {decision.node for decision in committed.decided if not decision.commit}
        for voter, voted_us in committed.no.items():
            # A node that has forgotten its yes vote may refuse a duplicate, which undoes nothing.
            if voted_us <= commit.at_us or voter in committed.yes or voter in aborting:
                continue
            name = self.names[committed.tx]
            # A no vote is a unilateral abort, unless the voter goes on to follow the decision.
            does = "votes no and aborts" if committed.decided_us(voter) is None else "votes no on"
            text = f"{voter} {does} {name}, which {commit.node} has committed"
            yield Fact(
                voted_us, "transaction", _describe_conflicts, (voter,), text, key=committed.tx
            )

    def _abort_reason(
        self, transaction: Transaction, steps: Mapping[int, Any], silent: Sequence[str]
    ) -> str:
        """Say why the first node aborted, or return "" if the run does not tell."""
        aborted_us, node, _, event = _first_decision(transaction)
        step = steps.get(event, {})
        sender = step.get("src")
        involves_coordinator = transaction.coordinator in (node, sender)
        if involves_coordinator and self._named.has_crashed(
            transaction.coordinator, transaction.began_us, aborted_us
        ):
            return f"{transaction.coordinator} crashed before it decided"
        if silent:
            # Only a timer that was set at the beginning is the vote timeout; others may poll.
            setting_step = steps.get(step["cause"], {})
            missing = f"no vote from {format_nodes(silent)}"
            is_set_first = setting_step.get("t") == transaction.began_us
            is_vote_timer = is_set_first and not _is_inquiry_timer(step)
            if is_vote_timer and (timeout_us := timer_length_us(setting_step, step)):
                return f"{missing} within the vote timeout ({duration(timeout_us)})"
            return f"{missing} after {duration(aborted_us - transaction.began_us)}"
        # A watched script's timer may as well be a sleep, or its thread's turn to run.
        if step.get("kind") == "timer" and self._record.untraced.needs_began:
            return f"{node} times out"
        yes_voters = _yes_voters(transaction, aborted_us)
        is_asked = (sender or "") in yes_voters and node not in yes_voters
        if is_asked and not involves_coordinator:
            return f"{node} has not voted yet when it hears from {sender}, who is in doubt"
        return f"{node} decides so on a message from {sender}" if sender else ""


def _format_reads(value: object) -> str:
    """Format a result that maps keys to values, or has pairs of them. Return "" for any other."""
    data = as_data(value)
    if isinstance(data, list) and all(isinstance(one, list) and len(one) == 2 for one in data):
        return shorten(", ".join(f"{key}={format_result(read) or None}" for key, read in data))
    return format_result(value) if value and isinstance(value, Mapping) else ""


def _describe_reads(facts: Sequence[Fact]) -> str:
    return first_wrapping(joined(facts), f"{len(facts)} transactions return what they read")


def _is_inquiry_timer(step: Mapping[str, Any]) -> bool:
    """Return whether a step handles the timer that a coordinator has set as a participant."""
    value = step.get("value")
    return isinstance(value, Mapping) and value.get("$") == "StillInDoubt"


def _has_timed_out(transaction: Transaction, steps: Mapping[int, Any]) -> bool:
    """Return whether the first decision was the coordinator's abort on a timer."""
    if transaction.outcome is not False:
        return False
    abort = _first_decision(transaction)
    is_timer = steps.get(abort.event, {}).get("kind") == "timer"
    return abort.node == transaction.coordinator and bool(is_timer)


def _lock_conflicts(
    transaction: Transaction, voters: Sequence[str], locks: Mapping[int, Cause]
) -> tuple[Cause, ...]:
    causes = []
    for voter in voters:
        if voter in transaction.refused:
            _, event = transaction.refused[voter]
            if event in locks:
                causes.append(locks[event])
    return tuple(causes)


def _yes_voters(transaction: Transaction, until_us: int) -> list[str]:
    return [voter for voter, voted_us in transaction.yes.items() if voted_us <= until_us]


def _commit_reason(transaction: Transaction, committed_us: int) -> str:
    yes_voters = _yes_voters(transaction, committed_us)
    if not yes_voters:
        return ""
    reason = f"{format_nodes(yes_voters)} voted yes"
    if others := set(transaction.participants).difference(yes_voters):
        reason += f", but not {format_nodes(sorted(others))}"
    return reason


def _describe_outcomes(facts: Sequence[Fact]) -> str:
    if len(facts) == 1:
        return facts[0].text
    counts = Counter(fact.label for fact in facts)
    if counts["refused"] == len(facts):
        who = with_verb(nodes_of(facts), "is", "are")
        return f"{len(facts)} transactions cannot begin: {who} down"
    aborts = [fact for fact in facts if fact.label == "abort"]
    total = f"{len(facts)} transactions: {counts['commit']} commit, {len(aborts)} abort"
    reasons = {fact.data for fact in aborts}
    has_one_reason = len(reasons) == 1 and all(reasons)
    if has_one_reason:
        total += f" ({aborts[0].data})"
    elif locked := sum(bool(fact.causes) for fact in aborts):
        total += f" ({pluralize(locked, 'lock conflict')})"
    if counts["refused"]:
        total += f", {counts['refused']} cannot begin"
    if len(facts) > _MAX_LISTED_OUTCOMES:
        return total
    if len(reasons) > 1:  # the total gives none of them
        return first_wrapping(joined(facts), total)
    return first_fitting(joined(facts), total)


def _describe_conflicts(facts: Sequence[Fact]) -> str:
    return _join_or_count(facts, f"{facts[0].text}; {len(facts) - 1} more such conflicts")


def _describe_no_votes(facts: Sequence[Fact]) -> str:
    return _join_or_count(facts, f"no votes on {len(facts)} undecided transactions")


def _join_or_count(facts: Sequence[Fact], count: str) -> str:
    if any(fact.causes for fact in facts):
        return first_wrapping(joined(facts), count)
    return first_fitting(joined(facts), count)


def _format_names(facts: Sequence[Fact]) -> str:
    names = {fact.text: None for fact in facts}
    listed = ", ".join(names)
    is_short = len(names) == 1 or (len(names) < 4 and len(listed) < TEXT_WIDTH // 3)
    return listed if is_short else f"{len(names)} transactions"


def _describe_doubts(facts: Sequence[Fact]) -> str:
    who = with_verb(nodes_of(facts), "is", "are")
    return f"{who} in doubt about {_format_names(facts)}{format_lengths(facts)}"


def _describe_spared(facts: Sequence[Fact]) -> str:
    return "; ".join(
        f"{with_verb(nodes_of(same), 'learns', 'learn')} that {outcome}"
        for outcome, same in group_by(facts, lambda fact: fact.text).items()
    )


def _describe_unasked(facts: Sequence[Fact]) -> str:
    clauses = [
        f"{format_nodes(nodes_of(same))} never asked {voter}, which knew the outcome"
        for voter, same in group_by(facts, lambda fact: fact.text).items()
    ]
    return first_wrapping("; ".join(clauses), clauses[0])


def _describe_resolutions(facts: Sequence[Fact]) -> str:
    nodes = nodes_of(facts)
    after = f"after {format_range([fact.data for fact in facts])} in doubt"
    if len({fact.key for fact in facts}) > 1:
        return f"{with_verb(nodes, 'decides', 'decide')} {_format_names(facts)}, {after}"
    assert isinstance(facts[0].key, _Resolution)
    name, is_commit, informant = facts[0].key
    if informant is None:
        verb = "commit" if is_commit else "abort"
        return f"{with_verb(nodes, f'{verb}s', verb)} {name}, {after}"
    outcome = "committed" if is_commit else "aborted"
    who_learns = with_verb(nodes, "learns", "learn")
    return f"{who_learns} from {informant} that {name} {outcome}, {after}"
