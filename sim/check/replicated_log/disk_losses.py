"""Decides whether a disk fault explains what a server lacks after a restart.

Suppose that a server restarts without its vote. That is a bug, unless its disk was wiped, or lost
the vote after reporting it as synced. A write that was still pending at the crash excuses nothing:
the rules see a step only once it is durable, so they never saw that vote.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from splitbrain.protocols.contract import declaration_of
from splitbrain.protocols.step import durable_state

_PERSISTENT_ROLES = ("current_term", "voted_for", "log", "snapshot")


def is_role_lost(process: Any, role: str, lost_fields: Collection[str]) -> bool:
    """Return whether the durable fields that a disk has lost may hold the value of ``role``."""
    if any(_stores(process, field, role) for field in durable_state(process)):
        return any(_stores(process, field, role) for field in lost_fields)
    # A property or a volatile field may be restored from any field that has no other purpose.
    return any(
        not any(_stores(process, field, other) for other in _PERSISTENT_ROLES)
        for field in lost_fields
    )


def _stores(process: Any, field: str, role: str) -> bool:
    """Return whether a durable field is the one that plays ``role``, or contains it."""
    path = declaration_of(type(process)).fields.get(role) or role
    return path == field or path.startswith(f"{field}.")
