"""Merges an explanation's timeline, operations and steps into one story, in time order.

It reads only the `Explanation`, so a stored one has the same story. What the timeline and the steps
contribute was decided with the trace at hand, in `story_timeline` and `story_steps`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from splitbrain._runtime.text import is_repetition, join_nodes, shorten
from splitbrain.report.explanation.model import (
    Explanation,
    Step,
    WitnessOperation,
    has_proven_cause,
)
from splitbrain.report.run_timeline.model import MARKS, Entry
from splitbrain.sim.trace.validate import STEPS

_REQUEST_WIDTH = 60


class Row(NamedTuple):
    """A line of a story. Its mark is one of the timeline's, or ``*`` for the departure."""

    from_us: int
    to_us: int
    mark: str
    text: str


def story_of(explanation: Explanation) -> list[Row]:
    """Return the rows of the story, of which the last is the violation."""
    entries = [entry for entry in explanation.timeline if entry.kind != "violation"]
    steps = [step for step in explanation.steps if not step.is_aside]
    if has_proven_cause(explanation):
        steps = [step for step in steps if not _is_echo(step, entries, explanation)]
    # A crash or a restart has one row, which is the timeline's with what the step adds.
    merged = {}
    for step in steps:
        same = [entry for entry in entries if _tells(entry, step) and entry.nodes == step.nodes]
        if len(same) == 1:
            merged[same[0]] = step
    steps = [step for step in steps if step not in merged.values()]

    faults = []
    outcomes = []
    for entry in entries:
        row = Row(entry.from_us, entry.to_us, MARKS.get(entry.kind, " "), entry.text)
        if entry in merged:
            mark = "*" if _is_departure(merged[entry], explanation) else row.mark
            row = row._replace(mark=mark, text=_with_effects(row.text, merged[entry], explanation))
        if entry.kind in MARKS and not _follows_step(entry, explanation.steps):
            faults.append(row)
        else:
            outcomes.append(row)
    operations = [_operation_row(op, explanation) for op in explanation.operations]
    step_rows = [_step_row(group, explanation) for group in _group_repeats(steps, explanation)]
    # The sort is stable, so at one time a fault precedes the steps, and those their outcomes.
    rows = sorted([*faults, *operations, *step_rows, *outcomes], key=lambda row: row.from_us)

    endings = (entry.text for entry in explanation.timeline if entry.kind == "violation")
    ending = next(endings, f"{explanation.check} is violated")
    return [*rows, Row(explanation.time_us, explanation.time_us, MARKS["violation"], ending)]


def _tells(entry: Entry, step: Step) -> bool:
    """Return whether an entry is of the crash or the restart that a step is."""
    is_same_time = entry.from_us == entry.to_us == step.time_us
    return is_same_time and (entry.kind, step.kind) in (("fault", "crash"), ("repair", "start"))


def _is_echo(step: Step, entries: Sequence[Entry], explanation: Explanation) -> bool:
    """Return whether the check names a step for an election that has an entry of its own."""
    elections = [(entry.from_us, entry.nodes) for entry in entries if entry.kind == "leader"]
    return (step.time_us, step.nodes) in elections and not _is_departure(step, explanation)


def _follows_step(entry: Entry, steps: Sequence[Step]) -> bool:
    """Return whether an entry is of a crash that comes after a step of the same time."""
    simultaneous = [step for step in steps if step.time_us == entry.from_us]
    crashes = [
        step for step in simultaneous if step.kind == "crash" and step.nodes[0] in entry.nodes
    ]
    others = [step for step in simultaneous if step.kind in STEPS and not step.is_aside]
    return bool(crashes and others) and others[0].event < crashes[0].event


def _operation_row(op: WitnessOperation, explanation: Explanation) -> Row:
    text = f"{op.client}: {shorten(op.request, _REQUEST_WIDTH)} → {op.result}"
    is_news = op.note and not is_repetition(op.note, explanation.happened)
    if is_news and not has_proven_cause(explanation):
        text += f" ({op.note})"
    return Row(op.start_us, op.start_us if op.end_us is None else op.end_us, " ", text)


def _group_repeats(steps: Sequence[Step], explanation: Explanation) -> Iterator[list[Step]]:
    """Group neighbouring steps that differ only in their node, or only in their sender."""
    group: list[Step] = []
    for step in steps:
        joined = [*group, step]
        is_alike = len({(_action(one, "", ""), one.label, _gist(one)) for one in joined}) == 1
        varies_once = 1 in (len({one.nodes for one in joined}), len({one.sender for one in joined}))
        has_departure = any(_is_departure(one, explanation) for one in joined)
        if group and (has_departure or not is_alike or not varies_once):
            yield group
            group = []
        group.append(step)
    if group:
        yield group


def _is_departure(step: Step, explanation: Explanation) -> bool:
    return explanation.departure is not None and explanation.departure.event == step.event


def _step_row(group: Sequence[Step], explanation: Explanation) -> Row:
    step = group[0]
    is_departure = _is_departure(step, explanation)
    _, flat = step.short_labels or (step.label, step.label)
    label = step.gist_label or flat
    senders = list(dict.fromkeys(one.sender or "" for one in group))
    nodes = list(dict.fromkeys(one.nodes[0] for one in group if one.nodes))
    text = _action(step, label, join_nodes(senders))
    is_on_wire = bool(step.action_parts) and not step.action_parts[0]  # as in "M from n1 is lost"
    if step.kind == "timer" and step.action_parts:
        text = f"{nodes[0]} fires {text}"
    elif step.kind in ("clock", "disk"):
        text = f"{nodes[0]}: {text}"
    elif nodes and not is_on_wire:
        text = f"{nodes[0]} {text}"
    if len(nodes) > 1:
        text += f" (also {join_nodes(nodes[1:])})"
    elif len(group) > len(senders):
        text += f" ({len(group)} times)"
    mark = "*" if is_departure else " "
    text = _with_effects(text, step, explanation)
    return Row(step.time_us, group[-1].time_us, mark if nodes else MARKS["fault"], text)


def _with_effects(action: str, step: Step, explanation: Explanation) -> str:
    """Add a step's gist to its action, and its line of code unless the cause has been found."""
    text = "; ".join([action, *_gist(step)])
    if step.location is None or has_proven_cause(explanation) or _is_departure(step, explanation):
        return text
    _, _, file = step.location.file.rpartition("/")
    return f"{text} [{file}:{step.location.line}]"


def _action(step: Step, label: str, senders: str) -> str:
    """Return a step's action with another label and other senders."""
    if not step.action_parts:
        return step.action
    before, between, after = step.action_parts
    return f"{before}{label}{between}{senders if between else ''}{after}"


def _gist(step: Step) -> tuple[str, ...]:
    """Return the effects that the story shows. An earlier release stored no choice of them."""
    if step.gist is not None:
        return step.gist
    return tuple(effect.flat for effect in step.short_effects) or step.effects
