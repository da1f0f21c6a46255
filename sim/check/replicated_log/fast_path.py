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
    # This runs after most steps, so the values are plain tuples, in the order of `State`'s fields.
    (
        _, old_commit, old_round, _, _, _, old_log, old_applied, _, _, old_match_index,
        old_next_index, _, old_acked, old_lease_from_us, _, _, _, _,
    ) = before  # fmt: skip
    (
        _, commit, round_number, term, _, role, log, applied, _, _, match_index,
        next_index, _, acked, lease_from_us, configuration, machine, sessions, _,
    ) = now  # fmt: skip
    is_leader = role._name_ == "LEADER"
    has_progress = match_index is not old_match_index or next_index is not old_next_index
    kind = LEADER if is_leader else NON_LEADER  # flags that say which rules the step has tested
    if log is not old_log:
        kind |= LOG
        if old_commit > old_log.last_index:  # the new entries would count as compared already
            return False
        if not _is_valid_append(known, old_log, log, type(configuration), term):
            return False
    if not is_leader:
        if has_progress or lease_from_us is not old_lease_from_us:
            return False
    else:
        if round_number < old_round:
            return False
        if lease_from_us is not old_lease_from_us:
            kind |= LEASE
            if old_lease_from_us is None:
                return False
        if acked is not old_acked:
            kind |= ACK
            if not _are_valid_acks(old_acked, acked, round_number):
                return False
        if has_progress:
            kind |= PROGRESS
        if kind & (LOG | PROGRESS):
            if match_index.get(node) != log.last_index:
                return False
            if not _is_valid_match_index_change(
                old_match_index, match_index, old_next_index, next_index, log.last_index
            ):
                return False
            if match_index is not old_match_index and not _record_true_matches(
                known, node, log, old_match_index, match_index
            ):
                return False
    if commit != old_commit or applied != old_applied:
        if not old_commit <= commit <= log.last_index or not old_applied <= applied <= commit:
            return False
        if known.applied_early:  # the full rules compare these entries with the committed ones
            return False
        if applied % SAMPLE_INTERVAL == 0 or log.first > old_commit + 1:
            return False  # the full rules periodically compare sessions
        if is_leader and not _is_own_term_entry_on_majority(
            known, node, configuration, log, commit, term
        ):
            return False
        conflicting_index = known.record_committed(log, old_commit + 1, commit)
        if conflicting_index is not None:
            return False
        if commit != old_commit:
            kind |= COMMIT
        if applied != old_applied:
            kind |= APPLY
            if known.machines.is_sampled(applied):
                sample = Applied(node, machine, sessions, event)
                if known.machines.find_conflict(applied, sample):
                    return False
        known.compared[node] = commit
        if is_leader and commit > known.counted_index:
            known.counted_index = commit
            known.counted_configuration = configuration
        if commit > known.highest:
            known.highest = commit
            known.committed_in[term] = commit
            if event >= 0:
                known.committed_by[commit] = event
    known.count_step_and_prune(kind)
    return True


def _is_valid_append(
    known: ClusterRecord, old_log: Any, log: Any, configuration_class: type, max_term: int
) -> bool:
    """Return whether the log only gained entries that are in order and match other nodes' logs.

    The result is also False if a new entry is a configuration change or has a term above
    ``max_term``.
    """
    added = log.added_since(old_log)
    index = old_log.last_index
    if added is None or index < old_log.first or (added and added[-1].term > max_term):
        return False
    previous = old_log[index]
    previous_term = previous.term
    previous_us = getattr(previous, "time_us", 0)
    for entry in added:
        index += 1
        time_us = getattr(entry, "time_us", 0)
        if entry.term < previous_term or time_us < previous_us:
            return False
        if type(entry.command) is configuration_class:
            return False
        entries_by_term = known.places.get(index)
        if entries_by_term is None:
            known.places[index] = {entry.term: (entry, previous_term)}
        elif entry.term not in entries_by_term:
            entries_by_term[entry.term] = (entry, previous_term)
        else:
            known_entry, known_previous_term = entries_by_term[entry.term]
            if known_previous_term != previous_term:
                return False
            if known_entry is not entry and known_entry != entry:
                return False
        previous_term = entry.term
        previous_us = time_us
    return True


def _are_valid_acks(old: Any, acked: Any, round_number: int) -> bool:
    """Return whether all new acknowledgements refer to heartbeat rounds that have started."""
    peers = acked.changed_since(old)
    if peers is None:
        return False
    for peer in peers:  # noqa: SIM110 (a generator would cost more than the rest)
        if acked.get(peer, 0) > round_number:
            return False
    return True


def _is_valid_match_index_change(
    old_match_index: Any, match_index: Any, old_next_index: Any, next_index: Any, last_index: int
) -> bool:
    """Return whether the leader's changes to ``match_index`` are valid.

    Each changed value must not decrease, must lie within the log, and must be below the follower's
    ``next_index``.
    """
    peers_with_new_match = match_index.changed_since(old_match_index)
    peers_with_new_next = next_index.changed_since(old_next_index)
    if peers_with_new_match is None or peers_with_new_next is None:
        return False
    for peer in peers_with_new_match + peers_with_new_next:
        matched = match_index.get(peer, -1)
        if not old_match_index.get(peer, 0) <= matched <= last_index:
            return False
        if matched >= next_index.get(peer, last_index + 1):
            return False
    return True


def _record_true_matches(
    known: ClusterRecord, leader: str, log: Any, old_match_index: Any, match_index: Any
) -> bool:
    """Record each changed ``match_index``, and return whether all those logs have the entry."""
    latest = known.latest
    for peer in match_index.changed_since(old_match_index):
        index = match_index[peer]
        if peer != leader:
            if peer not in latest:
                continue
            peer_log = latest[peer][_LOG]
            if index < log.first or not peer_log.first <= index <= peer_log.last_index:
                return False
            if peer_log[index].term != log[index].term:
                return False
        known.record_acknowledged(peer, index)
    return True


def _is_own_term_entry_on_majority(
    known: ClusterRecord, leader: str, configuration: Any, log: Any, index: int, term: int
) -> bool:
    """Return whether the entry at ``index`` has the leader's term and is stored on a majority."""
    voters, latest = configuration.voters, known.latest
    if index < log.first or log[index].term != term or configuration.voters_outgoing:
        return False
    replicas = 0
    for voter in voters:
        if voter in latest:
            voter_log = log if voter == leader else latest[voter][_LOG]
            if voter_log.first <= index <= voter_log.last_index and voter_log[index].term == term:
                replicas += 1
    return 2 * replicas > len(voters)
