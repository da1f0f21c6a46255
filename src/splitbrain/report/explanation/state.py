"""Replays a trace to find what the selected steps changed, and the state at the violation."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from splitbrain._runtime.text import join_nodes
from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.facts import Cell, canonical, type_name
from splitbrain.report.explanation.values import ABSENT, REMOVED, format_payload
from splitbrain.sim.trace.replay import StateReplay, copy_value

_MAX_CELLS, _MAX_GROUPS, _WIDTH = 4, 6, 70
_TUPLE = re.compile(r"\((?:'[\w.-]*'|-?\d+)(?:, (?:'[\w.-]*'|-?\d+))+\)")  # as Python writes it


class Change(NamedTuple):
    """A cell's value before and after a step. ``name`` may be a part of the cell: ``a[k].b``."""

    cell: Cell
    name: str
    old: Any
    new: Any


def replay_steps(
    found: Candidates, chosen: list[int], initial_states: Mapping[str, Any]
) -> tuple[dict[int, list[Change]], StateReplay]:
    """Return the changes of each chosen event, and the servers' states at the violation."""
    state, changes = StateReplay(initial_states), {number: list[Change]() for number in chosen}
    # What a disk lost is recorded with the recovery, and shown with the restart that it causes.
    starts = (event for number in chosen if (event := found.events[number])["kind"] == "start")
    shown_in = {event["cause"]: changes[event["id"]] for event in starts} | changes
    # While a wrong result travels to its client, the servers may move on to a correct state.
    last = max(chosen) if chosen and not found.is_stalled else max([found.end, *chosen])
    for event in found.events.state_changes(found.servers, last):
        node = event["node"]
        old = copy_value(state.fields(node)) if event["id"] in shown_in else None
        state.apply(event)
        if old is not None:
            for field, new in copy_value(state.fields(node)).items():
                if field not in found.hidden.get(node, ()):
                    pair = (
                        ABSENT if one == REMOVED else one for one in (old.get(field, ABSENT), new)
                    )
                    shown_in[event["id"]] += _differences((field, None), field, *pair)
    return changes, state


def _differences(cell: Cell, name: str, old: Any, new: Any) -> Iterator[Change]:
    """Yield the smallest parts in which two values differ."""
    if old == new:
        return
    path, key = cell
    if (before := _entries(old)) is not None and (after := _entries(new)) is not None:
        for entry in {**before, **after}:
            inner = (path, entry) if key is None else cell
            was, now = before.get(entry, ABSENT), after.get(entry, ABSENT)
            yield from _differences(inner, _subscript(name, entry), was, now)
        return
    if type_name(new) and type_name(new) == type_name(old):
        parts = [field for field in new if old.get(field, ABSENT) != new[field]]
        # If most fields change, it is another value, which reads better whole.
        if len(parts) == 1 or 2 * len(parts) < len(new) - 1 or _has_containers(new):
            for field in parts:
                inner = (f"{path}.{field}", None) if key is None else cell
                was = old.get(field, ABSENT)
                yield from _differences(inner, f"{name}.{field}", was, new[field])
            return
    yield Change(cell, name, old, new)


def offending_state(found: Candidates, state: StateReplay) -> tuple[tuple[str, str], ...]:
    """Describe the witness's fields and keys at each server, grouping the servers that agree."""
    witness = found.witness
    if not witness.fields and not witness.keys:
        return ()
    nodes = dict.fromkeys([*found.events.header["nodes"], *sorted(found.servers)])
    held = {
        node: {
            cell: value
            for field, whole in state.fields(node).items()
            if field.partition(".")[0] in witness.fields or not witness.fields
            for cell, value in _cells(field, whole)
        }
        for node in sorted(nodes, key=lambda node: node not in witness.nodes)
    }
    keys = {*map(canonical, witness.keys or witness.values)}
    known = sorted({cell for values in held.values() for cell in values}, key=str)
    keyed = [cell for cell in known if cell[1] is not None and canonical(cell[1]) in keys]
    others = [cell for cell in known if witness.fields and (cell[1] is None or not keyed)]
    disputed = [c for c in others if len({str(one.get(c)) for one in held.values()}) > 1]
    # Two leaders conflict because their terms agree, so show every field if there is room.
    all_fit = len(others) <= _MAX_CELLS and all(key is None for _, key in others)
    shown = [*keyed, *(others if all_fit else disputed or others)][:_MAX_CELLS]
    groups: dict[str, list[str]] = {}
    for node, values in held.items():
        parts = [
            f"{_subscript(*cell)}={format_payload(values.get(cell, ABSENT), _WIDTH, found.subject)}"
            for cell in shown
            if any(f"{cell[0]}.".startswith(f"{field}.") for field in state.fields(node))
        ]
        if parts:
            text = ", ".join(parts) + ("" if state.is_up(node) else " (down)")
            groups.setdefault(text, []).append(node)
    return tuple((join_nodes(nodes), text) for text, nodes in groups.items())[:_MAX_GROUPS]


def _cells(path: str, value: Any) -> Iterator[tuple[Cell, Any]]:
    if type_name(value) and _has_containers(value):
        for name in value.keys() - {"$"}:
            yield from _cells(f"{path}.{name}", value[name])
    elif (entries := _entries(value)) is not None:
        yield from (((path, key), part) for key, part in entries.items())
    else:
        yield (path, None), value


def _entries(value: Any) -> dict[str, Any] | None:
    """Return a map's or a log's entries by key or index, or None for any other value."""
    match value:
        case {"$": _}:
            return None
        case {"first": int(first), "entries": list(entries)}:
            return {str(index): entry for index, entry in enumerate(entries, first)}
    return value if isinstance(value, dict) else None


def _has_containers(value: dict[str, Any]) -> bool:
    parts = (part for part in value.values() if isinstance(part, dict))
    return any(_entries(part) is not None or _has_containers(part) for part in parts)


def _subscript(name: str, key: str | None) -> str:
    if key is not None and _TUPLE.fullmatch(key):
        key = key[1:-1].replace("'", "")
    return name if key is None else f"{name}[{key}]"
