"""Fuzzing campaigns: running one scenario with many seeds."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from click import unstyle

from splitbrain._api import single_run as running
from splitbrain._api.argument_validation import (
    Seeds,
    TimeLimit,
    Workers,
    output_folder,
    seconds,
    seed_list,
)
from splitbrain._api.campaign_steps import open_campaign, plan_for, pool_for, run_on_pool
from splitbrain._api.errors import ArgumentError, NoFailureError
from splitbrain._api.importable_names import interactive_code
from splitbrain._api.loading import dotted, load_with, without_class
from splitbrain._api.multi_run_results import BatchResult
from splitbrain.report.campaign_brief import findings
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.needed_options import needs_lines
from splitbrain.scenarios.checks.violation_kinds import current_kind
from splitbrain.scenarios.loader import ScenarioLike, lasting_name
from splitbrain.scenarios.migrations import scenario_text
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reruns.runtime_choice import choose_runtimes
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.runs.run_directory import SCENARIO
from splitbrain.scenarios.searches.table import fuzzed_name
from splitbrain.search.campaign.campaign import FAILING_VERDICTS, Campaign, Stop
from splitbrain.search.campaign.campaign_directory import Folder, claim_folder
from splitbrain.search.campaign.episode_seeds import scripts_of
from splitbrain.search.campaign.failure_files import scenario_of_seed
from splitbrain.search.campaign.fix_confidence import KnownFailure, known_failure
from splitbrain.search.campaign.seed_warnings import reissue
from splitbrain.search.sweeps.sweep_metrics import choose_metrics
from splitbrain.sim.campaign import pools
from splitbrain.views.plots.campaign_and_sweep_results import read_multi_run_folder


@dataclass(frozen=True, slots=True)
class Baseline:
    """A campaign's inputs and failure rates, against which a later bug fix is evaluated."""

    source: str | Path | Scenario
    overrides: Mapping[str, Any]
    failures: Mapping[str, KnownFailure]
    interactive: Mapping[str, object]
    """Classes and functions without a source file, which the code digest does not cover."""


@dataclass(frozen=True, repr=False, kw_only=True)
class CampaignResult(BatchResult):
    """The result of `campaign`. Pass it to `shrink`, `decided`, `fixed` or `plot`.

    ``print(result)`` and a notebook show the report of ``splitbrain fuzz``.

    It inherits ``verdict``, ``passed``, ``rows``, ``summary`` and ``complete`` from `BatchResult`.

    Attributes:
        scenario: The scenario that was run, with overrides applied.
    """

    scenario: Scenario = field(compare=False)
    _baseline: Baseline = field(compare=False)

    @property
    def failing_seeds(self) -> tuple[int, ...]:
        """The seeds that violated a check, raised an exception or hung, in ascending order."""
        return tuple(row["seed"] for row in self.rows if row["verdict"] in FAILING_VERDICTS)

    @property
    def inconclusive_seeds(self) -> tuple[int, ...]:
        """The seeds whose verdict is `Unknown`, in ascending order."""
        return tuple(row["seed"] for row in self.rows if row["verdict"] == "unknown")

    @property
    def failures(self) -> dict[str, tuple[int, ...]]:
        """The failing seeds by failure kind, such as ``"linearizable"``, most frequent first."""
        seeds: dict[str, dict[int, None]] = {}
        for row in self.rows:
            for failure in row["failures"]:
                seeds.setdefault(failure["kind"], {})[row["seed"]] = None
        kinds = sorted(seeds, key=lambda kind: -len(seeds[kind]))
        return {current_kind(kind): tuple(seeds[kind]) for kind in kinds}

    @property
    def auto_nemesis(self) -> Mapping[str, Any] | None:
        """What ``nemesis: auto`` chose, or None if the scenario does not use it.

        The keys include ``time_scale_us``, ``assumptions``, ``faults`` (the possible kinds) and
        ``pilot`` (what the trial runs measured to find the time scale).
        """
        return self.summary.get("auto_nemesis")

    @property
    def explanations(self) -> dict[str, Explanation]:
        """The explanation of each failure kind's first seed. Hangs and worker crashes have none."""
        return {
            one["kind"]: Explanation.from_json(one["explanation"])
            for one in self.summary["failures"]
            if "explanation" in one
        }

    def run(self, seed: int | None = None, *, out: str | Path | None = None) -> RunResult:
        """Run one seed again with the current code, and record its trace.

        Args:
            seed: The seed. Defaults to the first failing one.
            out: A folder for the trace, the result and the HTML viewer.

        Returns:
            The run. If the protocol raised an exception, that is in its ``error``.

        Raises:
            NoFailureError: If no seed is given and none failed.
        """
        seed = first_failing_seed(self) if seed is None else seed
        scenario = scenario_of_seed(self.scenario, seed, scripts_of(self.rows).get(seed))
        return running.run(scenario, seed, raises=False, out=out)

    def failing_runs(self) -> Iterator[RunResult]:
        """Return an iterator that runs each failing seed again, with a trace."""
        return map(self.run, self.failing_seeds)

    def __repr__(self) -> str:
        return "\n".join([super().__repr__(), *needs_lines(self.summary.get("failures", ()))])

    def __str__(self) -> str:
        """Return the report of ``splitbrain fuzz``, without colours and shell commands."""
        return unstyle("\n".join(self._report_lines()))

    def _report_lines(self) -> Iterator[str]:
        return findings(self.summary, self.scenario)


def campaign(
    wanted: str | Path | Mapping[str, Any] | Scenario | type,
    seeds: Seeds = 100,
    *,
    metrics: Sequence[str] = (),
    workers: Workers = 1,
    stop_after: int | None = None,
    time: TimeLimit | None = None,
    seed_time: TimeLimit = "10m",
    on: str | None = None,
    out: str | Path | None = None,
    resume: bool = False,
    **changes: Any,
) -> CampaignResult:
    """Fuzz a scenario: run it with many seeds and group the failures by kind.

    Each seed gives different latencies, losses and timeouts, and different faults if the scenario
    has a ``nemesis``. A run that raises an exception counts as a failure.

    Warnings from the runs are collected, and each is issued once when the campaign ends. To fill in
    `CampaignResult.explanations`, one seed of each kind of failure is run again with a trace.

    Args:
        wanted: The scenario, in any form that `load` accepts. A protocol's name or class
            stands for its fuzzing scenario, such as ``"fuzz-raft"`` or ``"fuzz-store"``. So do
            several kinds of node, as in ``{"client": Client, "server": Server}``.
        seeds: A count N for seeds 1 to N, or the seeds themselves.
        metrics: Metrics to plot, such as ``"qos.phi.t_d"``. Defaults to the main ones.
        workers: The number of processes, or ``"auto"`` for one per CPU. With more than one, a
            script needs an ``if __name__ == "__main__"`` guard.
        stop_after: Stop after this many failing seeds. If you will test a fix with `fixed`, use
            about five: with fewer, the failure rate is so uncertain that `fixed` needs many more
            seeds.
        time: Start no new seeds after this wall-clock time: seconds, or a string like ``"10m"``.
        seed_time: Count a seed as hung after this wall-clock time; 0 disables the limit.
        on: ``"dask"`` for a local Dask cluster, or ``"dask://HOST:PORT"`` for an existing one.
        out: A new folder for the results, which `fixed` can read in a later process.
        resume: Continue the campaign in ``out``, skipping the seeds that have already run.
        **changes: Scenario overrides, as for `load`.

    Returns:
        The verdict, the failing seeds and the statistics of the seeds that were run.

    Raises:
        ScenarioError: If the scenario is invalid.
        CampaignError: If ``out`` holds other results, or a metric does not exist.
        ArgumentError: If another argument is invalid.

    Example:
        >>> result = sb.campaign("mistake-never-trusts-again", seeds=100, stop_after=2)
        >>> result.passed, result.failing_seeds
        (False, (1, 2))
    """
    _validate_options(stop_after, out, resume)
    stop, seed_s = Stop(stop_after, seconds(time)), seconds(seed_time)
    if isinstance(wanted, str):
        wanted = fuzzed_name(wanted)
    wanted, overrides = without_class(wanted, dotted(changes))
    scenario, overrides = _load_with_runtimes(wanted, overrides, seed_s)
    source: str | Path | Scenario
    if isinstance(wanted, str | Path):
        source, name = lasting_name(wanted), str(wanted)
    else:
        source, overrides = scenario, {}
        name = scenario.name if out is None else str(Path(out, SCENARIO))
    plan = plan_for(scenario, (name,), overrides)
    with output_folder(out) as path, claim_folder(plan, path, resume=resume):
        folder, chosen = open_campaign(plan, path, seed_list(seeds), resume=resume)
        pool = pool_for(scenario, workers, on)
        if source is scenario:
            _store_scenario(scenario, folder, path)
        summary, complete = _run_and_explain(
            plan, chosen, folder, pool, stop=stop, seed_s=seed_s, resumable=out is not None
        )
        many = read_multi_run_folder(path)
        rates = {kind: known_failure(path, kind) for kind in folder.kinds}
    reissue(summary["warnings"])
    return CampaignResult(
        many,
        tuple(choose_metrics(many.rows, metrics)),
        summary,
        complete,
        None if out is None else path,
        scenario=scenario,
        _baseline=Baseline(source, overrides, rates, interactive_code(scenario.raw)),
    )


def _validate_options(stop_after: int | None, out: str | Path | None, resume: bool) -> None:
    if resume and out is None:
        raise ArgumentError("resume=True needs out, the folder of the campaign to continue")
    if stop_after is not None and stop_after < 1:
        raise ArgumentError(
            f"stop_after: expected at least 1, got {stop_after!r}; it is the number of "
            "failures after which the campaign stops"
        )


def _load_with_runtimes(
    wanted: ScenarioLike, overrides: Mapping[str, Any], seed_s: float | None
) -> tuple[Scenario, Mapping[str, Any]]:
    """Load a scenario, choosing which commands to trace. Add that choice to the overrides."""
    scenario = load_with(wanted, overrides)
    if runtimes := choose_runtimes(scenario, seed_s or 0):
        return load_with(scenario, runtimes), {**overrides, **runtimes}
    return scenario, overrides


def _store_scenario(scenario: Scenario, folder: Folder, path: Path) -> None:
    """Write a scenario that has no file, because the summary's commands and `fixed` need one."""
    with folder:
        (path / SCENARIO).write_text(scenario_text(scenario.raw), encoding="utf-8")


def _run_and_explain(
    plan: Campaign,
    seeds: Sequence[int],
    folder: Folder,
    pool: pools.Pool,
    *,
    stop: Stop,
    seed_s: float | None,
    resumable: bool,
) -> tuple[dict[str, Any], bool]:
    """Run the seeds and explain the failures. Return the summary, and whether all seeds ran."""
    try:
        complete = run_on_pool(
            plan,
            seeds,
            folder,
            pool,
            stop=stop,
            seed_s=seed_s,
            explains=True,
            resumable=resumable,
            announce=lambda line: print(line, file=sys.stderr),
        )
    finally:
        summary = folder.finish()  # an interrupted campaign also stores its summary
    folder.add_control(summary)
    folder.add_invariant_notes(summary)
    folder.add_explanations(summary, seed_s or 0)
    folder.add_needs(summary, seed_s or 0)
    return summary, complete


def first_failing_seed(result: CampaignResult, kind: str | None = None) -> int:
    """Return the lowest seed that failed (with ``kind``, if given), or raise NoFailureError."""
    if not result.failing_seeds:
        raise NoFailureError(f"the campaign found no failure: {result.verdict.why}")
    if kind is not None and kind not in result.failures:
        raise NoFailureError(f"no failure of kind {kind!r}; found: {', '.join(result.failures)}")
    return (result.failing_seeds if kind is None else result.failures[kind])[0]
