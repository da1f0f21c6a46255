"""Describe a failing run in one paragraph: its faults, operations and violation."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Iterator, Sequence
from enum import Enum
from typing import Any

from splitbrain.report.state_changes import ABSENT, state_history
from splitbrain.report.value_summary import brief, describe_event, truncate
from splitbrain.report.violation_state import select_state
from splitbrain.scenarios.checks.violation_kinds import HUNG, failures
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.result import Violated
from splitbrain.sim.faults.plan import describe
from splitbrain.sim.programs.output import Output, strip_ansi_colours
from splitbrain.sim.units import format_duration

MAX_NARRATIVE_EVENTS = (
    14  # events per narrative: faults and operations first, then the latest observations
)
_MAX_WRITERS = 3
_MAX_VALUES_WIDTH = 80
NarrativeEvent = tuple[int, int, int, str]
"""An event of the narrative: time (µs), priority (0 is highest), sequence number and text."""


def narrate_failure(run: RunResult, kind: str) -> str:
    """Describe in one paragraph the events that led to the run's failure of the given ``kind``."""
    bad = next(result for name, result in failures(run) if name == kind)
    at_us, explanation = bad.counterexample.time_us, bad.counterexample.explanation
    begin = _opening_sentence(run.scenario, run.seed)
    if run.error is not None:
        ends = "hangs" if kind == HUNG else f"ends in an {kind}"
        return f"{begin} At {format_duration(at_us)} the run {ends}: {bad.why}."
    moments = _select_events([m for m in _narrative_events(run, bad) if m[0] <= at_us])
    why = bad.why.rstrip(".")
    if explanation and explanation not in bad.why and not explanation.startswith(f"{bad.why}\n"):
        why = f"{bad.why}; {explanation}"
    end = f"Then, at {format_duration(at_us)}, {kind.split(': ')[0]} is violated: {why}."
    return " ".join([begin, *(f"{m[3]}." for m in moments), end])


def _opening_sentence(scenario: Scenario, seed: int) -> str:
    many = f"{len(scenario.nodes)} node{'s' if len(scenario.nodes) != 1 else ''}"
    bug = scenario.raw.get("mistake")
    what = f" with seeded bug {bug}" if bug else ""
    return f"{many} of {scenario.protocol}{what}, seed {seed}."


def _select_events(moments: Sequence[NarrativeEvent]) -> list[NarrativeEvent]:
    """Choose the events to mention in the summary of a failure, and sort them by time.

    Events with a higher priority are chosen first; later events win ties.
    """
    ranked = sorted(moments, key=lambda m: (m[1], -m[0], -m[2]))
    return sorted(ranked[:MAX_NARRATIVE_EVENTS], key=lambda m: (m[0], m[2]))


def _narrative_events(run: RunResult, bad: Violated) -> Iterator[NarrativeEvent]:
    writes, involved = _last_writes(run, bad)
    moments = (*_faults(run), *_calls(run), *writes, *_observations(run, involved))
    for number, (at, importance, text) in enumerate(moments):
        yield at, importance, number, text


def _faults(run: RunResult) -> Iterator[tuple[int, int, str]]:
    for usage in run.usage:
        text = describe(usage.fault) + usage.trigger_status_suffix
        if text.startswith("from "):  # other descriptions may start with a node's id
            text = f"F{text[1:]}"
        hit = ", ".join(usage.targets)
        whom = "" if not hit or all(node in text for node in usage.targets) else f" ({hit})"
        yield usage.start_time_us, 0, f"{text}{whom}"


def _calls(run: RunResult) -> Iterator[tuple[int, int, str]]:
    for record in run.history:
        yield record.invoked_us, 1, _sentence(record.invoked_us, record.node, "calls", record.call)
        outcome = record.outcome
        if outcome is not None and record.completed_us is not None:
            answer = "" if outcome.value is None else f" {outcome.value!r}"
            gets = f"gets {outcome.kind}{answer} for"
            yield (
                record.completed_us,
                1,
                _sentence(record.completed_us, record.node, gets, record.call),
            )


def _last_writes(run: RunResult, bad: Violated) -> tuple[list[tuple[int, int, str]], set[str]]:
    """Describe each writer's last change to the state that a violated custom invariant reads.

    Also return the nodes involved. Both are empty for other checks, and without a trace.
    """
    check = next((name for name, result in run.checks if result is bad), "")
    custom = hasattr(run.attached.get(check), "predicate")
    if not custom or (part := select_state(run, check, bad)) is None:
        return [], set()
    last: dict[tuple[str, str], tuple[int, int, str]] = {}
    for event, values in reversed(state_history(run, part, bad.counterexample.time_us).steps):
        at, node = event["t"], event["node"]
        writer = node, event.get("src", node)
        if values and writer not in last and len(last) < _MAX_WRITERS:
            changes = ", ".join(
                f"{name} is removed" if value is ABSENT else f"{name} becomes {brief(value)}"
                for name, value in values.items()
            )
            step = f"At {format_duration(at)} {node} handles {describe_event(event, {})}"
            last[writer] = at, 0, f"{step}: {truncate(changes, _MAX_VALUES_WIDTH)}"
    return [*reversed(last.values())], {node for writer in last for node in writer}


def _observations(run: RunResult, involved: set[str]) -> Iterator[tuple[int, int, str]]:
    clients = set(run.cluster.nodes) - set(run.scenario.nodes)
    for at, node, seen, _ in run.observations:
        if node not in clients and (node in involved or not involved):
            yield at, 2, _sentence(at, node, "emits:", seen)


def _sentence(at_us: int, node: str, does: str, value: Any) -> str:
    if isinstance(value, Output):
        text = truncate(strip_ansi_colours(value.text), 120)
        return f"At {format_duration(at_us)} {node} logs {text!r}"
    return f"At {format_duration(at_us)} {node} {does} {_as_prose(value)}"


def _as_prose(value: Any) -> str:
    """Format a value as prose: ``BecameLeader(term=2)`` becomes "became leader (term 2)"."""
    name = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", type(value).__name__).lower()
    if not dataclasses.is_dataclass(value):
        return name
    fields = {f.name: getattr(value, f.name) for f in dataclasses.fields(value)}
    if name == "recorded call" and "op" in fields:  # from NodeHandle.record
        name = fields.pop("op")
        fields = {key: one for key, one in fields.items() if one is not None}
    parts = [f"{key} {_plain(one)}" for key, one in fields.items() if (key, one) != ("key", None)]
    return f"{name} ({', '.join(parts)})" if parts else name


def _plain(value: Any) -> str:
    if isinstance(value, Enum):
        return value.name.lower()
    return value if isinstance(value, str) else repr(value)
