"""Finds the lines of the user's code that an explanation points to."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from traceback import walk_tb
from types import FunctionType
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain._runtime.error_attribution import SourceLine, is_user_frame
from splitbrain._runtime.introspection.handler_source import handling_line
from splitbrain.protocols.spec import spec_of
from splitbrain.report.explanation.facts import own_type, type_name
from splitbrain.report.explanation.model import Explanation, Location
from splitbrain.report.explanation.step_lines import StepLines, trace_steps
from splitbrain.scenarios.rerun import rerun_program
from splitbrain.sim.programs.lifecycle import AppUsage, AsyncioNode, ProgramNode

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.trace.validate import Event

# For each kind of step, the attribute of the process's spec that has its handlers. A start has no
# such table, because it always runs `on_start`.
_TABLES = {"message": "handlers", "timer": "timers", "operation": "operations", "start": ""}
# The simulator and the bundled clients are not under test, so their handlers get no location.
_PLUMBING = ("splitbrain.sim.", "splitbrain.protocols.clients.")
_HIDDEN_PACKAGES = {"", "splitbrain", *sys.stdlib_module_names}
_MAX_FRAMES = 8


def with_locations(
    explanation: Explanation,
    run: RunResult,
    events: Sequence[Event],
    repeat: Callable[..., RunResult | None] | None,
) -> Explanation:
    """Add the locations of the steps to a run's explanation.

    ``repeat(prepare=...)`` reruns the scenario, to trace which line of a process class acted in
    each step. If ``repeat`` is None, such a step points to a line of its handler instead.
    """
    shown = [events[step.event] for step in explanation.steps]
    found = locate_steps(run, shown)
    of_classes = {
        event["id"]: event["node"]
        for event, process in _steps(run, shown)
        if not isinstance(process, ProgramNode) and not process.__module__.startswith(_PLUMBING)
    }
    if repeat is not None and of_classes:
        again = repeat(prepare=partial(trace_steps, of_classes, sorted({*of_classes.values()})))
        if again is not None and again.digest == run.digest:
            traced = again.cluster.get_or_create_shared_state(StepLines).by_step
            for step in explanation.steps:
                if line := traced.get(step.event, {}).get(step.main):
                    found[step.event] = Location(*line)
    steps = tuple(replace(step, location=found.get(step.event)) for step in explanation.steps)
    return replace(explanation, steps=steps)


def locate_steps(run: RunResult, events: Sequence[Event]) -> dict[int, Location]:
    """Return the line that ran in each of these trace events, by id, where it is certain.

    The steps of an external program, such as a Maelstrom node, have no source lines, because only
    its messages are visible.
    """
    lines: dict[int, SourceLine] = {}
    for event, process in _steps(run, events):
        if not isinstance(process, AsyncioNode) and (line := handler_line(process, event)):
            lines[event["id"]] = line
    if steps := program_steps(run, events):
        lines |= rerun_program(run, steps) or {}
    return {number: Location(*line) for number, line in lines.items()}


def program_steps(run: RunResult, events: Sequence[Event]) -> list[int]:
    """Return the ids of the events whose lines only a rerun can find."""
    return [one["id"] for one, process in _steps(run, events) if isinstance(process, AsyncioNode)]


def _steps(run: RunResult, events: Sequence[Event]) -> Iterator[tuple[Event, Any]]:
    """Yield the events in which Python code ran, each with its process."""
    opaque = run.cluster.get_or_create_shared_state(AppUsage).opaque
    for event in (one for one in events if one["kind"] in _TABLES and one["node"] not in opaque):
        node = run.cluster.nodes.get(event["node"]) or run.cluster.twins.find_twin_by_id(
            event["node"]
        )
        if node is not None:
            yield event, node.process


def error_frames(run: RunResult) -> tuple[Location, ...]:
    """Return the user's frames of the run's exception, then the library frame that raised it."""
    frames = [*_frames(run)]
    shown = [location for location, own in frames[:-1] if own] + [one[0] for one in frames[-1:]]
    return tuple(dict.fromkeys(shown))[-_MAX_FRAMES:]


def raising_line(run: RunResult) -> Location | None:
    """Return the innermost of the user's lines that the run's exception passed through."""
    return next((location for location, own in reversed([*_frames(run)]) if own), None)


def _frames(run: RunResult) -> Iterator[tuple[Location, bool]]:
    """Yield the exception's user and third-party frames, each with whether it is the user's."""
    processes = [node.process for node in run.cluster.nodes.values()]
    error = run.error and run.error.__cause__
    while error is not None:
        for frame, line in walk_tb(error.__traceback__):
            own, module = is_user_frame(frame, *processes), frame.f_globals.get("__name__", "")
            in_library = module.partition(".")[0] not in _HIDDEN_PACKAGES
            # Python 3.12 inlines comprehensions, so omit a library's `<listcomp>` and similar
            # frames on 3.11 too.
            if own or (in_library and not frame.f_code.co_name.endswith("comp>")):
                yield Location(*SourceLine.of(frame, line)), own
        error = error.exceptions[0] if isinstance(error, BaseExceptionGroup) else None


def handler_line(process: Any, event: Event) -> SourceLine | None:
    """Return the line of ``process`` that handled the event of a step, if it is certain."""
    handlers = [*_handlers(process, _TABLES[event["kind"]], event.get("value"), "")]
    if len(handlers) != 1:
        return None
    owner, prefix, received, handler = handlers[0]
    handler = inspect.unwrap(handler)
    if not isinstance(handler, FunctionType) or handler.__module__.startswith(_PLUMBING):
        return None
    # The classes that the step emitted and the fields that it changed show which override ran.
    emitted = (one.get("observe") or one.get("value") for one in event.get("effects", ()))
    effects = {type_name(one) for one in emitted if isinstance(one, dict)}
    effects -= {received and received.__name__}  # it may have been forwarded, not created
    effects |= {name[len(prefix) :] for name in event.get("delta", ()) if name.startswith(prefix)}
    return SourceLine.of(*handling_line(owner, handler, received, effects))


def _handlers(
    process: Any, table: str, value: Any, prefix: str
) -> Iterator[tuple[type, str, type | None, Any]]:
    """Yield each (process class, field prefix, value class, method) that may handle a value.

    This follows `splitbrain.protocols.routing`, but by class name, which is all that a trace has.
    """
    spec = spec_of(type(process))
    parts = spec.inner
    while own_type(value) == "Inner" and type_name(value["value"]):
        part, value = value["part"], value["value"]
        if part in parts:
            yield from _handlers(getattr(process, part), table, value, f"{prefix}{part}.")
            return
    if table:
        name = type_name(value)
        own = [pair for pair in getattr(spec, table).items() if pair[0].__name__ == name]
    else:
        own = [(None, spec.cls.on_start)] if hasattr(spec.cls, "on_start") else []
    yield from ((spec.cls, prefix, *pair) for pair in own)
    for part in () if own else parts:
        yield from _handlers(getattr(process, part), table, value, f"{prefix}{part}.")
