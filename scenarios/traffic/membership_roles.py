"""Finds and replaces the roles in a membership change, as in ``changes: [{remove: leader}]``."""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.client import Outcome, fail
from splitbrain.protocols.values import NodeId

if TYPE_CHECKING:
    from splitbrain.sim.cluster import OperationRecord


def roles_in(changes: object, roles: Container[str], nodes: Container[str]) -> list[str]:
    """Return the ``roles`` that an argument ``changes`` names. A node's name takes precedence."""
    if not isinstance(changes, tuple):
        return []
    from splitbrain.protocols.consensus.raft.configuration import Change

    names = (change.node for change in changes if isinstance(change, Change))
    return [name for name in names if name in roles and name not in nodes]


def first_not_removed(nodes: Iterable[NodeId], history: Iterable[OperationRecord]) -> NodeId | None:
    """Return the first node that the successful calls have not left removed, or None.

    A removed server still calls itself a follower, and may never learn of its removal.
    """
    from splitbrain.protocols.consensus.raft.configuration import AddLearner, AddVoter, Remove

    removed: set[NodeId] = set()
    for record in history:
        changes = getattr(record.call, "changes", None)
        if isinstance(changes, tuple) and record.outcome and record.outcome.kind == "ok":
            for change in changes:
                if isinstance(change, Remove):
                    removed.add(change.node)
                elif isinstance(change, AddVoter | AddLearner):
                    removed.discard(change.node)
    return next((node for node in nodes if node not in removed), None)


def resolve_roles(call: Any, holders: Mapping[str, NodeId | None]) -> tuple[Any, Outcome | None]:
    """Return the call with each role replaced by its holder, and its failure if one has none.

    Such a call must not reach Raft, which would report success for removing an unknown node.
    """
    for role, node in holders.items():
        if node is None:
            return call, fail(f"no node has the role {role}")
    if holders:
        changes = (replace(one, node=holders.get(one.node, one.node)) for one in call.changes)
        call = replace(call, changes=tuple(changes))
    return call, None
