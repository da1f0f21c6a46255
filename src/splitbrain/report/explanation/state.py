"""Replays a trace to find what the selected steps changed, and the state at the violation."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import zip_longest
from typing import Any

from splitbrain._runtime.text import join_nodes
from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.changes import (
    Change,
    differences,
    entries_of,
    has_containers,
    subscript,
)
from splitbrain.report.explanation.facts import Cell, canonical, type_name
from splitbrain.report.explanation.values import ABSENT, REMOVED, format_payload
from splitbrain.sim.trace.replay import StateReplay, copy_value

_MAX_CELLS, _MAX_GROUPS, _WIDTH = 4, 6, 70


def replay_steps(
    found: Candidates, chosen: list[int], initial_states: Mapping[str, Any]
) -> tuple[dict[int, list[Change]], StateReplay]:
    """Return the changes of each chosen event, and the servers' states at the violation.

    A collection or an object that a restart rebuilds is compared with its value before the crash.
    """
    state, changes = StateReplay(initial_states), {number: list[Change]() for number in chosen}
    # The trace records a disk's losses in the `recover` event. Show them in the `start` after it.
    starts = (event for number in chosen if (event := found.events[number])["kind"] == "start")
    shown_in = {event["cause"]: changes[event["id"]] for event in starts} | changes
    # While a wrong result travels to its client, the servers may move on to a correct state.
    last = max(chosen) if chosen and not found.is_stalled else max([found.end, *chosen])
    crashes: dict[str, tuple[int, dict[str, Any]]] = {}  # a node's last crash, and its state before
    for event in found.events.state_changes(found.servers, last):
        node, number, kind = event["node"], event["id"], event["kind"]
        is_needed = number in shown_in or kind in ("crash", "start")
        old = copy_value(state.fields(node)) if is_needed else None
        state.apply(event)
        if old is None:
            continue
        if kind == "crash":
            crashes[node] = number, old
        crash, before_crash = crashes.get(node, (-1, {}))
        durable = initial_states.get(node, {}).get("durable", ())
        for field, new in copy_value(state.fields(node)).items():
            was = old.get(field, ABSENT)
            if was == new or field in found.hidden.get(node, ()):
                continue
            is_reset = was in (ABSENT, REMOVED) or (kind == "start" and field not in durable)
            held = before_crash.get(field, ABSENT)
            # Of a collection or an object, only the parts that did not come back are of interest.
            spans_crash = is_reset and kind != "crash" and isinstance(held, dict | list)
            # Do not list the field as lost in the crash if it came back, or if this step shows it.
            if spans_crash and crash in changes and (number in shown_in or held == new):
                changes[crash][:] = [one for one in changes[crash] if one.field != field]
            was = held if spans_crash else was
            if number in shown_in:
                pair = (ABSENT if one == REMOVED else one for one in (was, new))
                shown_in[number] += (
                    one._replace(field=field, is_durable=field in durable, spans_crash=spans_crash)
                    for one in differences((field, None), field, *pair)
                )
        if number != crash:  # later changes of these fields are ordinary ones
            for field in event.get("delta", ()):
                before_crash.pop(field, None)
    return changes, state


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
    hidden = {cell: _hidden_difference(found, cell, held) for cell in shown}
    groups: dict[str, list[str]] = {}
    for node, values in held.items():
        parts = [
            _describe_cell(found, cell, values.get(cell, ABSENT), hidden[cell])
            for cell in shown
            if any(f"{cell[0]}.".startswith(f"{field}.") for field in state.fields(node))
        ]
        if parts:
            text = ", ".join(parts) + ("" if state.is_up(node) else " (down)")
            groups.setdefault(text, []).append(node)
    return tuple((join_nodes(nodes), text) for text, nodes in groups.items())[:_MAX_GROUPS]


def _hidden_difference(
    found: Candidates, cell: Cell, held: Mapping[str, Mapping[Cell, Any]]
) -> int | None:
    """Return the first index at which two nodes' lists differ, if their short forms are equal."""
    by_text: dict[str, list[Any]] = {}
    for value in (values.get(cell) for values in held.values()):
        if isinstance(value, list):
            other = by_text.setdefault(format_payload(value, _WIDTH, found.subject), value)
            if other != value:
                pairs = enumerate(zip_longest(other, value, fillvalue=ABSENT))
                return next(index for index, (one, two) in pairs if one != two)
    return None


def _describe_cell(found: Candidates, cell: Cell, value: Any, index: int | None) -> str:
    text = f"{subscript(*cell)}={format_payload(value, _WIDTH, found.subject)}"
    if index is None or not isinstance(value, list):
        return text
    item = value[index] if index < len(value) else ABSENT
    return f"{text} with [{index}]={format_payload(item, _WIDTH, found.subject)}"


def _cells(path: str, value: Any) -> Iterator[tuple[Cell, Any]]:
    if type_name(value) and has_containers(value):
        for name in value.keys() - {"$"}:
            yield from _cells(f"{path}.{name}", value[name])
    elif (entries := entries_of(value)) is not None:
        yield from (((path, key), part) for key, part in entries.items())
    else:
        yield (path, None), value
