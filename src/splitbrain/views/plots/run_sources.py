"""Reads a run for plotting, from memory or from a folder.

Either source yields the run's `RunRecord`, and the few things that a record leaves out because the
timeline does not need them. Observations are reduced to a class name and a dict of fields, as in
traces, so both sources produce the same plot.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields, is_dataclass
from functools import cache, partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.report.run_timeline.record import RunRecord, record_run, record_trace
from splitbrain.scenarios.runs.run_directory import read_result
from splitbrain.sim.check.availability import ClientOperation, to_client_operations
from splitbrain.sim.cluster.recorder import encode_json
from splitbrain.sim.trace.query import value_type_name
from splitbrain.sim.trace.read import read_trace
from splitbrain.sim.trace.replay import OperationReplay, TraceOperation
from splitbrain.sim.trace.validate import ENVIRONMENT
from splitbrain.views.detector_thresholds import (
    detectors_in_header,
    estimator_thresholds,
    recorded_thresholds,
)
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.listed_operations import (
    ListedOperation,
    counterexample_of_result,
    counterexample_of_run,
)
from splitbrain.views.plots.recorded_events import RecordedEvents
from splitbrain.views.plots.run_tables import ShownTable, table_of_result, table_of_run
from splitbrain.views.stored_states import build_initial_states, read_initial_states
from splitbrain.views.trace_lines import TraceLines
from splitbrain.views.trace_observations import ObservationReader, TraceObservation

if TYPE_CHECKING:
    from splitbrain.protocols.detectors.estimator import Estimator
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.trace.read import Trace
    from splitbrain.sim.trace.validate import Event

LIFECYCLE_KINDS = ("crash", "recover", "pause", "resume", "clock", "disk", "join", "leave")
_MAX_REPLAYED_EVENTS = 200_000  # decoding a longer trace for φ would take seconds and much memory


@dataclass(frozen=True, slots=True)
class RunSource:
    """A run's record, and what else a plot needs. `RunView` describes the other fields.

    Attributes:
        observations: Unlike the record's, these include routine ones, such as suspicion levels.
        lifecycle: Unlike the record's, this includes the changes of clocks and disks.
        unavailable_after_us: Unlike the record's, this follows a `Scenario` edited in Python.
        checks: The results of the checks, as JSON data.
        fault_events: A stored trace's fault and lifecycle events. Only they show the faults of a
            stateful test, which has no plan.
    """

    record: RunRecord
    name: str
    title: str
    seed: int
    digest: str | None
    nodes: tuple[str, ...]
    observations: tuple[TraceObservation, ...]
    lifecycle: tuple[tuple[int, str, str], ...]
    operations: tuple[ClientOperation, ...]
    unavailable_after_us: int | None
    thresholds: Mapping[str, float]
    accrual_detectors: Mapping[str, Estimator]
    recorded: Callable[[], Sequence[Event]]
    counterexample: Sequence[ListedOperation]
    checks: Sequence[Mapping[str, Any]]
    table: Callable[[], ShownTable | None]
    fault_events: Sequence[Event] = ()
    has_short_trace: bool = True


def _accrual_detectors(
    detectors: Iterable[tuple[str, Estimator]], event_count: int
) -> dict[str, Estimator]:
    if event_count > _MAX_REPLAYED_EVENTS:
        return {}
    return {
        name: estimator
        for name, estimator in detectors
        if hasattr(getattr(estimator, "options", None), "threshold")
    }


# -- from memory ------------------------------------------------------------------------------


def read_from_memory(run: RunResult) -> RunSource:
    """Read a run's result, which need not have a trace."""
    record = record_run(run)
    cluster = run.cluster
    recorder = cluster.recorder
    detectors = _hosted_detectors(run)
    # An operation that was invoked at a crashed node is not in a trace, so no plot shows it.
    handled = [one for one in run.history if one.id not in cluster.refused_operations]
    return RunSource(
        record=record,
        name=run.scenario.name,
        title=run.scenario.title,
        seed=run.seed,
        digest=run.digest,
        nodes=tuple(run.scenario.nodes),
        observations=tuple(
            TraceObservation(t, node, type(seen).__name__, _fields(seen))
            for number, (t, node, seen, _) in enumerate(run.observations)
            if number not in record.facts.undone
        ),
        lifecycle=tuple(cluster.lifecycle),
        operations=tuple(to_client_operations(handled, cluster.lifecycle)),
        unavailable_after_us=run.scenario.unavailable_after_us,
        thresholds=estimator_thresholds(detectors),
        accrual_detectors=_accrual_detectors(detectors, recorder.next_id) if recorder else {},
        recorded=tuple if recorder is None else RecordedEvents(recorder),
        counterexample=counterexample_of_run(run),
        checks=[{"check": name, **found.to_json()} for name, found in run.checks],
        table=partial(table_of_run, run, record),
        has_short_trace=recorder is None or recorder.next_id <= _MAX_REPLAYED_EVENTS,
    )


def _fields(seen: Any) -> dict[str, Any]:
    return {name: getattr(seen, name) for name in _field_names(seen.__class__)}


@cache
def _field_names(cls: Any) -> tuple[str, ...]:
    return tuple(field.name for field in fields(cls)) if is_dataclass(cls) else ()


def _hosted_detectors(run: RunResult) -> list[tuple[str, Estimator]]:
    """Return the (name, estimator) pairs of all nodes."""
    hosted: list[tuple[str, Estimator]] = []
    for node in run.cluster.nodes.values():
        detectors = getattr(node.process, "detectors", ())
        if _are_named_detectors(detectors):
            hosted.extend(detectors)
    return hosted


def _are_named_detectors(value: object) -> bool:
    """Return whether a process's ``detectors`` are (name, estimator) pairs; a user's may not be."""
    return isinstance(value, tuple | list) and all(
        isinstance(one, tuple | list) and len(one) == 2 for one in value
    )


# -- from a trace ---------------------------------------------------------------------------------


def find_trace(path: Path) -> Path:
    """Return the trace in a run folder, or ``path`` itself if it is not a folder."""
    if not path.is_dir():
        return path
    for name in ("trace.jsonl.gz", "trace.jsonl"):
        if (path / name).is_file():
            return path / name
    raise PlotError(f"{path}: no trace.jsonl.gz in this folder; expected a run folder")


def _compact_lines(trace: Trace) -> TraceLines:
    """Return a trace's lines, header first, in the compact JSON that a `RunRecord` searches."""
    values = chain([trace.header], trace.events)
    return TraceLines.joined(encode_json(value) + b"\n" for value in values)


def read_from_trace(path: Path) -> RunSource:
    """Read a trace file, and the result and the initial states beside it if they are its own."""
    trace = read_trace(path)
    header = trace.header
    result = read_result(path.parent) or {}
    if result.get("digest") != trace.digest:
        result = {}
    last_us = trace.events[-1]["t"] if trace.events else 0
    end_us = last_us if trace.end_us is None else trace.end_us
    states = read_initial_states(path.parent, trace.digest) or build_initial_states(header)
    record = record_trace(_compact_lines(trace), end_us, result, states)

    detectors = detectors_in_header(header)
    thresholds = estimator_thresholds(detectors)
    candidates = record.events_with(b'"kind":"start"')
    for start in (event for event in candidates if event["kind"] == "start"):
        for name, threshold in recorded_thresholds(start).items():
            thresholds.setdefault(name, threshold)
    if not detectors and "phi" in thresholds:  # the default, which a header does not list
        parameters = {**(header.get("parameters") or {}), "detectors": {"phi": {}}}
        detectors = detectors_in_header({**header, "parameters": parameters})
    observations, happened, operations = _read_events(trace, record.facts.undone_steps)
    return RunSource(
        record=record,
        name=str(header.get("name", "")),
        title=str(record.scenario.get("title", "")),
        seed=int(header.get("seed", 0)),
        digest=trace.digest,
        nodes=tuple(map(str, record.nodes or trace.nodes)),  # excludes clients
        observations=tuple(observations),
        lifecycle=tuple(
            (e["t"], e["node"], e["kind"]) for e in happened if e["kind"] in LIFECYCLE_KINDS
        ),
        operations=operations,
        unavailable_after_us=record.unavailable_after_us,
        thresholds=thresholds,
        accrual_detectors=_accrual_detectors(detectors, len(trace.events)),
        recorded=lambda: trace.events,
        counterexample=counterexample_of_result(result),
        checks=result.get("checks", ()),
        table=partial(table_of_result, result, record),
        fault_events=happened,
        has_short_trace=len(trace.events) <= _MAX_REPLAYED_EVENTS,
    )


def _read_events(
    trace: Trace, undone_steps: Container[int]
) -> tuple[list[TraceObservation], list[Event], tuple[ClientOperation, ...]]:
    """Collect a trace's observations, lifecycle and fault events, and client operations."""
    reader = ObservationReader(trace.header)
    observations: list[TraceObservation] = []
    happened = []
    replay = OperationReplay()
    crashed: dict[str, list[int]] = {}
    for event in trace.events:
        kind, effects = event["kind"], event.get("effects", ())
        if kind == "join":
            reader.add_node(event["node"])
        if effects and event["id"] not in undone_steps:
            observations += reader.read(event)
        if kind in LIFECYCLE_KINDS or kind in ENVIRONMENT:
            happened.append(event)
        if kind in ("crash", "leave"):
            crashed.setdefault(event["node"], []).append(event["t"])
        replay.apply(event)
    operations = (_client_operation(one, crashed) for _, one in sorted(replay.operations.items()))
    return observations, happened, tuple(operations)


def _client_operation(one: TraceOperation, crashed: Mapping[str, Sequence[int]]) -> ClientOperation:
    """Convert an operation. One that never completed gets the time of its client's next crash."""
    name = str(value_type_name(one.call) or "").lower()
    found = ClientOperation(one.client, name, one.start_us, one.end_us, one.outcome or "open")
    if one.outcome is None:
        after = (at for at in crashed.get(one.client, ()) if at >= one.start_us)
        return found._replace(crash_us=next(after, None))
    return found if one.outcome == "ok" else found._replace(reason=str(one.value))
