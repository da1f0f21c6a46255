"""Tracks each node's role, term (or ballot or view) and believed leader through a trace.

The recognized state fields are ``role``, ``leader``, and one of ``current_term``, ``term``,
``ballot`` and ``view``. A ballot such as ``(5, "n2")`` implies that n2 is the leader.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from typing import Any

import msgspec

from splitbrain.sim.trace.replay import UP_AFTER, StateReplay
from splitbrain.views.viewer.event_columns import LeaderDelta, Line

TERMS = ("current_term", "term", "ballot", "view")
View = tuple[str | None, int | None, str | None]
"""One node's view of leadership: (role, term, leader)."""
Change = tuple[int, str, str | None, int | None, str | None]
_UNCHANGED = LeaderDelta()
_NO_VIEW: View = (None, None, None)


class LeaderTracker:
    """Records when each node's role, term or known leader changes during a trace.

    A node's initial values are recorded as a change with the event id -1.
    """

    def __init__(self, beginnings: Mapping[str, Any]) -> None:
        self._initial_states = dict(beginnings)
        self._replay = StateReplay(self._initial_states)
        self._views: dict[str, View] = {}
        self._before: dict[str, Change] = {}
        self._changes: list[Change] = []
        for node in beginnings:
            self._record(node, -1)

    @property
    def changes(self) -> list[Change]:
        """All leadership changes, as ``(event, node, role, term, leader)``."""
        return self.changes_without(())

    def changes_without(self, undone_steps: Container[int]) -> list[Change]:
        """Return the changes, except those of the steps that a crash undid."""
        changes = list(self._before.values())
        shown = {change[1]: change[2:] for change in changes}
        for change in self._changes:
            number, node, view = change[0], change[1], change[2:]
            if number not in undone_steps and view != shown.get(node, _NO_VIEW):
                shown[node] = view
                changes.append(change)
        return changes

    def add(self, event: Line, number: int) -> None:
        """Update the node's role, term and leader from the next trace event."""
        node, delta = event.node, event.delta
        if node is None or ((delta is None or delta == _UNCHANGED) and event.kind not in UP_AFTER):
            return
        # Even if its durable fields are unknown, a node that crashed is no longer a leader.
        self._initial_states.setdefault(node, {"fields": {}, "durable": ()})
        changes = {
            name: msgspec.json.decode(change)
            for name in ("role", "leader", *TERMS)
            if (change := getattr(delta, name, None))
        }
        self._replay.apply({"node": node, "kind": event.kind, "delta": changes})
        # A crash may undo the step that last changed the view, and then changes it itself.
        self._record(node, number, if_changed=event.kind not in UP_AFTER)

    def _record(self, node: str, number: int, *, if_changed: bool = True) -> None:
        view = _view(self._replay.fields(node))
        if view != self._views.get(node, _NO_VIEW) or (node in self._views and not if_changed):
            self._views[node] = view
            if number < 0:
                self._before[node] = (number, node, *view)
            else:
                self._changes.append((number, node, *view))


def _view(fields: Mapping[str, Any]) -> View:
    role, leader = fields.get("role"), fields.get("leader")
    term = next((fields[name] for name in TERMS if name in fields), None)
    if isinstance(term, list) and len(term) == 2 and type(term[0]) is int:
        term, owner = term
        leader = leader or owner or None
    return (
        role.lower() if isinstance(role, str) else None,
        term if type(term) is int else None,
        leader if isinstance(leader, str) else None,
    )
