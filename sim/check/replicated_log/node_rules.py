"""Raft invariants that concern a single server, from figure 2 of the Raft paper.

Some of them compare the server's state before and after a step.
"""

from __future__ import annotations

from dataclasses import fields
from typing import Any

from splitbrain.protocols.message_dependencies import declared_fields
from splitbrain.protocols.spec import spec_of
from splitbrain.sim.check.replicated_log import premises as on
from splitbrain.sim.check.replicated_log.machines import SAMPLE_INTERVAL
from splitbrain.sim.check.replicated_log.state import RuleTable, Step

NODE_RULES = RuleTable()
"""The Raft invariants that concern a single server."""

# `_rule` takes a rule's name, its source, its premise, and the fields whose change triggers it.
_rule = NODE_RULES.define
_ROLE = ("current_term", "role")
_INDEXES = ("last_applied", "commit_index")
_PROGRESS = ("match_index", "next_index")
_COMMIT_IS_MONOTONE = "commit is monotone"


@_rule("terms are monotone", "figure 2", on.TERM_CHANGES, "current_term")
def _check_term_monotone(s: Step) -> str | None:
    old = s.earlier
    if old is not None and s.now.term < old.term and not s.disk_lost("current_term"):
        return f"went back from term {old.term} to {s.now.term}"
    return None


@_rule("one vote per term", "§5.2", on.VOTES, "current_term", "voted_for")
def _check_one_vote_per_term(s: Step) -> str | None:
    old, now = s.earlier, s.now
    if old is None or now.term != old.term or old.voted_for is None:
        return None
    if now.voted_for != old.voted_for and not s.disk_lost("voted_for", "current_term"):
        return f"changed its vote in term {now.term} from {old.voted_for} to {now.voted_for}"
    return None


@_rule("candidates vote for themselves", "§5.2", on.ELECTIONS, *_ROLE, "voted_for")
def _check_voted_for_self(s: Step) -> str | None:
    now = s.now
    if now.role.name in ("CANDIDATE", "LEADER") and now.voted_for != s.node.id:
        return f"is {now.role.name.lower()} in term {now.term}, but voted for {now.voted_for}"
    return None


@_rule("leader id matches role", "§5.1", on.ELECTIONS, *_ROLE, "leader", needs="bundled")
def _check_leader_id(s: Step) -> str | None:
    now = s.now
    if now.is_leader and now.leader != s.node.id:
        return f"leads term {now.term} but considers {now.leader} the leader"
    if not now.is_leader and now.leader == s.node.id:
        return f"considers itself the leader of term {now.term} as a {now.role.name.lower()}"
    return None


@_rule(_COMMIT_IS_MONOTONE, "figure 2", on.COMMITS, "commit_index")
def _check_commit_monotone(s: Step) -> str | None:
    if s.before is not None and s.now.commit_index < s.before.commit_index:
        return f"decreased its commit index, {s.before.commit_index} → {s.now.commit_index}"
    return None


@_rule("applied is monotone", "figure 2", on.APPLIES, "last_applied", needs="last_applied")
def _check_applied_monotone(s: Step) -> str | None:
    if s.before is not None and s.now.applied < s.before.applied:
        return f"decreased its last applied index, {s.before.applied} → {s.now.applied}"
    return None


@_rule("applied ≤ committed", "§5.3", on.APPLIES, *_INDEXES, needs="durability last_applied")
def _check_applied_within_commit(s: Step) -> str | None:
    _record_early_applies(s)
    if s.now.applied > _last_committed(s):
        return f"applied index {s.now.applied}, but its commit index is {s.now.commit_index}"
    return None


def _record_early_applies(s: Step) -> None:
    """Record the uncommitted entries that a step has applied, for state machine safety.

    That guarantee otherwise compares only committed entries, which include all applied ones.
    """
    applied_before = 0 if s.before is None else s.before.applied
    for index in range(max(applied_before, s.now.commit_index) + 1, s.now.applied + 1):
        if (term := s.term_at(index)) is not None:
            s.known.applied_early.setdefault(index, {}).setdefault(term, s.node.id)


def _last_committed(s: Step) -> int:
    """Return the node's commit index, or the cluster's if a node may lower its own."""
    if _COMMIT_IS_MONOTONE in s.known.excepted:
        return max(s.now.commit_index, s.known.highest)
    return s.now.commit_index


@_rule("commit ≤ last index", "§5.3", on.COMMITS, "commit_index", "log")
def _check_commit_within_log(s: Step) -> str | None:
    if s.now.commit_index > s.now.log.last_index:
        return f"committed index {s.now.commit_index}, but its log ends at {s.now.log.last_index}"
    return None


@_rule(
    "leader append-only",
    "§5.3",
    on.LEADER_LOG_CHANGES,
    "log",
    text="a leader never overwrites or deletes entries in its log",
    is_guarantee=True,
)
def _check_leader_append_only(s: Step) -> str | None:
    before, now = s.before, s.now
    if before is None or not (before.is_leader and now.is_leader and before.term == now.term):
        return None
    if s.last_unchanged_index < before.log.last_index:
        return "overwrote or deleted its own log entries as leader"
    return None


@_rule("terms in a log are monotone", "§5.3", on.LOG_CHANGES, "log")
def _check_log_terms_monotone(s: Step) -> str | None:
    place = _find_decrease(s, "term")
    return None if place is None else f"has log terms that decrease at {place}"


def _find_decrease(s: Step, field: str) -> str | None:
    """Describe where a field of the step's new log entries decreases, if it does."""
    log, kept = s.now.log, s.last_unchanged_index
    last = getattr(log[kept], field, 0) if log.first <= kept else 0
    for index, entry in s.new_entries():
        value = getattr(entry, field, last)
        if value < last:
            s.index = index
            return f"index {index}, {last} → {value}"
        last = value
    return None


@_rule("entry terms ≤ current term", "§5.3", on.LOG_CHANGES, "log", "current_term")
def _check_no_future_term(s: Step) -> str | None:
    log, term = s.now.log, s.now.term
    if len(log) and log[log.last_index].term > term:
        return f"holds an entry of term {log[log.last_index].term} in term {term}"
    return None


@_rule("timestamps in a log are monotone", "diss. §6.3", on.LOG_CHANGES, "log", needs="bundled")
def _check_log_times_monotone(s: Step) -> str | None:
    place = _find_decrease(s, "time_us")
    return None if place is None else f"has log timestamps that decrease at {place} µs"


@_rule("snapshots are monotone", "§7", on.SNAPSHOTS, "snapshot", needs="snapshot")
def _check_snapshot_monotone(s: Step) -> str | None:
    old, now = s.earlier, s.now
    if old is None or old.snapshot is None or s.disk_lost("snapshot"):
        return None
    upto = 0 if now.snapshot is None else now.snapshot.last_index
    if upto < old.snapshot.last_index:
        return f"went back from a snapshot up to {old.snapshot.last_index} to one up to {upto}"
    return None


@_rule(
    "a snapshot holds committed entries only",
    "§7",
    on.SNAPSHOTS,
    "snapshot",
    "commit_index",
    needs="snapshot",
)
def _check_snapshot_committed(s: Step) -> str | None:
    snapshot = s.now.snapshot
    if snapshot is not None and snapshot.last_index > _last_committed(s):
        return (
            f"has a snapshot up to {snapshot.last_index}, but its commit index is "
            f"{s.now.commit_index}"
        )
    return None


@_rule("no gap between snapshot and log", "§7", on.SNAPSHOTS, "snapshot", "log", needs="snapshot")
def _check_no_gap_after_snapshot(s: Step) -> str | None:
    snapshot, first = s.now.snapshot, s.now.log.first
    upto = 0 if snapshot is None else snapshot.last_index
    if first > upto + 1:
        return f"discarded its log up to index {first - 1}, but its snapshot ends at {upto}"
    return None


@_rule(
    "match ≤ last index", "figure 2", on.PROGRESS_CHANGES, *_PROGRESS, "role", needs="match_index"
)
def _check_match_within_log(s: Step) -> str | None:
    if not s.now.is_leader:
        return None
    last = s.now.log.last_index
    for peer, index in s.now.match.raw_items():
        if index > last:
            return f"has match index {index} for {peer}, but its own log ends at {last}"
    return None


@_rule("match < next", "figure 2", on.PROGRESS_CHANGES, *_PROGRESS, needs="bundled")
def _check_next_above_match(s: Step) -> str | None:
    match = s.now.match
    for peer, index in s.now.following.raw_items():
        if index <= match.get(peer, 0):
            return f"has next index {index} for {peer}, but match index {match.get(peer, 0)}"
    return None


@_rule(
    "match is monotone", "figure 2", on.PROGRESS_CHANGES, *_PROGRESS, "role", needs="match_index"
)
def _check_match_monotone(s: Step) -> str | None:
    old, now = s.before, s.now
    if old is None or not (old.is_leader and now.is_leader) or old.term != now.term:
        return None
    if old.match is now.match:
        return None
    for peer, index in old.match.raw_items():
        if now.match.get(peer, index) < index:
            return f"decreased the match index of {peer}, {index} → {now.match[peer]}"
    return None


@_rule(
    "own match = last index",
    "figure 2",
    on.LEADER_LOG_CHANGES,
    "log",
    *_PROGRESS,
    "role",
    needs="bundled",
)
def _check_leader_own_match_index(s: Step) -> str | None:
    now, me = s.now, s.node.id
    if not now.is_leader or (own := now.match.get(me)) == now.log.last_index:
        return None
    # A leader that replicates entries while it writes them must count itself only afterwards
    # (dissertation §10.2.1).
    if own is not None and own < now.log.last_index and _replicates_while_writing(now.process):
        return None
    return f"has match index {own} for itself, but its log ends at {now.log.last_index}"


def _replicates_while_writing(process: Any) -> bool:
    """Return whether a server handles a message that may carry entries ahead of their write."""
    for cls in spec_of(type(process)).handlers:
        awaited = declared_fields(cls)
        if awaited is None or "log" in awaited:
            continue
        if any(field.name != "term" for field in fields(cls)):  # a keep-alive has only a term
            return True
    return False


@_rule(
    "acknowledged round ≤ current round", "diss. §6.4", on.ACKS, "acked", "round", needs="bundled"
)
def _check_no_future_round_acked(s: Step) -> str | None:
    now = s.now
    if not now.is_leader:
        return None
    for peer, number in now.acked.raw_items():
        if number > now.round:
            return f"recorded an ack from {peer} for round {number}, but is in round {now.round}"
    return None


@_rule("sessions are monotone", "diss. §6.3", on.SAMPLES, "last_applied", needs="bundled")
def _check_sessions_monotone(s: Step) -> str | None:
    known, now = s.known, s.now
    if s.before is None:
        known.sampled.pop(s.node.id, None)
    if now.applied % SAMPLE_INTERVAL:
        return None
    old = known.sampled.get(s.node.id)
    known.sampled[s.node.id] = now.sessions
    if old is None:
        return None
    for client, was in old.items():
        session = now.sessions.get(client)
        if session is None or session.number < was.number:
            return f"forgot session {was.number} of {client}"
        if session.number > was.number or getattr(session, "closed", False):
            continue  # an expired session keeps only its number
        if getattr(was, "closed", False):
            return f"opened the expired session {was.number} of {client} again"
        if session.acked < was.acked:
            return (
                f"decreased the acknowledged sequence number of {client}, {was.acked} → "
                f"{session.acked}"
            )
    return None
