"""Properties of a Raft cluster's final state, for the check `finally`.

They replace `converged` and `progress` where those demand too much: a removed server stays behind,
and an operation fails if its session expires.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.clients.messages import SESSION_EXPIRED
from splitbrain.protocols.consensus.raft.admin import TakeSnapshot, TransferLeadership
from splitbrain.protocols.consensus.raft.membership import ChangeMembership
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.state import LEADER

__all__ = ["clients_are_served", "members_converged"]

_ADMINISTRATIVE = (ChangeMembership, TakeSnapshot, TransferLeadership)


def members_converged(state: Any) -> str | None:
    """All live members of the leader's configuration have its log and its state machine."""
    servers = {node: one for node, one in state.items() if isinstance(one, Replication)}
    leaders = [one for one in servers.values() if one.role is LEADER]
    if not leaders:
        return "no server leads"
    leader = max(leaders, key=lambda one: one.current_term)
    # Without the `noop` option, a leader commits nothing until a client makes it append an entry.
    can_commit = leader.options.noop or leader.last_term == leader.current_term
    for node, one in servers.items():
        if node not in leader.configuration:
            continue
        if not one.log_matches(leader.last_index, leader.last_term):
            return f"{node} lacks entry {leader.last_index} of the leader {leader.me}"
        if can_commit and one.machine != leader.machine:
            return f"{node} has a different state machine than the leader {leader.me}"
    return None


def clients_are_served(state: Any) -> str | None:
    """Every client's last operation succeeded, unless its session expired."""
    last = {one.node: one for one in state.operations if not isinstance(one.call, _ADMINISTRATIVE)}
    for client, one in last.items():
        outcome = one.outcome
        if outcome is None or (outcome.kind != "ok" and outcome.value != SESSION_EXPIRED):
            return f"{client}: {one.call} ended with {outcome or 'no response'}"
    return None
