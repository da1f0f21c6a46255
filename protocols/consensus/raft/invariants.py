"""Properties of a Raft cluster, for the checks `always` and `finally`.

Those of the final state replace `converged` and `progress` where these demand too much: a removed
server stays behind, and an operation fails if its session expires.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.clients.messages import SESSION_EXPIRED
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.admin import TakeSnapshot, TransferLeadership
from splitbrain.protocols.consensus.raft.membership import CHANGE_IN_PROGRESS, ChangeMembership
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.state import LEADER
from splitbrain.protocols.differences import describe_difference

__all__ = ["clients_are_served", "leader_completeness", "leases_are_backed", "members_converged"]

_ADMINISTRATIVE = (ChangeMembership, TakeSnapshot, TransferLeadership)


def leader_completeness(state: Any) -> str | None:
    """A leader's log has the entries that were committed in earlier terms (Raft's figure 3).

    `replicated-log` checks this too, but stops at the first broken rule, which may only be the
    cause of a later loss.
    """
    commits = state.memory  # by index: the entry's term, and who first committed it in which term
    for node, server in state.items():
        index, log = server.commit_index, server.log
        if log.first <= index <= log.last_index:
            commits.setdefault(index, (log[index].term, node, server.current_term))
    for node, server in state.items():
        if server.role is not LEADER:
            continue
        term, log = server.current_term, server.log
        for index, (entry_term, committer, commit_term) in commits.items():
            if commit_term >= term or index < log.first:
                continue
            if index > log.last_index or log[index].term != entry_term:
                return (
                    f"{node} leads term {term} without entry {index} of term {entry_term}, "
                    f"which {committer} has committed"
                )
    return None


def leases_are_backed(state: Any) -> str | None:
    """While a lease is valid, the servers that granted it withhold their votes and block a quorum.

    A lease without that backing yields a stale read only if an election, a write and a read all
    fit into its remainder. `replicated-log` does not check this, because a variant may withhold
    its vote by other means than the field ``promised``. Remove this invariant from ``fuzz-raft``
    to fuzz such a variant.
    """
    for node, server in state.items():
        has_lease = getattr(server, "lease_from_us", None) is not None
        if has_lease and not server.handed_over:
            age_us = state.local_time(node) - server.lease_from_us
            if 0 <= age_us < server.options.lease_us and (why := _missing_backing(state, server)):
                return why
    return None


def _missing_backing(state: Any, leader: Any) -> str | None:
    granted_in = leader.round_times.first - 1  # the heartbeat round that the lease counts from
    backers = [peer for peer, number in leader.acked.items() if number >= granted_in]
    for peer in backers:
        follower = state[peer]
        has_started = follower is not None and follower.configurations  # loaded by `on_start`
        if has_started and not follower.promised:
            return f"{peer} may vote during the lease that it granted to {leader.me}"
    # The backers need not be a quorum: a voter may have been added since they granted the lease.
    refusals = dict.fromkeys((leader.me, *backers), False)
    if quorum.vote_result(leader.configuration, refusals) is not quorum.VoteResult.LOST:
        return (
            f"{leader.me} holds a lease, but {', '.join(refusals)} cannot prevent an election in "
            f"{leader.configuration}"
        )
    return None


def members_converged(state: Any) -> str | None:
    """All live members of the leader's configuration have its log and its state machine."""
    if (leader := _latest_leader(state)) is None:
        return "no server leads"
    return next(filter(None, _differences(state, leader).values()), None)


def majority_converged(state: Any) -> str | None:
    """A majority of the voters has the leader's log and its state machine.

    This replaces `members_converged` if a partition never heals.
    """
    if (leader := _latest_leader(state)) is None:
        return "no server leads"
    differences = _differences(state, leader)
    agrees = {node: why is None for node, why in differences.items()}
    if quorum.vote_result(leader.configuration, agrees) is quorum.VoteResult.WON:
        return None
    reasons = [f"no majority agrees with {leader.me}", *filter(None, differences.values())]
    return "; ".join(reasons)


def _latest_leader(state: Any) -> Any:
    servers = (one for _, one in state.items() if isinstance(one, Replication))
    leaders = [one for one in servers if one.role is LEADER]
    return max(leaders, key=lambda one: one.current_term, default=None)


def _can_commit(leader: Any) -> bool:
    # Without the `noop` option, a leader commits nothing until a client makes it append an entry.
    return bool(leader.options.noop or leader.last_term == leader.current_term)


def _differences(state: Any, leader: Any) -> dict[str, str | None]:
    """Say for each live member how it differs from the leader, if it does."""
    differences: dict[str, str | None] = {}
    for node, one in state.items():
        if not isinstance(one, Replication) or node not in leader.configuration:
            continue
        if not one.log_matches(leader.last_index, leader.last_term):
            differences[node] = f"{node} lacks entry {leader.last_index} of the leader {leader.me}"
        elif _can_commit(leader) and one.machine != leader.machine:
            where = describe_difference("machine", node, one.machine, leader.me, leader.machine)
            differences[node] = f"{node} has a different state machine than the leader: {where}"
        else:
            differences[node] = None
    return differences


def changes_are_complete(state: Any) -> str | None:
    """The leader has completed or abandoned every membership change, and so accepts another."""
    leader = _latest_leader(state)
    if leader is None or not _can_commit(leader):
        return None
    if leader.configuration.auto_leave:
        return f"{leader.me} has not left the joint configuration {leader.configuration}"
    if leader.reason_to_reject_change(ChangeMembership(())) == CHANGE_IN_PROGRESS:
        return f"{leader.me} still rejects membership changes: {CHANGE_IN_PROGRESS}"
    return None


def clients_are_served(state: Any) -> str | None:
    """Every client's last operation succeeded, unless its session expired."""
    last = {one.node: one for one in state.operations if not isinstance(one.call, _ADMINISTRATIVE)}
    for client, one in last.items():
        outcome = one.outcome
        if outcome is None or (outcome.kind != "ok" and outcome.value != SESSION_EXPIRED):
            return f"{client}: {one.call} ended with {outcome or 'no response'}"
    return None
