"""Compares how far a subclass spreads its rumors, where they are allowed to die out.

With a small ``k``, a correct rumor may miss some nodes, so a search does not demand delivery. A
subclass that passes nothing on would then hold. It is violated if, in every seed of a control, it
reaches under half as many nodes as the bundled class does in its worst one.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from splitbrain.scenarios.checks.inputs.checker_inputs import rumor_arrivals
from splitbrain.scenarios.checks.unknown_bounds import calm_from_us
from splitbrain.scenarios.model import CheckSpec, Scenario
from splitbrain.scenarios.runs.fitting_record import fitting_of
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.scenarios.verdict.conclusion import check_with
from splitbrain.scenarios.verdict.control import (
    completed,
    repeat,
    run_control,
    seeds_from,
    without_control,
)
from splitbrain.scenarios.verdict.experiment import Outcome, is_violated
from splitbrain.scenarios.verdict.simulator import Simulator, without_checks
from splitbrain.scenarios.verdict.unmet_guarantees import SEEDS, with_only

_CHECK = "delivered-to-all"


def is_short(run: RunResult) -> bool:
    """Return whether a run's rumors have reached so few nodes that twice as many are possible."""
    scenario = run.scenario
    fitting = fitting_of(scenario)
    if fitting is None or "k" not in fitting.defaults or not scenario.has_changed_class:
        return False
    if any(spec.id == _CHECK for spec in scenario.checks):
        return False
    arrivals = rumor_arrivals(run)
    return 2 * _reach(run) < len(arrivals) * (len(scenario.nodes) - 1)


def _reach(run: RunResult) -> int:
    """Count the nodes that have learned a rumor after its source, for all rumors together."""
    return sum(len(arrivals) - 1 for arrivals in rumor_arrivals(run).values())


def examine(run: RunResult, simulator: Simulator) -> Outcome:
    """Replace the run by one that demands delivery, if the bundled class reaches far more."""
    same = replace(without_checks(run.scenario), faults=run.initial_plan, nemesis=None)
    seeds = seeds_from(run.seed, SEEDS)
    own = [_reach(run)]
    bundled = []

    def reaches_far(scenario: Scenario, seed: int) -> bool:
        bundled.append(_reach(completed(simulator.run_variant(scenario, seed))))
        return bundled[-1] > 2 * own[0]

    def falls_short(scenario: Scenario, seed: int) -> bool:
        own.append(_reach(simulator.run_variant(scenario, seed)))
        return 2 * own[-1] < min(bundled)

    control = run_control(same, reaches_far, seeds)
    if control.answer == "cannot-run":
        run.checks = [*run.checks, (_CHECK, without_control("the rumors reached few nodes"))]
    if control.answer != "passes" or repeat(same, falls_short, seeds[1:]).answer != "passes":
        return Outcome("the bundled class does not reliably reach twice as many nodes")

    bound_us = max(1, (run.regular_end_us - calm_from_us(run, _CHECK)) * 3 // 4)
    demanding = with_only(run, CheckSpec(_CHECK), bound_us, run.scenario.duration_us)
    check = partial(check_with, ())
    result = simulator.run_variant(demanding, run.seed, check=check, is_shown=True)
    text = (
        f"with this k a rumor may die out, but in {SEEDS} seeds this class passes rumors on at "
        f"most {max(own)} times, and the bundled class at least {min(bundled)} times"
    )
    return Outcome(text, replacement=result if is_violated(result) else None)
