"""Converts a step's input event, changed fields and effects to the trace format.

:mod:`splitbrain.sim.cluster.instrumented_step` assembles trace events from these parts.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from typing import Any

from msgspec import UNSET

from splitbrain.protocols.api import ProtocolError
from splitbrain.protocols.canonical import (
    LEAVES,
    MUTABILITY_CHECKS,
    describe_mutability,
    to_json_data,
)
from splitbrain.protocols.spec import Spec
from splitbrain.protocols.step import (
    CancelTimer,
    Effect,
    Event,
    Fire,
    Invoke,
    Observe,
    Receive,
    Reply,
    Send,
    SetTimer,
    field_names,
    flatten_snapshot,
    snapshot,
)
from splitbrain.sim.cluster.recorder import Step
from splitbrain.sim.cluster.state_diff import DIFFERS
from splitbrain.sim.cluster.trace_encoding import VALUE_CONVERTERS

Change = tuple[str, object, object]  # a field's name, old value and new value
Values = tuple[object, ...]  # the values of all fields of a process
Changes = Callable[[Any, Values | None], tuple[Values, Sequence[Change]]]
DeltaWriter = Callable[[Any, Values, Step], Values]


def build_step_event(event: Event, number: int, t: int, node: str, cause: int, index: int) -> Step:
    """Create the trace event for a step, without its effects and state changes."""
    because = cause if cause >= 0 else None
    if type(event) is Fire:
        value = VALUE_CONVERTERS[type(event.timer)](event.timer)
        return Step(number, t, node, "timer", because, value=value)
    if type(event) is Receive:
        value = to_json_data(event.message)
        return Step(number, t, node, "message", because, event.src, index, value=value)
    if type(event) is Invoke:
        value = to_json_data(event.operation)
        return Step(number, t, node, "operation", because, operation=event.id, value=value)
    return Step(number, t, node, "start", because)


def effect_to_trace_dict(effect: Effect) -> dict[str, Any]:
    """Convert an effect to its trace representation."""
    if type(effect) is Send:
        return {"send": effect.dst, "value": to_json_data(effect.message)}
    if type(effect) is SetTimer:
        return {"set": to_json_data(effect.timer), "after": effect.after}
    if type(effect) is CancelTimer:
        return {"cancel": to_json_data(effect.timer)}
    if type(effect) is Observe:
        return {"observe": to_json_data(effect.observation)}
    assert isinstance(effect, Reply)
    outcome = effect.outcome
    return {"reply": effect.id, "outcome": outcome.kind, "value": to_json_data(outcome.value)}


def field_deltas(process: Any, changes: Sequence[Change]) -> Any:
    """Return a diff for each process field that a step changed.

    Raises ProtocolError if a field was assigned a mutable value.
    """
    data: dict[str, Any] = {}
    for name, was, now in changes:
        add_change(data, process, name, was, now)
    return data or UNSET


def check_immutable(process: Any, changes: Sequence[Change]) -> None:
    """Raise ProtocolError if a field was assigned a mutable value."""
    for name, _, now in changes:
        if type(now) not in LEAVES and (problem := describe_mutability(now)):
            raise ProtocolError.for_field(type(process), name, f" = {now!r}: {problem}")


def add_change(data: dict[str, Any], process: Any, name: str, was: object, now: object) -> None:
    """Add the delta of a reassigned field to ``data``, unless its old and new values are equal."""
    cls = type(now)
    if cls not in LEAVES and MUTABILITY_CHECKS[cls](now):
        check_immutable(process, ((name, was, now),))
    change = DIFFERS[cls](was, now) if cls is type(was) else to_json_data(now)
    if change is not UNSET:
        data[name] = change


@cache
def compile_change_detectors(spec: Spec) -> tuple[Changes, DeltaWriter]:
    """Generate two functions that detect which fields of a process a step has changed.

    Both functions take the process and its previous field values, and return the current field
    values. The first function also returns which fields were reassigned; given None as the previous
    values, it only reads the fields. The second function writes the changes into the step's trace
    event. They are compiled per process class for speed, since one of them runs on every step.
    """
    if spec.inner:
        return _find_nested_process_changes, _record_nested_process_changes
    return (
        _compile_detector(spec.fields, _AS_LIST, _TO_LIST),
        _compile_detector(spec.fields, _AS_DELTA, _TO_DELTA),
    )


# Templates of the two detectors. In each pair, `_AS_...` is the function, and `_TO_...` is what it
# does for a reassigned field. For a process `p` with the one field `term`, the first pair yields:
#
#     def watch(p, before):
#         n0 = p.term
#         if before is None: return (n0, ), ()
#         o0, = before
#         if n0 is o0: return before, ()
#         out = []
#         if n0 is not o0: out.append(('term', o0, n0))
#         return (n0, ), out
_AS_LIST = """
def watch(p, before):
    {reads}
    if before is None: return ({values}), ()
    {before} = before
    if {same}: return before, ()
    out = []
    {tests}
    return ({values}), out
"""
_TO_LIST = "out.append(({name!r}, {was}, {now}))"
_AS_DELTA = """
def watch(p, before, line):
    {reads}
    {before} = before
    if {same}: return before
    out = {{}}
    {tests}
    if out: line.delta = out
    return ({values})
"""
_TO_DELTA = """
        if type({now}) is int is type({was}) and {now} != {was}: out[{name!r}] = {now}
        else: add_change(out, p, {name!r}, {was}, {now})"""


def _compile_detector(names: tuple[str, ...], code: str, test: str) -> Any:
    # Each field, with the generated variables for its new and its old value.
    rows = [(name, f"n{i}", f"o{i}") for i, name in enumerate(names)]
    tests = (
        f"if {now} is not {was}: {test.format(name=name, now=now, was=was)}"
        for name, now, was in rows
    )
    filled = code.format(
        reads="; ".join(f"{now} = p.{name}" for name, now, _ in rows) or "pass",
        values="".join(f"{now}, " for _, now, _ in rows),
        before="".join(f"{was}, " for _, _, was in rows) or "()",
        same=" and ".join(f"{now} is {was}" for _, now, was in rows) or "True",
        tests="\n    ".join(tests),
    )
    scope: dict[str, Any] = {"add_change": add_change}
    exec(filled, scope)
    return scope["watch"]


def _find_nested_process_changes(
    process: Any, before: Values | None
) -> tuple[Values, Sequence[Change]]:
    """Find the changed fields of a process that is composed of subprocesses.

    A subprocess's fields are reported under dotted names such as ``part.field``.
    """
    after = flatten_snapshot(process, snapshot(process))
    if before is None:
        return after, ()
    rows = zip(field_names(process), before, after, strict=True)
    return after, [(name, was, now) for name, was, now in rows if was is not now]


def _record_nested_process_changes(process: Any, before: Values, line: Step) -> Values:
    after, changes = _find_nested_process_changes(process, before)
    line.delta = field_deltas(process, changes)
    return after
