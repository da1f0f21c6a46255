"""Adds the stacks of a program's threads, and its possible data races, to an explanation."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.report.explanation.model import Explanation, with_diagnoses
from splitbrain.report.number_format import format_timestamp
from splitbrain.report.table import columns
from splitbrain.scenarios.reruns.program_reruns import thread_reports

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.programs.host.inspection.thread_reports import ThreadReports, ThreadStack

_MAX_NODES = 3
_MAX_THREADS = 12
_MAX_FRAMES = 4
_MAX_RACES = 3


def with_threads(explanation: Explanation, run: RunResult) -> Explanation:
    """Add what the rerun that located the steps has recorded about threads."""
    reports = thread_reports(run)
    if reports is None:
        return explanation
    races = _races(reports, explanation.time_us)
    explanation = with_diagnoses(explanation, *races, *_stacks(reports, idle=False))
    idle_threads = tuple(_stacks(reports, idle=True))
    return replace(explanation, idle_threads=idle_threads)


def _races(reports: ThreadReports, until_us: int) -> Iterator[str]:
    last_by_line = {race.line: race for race in reports.overtakings if race.time_us <= until_us}
    rows = [
        [
            format_timestamp(race.time_us),
            race.node,
            f"{race.line.file}:{race.line.line}",
            f"{race.overtaker} overtook {race.preempted}",
        ]
        for race in sorted(last_by_line.values())[-_MAX_RACES:]
    ]
    if rows:
        title = "Possible races, where a thread was preempted before a line that another then ran:"
        yield "\n".join([title, *columns(rows, right=(0,))])


def _stacks(reports: ThreadReports, idle: bool) -> Iterator[str]:
    """Yield a table of idle or of other threads, for each of the nodes that ran last."""
    snapshots = []
    for node, (step_id, all_stacks) in reports.stacks.items():
        if stacks := [stack for stack in all_stacks if stack.is_idle == idle]:
            snapshots.append((step_id, node, stacks))
    title = "Idle threads" if idle else "Threads"
    for step_id, node, stacks in sorted(snapshots)[-_MAX_NODES:]:
        in_users_code_first = sorted(stacks, key=lambda stack: not stack.lines)
        rows = [_row(stack) for stack in in_users_code_first[:_MAX_THREADS]]
        lines = [f"{title} of {node} after step #{step_id}:", *columns(rows)]
        if omitted := len(stacks) - len(rows):
            lines.append(f"  and {omitted} other stacks")
        yield "\n".join(lines)


def _row(stack: ThreadStack) -> list[str]:
    name = f"{stack.name} and {stack.others} more" if stack.others else stack.name
    frames = [f"{frame.file}:{frame.line} {frame.function}" for frame in stack.lines]
    if len(frames) > _MAX_FRAMES:  # keep the outermost, and the innermost ones
        frames = [frames[0], "…", *frames[-(_MAX_FRAMES - 1) :]]
    return [name, stack.waits_for, " > ".join(frames) or "in a library"]
