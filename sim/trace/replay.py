"""Replays a trace's events to reconstruct the nodes' states and the client operations.

A trace records only changes, as the deltas that ``docs/trace.md`` describes. The values that they
start from come from :mod:`splitbrain.scenarios.runs.initial_states` or a run's ``nodes.json``.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

UP_AFTER = {"start": True, "recover": True, "join": True, "crash": False, "leave": False}
"""Whether a node is up after each kind of event that boots or stops it."""


class StateReplay:
    """The state of each node after the events applied so far, as JSON data.

    Nodes and fields are independent of each other, so a caller may leave out the events of some
    nodes, or some fields of each delta.

    Args:
        initial_states: ``{node: {"fields": {name: value}, "durable": [names]}}``. Of a node that
            is missing here, only what its deltas changed is known, and a crash resets nothing.
    """

    def __init__(self, initial_states: Mapping[str, Any]) -> None:
        self._initial_states = initial_states
        self._fields: dict[str, dict[str, Any]] = {}
        self._up: dict[str, bool] = {}

    def apply(self, event: Mapping[str, Any]) -> None:
        """Apply the next event, in time proportional to its size. The event is never modified."""
        node = event["node"]
        kind = event["kind"]
        if kind in UP_AFTER:
            up = self._up[node] = UP_AFTER[kind]
            if kind == "join":  # a twin may join more than once, each time with a new disk
                self._fields.pop(node, None)
            elif not up:
                self._reset_volatile_fields(node)
        if delta := event.get("delta"):
            fields = self.fields(node)
            for name, change in delta.items():
                fields[name] = apply_delta_in_place(fields.get(name), change)

    def fields(self, node: str) -> dict[str, Any]:
        """Return a node's current values. Later events mutate them, so copy what you keep.

        A crashed node has its durable values, and the initial values of its other fields.
        """
        if node not in self._fields:
            self._fields[node] = copy_value(self._initial_states.get(node, {}).get("fields", {}))
        return self._fields[node]

    def is_up(self, node: str) -> bool:
        """Return whether a node has booted, and has neither crashed nor left since."""
        return self._up.get(node, False)

    def _reset_volatile_fields(self, node: str) -> None:
        if node in self._initial_states and (before := self._fields.pop(node, None)):
            durable = self._initial_states[node]["durable"]
            self.fields(node).update({name: before[name] for name in durable if name in before})


def with_lasting_watched_logs(initial_states: Mapping[str, Any]) -> dict[str, Any]:
    """Return initial states in which a crash keeps the log that ``watch`` has read from a script.

    What the script has stored is unknown until it restarts, and any loss shows then.
    """
    return {
        node: {**state, "durable": [*state["durable"], "raft_log"]}
        if "raft_log" in state.get("fields", ())
        else state
        for node, state in initial_states.items()
    }


def copy_value(value: Any) -> Any:
    """Copy the parts of a value that `apply_delta_in_place` can mutate.

    No delta reaches into an element of a list, so the elements are shared.
    """
    if isinstance(value, dict):
        return {key: copy_value(part) for key, part in value.items()}
    return value.copy() if isinstance(value, list) else value


def apply_delta_in_place(old: Any, change: Any) -> Any:
    """Apply a delta to ``old`` and return the result, which is ``old`` itself for a patch.

    An unknown ``old`` is passed as None, and counts as empty.
    """
    if not isinstance(change, dict):
        return change
    if not isinstance(old, dict):
        old = {}
    if "~fields" in change:
        for name, part in change["~fields"].items():
            old[name] = apply_delta_in_place(old.get(name), part)
    elif "~set" in change:
        for key in change.get("~del", ()):
            old.pop(key, None)
        for key, part in change["~set"].items():
            if "=" in part:
                old[key] = copy_value(part["="])
            else:
                old[key] = apply_delta_in_place(old.get(key), part["~"])
    elif "~from" in change:
        first = old.setdefault("first", 1)
        entries = old.setdefault("entries", [])
        # A log's delta replaces the entries from "~from" on, and discards those before "~first".
        del entries[max(0, change["~from"] - first) :]
        del entries[: max(0, change["~first"] - first)]
        # The known entries end where the new ones begin, even if earlier ones are unknown.
        old["first"] = change["~from"] - len(entries)
        entries.extend(change["~entries"])
    else:
        return copy_value(change)
    return old


def sort_patched_maps(value: Any, change: Any) -> None:
    """Sort the keys of the maps in ``value`` that ``change`` patched, since new keys come last."""
    if not isinstance(change, dict):
        return
    for name, part in change.get("~fields", {}).items():
        sort_patched_maps(value[name], part)
    if "~set" in change:
        for key in sorted(value):
            value[key] = value.pop(key)
        for key, part in change["~set"].items():
            sort_patched_maps(value[key], part.get("~"))


@dataclass(slots=True)
class TraceOperation:
    """A client operation as a trace records it. The last four fields are None without a reply.

    Attributes:
        id: The id that its reply names.
        client: The node at which it was invoked.
        call: The request, as JSON data.
        start_us: The time of the step that handled the invocation.
        invoked: The id of that event.
        outcome: ``ok``, ``fail``, or ``info`` if it may or may not have taken effect.
        value: The result, or the reason for another outcome, as JSON data.
        end_us: The time of the step that replied.
        completed: The id of that event.
    """

    id: int
    client: str
    call: Any
    start_us: int
    invoked: int
    outcome: Literal["ok", "fail", "info"] | None = None
    value: Any = None
    end_us: int | None = None
    completed: int | None = None


class OperationReplay:
    """Pairs each invocation with its first reply. ``operations`` is by id, in invocation order.

    Only events of the kind ``operation`` and those with a ``reply`` effect matter, so the others
    may be left out. An operation that was invoked at a crashed node has no event in the trace.
    """

    def __init__(self) -> None:
        self.operations: dict[int, TraceOperation] = {}

    def apply(self, event: Mapping[str, Any]) -> list[TraceOperation]:
        """Apply the next event, and return the operations that it completes."""
        if event["kind"] == "operation":
            number = event["operation"]
            self.operations[number] = TraceOperation(
                number, event["node"], event.get("value"), event["t"], event["id"]
            )
        completed = []
        for effect in event.get("effects", ()):
            operation = self.operations.get(effect.get("reply"))
            if operation is not None and operation.outcome is None:
                operation.outcome = effect["outcome"]
                operation.value = effect["value"]
                operation.end_us = event["t"]
                operation.completed = event["id"]
                completed.append(operation)
        return completed


def trace_operations(events: Iterable[Mapping[str, Any]]) -> list[TraceOperation]:
    """Return the client operations of a trace in invocation order; see `OperationReplay`."""
    replay = OperationReplay()
    for event in events:
        replay.apply(event)
    return list(replay.operations.values())
