"""Explains an exception: the step that raised, the frames that matter and the last output."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

from msgspec import UNSET
from msgspec.structs import replace

from splitbrain._runtime.error_attribution import RunError, RunHung
from splitbrain.report.explanation.locations import error_frames, raising_line
from splitbrain.report.explanation.model import Effect, Explanation
from splitbrain.report.sanitize import one_line
from splitbrain.report.trace_index import LazyEvents
from splitbrain.sim.cluster.recorder import encode_json
from splitbrain.sim.programs.lifecycle import CommandExit
from splitbrain.sim.programs.output import Output, reports_error, strip_ansi_colours
from splitbrain.sim.programs.program import ProgramError

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_MAX_OUTPUT = 5


def events_with_failed_step(run: RunResult) -> LazyEvents:
    """Return a run's events, followed by the step that raised, which its trace omits."""
    recorder = run.cluster.recorder
    if recorder is None or not (step := recorder.failed_step) or step.id < recorder.next_id:
        return LazyEvents(recorder)
    bare = replace(step, delta=UNSET, effects=[])  # they may be the invalid values that raised
    return LazyEvents(chain(recorder.lines(), [encode_json(bare)]))


def with_exception(explanation: Explanation, run: RunResult) -> Explanation:
    """Add what is known about the exception that ended ``run``, if one did."""
    if (error := run.error) is None:
        return explanation
    steps, recorder = [*explanation.steps], run.cluster.recorder
    if steps and recorder and recorder.failed_step and recorder.failed_step.id == steps[-1].event:
        if isinstance(error, ProgramError | RunHung):
            effect = "hangs" if isinstance(error, RunHung) else f"fails ({error.kind})"
        elif isinstance(error.__cause__, CommandExit):
            effect = "exits"
        else:
            effect = f"raises {type(error.__cause__ or error).__name__}"
        location = raising_line(run) or steps[-1].location
        failed = replace(steps[-1], location=location, witness=True)
        steps[-1] = replace(
            failed, effects=(effect,), short_effects=(Effect("outcome", (effect,)),)
        )
    output = _last_output(run, error)
    lines = (one_line(f"{error.node} {strip_ansi_colours(line)}") for line in output)
    quoted = "\n  ".join(["Last output:", *lines])
    notes = (*explanation.notes, quoted) if output else explanation.notes
    if isinstance(error, ProgramError):
        explanation = replace(
            explanation, property="every node keeps running and follows the protocol"
        )
    return replace(explanation, steps=tuple(steps), frames=error_frames(run), notes=notes)


def _last_output(run: RunResult, error: RunError) -> list[str]:
    """Return the failed node's last lines, after its last error if none of them reports one."""
    restarts = (
        t for t, node, kind in run.cluster.lifecycle if (node, kind) == (error.node, "recover")
    )
    since_us = max(restarts, default=0)
    own = [
        (time_us, seen)
        for time_us, node, seen, _ in run.observations
        if isinstance(seen, Output) and node == error.node
    ]
    lines = [*getattr(error, "output", ())]
    lines = lines or [f"{seen.stream}: {seen.text}" for _, seen in own[-_MAX_OUTPUT:]]
    errors = [
        seen.text for time_us, seen in own if time_us >= since_us and reports_error(seen.text)
    ]
    return [errors[-1], "…", *lines] if errors and not any(map(reports_error, lines)) else lines
