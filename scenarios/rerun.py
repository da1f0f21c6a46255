"""Repeats the run of an asyncio program, to confirm its failure and find the lines that acted."""

from __future__ import annotations

import warnings
from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace

from splitbrain._runtime.error_attribution import RunHung, SourceLine
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.output import Output


def rerun_program(run: RunResult, steps: Collection[int] = ()) -> dict[int, SourceLine] | None:
    """Repeat a run and return the line that acted in each of ``steps``, or None if it differs.

    Without ``steps``, an earlier identical repetition is reused. One that differed is not, because
    the tracing itself may have disturbed the program.
    """
    if steps or run.known.get(rerun_program) is None:
        run.known[rerun_program] = _rerun(run, steps)
    lines: dict[int, SourceLine] | None = run.known[rerun_program]
    return lines


def _rerun(run: RunResult, steps: Collection[int]) -> dict[int, SourceLine] | None:
    from splitbrain.sim.programs.aio.acting_lines import ActingLines

    def prepare(cluster: Cluster) -> None:
        cluster.get_or_create_shared_state(ActingLines).wanted = steps

    if isinstance(run.error, RunHung):
        return None
    bare, trace = replace(run.scenario, metrics=()), run.digest is not None
    with warnings.catch_warnings(action="ignore"), suppress(CannotRun):
        again = run_scenario(bare, run.seed, trace=trace, prepare=prepare, raises=False)
        if _fingerprint(again) == _fingerprint(run):
            return again.cluster.get_or_create_shared_state(ActingLines).found
    return None


def _fingerprint(run: RunResult) -> object:
    violations = [(kind, found.counterexample.time_us) for kind, found in failures(run)]
    # The digest does not cover a step that raised.
    output = [seen for _, _, seen, _ in run.observations if isinstance(seen, Output)]
    return run.digest, run.cluster.delivered_count, violations, output
