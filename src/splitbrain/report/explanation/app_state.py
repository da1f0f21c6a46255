"""Adds the state of asyncio programs, which a trace omits, to the input of an explanation."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.introspection.code_names import names_read
from splitbrain.report.explanation.values import ABSENT, REMOVED
from splitbrain.report.explanation.witness import Witness
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.rerun import NamesIn, record_app_snapshots

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

Fields = dict[str, Any]


def with_app_state(
    run: RunResult, witness: Witness, events: LazyEvents, initial_states: Mapping[str, Any]
) -> tuple[Witness, LazyEvents, Mapping[str, Any]]:
    """Present the parts of each ``node.app`` as fields, if a rerun can record them."""
    recorded = events and record_app_snapshots(run, names_used_by(failed_checks(run), run))
    if not recorded:
        return witness, events, initial_states
    from splitbrain.sim.programs.host.inspection.app_snapshots import (
        source_name,  # it imports asyncio
    )

    read = {*map(source_name, _names(run, [witness.check], recorded.classes))}
    read = read | {"app"} if read & {"app", "read"} else set()
    histories = {node: _as_fields(taken) for node, taken in sorted(recorded.taken.items())}
    shown = {"app", *read, *(name for one in histories.values() for name in _variables(one))}
    states, deltas = {**initial_states}, dict[int, Fields]()
    offending: dict[str, list[str]] = {}
    stops = events.of_kinds(("crash", "leave"), len(events))
    for node, history in histories.items():
        declared, first = states[node]["fields"], min(history)
        names = (name for one in history.values() for name in one if name in shown)
        start = {name: None if name == "app" else ABSENT for name in names if name not in declared}
        crashes = [event["id"] for event in stops if event["node"] == node]
        if first < min((len(events), *witness.events, *crashes)) and _is_boot(events, first):
            start = {name: history[first].get(name, ABSENT) for name in start}
        # A crash must not reset these fields to the first boot's values, which a later incarnation
        # may never hold. Its delta removes them instead.
        durable = [*states[node]["durable"], *start]
        states[node] = {"fields": declared | start, "declared": declared, "durable": durable}
        deltas.update(_deltas(history, start, crashes))
        if named := [name for name in start if name in read]:
            offending[node] = named
    witness = replace(
        witness,
        fields=tuple(dict.fromkeys(chain(witness.fields, *offending.values()))),
        nodes=tuple(dict.fromkeys([*witness.nodes, *offending])),
    )
    return witness, events.with_deltas(deltas), states


def failed_checks(run: RunResult) -> list[str]:
    """Return the names of a run's violated checks."""
    violated = [found for _, found in failures(run)]
    return [name for name, result in run.checks if any(result is one for one in violated)]


def names_used_by(checks: list[str], run: RunResult) -> NamesIn:
    """Return the function that tells a snapshot which attributes the ``checks`` read."""
    return lambda cls: _names(run, checks, [cls])


def _is_boot(events: LazyEvents, number: int) -> bool:
    """Return whether a step is a program's start, or ends its boot delay."""
    event = events[number]
    if event["kind"] == "timer" and event["cause"] is not None:
        event = events[event["cause"]]
    return bool(event["kind"] == "start")


def _names(run: RunResult, checks: list[str], classes: Collection[type]) -> set[str]:
    """Return the names that the invariants among ``checks`` use, also in methods of ``classes``."""
    owners = [*classes, *(type(node.process) for node in run.cluster.nodes.values())]
    predicates: list[Callable[..., Any] | None] = [
        getattr(run.attached.get(check), "predicate", None) for check in checks
    ]
    return {name for one in predicates if one is not None for name in names_read(one, owners)}


def _as_fields(taken: Mapping[int, Any]) -> dict[int, Fields]:
    """Split an object, or a dict whose keys never change. Anything else is the field ``app``."""
    keys = {tuple(one) for one in taken.values() if isinstance(one, dict)}

    def split(app: Any) -> Fields:
        fields = {k: v for k, v in app.items() if k != "$"} if isinstance(app, dict) else {}
        if fields and ("$" in app or len(keys) == 1) and all(map(str.isidentifier, fields)):
            return fields
        return {"app": app}

    return {number: split(app) for number, app in taken.items()}


def _variables(history: Mapping[int, Fields]) -> Iterator[str]:
    """Yield the fields that change. The others are configuration."""
    first = next(iter(history.values()))
    for fields in history.values():
        yield from (name for name, part in fields.items() if first.get(name, ABSENT) != part)


def _deltas(
    history: Mapping[int, Fields], start: Fields, stops: list[int]
) -> Iterator[tuple[int, Fields]]:
    """Yield the changes of a node's fields by event id, given the ids of its crashes."""
    old, numbers = start, sorted([*history, *stops])
    for number, following in zip(numbers, [*numbers[1:], -1], strict=True):
        if number in history:
            new = {name: history[number].get(name, ABSENT) for name in start}
        else:
            # A value that is back after the restart was not lost: it may have been on disk.
            restored = history.get(following, {})
            kept = [name for name in start if restored.get(name, ABSENT) == old[name]]
            new = {name: old[name] if name in kept else ABSENT for name in start}
        if delta := {name: _delta(old[name], new[name]) for name in new if old[name] != new[name]}:
            yield number, delta
        old = new


def _delta(old: Any, new: Any) -> Any:
    """Return a patch in the notation of `splitbrain.sim.cluster.state_diff`."""
    if new is ABSENT:
        return REMOVED
    if not isinstance(old, dict) or not isinstance(new, dict) or old.get("$") != new.get("$"):
        return new
    changed = {key: part for key, part in new.items() if old.get(key, ABSENT) != part}
    if "$" not in new:
        entries = {key: {"=": part} for key, part in changed.items()}
        return {"~set": entries, "~del": [key for key in old if key not in new]}
    parts = {name: _delta(old.get(name), part) for name, part in changed.items()}
    return {"~fields": parts} if old.keys() == new.keys() else new
