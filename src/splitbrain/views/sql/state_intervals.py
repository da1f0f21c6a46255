"""Converts a trace's state deltas into the time intervals in which each field had each value.

Each map or log entry has its own intervals, so the output grows with the number of changes rather
than with the size of the state.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from sys import intern
from typing import Any

from splitbrain.sim.trace.replay import StateReplay, apply_delta_in_place, sort_patched_maps
from splitbrain.views.sql.value_encoding import Cell, cell

Key = int | str | None
"""A map key or log index, or None for a field that is neither a map nor a log."""
CurrentValue = tuple[Cell, float, int]
"""A field's current value, with the time (s) and the id of the event that set it."""
Row = tuple[str, str, Key, Cell, float, float, int]


class FieldTracker:
    """Tracks the current value of each field of one node.

    When a value is replaced, a row with the interval in which it held is appended to ``rows``.
    """

    def __init__(self, node: str, beginning: Mapping[str, Any], rows: list[Row]) -> None:
        self._node, self._rows = node, rows
        self._replay = StateReplay({node: beginning} if beginning else {})
        self._current: dict[str, dict[Key, CurrentValue]] = {}
        self._before_stop: dict[str, Any] = {}

    def boot(self, at_s: float, event: int) -> None:
        """Handle a node start, at which an interval begins for every value."""
        if self._replay.is_up(self._node):
            return
        self._replay.apply({"node": self._node, "kind": "start"})
        for entries in self._current.values():
            for key, old in entries.items():
                entries[key] = (old[0], at_s, event)
        for name, value in self._replay.fields(self._node).items():
            if name not in self._before_stop or self._before_stop[name] is not value:
                self._replace(name, value, at_s, event)

    def stop(self, at_s: float) -> None:
        """Record that the node crashed or left the cluster, which ends every interval."""
        if self._replay.is_up(self._node):
            self.end(at_s)
            self._before_stop = dict(self._replay.fields(self._node))
            self._replay.apply({"node": self._node, "kind": "crash"})

    def end(self, at_s: float) -> None:
        """Add a table row for each current field value, marking it as valid until ``at_s``."""
        for field, entries in self._current.items() if self._replay.is_up(self._node) else ():
            for key, old in entries.items():
                self._close_interval(field, key, old, at_s)

    def change(self, field: str, change: Any, at_s: float, event: int) -> None:
        """Apply a state delta to one field."""
        fields = self._replay.fields(self._node)
        if isinstance(change, dict):
            value = fields[field] = apply_delta_in_place(fields.get(field), change)
            self._update(field, value, change, at_s, event)
        else:  # the usual case
            fields[field] = change
            self._replace(field, change, at_s, event)

    def _update(self, field: str, value: Any, change: Any, at_s: float, event: int) -> None:
        """Begin new intervals for the parts of a field's new ``value`` that ``change`` names."""
        if not isinstance(change, dict):
            self._replace(field, value, at_s, event)
        elif "~fields" in change:
            for name, part in change["~fields"].items():
                self._update(f"{field}.{name}", value[name], part, at_s, event)
        elif "~set" in change:
            self._map(field, value, change, at_s, event)
        elif "~from" in change:
            self._log(field, value, change, at_s, event)
        else:
            self._replace(field, value, at_s, event)

    def _replace(self, field: str, value: Any, at_s: float, event: int) -> None:
        """Replace a field's entire value, including nested fields and entries."""
        entries = self._current.get(field)
        if entries is not None and None in entries and not isinstance(value, dict):
            self._close_interval(field, None, entries[None], at_s)
            entries[None] = (cell(value), at_s, event)
            return
        inner = f"{field}."
        for name in [name for name in self._current if name == field or name.startswith(inner)]:
            for key, old in self._current.pop(name).items():
                self._close_interval(name, key, old, at_s)
        for name, key, part in _flatten(field, value):
            self._current.setdefault(name, {})[key] = (cell(part), at_s, event)

    def _map(self, field: str, value: Any, change: Any, at_s: float, event: int) -> None:
        entries = self._current.setdefault(field, {})
        for key in change.get("~del", ()):
            if key in entries:
                self._close_interval(field, key, entries.pop(key), at_s)
        for key, part in change["~set"].items():
            if key in entries:
                self._close_interval(field, key, entries[key], at_s)
            if isinstance(value[key], dict):
                sort_patched_maps(value[key], part.get("~"))
            entries[key] = (cell(value[key]), at_s, event)

    def _log(self, field: str, log: Any, change: Any, at_s: float, event: int) -> None:
        entries = self._current.setdefault(field, {})
        start = change["~from"]
        for index in _removed_indexes(entries, change["~first"], start):
            self._close_interval(field, index, entries.pop(index), at_s)
        for index, entry in enumerate(change["~entries"], start):
            # No delta reaches into an entry, so the replay too can keep the much smaller cell.
            shared = log["entries"][index - log["first"]] = intern_cell(cell(entry))
            entries[index] = (shared, at_s, event)

    def _close_interval(self, field: str, key: Key, old: CurrentValue, until_s: float) -> None:
        value, since_s, event = old
        if since_s < until_s:
            self._rows.append((self._node, field, key, value, since_s, until_s, event))


def intern_cell(value: Cell) -> Cell:
    """Intern strings to save memory, since the replicas of a log have the same entries."""
    return intern(value) if isinstance(value, str) else value


def _removed_indexes(entries: Mapping[Any, Any], first: int, start: int) -> list[int]:
    """Return the indexes of the log entries that a change removes.

    These are the compacted entries, below ``first``, and the truncated entries, from ``start`` on.
    """
    gone = []
    for key in entries:  # in the order of the log
        if key >= first:
            break
        gone.append(key)
    for key in reversed(entries):
        if key < start or key < first:
            break
        gone.append(key)
    return gone


def _flatten(field: str, value: Any) -> Iterator[tuple[str, Key, Any]]:
    """Flatten a value into (field, key, value) triples, one per nested field or entry."""
    if not isinstance(value, dict):
        yield field, None, value
    elif isinstance(value.get("$"), str):
        for name, part in value.items():
            if name != "$":
                yield from _flatten(f"{field}.{name}", part)
    elif {name: type(part) for name, part in value.items()} == {"first": int, "entries": list}:
        for index, entry in enumerate(value["entries"], value["first"]):
            yield field, index, entry
    else:
        for key, part in value.items():
            yield field, key, part
