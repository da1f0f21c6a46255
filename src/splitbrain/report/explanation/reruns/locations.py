"""Finds the lines of the user's code that an explanation points to."""

from __future__ import annotations

import inspect
import math
import sys
from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from traceback import walk_tb
from types import FunctionType
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from splitbrain._runtime.error_attribution import SourceLine, is_user_frame
from splitbrain._runtime.introspection.handler_source import handling_line
from splitbrain.protocols.spec import spec_of
from splitbrain.report.explanation.events.facts import own_type, type_name
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.explanation.parts import Location
from splitbrain.report.explanation.reruns.step_lines import Lines, StepLines, trace_steps
from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.reruns.bounded_reruns import stall_evident_us, stop_when
from splitbrain.scenarios.reruns.program_reruns import rerun_program
from splitbrain.sim.programs.lifecycle import AppUsage, AsyncioNode, ProgramNode

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.trace.validate import Event

# For each kind of step, the attribute of the process's spec that has its handlers. A start has no
# such table, because it always runs `on_start`.
_TABLES = {"message": "handlers", "timer": "timers", "operation": "operations", "start": ""}
# The simulator and the bundled clients are not under test, so their handlers get no location.
_PLUMBING = ("splitbrain.sim.", "splitbrain.protocols.clients.")
_HIDDEN_PACKAGES = {"", "splitbrain", *sys.stdlib_module_names}
_MAX_FRAMES = 8


class _Frame(NamedTuple):
    """A frame of an exception, in the user's code or in a third party's."""

    location: Location
    is_users: bool


class _Handler(NamedTuple):
    """A method that may handle a value.

    Attributes:
        owner: The class of the process, or of the component, that has the method.
        field_prefix: What the trace puts before the names of that class's fields.
        value_class: The class of the values that the method handles; None for ``on_start``.
    """

    owner: type
    field_prefix: str
    value_class: type | None
    method: Any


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
    locations = locate_steps(run, shown)
    departure = explanation.departure
    if repeat is not None:
        traced = _trace_class_steps(run, shown, repeat, guesses=departure is None)
        for step in explanation.steps:
            lines_by_effect = traced.get(step.event, {})
            if line := lines_by_effect.get(step.main):
                locations[step.event] = Location(*line)
    # Without a statement, a departure names a whole method, and the line that acted says more.
    if departure is not None and (departure.statement or departure.event not in locations):
        locations[departure.event] = departure.location
    steps = tuple(replace(step, location=locations.get(step.event)) for step in explanation.steps)
    return replace(explanation, steps=steps)


def _trace_class_steps(
    run: RunResult, events: Sequence[Event], repeat: Callable[..., RunResult | None], guesses: bool
) -> dict[int, Lines]:
    """Repeat a run to find the lines of the events that process classes handled, by event id.

    A stall is repeated only until it is evident. Its later steps point to their handlers.
    """
    last_us = math.inf
    if run.error is None and dict(run.checks).get(recovers.NAME) == "violated":
        last_us = run.startup_us + stall_evident_us(run.scenario)
    events = [event for event in events if event["t"] <= last_us]
    node_by_step = {
        event["id"]: event["node"]
        for event, process in _steps(run, events)
        if not isinstance(process, ProgramNode) and not process.__module__.startswith(_PLUMBING)
    }
    if not node_by_step:
        return {}
    nodes = sorted(set(node_by_step.values()))
    last_id = max(node_by_step)
    clusters: list[Cluster] = []

    def prepare(cluster: Cluster) -> None:
        clusters.append(cluster)
        trace_steps(node_by_step, nodes, cluster, guesses=guesses)
        if last_us < run.end_us:
            stop_when(cluster, lambda: _has_recorded(cluster, last_id))

    again = repeat(prepare=prepare)
    if again is not None:
        if again.digest != run.digest:
            return {}
        cluster = again.cluster
    elif clusters and _first_events(clusters[-1], last_id) == _first_events(run.cluster, last_id):
        cluster = clusters[-1]
    else:
        return {}
    return cluster.get_or_create_shared_state(StepLines).by_step


def _has_recorded(cluster: Cluster, event_id: int) -> bool:
    return cluster.recorder is not None and cluster.recorder.next_id > event_id


def _first_events(cluster: Cluster, last_id: int) -> list[bytes]:
    lines = () if cluster.recorder is None else cluster.recorder.lines()
    return list(islice(lines, 1, last_id + 2))  # the header comes first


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
    return {event_id: Location(*line) for event_id, line in lines.items()}


def program_steps(run: RunResult, events: Sequence[Event]) -> list[int]:
    """Return the ids of the events whose lines only a rerun can find."""
    steps = _steps(run, events)
    return [event["id"] for event, process in steps if isinstance(process, AsyncioNode)]


def _steps(run: RunResult, events: Sequence[Event]) -> Iterator[tuple[Event, Any]]:
    """Yield the events in which Python code ran, each with its process."""
    cluster = run.cluster
    opaque = cluster.get_or_create_shared_state(AppUsage).opaque
    for event in events:
        if event["kind"] not in _TABLES or event["node"] in opaque:
            continue
        node = cluster.nodes.get(event["node"]) or cluster.twins.find_twin_by_id(event["node"])
        if node is not None:
            yield event, node.process


def error_frames(run: RunResult) -> tuple[Location, ...]:
    """Return the user's frames of the run's exception, then the library frame that raised it."""
    frames = list(_frames(run))
    if not frames:
        return ()
    *callers, innermost = frames
    shown = [frame.location for frame in callers if frame.is_users]
    shown.append(innermost.location)
    return tuple(dict.fromkeys(shown))[-_MAX_FRAMES:]


def raising_line(run: RunResult) -> Location | None:
    """Return the innermost of the user's lines that the run's exception passed through."""
    locations = [frame.location for frame in _frames(run) if frame.is_users]
    return locations[-1] if locations else None


def _frames(run: RunResult) -> Iterator[_Frame]:
    """Yield the exception's user and third-party frames, the outermost first."""
    processes = [node.process for node in run.cluster.nodes.values()]
    error = run.error and run.error.__cause__
    while error is not None:
        for frame, line in walk_tb(error.__traceback__):
            is_users = is_user_frame(frame, *processes)
            package, _, _ = frame.f_globals.get("__name__", "").partition(".")
            is_third_party = package not in _HIDDEN_PACKAGES
            if is_users or is_third_party:
                yield _Frame(Location(*SourceLine.of(frame, line)), is_users)
        error = error.exceptions[0] if isinstance(error, BaseExceptionGroup) else None


def handler_line(process: Any, event: Event) -> SourceLine | None:
    """Return the line of ``process`` that handled the event of a step, if it is certain."""
    handlers = list(_handlers(process, _TABLES[event["kind"]], event.get("value"), prefix=""))
    if len(handlers) != 1:
        return None
    (handler,) = handlers
    function = inspect.unwrap(handler.method)
    if not isinstance(function, FunctionType) or function.__module__.startswith(_PLUMBING):
        return None
    # The classes that the step emitted and the fields that it changed show which override ran.
    outputs = (effect.get("observe") or effect.get("value") for effect in event.get("effects", ()))
    names = {type_name(output) for output in outputs if isinstance(output, dict)}
    if handler.value_class is not None:  # it may have been forwarded, not created
        names.discard(handler.value_class.__name__)
    for field in event.get("delta", ()):
        if field.startswith(handler.field_prefix):
            names.add(field.removeprefix(handler.field_prefix))
    return SourceLine.of(*handling_line(handler.owner, function, handler.value_class, names))


def _handlers(process: Any, table: str, value: Any, prefix: str) -> Iterator[_Handler]:
    """Yield each method of a process or its components that may handle a value.

    This follows `splitbrain.protocols.routing`, but by class name, which is all that a trace has.
    """
    spec = spec_of(type(process))
    # `Inner` is the envelope of a value that is addressed to a component.
    while own_type(value) == "Inner" and type_name(value["value"]):
        component = value["part"]
        value = value["value"]
        if component in spec.inner:
            yield from _handlers(getattr(process, component), table, value, f"{prefix}{component}.")
            return
    own = []
    if table:
        for value_class, method in getattr(spec, table).items():
            if value_class.__name__ == type_name(value):
                own.append(_Handler(spec.cls, prefix, value_class, method))
    elif hasattr(spec.cls, "on_start"):
        own.append(_Handler(spec.cls, prefix, None, spec.cls.on_start))
    if own:
        yield from own
        return
    for component in spec.inner:
        yield from _handlers(getattr(process, component), table, value, f"{prefix}{component}.")
