"""Raft invariants about acknowledgements: a server must hold and keep what it has acknowledged.

A leader commits by ``match_index``, so a wrong value or a forgotten entry can lose a committed
write. That needs further crashes and elections, which most runs lack; these rules do not wait for
them.
"""

from __future__ import annotations

from splitbrain.protocols.differences import ABSENT, describe_difference
from splitbrain.sim.check.replicated_log import premises as on
from splitbrain.sim.check.replicated_log.quorums import is_quorum
from splitbrain.sim.check.replicated_log.state import RuleTable, State, Step

ACKNOWLEDGEMENT_RULES = RuleTable()
"""The invariants that relate a leader's ``match_index`` to the logs of the servers."""

# `_rule` takes a rule's name, its source, its premise, and the fields whose change triggers it.
_rule = ACKNOWLEDGEMENT_RULES.define
_NEEDS = "match_index match_by_id"
ENTRIES_ARE_DURABLE = "acknowledged entries are durable"


@_rule(
    ENTRIES_ARE_DURABLE,
    "figure 2",
    on.RESTARTS,
    needs=_NEEDS,
    text="a restarted server has every entry that a leader counted it as holding",
)
def _check_acknowledged_entries_survive(s: Step) -> str | None:
    if s.earlier is None or s.before is not None:
        return None
    index = s.known.acknowledged.get(s.node.id, 0)
    if s.now.may_hold(index, s.earlier.term_at(index)):
        return None
    s.known.acknowledged[s.node.id] = 0
    if s.disk_lost("log", "snapshot"):
        return None
    s.index = index
    last = s.now.log.last_index
    found = "has another entry there" if last >= index else f"ends at entry {last}"
    return (
        f"restarted without entry {index}, which a leader had counted it as holding: its log "
        f"{found if last else 'is empty'}"
    )


@_rule(
    "match_index_is_replicated",
    "figure 2",
    on.PROGRESS_CHANGES,
    "match_index",
    "role",
    "log",
    "commit_index",
    needs=_NEEDS,
    text="on a leader, match_index[peer] is an index up to which the peer's log equals the "
    "leader's",
)
def _check_match_is_replicated(s: Step) -> str | None:
    if s.now.is_leader:
        if s.became_leader():
            s.known.commit_at_election[s.node.id] = s.now.commit_index
        _record_own_acknowledgement(s)
        return _check_new_match_indexes(s)
    if s.before is not None and s.last_unchanged_index < s.before.log.last_index:
        acknowledged = s.known.acknowledged.get(s.node.id, 0)
        s.known.acknowledged[s.node.id] = min(acknowledged, s.last_unchanged_index)
        return _check_removed_entries(s)
    return None


def _record_own_acknowledgement(s: Step) -> None:
    """Record how far the leader counts itself as holding its log."""
    me, now = s.node.id, s.now
    index = now.match.get(me)
    if index is None:
        # Most leaders leave themselves out of `match_index`. Then only a commit shows it.
        followers = {peer for peer, match in now.match.raw_items() if match >= now.commit_index}
        if not s.committed_as_leader() or is_quorum(now.configuration, followers):
            return
        index = now.commit_index
    s.known.record_acknowledged(me, min(index, now.log.last_index))


def _check_new_match_indexes(s: Step) -> str | None:
    now, known = s.now, s.known
    old = {} if s.before is None or s.became_leader() else s.before.match
    if old is now.match:
        return None
    problem = None
    for peer, index in now.match.items():
        if peer == s.node.id or index == old.get(peer) or peer not in known.latest:
            continue
        follower = State(*known.latest[peer])
        if follower.may_hold(index, now.term_at(index)):
            known.record_acknowledged(peer, index)
        elif problem is None and not _is_excused(s, peer, s.node.id, now, index):
            s.index, s.other = index, (peer, -1)
            problem = (
                f"has match_index {index} for {peer}, but their logs differ at that index: {peer} "
                "has not stored that entry, or has removed an entry that it had acknowledged"
            )
            if term := now.term_at(index):
                theirs = follower.term_at(index) or ABSENT
                where = describe_difference(f"log[{index}].term", s.node.id, term, peer, theirs)
                problem += f"; {where}"
    return problem


def _check_removed_entries(s: Step) -> str | None:
    me = s.node.id
    for name, leader in s.known.latest_states.items():
        index = leader.match.get(me, 0) if leader.is_leader and leader.match else 0
        if index > s.last_unchanged_index and not _is_excused(s, me, name, leader, index):
            s.index, s.other = index, (name, -1)
            return (
                f"removed an entry that it had acknowledged: {name} leads term {leader.term}, and "
                f"has match_index {index} for it"
            )
    return None


def _is_excused(s: Step, peer: str, leader_id: str, leader: State, index: int) -> bool:
    """Return whether a correct leader can have ``index`` as the match index of a correct peer."""
    # A new leader may start at its commit index instead of 0, since that commits nothing.
    if index == s.known.commit_at_election.get(leader_id):
        return True
    # The peer holds what it acknowledged, unless its disk lost it or a later leader overwrote it.
    states = s.known.latest_and_lost_states(peer)
    term = leader.term_at(index)
    return any(state.term > leader.term or state.may_hold(index, term) for state in states)
