"""Repeats the run of an asyncio program, to confirm its failure and see what the trace omits."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from splitbrain._runtime.error_attribution import RunHung, SourceLine
from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.runner import repeat_run
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.lifecycle import AppUsage, CannotRun
from splitbrain.sim.programs.output import Output

if TYPE_CHECKING:
    from splitbrain.sim.programs.host.inspection.app_snapshots import AppSnapshots
    from splitbrain.sim.programs.host.inspection.thread_reports import ThreadReports


# Repetitions are cached in `run.known`, mostly with the function that reads an entry as its key:
#   record_app_snapshots    the values of ``node.app``
#   rerun_program           the line that acted in each step; {} if no steps were asked for
#   thread_reports          what was recorded about threads
#   (ActingLines, *steps)   a cluster that has already recorded the lines of these steps
# Under the first two keys, None means that the repetition differed from the run.

NamesIn = Callable[[type], Collection[str]]
"""Returns the names that the failed invariants use, given the class of an object."""


def has_app(run: RunResult) -> bool:
    """Return whether some program has assigned ``node.app``."""
    return run.on == "simulator" and bool(run.cluster.get_or_create_shared_state(AppUsage).assigned)


def inspect_programs(names_in: NamesIn | None, steps: Collection[int], cluster: Cluster) -> None:
    """Prepare a run to record the lines of ``steps``, and with ``names_in`` also ``node.app``."""
    from splitbrain.sim.programs.host.inspection.acting_lines import ActingLines
    from splitbrain.sim.programs.host.inspection.app_snapshots import AppSnapshots

    acting = cluster.get_or_create_shared_state(ActingLines)
    acting.wanted = steps
    if names_in is not None:
        snapshots = cluster.get_or_create_shared_state(AppSnapshots)
        acting.snapshots = AppSnapshots(cluster)  # the classes that it meets must not be reported
        acting.snapshots.names_in = snapshots.names_in = names_in
        snapshots.recording = True


def reuse_inspection(run: RunResult) -> None:
    """Cache what `inspect_programs` recorded. Call this only if recording left the run the same."""
    from splitbrain.sim.programs.host.inspection.acting_lines import ActingLines
    from splitbrain.sim.programs.host.inspection.app_snapshots import AppSnapshots

    if has_app(run):
        run.known[record_app_snapshots] = run.cluster.get_or_create_shared_state(AppSnapshots)
    steps = run.cluster.get_or_create_shared_state(ActingLines).wanted
    run.known[ActingLines, *steps] = run.cluster


def rerun_with_trace(run: RunResult, names_in: NamesIn) -> RunResult | None:
    """Repeat an untraced run with a trace and ``node.app``; return None if it differs.

    An identical repetition is cached, so that `rerun_program` need not confirm the run again.
    """
    prepare = partial(inspect_programs, names_in if has_app(run) else None, ())
    again = _repeat(run, prepare, trace=True)
    if again is not None and _outcome(again) == _outcome(run):
        run.known[rerun_program] = {}
        reuse_inspection(again)
        return again
    # The recording itself may have changed the run. But a retry must not let a nondeterministic
    # program look repeatable, so two repetitions must now match: this one and `rerun_program`'s.
    if _rerun(run, lambda cluster: None) is None:
        run.known[record_app_snapshots] = None
    return None


def record_app_snapshots(run: RunResult, names_in: NamesIn) -> AppSnapshots | None:
    """Repeat a run, once, and return the values of ``node.app``; None if unused or it differs."""
    if not has_app(run):
        return None
    from splitbrain.sim.programs.host.inspection.app_snapshots import AppSnapshots

    if record_app_snapshots not in run.known:
        again = _rerun(run, partial(inspect_programs, names_in, ()))
        run.known[record_app_snapshots] = again and again.get_or_create_shared_state(AppSnapshots)
        if again:
            run.known.setdefault(rerun_program, {})
    recorded: AppSnapshots | None = run.known[record_app_snapshots]
    return recorded


def rerun_program(run: RunResult, steps: Collection[int] = ()) -> dict[int, SourceLine] | None:
    """Repeat a run and return the line that acted in each of ``steps``, or None if it differs.

    Without ``steps``, an earlier identical repetition is reused. One that differed is not, because
    the tracing itself may have disturbed the program.
    """
    from splitbrain.sim.programs.host.inspection.acting_lines import ActingLines

    def prepare(cluster: Cluster) -> None:
        acting = cluster.get_or_create_shared_state(ActingLines)
        acting.wanted = steps
        acting.snapshots = run.known.get(record_app_snapshots)

    if run.known.get(record_app_snapshots, True) is None:  # it differed even without tracing
        return None
    if steps or run.known.get(rerun_program) is None:
        again = run.known.get((ActingLines, *steps)) or _rerun(run, prepare)
        run.known[rerun_program] = again and again.get_or_create_shared_state(ActingLines).found
        if steps and again:
            run.known[thread_reports] = again.get_or_create_shared_state(ActingLines).threads
    lines: dict[int, SourceLine] | None = run.known[rerun_program]
    return lines


def thread_reports(run: RunResult) -> ThreadReports | None:
    """Return what `rerun_program` has recorded about threads, if it was given steps."""
    reports: ThreadReports | None = run.known.get(thread_reports)
    return reports


def _rerun(run: RunResult, prepare: Callable[[Cluster], None]) -> Cluster | None:
    """Repeat a run, and return the new cluster only if the repetition was identical."""
    again = _repeat(run, prepare, trace=run.digest is not None)
    return again.cluster if again is not None and fingerprint(again) == fingerprint(run) else None


def _repeat(run: RunResult, prepare: Callable[[Cluster], None], *, trace: bool) -> RunResult | None:
    """Repeat a run silently. Return None if it hung, or if the repetition is refused."""
    if isinstance(run.error, RunHung):
        return None
    with (
        warnings.catch_warnings(action="ignore"),
        suppress(CannotRun),
        slow_run_notice.rerunning(),
    ):
        return repeat_run(run, trace=trace, prepare=prepare)
    return None


def fingerprint(run: RunResult) -> object:
    """Return a value that is equal for identical runs, if both have a trace or neither has."""
    # The digest does not cover a step that raised.
    output = [seen for _, _, seen, _ in run.observations if isinstance(seen, Output)]
    return run.digest, output, _outcome(run)


def _outcome(run: RunResult) -> object:
    violations = [(kind, failure.counterexample.time_us) for kind, failure in failures(run)]
    operations = [(record.invoked_us, record.completed_us) for record in run.history]
    return run.cluster.delivered_count, violations, operations
