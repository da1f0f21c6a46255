"""Runs all the seeds that a scenario lists, and picks the run that has their verdict."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from splitbrain.scenarios.checks.contracts import DETECTOR
from splitbrain.scenarios.checks.measurement.metrics import (
    DetectorRecords,
    further_seeds,
    records_to_pool,
)
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.evidence import Evidence


def run_listed_seeds(
    scenario: Scenario,
    execute: Callable[..., RunResult],
    execute_untraced: Callable[..., RunResult],
) -> RunResult:
    """Return the first run that fails, or else the first that is inconclusive, or else the first.

    As in a campaign, a few runs in which generated faults left nothing to check do not count,
    and the run is inconclusive if no seed has reached one of the coverage conditions.
    Only the run that is returned needs a trace and metrics, so only it comes from ``execute``.

    Args:
        scenario: The scenario.
        execute: Runs a seed. It also takes the keyword ``pooled`` of `run_scenario`.
        execute_untraced: Runs a scenario with a seed. It also takes the keyword ``prepare``.
    """
    first_seed = scenario.seeds[0]
    if len(scenario.seeds) == 1:
        return execute(first_seed)
    from splitbrain.scenarios.process.detectors import mute_level_samples
    from splitbrain.search.campaign.tally import CONDITIONS_REACHED, Tally, evidence_fields

    # A metric over seeds would simulate them all a second time. So the run that has the metric
    # comes last, and gets the records of those that have been checked.
    pools = bool(further_seeds(scenario, first_seed))
    pooled: dict[int, DetectorRecords] = {}
    traced = {} if pools else {first_seed: execute(first_seed)}
    tally, passing = Tally(), None
    bare = replace(scenario, metrics=())
    prepare = None if _may_read_levels(scenario) else mute_level_samples
    for seed in scenario.seeds:
        run = traced[seed] if seed in traced else execute_untraced(bare, seed, prepare=prepare)
        if failures(run):
            again = run if seed in traced else execute(seed, pooled=pooled)
            return again if failures(again) else run  # a failure counts even if it does not repeat
        if pools and _is_as_without_checks(run):
            pooled[seed] = records_to_pool(run)
        tally.add({"seed": seed, **evidence_fields(run)})
        if passing is None and run.passed:
            passing = seed
    deciding = tally.inconclusive_seed
    if deciding is None:
        deciding = first_seed if passing is None else passing
    run = traced[deciding] if deciding in traced else execute(deciding, pooled=pooled)
    if run.passed and tally.coverage_gap:
        unreached = Evidence().undecided(CONDITIONS_REACHED, tally.coverage_gap)
        run.checks = [*run.checks, ("sometimes", unreached)]
    return run


def _may_read_levels(scenario: Scenario) -> bool:
    """Return whether a verdict can depend on suspicion levels, which no detector's check reads."""
    if scenario.draw is not None or scenario.sometimes or scenario.simpy:
        return True
    return any(CHECKS[check.id].contract is not DETECTOR for check in scenario.checks)


def _is_as_without_checks(run: RunResult) -> bool:
    """Return whether a run has the same events as it would have without its checks.

    A check can end a run early, extend it by a calm, or replace it with a variant.
    """
    return run.on == "simulator" and run.original is None and run.end_us == run.scenario.duration_us
