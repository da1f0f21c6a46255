"""Tracks each node's role, term (or ballot or view) and believed leader through a trace.

`splitbrain.protocols.standing` says which fields these are.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping, Sequence
from typing import Any

import msgspec

from splitbrain.protocols.standing import STANDING_FIELDS, read_standing
from splitbrain.sim.trace.replay import UP_AFTER, StateReplay
from splitbrain.views.viewer.event_columns import LeaderDelta, Line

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
        return _without_repetitions(self._before.values(), self._changes, undone_steps)

    def add(self, event: Line, number: int) -> None:
        """Update the node's role, term and leader from the next trace event."""
        node, delta = event.node, event.delta
        if node is None or ((delta is None or delta == _UNCHANGED) and event.kind not in UP_AFTER):
            return
        # Even if its durable fields are unknown, a node that crashed is no longer a leader.
        self._initial_states.setdefault(node, {"fields": {}, "durable": ()})
        changes = {
            name: msgspec.json.decode(change)
            for name in STANDING_FIELDS
            if (change := getattr(delta, name, None))
        }
        self._replay.apply({"node": node, "kind": event.kind, "delta": changes})
        # A crash may undo the step that last changed the view, and then changes it itself.
        self._record(node, number, if_changed=event.kind not in UP_AFTER)

    def _record(self, node: str, number: int, *, if_changed: bool = True) -> None:
        view = read_standing(self._replay.fields(node).get)
        if view != self._views.get(node, _NO_VIEW) or (node in self._views and not if_changed):
            self._views[node] = view
            if number < 0:
                self._before[node] = (number, node, *view)
            else:
                self._changes.append((number, node, *view))


def _without_repetitions(
    before: Iterable[Change], later: Iterable[Change], undone_steps: Container[int]
) -> list[Change]:
    changes = list(before)
    shown = {change[1]: change[2:] for change in changes}
    for change in later:
        number, node, view = change[0], change[1], change[2:]
        if number not in undone_steps and view != shown.get(node, _NO_VIEW):
            shown[node] = view
            changes.append(change)
    return changes


def with_computed_standings(
    traced: Sequence[Change], computed: Sequence[Change], events: range, undone: Container[int]
) -> list[Change]:
    """Replace the ``traced`` changes of the nodes whose role, term or leader is a property.

    Args:
        traced: The changes that a `LeaderTracker` found, by the position of the event on the page.
        computed: The changes that the run recorded for those nodes, by event id.
        events: The ids of the page's events.
        undone: The ids of the steps to leave out.
    """
    before: dict[str, Change] = {}
    shown: list[Change] = []
    for event, node, role, term, leader in computed:
        if event in undone:
            continue
        if event < events.start:
            before[node] = (-1, node, role, term, leader)
        elif event in events:
            shown.append((event - events.start, node, role, term, leader))
    nodes = {change[1] for change in computed}
    others = [change for change in traced if change[1] not in nodes]
    changes = [*others, *_without_repetitions(before.values(), shown, ())]
    return sorted(changes, key=lambda change: change[0])
