"""Explains a failure: the property, the witness operations and the steps that led to it."""

from __future__ import annotations

import warnings
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import msgspec

from splitbrain.report.explanation.locations import with_locations
from splitbrain.report.explanation.model import Explanation, Step
from splitbrain.report.explanation.witness import Witness, stored_witness, witness_of
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.violation_kinds import HUNG, failures
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.trace.format_events import format_event_body, format_value

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def explain(run: RunResult, kind: str | None = None) -> Explanation | None:
    """Explain a run's earliest failure, or the one of ``kind``; return None if there is none.

    A run without a trace is repeated with one. The result is cached with the run.
    """
    failure = next((one for one in failures(run) if kind in (None, one[0])), None)
    if failure is None:
        return None
    kind, found = failure
    if (Explanation, kind) not in run.known:
        recorded = _recorded(run, kind)
        events = LazyEvents(recorded.cluster.recorder)
        found = next(result for name, result in failures(recorded) if name == kind)
        selected = _explain(witness_of(recorded, kind, found, events), events)
        run.known[Explanation, kind] = with_locations(selected, recorded, events)
    explanation: Explanation = run.known[Explanation, kind]
    return explanation


def explain_stored(
    result: Mapping[str, Any], lines: Iterable[bytes], initial_states: Mapping[str, Any]
) -> Explanation | None:
    """Return the explanation in a ``result.json``, or compute one if it predates explanations.

    ``lines`` are the lines of the run's trace, which are read only in the second case.
    """
    with suppress(KeyError, msgspec.ValidationError):
        return Explanation.from_json(result["explanation"])
    if result.get("verdict") != "violated":
        return None
    events = LazyEvents(lines)
    witness = stored_witness(result, events)
    return None if witness is None else _explain(witness, events)


def _recorded(run: RunResult, kind: str) -> RunResult:
    """Return a recorded run with the same failure, or ``run`` if there is none."""
    if run.cluster.recorder is None and run.on == "simulator" and kind != HUNG:
        with warnings.catch_warnings(action="ignore"), suppress(CannotRun):
            bare = replace(run.scenario, metrics=())
            again = run_scenario(bare, run.seed, trace=True, raises=False)
            if kind in dict(failures(again)):
                return again
    return run


def _explain(witness: Witness, events: LazyEvents) -> Explanation:
    anchors = [*witness.events, *(one.completed for one in witness.operations)]
    chosen = {n for n in anchors if n is not None and n < len(events)}
    chosen |= {events[n]["cause"] for n in chosen} - {None}
    steps = tuple(
        Step(
            event=event["id"],
            time_us=event["t"],
            kind=event["kind"],
            nodes=(event["node"],) if event["node"] else (),
            action=format_event_body(event)[:150],
            label=format_value(event.get("value", event["kind"]))[:60],
            sender=event.get("src"),
            sent_us=events[event["cause"]]["t"] if "src" in event else None,
            witness=event["id"] in anchors,
        )
        for event in (events[n] for n in sorted(chosen)[-12:])
    )
    return Explanation(
        check=witness.check,
        kind=witness.kind,
        property=witness.property,
        happened=witness.happened,
        time_us=witness.time_us,
        nodes=witness.nodes,
        operations=witness.operations,
        steps=steps,
        notes=witness.notes,
    )
