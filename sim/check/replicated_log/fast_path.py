"""A fast path that validates routine Raft steps without running each invariant.

Most steps only append, acknowledge or commit entries, or start or confirm a heartbeat round.
`passes_fast_path` inspects just the changes and does the same bookkeeping as the cluster-wide
rules. It is conservative: False only means that the full rules must run.
"""

from __future__ import annotations

from typing import Any

from splitbrain.sim.check.replicated_log.machines import SAMPLE_INTERVAL, Applied
from splitbrain.sim.check.replicated_log.premises import (
    ACK,
    APPLY,
    COMMIT,
    LEADER,
    LEASE,
    LOG,
    NON_LEADER,
    PROGRESS,
)
from splitbrain.sim.check.replicated_log.state import ClusterRecord, State, Values

_LOG = State._fields.index("log")


def passes_fast_path(
    known: ClusterRecord, node: str, before: Values, now: Values, event: int = -1
) -> bool:
    """Return True if a step certainly preserves all invariants, False if it needs the full check.

    ``before`` and ``now`` must belong to the same incarnation and have the same term, vote, role,
    leader, snapshot and configurations.
    """
    _, was, old_number, _, _, _, old, old_applied, _, _, old_match, sent = before[:12]
    heard, since = before[13:15]
    _, commit, number, term, _, role, log, applied, _, _, match, following = now[:12]
    acked, lease, own = now[13:16]
    leads = role._name_ == "LEADER"
    kind = LEADER if leads else NON_LEADER
    if log is not old:
        kind |= LOG
        if not _is_valid_append(known, old, log, type(own), term):
            return False
    if not leads:
        if match is not old_match or following is not sent or lease is not since:
            return False
    else:
        if number < old_number:
            return False
        if lease is not since:
            kind |= LEASE
            if since is None:
                return False
        if acked is not heard:
            kind |= ACK
            if not _are_valid_acks(heard, acked, number):
                return False
        if match is not old_match or following is not sent:
            kind |= PROGRESS
        if kind & (LOG | PROGRESS) and not (
            match.get(node) == log.last_index
            and _is_valid_match_index_change(old_match, match, sent, following, log.last_index)
        ):
            return False
    if commit != was or applied != old_applied:
        if not was <= commit <= log.last_index or not old_applied <= applied <= commit:
            return False
        if applied % SAMPLE_INTERVAL == 0 or log.first > was + 1:
            return False  # the full rules periodically compare sessions
        if leads and not _is_own_term_entry_on_majority(known, node, own, log, commit, term):
            return False
        if known.record_committed(log, was + 1, commit) is not None:
            return False
        if commit != was:
            kind |= COMMIT
        if applied != old_applied:
            kind |= APPLY
            machines = known.machines
            if machines.is_sampled(applied) and machines.find_conflict(
                applied, Applied(node, now[16], now[17], event)
            ):
                return False
        known.compared[node] = commit
        if commit > known.highest:
            known.highest = known.committed_in[term] = commit
            if event >= 0:
                known.committed_by[commit] = event
    known.count_step_and_prune(kind)
    return True


def _is_valid_append(known: ClusterRecord, old: Any, log: Any, kind: type, max_term: int) -> bool:
    """Return whether the log only gained entries that are in order and match other nodes' logs.

    The result is also False if a new entry is a configuration change (an instance of ``kind``) or
    has a term above ``max_term``.
    """
    fresh, index = log.added_since(old), old.last_index
    if fresh is None or index < old.first or (fresh and fresh[-1].term > max_term):
        return False
    places, previous = known.places, old[index]
    term, time_us = previous.term, getattr(previous, "time_us", 0)
    for entry in fresh:
        index += 1
        then = getattr(entry, "time_us", 0)
        if entry.term < term or then < time_us or type(entry.command) is kind:
            return False
        here = places.get(index)
        if here is None:
            places[index] = {entry.term: (entry, term)}
        elif (there := here.get(entry.term)) is None:
            here[entry.term] = (entry, term)
        elif there[1] != term or (there[0] is not entry and there[0] != entry):
            return False
        term, time_us = entry.term, then
    return True


def _are_valid_acks(old: Any, acked: Any, number: int) -> bool:
    """Return whether all new acknowledgements refer to heartbeat rounds that have started."""
    peers = acked.changed_since(old)
    if peers is None:
        return False
    for peer in peers:  # noqa: SIM110 (a generator would cost more than the rest)
        if acked.get(peer, 0) > number:
            return False
    return True


def _is_valid_match_index_change(old: Any, match: Any, was: Any, following: Any, last: int) -> bool:
    """Return whether the leader's changes to ``match_index`` are valid.

    Each changed value must not decrease, must lie within the log, and must be below the follower's
    ``next_index``.
    """
    moved, sent = match.changed_since(old), following.changed_since(was)
    if moved is None or sent is None:
        return False
    for peer in moved + sent:
        index = match.get(peer, -1)
        if not old.get(peer, 0) <= index <= last or index >= following.get(peer, last + 1):
            return False
    return True


def _is_own_term_entry_on_majority(
    known: ClusterRecord, me: str, own: Any, log: Any, index: int, term: int
) -> bool:
    """Return whether the entry at ``index`` has the leader's term and is stored on a majority."""
    voters, latest = own.voters, known.latest
    if index < log.first or log[index].term != term or own.voters_outgoing:
        return False
    held = 0
    for voter in voters:
        if voter in latest:
            other = log if voter == me else latest[voter][_LOG]
            held += other.first <= index <= other.last_index and other[index].term == term
    return 2 * held > len(voters)
