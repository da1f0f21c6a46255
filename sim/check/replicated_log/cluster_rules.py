"""Cluster-wide Raft invariants: quorum checks and the safety properties in the paper's figure 3.

Log matching is checked by induction, as in its proof: across all logs, each (index, term) has a
single entry and a single preceding term, so logs that agree there agree on all earlier entries.
This costs one lookup per entry that a node appends.

The terms of snapshots are compared too, because compaction may leave no entry to compare. A server
whose disk lost entries still counts as holding them, so the loss itself is not a violation,
although its consequences may be.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.differences import ABSENT, describe_difference
from splitbrain.sim.check.replicated_log import premises as on
from splitbrain.sim.check.replicated_log.acknowledgement_rules import ENTRIES_ARE_DURABLE
from splitbrain.sim.check.replicated_log.machines import EQUAL_STATES, Applied, MachineRecord
from splitbrain.sim.check.replicated_log.quorums import (
    COMMITTED_ON_MAJORITY,
    ELECTED_BY_MAJORITY,
    QUORUMS_INTERSECT,
    find_holders,
    is_quorum,
)
from splitbrain.sim.check.replicated_log.state import RuleTable, Step
from splitbrain.sim.cluster.early_messages import EarlySends

CLUSTER_RULES = RuleTable()
"""The Raft invariants that relate the states of several servers."""

# `_rule` takes a rule's name, its source, its premise, and the fields whose change triggers it.
_rule = CLUSTER_RULES.define
_ROLE = ("current_term", "role")
STATE_MACHINE_SAFETY = "state machine safety"


@_rule("record votes", "", on.VOTES, "current_term", "voted_for")
def _record_vote(s: Step) -> str | None:
    """Record the node's vote, for checking later that each leader won a majority.

    This rule never reports a violation itself.
    """
    if s.now.voted_for is not None:
        s.known.votes.setdefault(s.now.term, {})[s.node.id] = s.now.voted_for
        s.known.votes_cast.add((s.now.term, s.node.id, s.now.voted_for))
    return None


@_rule("record lost entries", "", on.STEPS)
def _record_log_loss_on_recovery(s: Step) -> str | None:
    """Record the node's state before a restart in which its disk lost entries or the term.

    This rule never reports a violation itself.
    """
    if s.earlier is None or s.before is not None:
        return None
    if s.disk_lost("log", "snapshot", "current_term") or ENTRIES_ARE_DURABLE in s.known.excepted:
        s.known.lossy.setdefault(s.node.id, []).append(s.earlier)
    return None


@_rule(
    "election safety",
    "§5.2",
    on.ELECTIONS,
    *_ROLE,
    text="at most one leader is elected per term",
    is_guarantee=True,
)
def _check_election_safety(s: Step) -> str | None:
    if not s.became_leader():
        return None
    s.known.unsynced_elections.pop((s.now.term, s.node.id), None)
    other = s.known.leaders.setdefault(s.now.term, s.node.id)
    event = s.known.elected_in.setdefault(s.now.term, s.event)
    if other == s.node.id:
        return None
    s.other = other, event
    return f"leads term {s.now.term}, as {other} did"


@_rule(ELECTED_BY_MAJORITY, "§5.2", on.ELECTIONS, *_ROLE, needs="members")
def _check_elected_by_majority(s: Step) -> str | None:
    if not s.became_leader():
        return None
    me = s.node.id
    term = s.now.term
    watched = s.known.latest_states
    votes = s.known.votes.get(term, {})
    voters = {n for n, candidate in votes.items() if candidate == me}
    unmonitored = {n for n in s.now.configuration.members() if n not in watched}
    if is_quorum(s.now.configuration, voters | unmonitored):
        return None
    s.supporters = voters | unmonitored
    for voter, candidate in votes.items():
        if candidate != me and (term, voter, me) in s.known.votes_cast:
            return f"leads term {term}, but its voter {voter} has also voted for {candidate}"
    return f"leads term {term} with the votes of {', '.join(sorted(voters)) or 'nobody'}"


@_rule(
    "followers follow the elected leader",
    "§5.2",
    on.LEADERS_LEARNED,
    *_ROLE,
    "leader",
    needs="bundled",
)
def _check_follows_elected_leader(s: Step) -> str | None:
    now, leaders = s.now, s.known.leaders
    if now.leader is None or now.is_leader or now.leader not in s.known.latest_states:
        return None
    election = None if now.term in leaders else _find_revealed_election(s, now.leader)
    if election is not None and (flaw := _check_revealed_election(s, election)):
        s.other = now.leader, election.event
        return f"follows {now.leader}, which {flaw}"
    elected = leaders.get(now.term)
    if elected != now.leader:
        return f"follows {now.leader} in term {now.term}, which {elected or 'nobody'} leads"
    return None


def _find_revealed_election(s: Step, leader: str) -> Step | None:
    """Return the election of ``leader``, if a message with ``depends_on`` can have overtaken it."""
    if leader not in s.node.cluster.get_or_create_shared_state(EarlySends).senders:
        return None
    return s.known.unsynced_elections.get((s.now.term, leader))


def _check_revealed_election(s: Step, election: Step) -> str | None:
    """Check and count an election that is not durable, because a follower has learned of it.

    The step may never become durable, but a crash can no longer undo its effects.
    """
    leader = election.node.id
    # The leader's vote for itself may be among its pending writes.
    election.known.votes.setdefault(election.now.term, {}).setdefault(leader, leader)
    names = ("election safety", ELECTED_BY_MAJORITY, "leader completeness")
    rules = [rule for rule in CLUSTER_RULES if rule.name in names]
    if s.known.compares_quorums:
        rules.append(QUORUMS_INTERSECT)
    for rule in rules:
        flaw = rule.check(election)
        if flaw is not None and rule.name not in s.known.ignored:
            s.applied_rule = rule
            return flaw
    return None


@_rule(
    "log matching",
    "§5.3",
    on.FOLLOWER_LOG_CHANGES,
    "log",
    text="two logs that have an entry with the same index and term are identical up to that entry",
    is_guarantee=True,
)
def _check_log_matching(s: Step) -> str | None:
    log, places = s.now.log, s.known.places
    # `before` is the term of the entry that precedes each new one, or -1 if that is not known.
    if log.first <= s.last_unchanged_index:
        before = log[s.last_unchanged_index].term
    else:
        snapshot = s.now.snapshot
        if snapshot is not None and snapshot.last_index == s.last_unchanged_index:
            before = snapshot.last_term
        else:
            before = 0 if s.last_unchanged_index == 0 else -1
    for index, entry in s.new_entries():
        here = places.get(index)
        if here is None:
            here = places[index] = {}
        known = here.get(entry.term)
        # `known` is (entry, preceding term). Replace one whose preceding term was not known.
        if known is None or known[1] < 0:
            here[entry.term] = (entry, before)
        if known is not None:
            other, other_before = known
            if other is not entry and other != entry:
                s.cite_entry(index, other)
                return (
                    f"has an entry of term {entry.term} at index {index} that differs in another "
                    f"log: {_describe_entries(s, f'log[{index}]', entry, other)}"
                )
            if before != other_before and before >= 0 and other_before >= 0:
                s.cite_entry(index, other)
                terms = _describe_entries(s, f"log[{index - 1}].term", before, other_before)
                return f"shares entry {index} with another log, but not the one before it: {terms}"
        before = entry.term
    return None


@_rule(
    "leader completeness",
    "§5.4",
    on.ELECTIONS_AFTER_COMMIT,
    *_ROLE,
    text="a leader's log contains every entry committed in earlier terms",
    is_guarantee=True,
)
def _check_leader_completeness(s: Step) -> str | None:
    known, log = s.known, s.now.log
    if not s.became_leader():
        return None
    earlier = (last for term, last in known.committed_in.items() if term < s.now.term)
    index = max(earlier, default=0)
    entry = known.committed.get(index)
    if log.last_index < index:
        s.cite_entry(index, entry)
        extent = f"ends at entry {log.last_index}" if log.last_index else "is empty"
        return f"leads term {s.now.term} without the committed entry {index}: its log {extent}"
    if not s.now.may_hold(index, known.committed_term(index)):
        s.cite_entry(index, entry)
        own, committed = s.now.term_at(index), known.committed_term(index)
        return (
            f"leads term {s.now.term} with a different entry at the committed index {index}: "
            f"{_describe_entries(s, f'log[{index}].term', own, committed)}"
        )
    return None


@_rule(
    STATE_MACHINE_SAFETY,
    "§5.4.3",
    on.COMMITS,
    "commit_index",
    "log",
    text="no two servers apply different commands at the same log index",
    is_guarantee=True,
)
def _check_state_machine_safety(s: Step) -> str | None:
    known, log, node = s.known, s.now.log, s.node.id
    commit = s.now.commit_index
    # Skip the entries that were compared already, unless this step changed them. A restart may
    # have changed any entry, so compare them all again.
    start = 1 if s.before is None else min(known.compared.get(node, 0), s.last_unchanged_index) + 1
    known.compared[node] = commit
    conflict = _record_compacted_commits(s, start) if start < log.first else None
    index = known.record_committed(log, max(start, log.first), min(commit, log.last_index))
    if index is not None:
        conflict = index, log[index].term
    if conflict is not None:
        index, term = conflict
        s.cite_entry(index, known.committed.get(index))
        if term == known.committed_term(index):
            where = _describe_entries(s, f"log[{index}]", log[index], known.committed[index])
        else:  # either entry may have been compacted
            where = _describe_entries(s, f"log[{index}].term", term, known.committed_term(index))
        return f"committed an entry that differs from the one already committed: {where}"
    if commit > known.highest:
        known.highest = commit
        known.committed_in[s.now.term] = commit
        if s.event >= 0:
            known.committed_by[commit] = s.event
    return _check_early_applies(s) if known.applied_early else None


def _check_early_applies(s: Step) -> str | None:
    """Compare the entries that were applied before their commit with those committed since."""
    early = s.known.applied_early
    for index in [index for index in early if index <= s.now.commit_index]:
        committed_term = s.known.committed_term(index)
        for term, node in early.pop(index).items():
            if committed_term is not None and term != committed_term:
                s.index, s.other = index, (node, -1)
                return (
                    f"committed an entry of term {committed_term} at index {index}, where {node} "
                    f"has applied one of term {term}"
                )
    return None


def _record_compacted_commits(s: Step, start: int) -> tuple[int, int] | None:
    """Record the entries from ``start`` on that this step has both committed and compacted.

    Return the index and term of one that differs from the entry already committed.
    """
    log = s.now.log
    last = min(s.now.commit_index, log.first - 1)
    term = s.term_at(last)
    if term is None and len(log) and last == log.first - 1:
        # The first entry that was kept knows the term of its predecessor, or has -1 for it.
        _, term = s.known.places.get(log.first, {}).get(log[log.first].term, (None, -1))
    return None if term is None or term < 0 else s.known.record_compacted(start, last, term)


@_rule("only current-term entries commit directly", "§5.4.2", on.LEADER_COMMITS, "commit_index")
def _check_commits_current_term(s: Step) -> str | None:
    if not s.committed_as_leader():
        return None
    index = s.now.commit_index
    term = s.term_at(index)
    if term is None or term == s.now.term or _is_acknowledged_by_all(s, index):
        return None
    s.index = index
    return f"directly committed index {index} of term {term} as leader of term {s.now.term}"


def _is_acknowledged_by_all(s: Step, index: int) -> bool:
    """Return whether every server stores an entry and has acknowledged it (§5.4.2).

    Any later leader then has the entry, unless other voters can elect it. We require the
    acknowledgements too: a leader that wrongly counts only a majority often commits an entry that
    all servers happen to store.
    """
    now = s.now
    if now.match is None or len(s.known.voter_sets) > 1:
        return False
    members = set(now.configuration.members())
    acknowledged = {node for node in members if now.match.get(node, 0) >= index}
    return acknowledged | {s.node.id} == members == find_holders(s, index)


@_rule(
    COMMITTED_ON_MAJORITY,
    "§5.3",
    on.LEADER_COMMITS,
    "commit_index",
    needs="members",
)
def _check_committed_on_majority(s: Step) -> str | None:
    if not s.committed_as_leader():
        return None
    index = s.now.commit_index
    holders = find_holders(s, index)
    if is_quorum(s.now.configuration, holders):
        if index > s.known.counted_index:  # `lost_entries` keeps these entries on a majority
            s.known.counted_index = index
            s.known.counted_configuration = s.now.configuration
        return None
    s.index, s.supporters = index, holders
    verb = "holds" if len(holders) == 1 else "hold"
    return f"committed index {index}, which only {', '.join(sorted(holders))} {verb}"


@_rule(
    EQUAL_STATES, "§2", on.MACHINES, "last_applied", needs="last_applied machine", is_guarantee=True
)
def _check_state_machines_agree(s: Step) -> str | None:
    if not s.known.machines.is_sampled(s.now.applied):
        return None
    return compare_applied_state(s, s.known.machines, s.now.applied, s.now)


@_rule("equal snapshots", "§7", on.SNAPSHOTS, "snapshot", needs="bundled")
def _check_snapshots_agree(s: Step) -> str | None:
    snapshot = s.now.snapshot
    if snapshot is None:
        return None
    difference = compare_applied_state(s, s.known.machines, snapshot.last_index, snapshot)
    term = s.known.committed_term(snapshot.last_index)
    if difference is None and term is not None and term != snapshot.last_term:
        return (
            f"has a snapshot up to {snapshot.last_index} with a wrong last term: "
            f"{snapshot.last_term}, where the committed entry has term {term}"
        )
    return difference or _check_snapshot_configuration(s, snapshot)


def _check_snapshot_configuration(s: Step, snapshot: Any) -> str | None:
    """Check that a snapshot has the configuration as of its last index (dissertation §5.1).

    A wrong one has no effect until a restart, and then only if no entry in the log replaces it.
    """
    covered = [
        configuration
        for index, configuration in s.now.configurations
        if index <= snapshot.last_index
    ]
    index, configuration = snapshot.last_index, snapshot.configuration
    subject = f"has a snapshot up to {index} with a wrong configuration"
    if not covered or covered[-1] != configuration:
        logged = covered[-1] if covered else ABSENT
        where = describe_difference(
            "configuration", "the snapshot", configuration, "that index of its log", logged
        )
        return f"{subject}: {where}"
    # A server that installs a snapshot copies its own list from it, so compare with the server
    # that took it. One that joined later may have a snapshot without voters, which proves nothing.
    others = s.known.snapshot_configurations.setdefault(index, {})
    is_installed = s.before is not None and s.now.configurations[0][0] == index
    if is_installed and configuration not in others:
        for committed, node in others.items():
            if committed.voters:
                s.index, s.other = index, (node, -1)
                where = describe_difference(
                    "snapshot.configuration", s.node.id, configuration, node, committed
                )
                return f"{subject}: {where}"
    others.setdefault(configuration, s.node.id)
    return None


def compare_applied_state(s: Step, record: MachineRecord, index: int, state: Any) -> str | None:
    """Compare the ``machine`` and ``sessions`` of a state with those recorded at ``index``."""
    applied = Applied(s.node.id, state.machine, state.sessions, s.event)
    first = record.find_conflict(index, applied)
    if first is None:
        return None
    s.index, s.other = index, (first.node, first.event)
    return f"has a different state at index {index}: {applied.describe_conflict(first)}"


def _describe_entries(s: Step, path: str, own: Any, cited: Any) -> str:
    """Compare the node's entry, or its term, with that of the node which `cite_entry` found."""
    holder = s.other[0] if s.other else "a server that no longer has it"
    return describe_difference(path, s.node.id, own, holder, cited)
