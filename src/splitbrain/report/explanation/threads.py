"""Adds the stacks of a program's threads, and its possible data races, to an explanation."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.report.explanation.model import Explanation
from splitbrain.report.number_format import format_timestamp
from splitbrain.report.table import columns
from splitbrain.scenarios.rerun import thread_reports

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.programs.host.inspection.thread_reports import ThreadReports, ThreadStack

_MAX_NODES, _MAX_THREADS, _MAX_FRAMES, _MAX_RACES = 3, 12, 4, 3


def with_threads(explanation: Explanation, run: RunResult) -> Explanation:
    """Add what the rerun that located the steps has recorded about threads."""
    if (reports := thread_reports(run)) is None:
        return explanation
    notes = *_races(reports, explanation.time_us), *_stacks(reports, idle=False)
    idle = tuple(_stacks(reports, idle=True))
    return replace(explanation, notes=(*explanation.notes, *notes), idle_threads=idle)


def _races(reports: ThreadReports, until_us: int) -> Iterator[str]:
    latest = {one.line: one for one in reports.overtakings if one.time_us <= until_us}
    rows = [
        [
            format_timestamp(one.time_us),
            one.node,
            f"{one.line.file}:{one.line.line}",
            f"{one.overtaker} overtook {one.preempted}",
        ]
        for one in sorted(latest.values())[-_MAX_RACES:]
    ]
    if rows:
        title = "Possible races, where a thread was preempted before a line that another then ran:"
        yield "\n".join([title, *columns(rows, (0,))])


def _stacks(reports: ThreadReports, idle: bool) -> Iterator[str]:
    nodes = []
    for node, (step, stacks) in reports.stacks.items():
        if found := [one for one in stacks if one.is_idle == idle]:
            nodes.append((step, node, found))
    title = "Idle threads" if idle else "Threads"
    for step, node, found in sorted(nodes)[-_MAX_NODES:]:
        shown = sorted(found, key=lambda one: not one.lines)[:_MAX_THREADS]
        lines = [f"{title} of {node} after step #{step}:", *columns(list(map(_row, shown)), ())]
        if omitted := len(found) - len(shown):
            lines.append(f"  and {omitted} other stacks")
        yield "\n".join(lines)


def _row(stack: ThreadStack) -> list[str]:
    name = f"{stack.name} and {stack.others} more" if stack.others else stack.name
    frames = [f"{one.file}:{one.line} {one.function}" for one in stack.lines]
    if len(frames) > _MAX_FRAMES:
        frames[1 : 1 - _MAX_FRAMES] = ["…"]
    return [name, stack.waits_for, " > ".join(frames) or "in a library"]
