"""Repeating the run that a trace's header describes, on whatever produced it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import replace
from pathlib import Path

from splitbrain._api.errors import ArgumentError
from splitbrain._api.extras import require_grpc_extra
from splitbrain.scenarios.loader import from_value, parse_scenario_plan
from splitbrain.scenarios.migrations import as_stored_by, stored_plan
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.runs.run_directory import read_result
from splitbrain.sim.programs.lifecycle import NOT_REPLAYABLE
from splitbrain.sim.programs.maelstrom.divergence import added_variables, without_variables
from splitbrain.sim.trace.read import Trace

Monitor = Callable[[str], AbstractContextManager[Callable[[int, int], None] | None]]
"""Takes a description of a run, and returns a context for it that yields a progress callback."""


def unmonitored(label: str) -> AbstractContextManager[None]:
    """Report no progress."""
    return nullcontext()


def rerun(trace: Trace, path: Path, monitor: Monitor = unmonitored) -> RunResult:
    """Repeat the run described by a trace's header. Raises ScenarioError if it is invalid."""
    header = trace.header
    if NOT_REPLAYABLE in header:
        reason = header[NOT_REPLAYABLE]
        raise ArgumentError(
            f"{path}: the run was in real time ({reason}), so it cannot be replayed"
        )
    if header.get("scenario") is None:
        raise ArgumentError(f"{path}: the trace holds no scenario, so it cannot be replayed")
    recorded = _recordings_folder(trace, path)
    raw = as_stored_by(header["scenario"], header.get("version"))
    scenario = replace(from_value(raw, path), metrics=())  # metrics are not part of the trace
    plan = parse_scenario_plan(stored_plan(header), scenario)
    with monitor(f"replay of {scenario.name} seed {header['seed']}") as report:
        if trace.header.get("on") == "explorer":
            from splitbrain.search.model_checking.replay import replay_from_header

            return replay_from_header(scenario, trace.header["explored"])
        if recorded is not None:
            from splitbrain.grpc_runner.replay import replay_run

            return replay_run(recorded, scenario, plan, progress=report)
        run = run_scenario(scenario, header["seed"], plan=plan, progress=report, raises=False)
        if run.error is not None and not _ended_like(run, trace, path):
            raise run.error
        return run


def rerun_in_recorded_environment(
    trace: Trace, path: Path, monitor: Monitor
) -> tuple[RunResult, list[str]]:
    """Repeat a run, and return it with the environment variables that had to be unset for it.

    Even a variable that a Maelstrom program ignores can change its run. The current environment is
    still tried first, because the program may need a new variable to start on this machine. If that
    run stops or differs, a second one omits the variables that the recorded run lacked.
    """
    added = added_variables(path.parent)
    first: RunResult | Exception
    try:
        first = rerun(trace, path, monitor)
    except Exception as error:
        first = error
    if added and (isinstance(first, Exception) or first.digest != trace.digest):
        with without_variables(added), suppress(Exception):  # the first outcome is reported
            if (second := rerun(trace, path, monitor)).digest == trace.digest:
                return second, added
    if isinstance(first, Exception):
        raise first
    return first, []


def _ended_like(run: RunResult, trace: Trace, path: Path) -> bool:
    """Return whether the exception that ended ``run`` also ended the recorded run."""
    if run.end_us < run.regular_end_us:  # only an exception cuts it short
        return run.end_us == trace.end_us
    return (read_result(path.parent) or {}).get("why") == run.verdict.why


def _recordings_folder(trace: Trace, path: Path) -> Path | None:
    """Return the folder of node recordings for a gRPC run, or None for a simulated run."""
    if trace.header.get("on") != "grpc":
        return None
    require_grpc_extra("replaying a run of real processes")
    from splitbrain.grpc_runner.runner import RECORDED

    folder = path.parent / RECORDED
    if not folder.is_dir():
        raise ArgumentError(
            f"{path}: replaying a run on real processes needs its recordings, but the folder "
            f"{folder} is missing. `run --on grpc` writes it in the run's folder; a run that "
            "`serve` saved has none, and opens with `splitbrain view` and `splitbrain explain`"
        )
    return folder
