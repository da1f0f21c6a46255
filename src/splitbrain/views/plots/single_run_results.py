"""Extracts the data that plots need from an in-memory run result or a trace file.

Observations are reduced to a class name and a dict of fields, as in traces, so both sources produce
the same plot.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields, is_dataclass, replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.report.run_timeline.record import RunRecord, record_run, record_trace
from splitbrain.scenarios.changed_settings import bundled_original, describe_changed_settings
from splitbrain.scenarios.process.class_loading import protocols_named
from splitbrain.scenarios.runs.run_directory import read_result
from splitbrain.sim.check.availability import (
    ClientOperation,
    Unavailability,
    find_outages,
    to_client_operations,
)
from splitbrain.sim.check.node_stops import DOWN
from splitbrain.sim.cluster.recorder import encode_json
from splitbrain.sim.faults.records import FaultRecord
from splitbrain.sim.faults.syntax import stays_in_force
from splitbrain.sim.faults.usage import NodeGroups, groups_of_cut
from splitbrain.sim.trace.query import value_type_name
from splitbrain.sim.trace.read import read_trace
from splitbrain.sim.trace.replay import OperationReplay, TraceOperation
from splitbrain.sim.trace.validate import ENVIRONMENT, TraceError
from splitbrain.sim.units import format_duration, parse_duration
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.listed_operations import (
    ListedOperation,
    counterexample_of_result,
    counterexample_of_run,
)
from splitbrain.views.plots.recorded_events import RecordedEvents
from splitbrain.views.plots.recorded_thresholds import recorded_thresholds
from splitbrain.views.plots.run_details import LazyDetails, RunDetails
from splitbrain.views.plots.shown_facts import ShownFacts, facts_from_observations, shown_facts
from splitbrain.views.plots.story import Story, read_story
from splitbrain.views.plots.trace_observations import ObservationReader, TraceObservation
from splitbrain.views.stored_states import build_initial_states, read_initial_states

if TYPE_CHECKING:
    from splitbrain.protocols.detectors.estimator import Estimator
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.trace.read import Trace
    from splitbrain.sim.trace.validate import Event


Span = tuple[int, int]
Source = "RunResult | RunView | str | Path"
_MAX_REPLAYED_EVENTS = 200_000  # decoding a longer trace for φ would take seconds and much memory


class FaultSpan(NamedTuple):
    """The interval of a fault. ``end_us`` is None if it is instantaneous or permanent.

    ``groups`` are the sides of a partition, smallest first, and ``nodes`` the other targets.
    ``text`` is in the timeline's words, without times. A fault that ``lasts`` is in force until its
    end, or else until that of the run.
    """

    start_us: int
    end_us: int | None
    text: str
    nodes: tuple[str, ...] = ()
    groups: NodeGroups = ()
    lasts: bool = False


def _span_of(found: FaultRecord, text: str) -> FaultSpan:
    # A crash or a pause is drawn on its nodes' lanes, so its span is only a mark.
    lasts = stays_in_force(found.fault) and not found.fault.stops
    usage = found.usage
    return FaultSpan(found.began_us, found.ended_us, text, usage.targets, usage.groups, lasts)


class _FactsOfData(NamedTuple):
    """Facts, with the very objects of the view to which they belong."""

    facts: ShownFacts
    observations: object
    lifecycle: object


@dataclass(frozen=True, slots=True)
class RunView:
    """The data of one run, prepared for plotting the window from ``begin_us`` to ``end_us``.

    Attributes:
        observations: What the nodes emitted, except in steps that a crash undid.
        lifecycle: ``(t, node, kind)`` for each crash, recovery, pause and similar event.
        thresholds: The suspicion threshold of each failure detector.
        operations: The operations that reached their client. In a trace, an operation queued at a
            paused client starts when the client resumes and handles it.
        recorded: Returns the trace events.
        violated_us: Time of the first violation, if any.
        unavailable_after_us: The scenario's outage threshold, if it sets one.
        protocols: The protocol names that the scenario gives.
        accrual_detectors: The φ estimators, before their first heartbeat, whose levels may be
            computed from the trace.
        violation_nodes: The nodes that the first violation names.
        story: The facts that the timeline derives.
        details: Returns the further facts that a default plot draws.
        counterexample: The operations of the first violation.
        changes: The settings and the seeded bug in which the run differs from the bundled scenario
            whose title it has.
        violation: What the first violation is, in the words of its check.
        is_fitted: Whether the plot may have rows that the kind's fixed layout lacks.
        note: A remark for the footer.
    """

    name: str
    title: str
    seed: int
    digest: str | None
    nodes: tuple[str, ...]
    end_us: int
    observations: tuple[TraceObservation, ...]
    lifecycle: tuple[tuple[int, str, str], ...]
    faults: tuple[FaultSpan, ...]
    thresholds: Mapping[str, float]
    operations: tuple[ClientOperation, ...] = ()
    recorded: Callable[[], Sequence[Event]] = field(default=tuple, compare=False, repr=False)
    begin_us: int = 0
    violated_us: int | None = None
    unavailable_after_us: int | None = None
    protocols: tuple[str, ...] = ()
    accrual_detectors: Mapping[str, Estimator] = field(default_factory=dict, compare=False)
    violation_nodes: tuple[str, ...] = ()
    story: Story = field(default_factory=Story, compare=False, repr=False)
    details: Callable[[], RunDetails] = field(default=RunDetails, compare=False, repr=False)
    counterexample: Sequence[ListedOperation] = field(default=(), compare=False, repr=False)
    changes: str = ""
    violation: str = ""
    is_fitted: bool = False
    note: str = ""
    _known: _FactsOfData | None = field(default=None, compare=False, repr=False, kw_only=True)

    @property
    def facts(self) -> ShownFacts:
        """The facts of the whole run, of which a plot selects its window.

        If a caller has built the view, or replaced its observations or lifecycle, the facts follow
        from those.
        """
        known = self._known
        if known and known.observations is self.observations and known.lifecycle is self.lifecycle:
            return known.facts
        facts = facts_from_observations(self.observations, self.lifecycle, self.nodes, self.end_us)
        object.__setattr__(self, "_known", _FactsOfData(facts, self.observations, self.lifecycle))
        return facts

    def with_facts(self, facts: ShownFacts) -> RunView:
        """Return a copy that shows ``facts``, which must be those of this view's run."""
        return replace(self, _known=_FactsOfData(facts, self.observations, self.lifecycle))

    @property
    def span(self) -> Span:
        """The plotted time window in µs."""
        return self.begin_us, self.end_us

    @property
    def outages(self) -> Unavailability:
        """The outages of the whole run, which a window does not change."""
        given_us = self.unavailable_after_us
        found = self.story.outages
        if found is None or given_us not in (None, found.threshold_us):  # a caller's own view
            return find_outages(self.operations, self.end_us, given_us)
        return found

    @property
    def has_violation_row(self) -> bool:
        """Whether the plot states the violation in a row below the faults."""
        at_us = self.violated_us
        return self.is_fitted and at_us is not None and self.begin_us <= at_us <= self.end_us

    def within(self, window: Span) -> RunView:
        """Return a copy that plots only ``window``.

        Earlier events are kept, since they determine the leaders, suspicions and crashed nodes at
        the start of the window. Raises PlotError if the window does not overlap the run.
        """
        begin, end = max(window[0], self.begin_us), min(window[1], self.end_us)
        if begin >= end:
            given = f"{format_duration(window[0])}..{format_duration(window[1])}"
            raise PlotError(
                f"the window {given} is empty or outside the run, which lasts from 0s to "
                f"{format_duration(self.end_us)}; expected a range within it, written like 5s..10s"
            )
        seen = tuple(one for one in self.observations if one.t <= end)
        life = tuple(one for one in self.lifecycle if one[0] <= end)
        part = replace(self, observations=seen, lifecycle=life, begin_us=begin, end_us=end)
        return part.with_facts(self.facts)

    def downs(self, node: str) -> list[Span]:
        """Return the intervals in which ``node`` was down, up to the end of the run."""
        return self.facts.stop_spans(node, DOWN, self.end_us)

    def pauses(self, node: str) -> list[Span]:
        """Return the intervals in which ``node`` was paused. A crash ends a pause."""
        return self.facts.stop_spans(node, ("pause",), self.end_us)

    def of_kind(self, *kinds: str) -> Iterator[TraceObservation]:
        """Yield the well-formed observations of the given classes in time order."""
        return (seen for seen in self.observations if seen.kind in kinds and not seen.invalid_field)


def view(run: RunResult | RunView | str | Path) -> RunView:
    """Load plot data from a run result, run folder or trace file.

    Raises PlotError if the folder contains no trace.
    """
    if isinstance(run, RunView):
        return run
    if isinstance(run, (str, Path)):
        return _from_file(Path(run))
    return _from_result(run)


def _from_file(path: Path) -> RunView:
    if path.is_dir():
        found = [p for name in ("trace.jsonl.gz", "trace.jsonl") if (p := path / name).is_file()]
        if not found:
            raise PlotError(f"{path}: no trace.jsonl.gz in this folder; expected a run folder")
        path = found[0]
    try:
        trace, result = read_trace(path), read_result(path.parent) or {}
        if result.get("digest") != trace.digest:
            result = {}
        shown = _from_trace(trace, result, read_initial_states(path.parent, trace.digest))
        return _with_first_violation(shown, result.get("checks", ()))
    except TraceError as error:
        raise error if error.path else error.with_location(error.line, str(path)) from None


def _with_first_violation(run: RunView, checks: Iterable[Mapping[str, Any]]) -> RunView:
    """Add the earliest violation in JSON check results, if there is one."""
    found = [one for one in checks if "counterexample" in one]
    if not found:
        return run
    check = min(found, key=lambda one: one["counterexample"]["time_us"])
    first = check["counterexample"]
    return replace(
        run,
        violated_us=first["time_us"],
        violation_nodes=tuple(first.get("nodes", ())),
        violation=" ".join(str(check.get("why", "")).split()),
    )


def _describe_changes(raw: Mapping[str, Any]) -> str:
    original, bug = bundled_original(raw), raw.get("mistake")
    changes = [describe_changed_settings(raw)]
    if original is not None and bug != original.raw.get("mistake"):
        changes.append(f"seeded bug {bug}" if bug else "no seeded bug")
    return ", ".join(filter(None, changes))


def _sort_faults(faults: Iterable[FaultSpan]) -> tuple[FaultSpan, ...]:
    ordered = sorted(faults, key=lambda fault: (fault.start_us, fault.text))
    return tuple(map(_without_grouped_nodes, ordered))


def _without_grouped_nodes(fault: FaultSpan) -> FaultSpan:
    """Drop the targets that the groups list too, since a trace gives only the groups."""
    grouped = {node for group in fault.groups for node in group}
    return fault._replace(nodes=tuple(node for node in fault.nodes if node not in grouped))


# -- from memory ------------------------------------------------------------------------------


def _from_result(run: RunResult) -> RunView:
    record = record_run(run)
    story = record.cached(read_story)
    faults = [_span_of(found, story.fault_words[found.index]) for found in record.faults]
    hosted = [getattr(node.process, "detectors", ()) for node in run.cluster.nodes.values()]
    hosted = [detectors for detectors in hosted if _are_named_detectors(detectors)]
    recorder = run.cluster.recorder
    shown = RunView(
        name=run.scenario.name,
        title=run.scenario.title,
        unavailable_after_us=run.scenario.unavailable_after_us,
        protocols=protocols_named(run.scenario.raw.get("protocol")),
        seed=run.seed,
        digest=run.digest,
        nodes=tuple(run.scenario.nodes),
        end_us=run.end_us,
        observations=tuple(
            TraceObservation(t, node, type(seen).__name__, _fields(seen))
            for number, (t, node, seen, _) in enumerate(run.observations)
            if number not in record.facts.undone
        ),
        lifecycle=tuple(run.cluster.lifecycle),
        faults=_sort_faults(faults),
        thresholds=_thresholds(hosted),
        accrual_detectors=_accrual_detectors(hosted, recorder.next_id) if recorder else {},
        operations=tuple(
            one
            for one in to_client_operations(run.history, run.cluster.lifecycle)
            if one.reason != f"{one.client} is down"  # rejected operations are not in traces
        ),
        recorded=tuple if recorder is None else RecordedEvents(recorder),
        story=story,
        details=LazyDetails(record),
        counterexample=counterexample_of_run(run),
        changes=_describe_changes(run.scenario.raw),
    ).with_facts(shown_facts(record))
    return _with_first_violation(shown, [found.to_json() for _, found in run.checks])


def _fields(seen: Any) -> dict[str, Any]:
    return {name: getattr(seen, name) for name in _field_names(seen.__class__)}


@cache
def _field_names(cls: Any) -> tuple[str, ...]:
    return tuple(field.name for field in fields(cls)) if is_dataclass(cls) else ()


def _are_named_detectors(value: object) -> bool:
    """Return whether a process's ``detectors`` are (name, estimator) pairs; a user's may not be."""
    return isinstance(value, tuple | list) and all(
        isinstance(one, tuple | list) and len(one) == 2 for one in value
    )


def _accrual_detectors(
    hosted: Iterable[Iterable[tuple[str, Any]]], events: int
) -> dict[str, Estimator]:
    if events > _MAX_REPLAYED_EVENTS:
        return {}
    named = (pair for detectors in hosted for pair in detectors)
    return {name: one for name, one in named if hasattr(getattr(one, "options", None), "threshold")}


def _thresholds(hosted: Iterable[Iterable[tuple[str, Any]]]) -> dict[str, float]:
    """Return the suspicion threshold of each failure detector on any node, by detector name."""
    found: dict[str, float] = {}
    for detectors in hosted:
        for name, estimator in detectors:
            options = getattr(estimator, "options", None)
            found.setdefault(name, float(getattr(options, "threshold", 1.0)))
    return found


# -- from a trace ---------------------------------------------------------------------------------


def _from_trace(
    trace: Trace, result: Mapping[str, Any], stored_states: Mapping[str, Any]
) -> RunView:
    header = trace.header
    raw = header.get("scenario") or {}
    last = trace.events[-1]["t"] if trace.events else 0
    detectors = _configured_detectors(header)
    thresholds = _thresholds([detectors])
    for start in (event for event in trace.events if event["kind"] == "start"):
        for name, threshold in recorded_thresholds(start).items():
            thresholds.setdefault(name, threshold)
    end_us = last if trace.end_us is None else trace.end_us
    lines = [*map(encode_json, (header, *trace.events))]
    states = stored_states or build_initial_states(header)
    record = record_trace(lines, end_us, result, states)
    observations, happened, operations = _read(trace, record.facts.undone_steps)
    story = read_story(record)
    return RunView(
        name=str(header.get("name", "")),
        title=str(raw.get("title", "")),
        protocols=protocols_named(raw.get("protocol")),
        seed=int(header.get("seed", 0)),
        digest=trace.digest,
        nodes=tuple(map(str, header.get("nodes") or trace.nodes)),  # excludes clients
        end_us=end_us,
        observations=tuple(observations),
        lifecycle=tuple(
            (e["t"], e["node"], e["kind"]) for e in happened if e["kind"] in _LIFECYCLE
        ),
        faults=_sort_faults(_fault_spans(record, happened, story)),
        story=story,
        details=LazyDetails(record),
        counterexample=counterexample_of_result(result),
        changes=_describe_changes(raw),
        thresholds=thresholds,
        accrual_detectors=_accrual_detectors([detectors], len(trace.events)),
        operations=operations,
        recorded=lambda: trace.events,
        unavailable_after_us=parse_duration(gap) if (gap := raw.get("unavailable_after")) else None,
    ).with_facts(shown_facts(record))


_LIFECYCLE = ("crash", "recover", "pause", "resume", "clock", "disk", "join", "leave")


def _read(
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
        if kind in _LIFECYCLE or kind in ENVIRONMENT:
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


def _fault_spans(record: RunRecord, events: Sequence[Event], story: Story) -> list[FaultSpan]:
    """Collect the faults, including those of which a stateful test's trace has only the text."""
    spans = {one.index: _span_of(one, story.fault_words[one.index]) for one in record.faults}
    unplanned: dict[int, FaultSpan] = {}
    stopped: dict[int, dict[str, None]] = {}  # the nodes that each event stopped or started
    for event in events:
        if event["kind"] in _LIFECYCLE:
            stopped.setdefault(event.get("cause", -1), {})[event["node"]] = None
    for event in events:
        if event["kind"] == "fault" and event["fault"] not in spans:
            nodes, groups = tuple(stopped.get(event["id"], ())), groups_of_cut(event.get("cut", ()))
            span = FaultSpan(event["t"], None, event["text"], nodes, groups, lasts=bool(groups))
            unplanned[event["fault"]] = span
        elif event["kind"] == "heal" and event["fault"] in unplanned:
            unplanned[event["fault"]] = unplanned[event["fault"]]._replace(end_us=event["t"])
    return [*spans.values(), *unplanned.values()]


def thresholds_of(parameters: Mapping[str, Any]) -> dict[str, float]:
    """Return the thresholds of the configured failure detectors, or {} if they do not parse."""
    return _thresholds([_configured_detectors({"parameters": parameters})])


def _configured_detectors(header: Mapping[str, Any]) -> Sequence[tuple[str, Estimator]]:
    if "detectors" not in (header.get("parameters") or {}):
        return ()
    from splitbrain.scenarios.process.detectors import configured_detectors

    return configured_detectors(header)
