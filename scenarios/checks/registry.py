"""Look up the checks that a scenario lists, install their monitors and evaluate them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from splitbrain.scenarios.checks import recovers
from splitbrain.scenarios.checks.bandwidth import BANDWIDTH, BandwidthMeter
from splitbrain.scenarios.checks.bundled import BUNDLED_CHECKS
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.checker_inputs import is_bundled
from splitbrain.scenarios.checks.command_inputs import lacks_watch_keys
from splitbrain.scenarios.checks.contracts import evaluate_under
from splitbrain.scenarios.checks.deadline_advice import (
    with_deadline_advice,
    withdraw_if_bound_is_untested,
)
from splitbrain.scenarios.checks.deadlines import evaluate_by_either_deadline
from splitbrain.scenarios.checks.definition import Check, Parameters, display_name, monitor_key
from splitbrain.scenarios.checks.failed_operations import with_failures
from splitbrain.scenarios.checks.failovers import COMMIT_MONITOR, CommitMonitor
from splitbrain.scenarios.checks.leadership import ROLE_MONITOR, RoleMonitor
from splitbrain.scenarios.checks.rumor_traffic import RUMOR_TRAFFIC, RumorTraffic
from splitbrain.scenarios.checks.search_budget import DEFERRAL, Deferral
from splitbrain.scenarios.checks.standings import STANDING_MONITOR, StandingMonitor
from splitbrain.scenarios.checks.user_functions import RunFunction
from splitbrain.scenarios.process.plugins import Registry
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable import SearchDeferred
from splitbrain.sim.check.result import Obligation, Result, Violated
from splitbrain.sim.programs.lifecycle import ADMIN_FAILED, AppUsage, LinkUsage

if TYPE_CHECKING:
    from splitbrain.scenarios.model import CheckSpec, Scenario
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster


def _load_check(name: str, path: str) -> Check:
    function = RunFunction(name, path)
    return Check(name, function.text, function.defaults, function.check)


CHECKS: Registry[Check] = Registry("checks", "a check", _load_check, BUNDLED_CHECKS)
_WATCH_KEYS_WITHOUT_CONTRACT = {
    "eventual-leader": ("role",),
    "one-leader-per-term": ("role", "term"),
    "raft-logs": ("role", "term", "log"),
}


def watch_keys_of(check: Check) -> tuple[str, ...]:
    """Return the keys of ``watch`` through which a command can give a check its input."""
    of_contract = () if check.contract is None else check.contract.watched
    return _WATCH_KEYS_WITHOUT_CONTRACT.get(check.id, of_contract)


def attach(cluster: Cluster, scenario: Scenario) -> dict[str, Any]:
    """Install the runtime monitors of the scenario's checks and return them by check name."""
    monitors: dict[str, Any] = {}
    is_measured = "elections" in scenario.metrics
    # The timeline of a traced run and the measures name leaders too. Campaigns are spared the cost.
    is_described = cluster.recorder is not None or scenario.takes_measures
    has_outages = "operations" in scenario.metrics  # an election is one of their causes
    if (is_measured or is_described or has_outages) and not is_bundled(scenario):
        monitors[ROLE_MONITOR] = RoleMonitor(cluster, optional=not is_measured)
    if cluster.recorder is not None and not is_bundled(scenario):
        monitors[STANDING_MONITOR] = StandingMonitor(cluster)
    if "gossip" in scenario.metrics:
        monitors[RUMOR_TRAFFIC] = RumorTraffic(cluster)
    if BANDWIDTH in scenario.metrics:
        monitors[BANDWIDTH] = BandwidthMeter(cluster)
    for spec in scenario.checks:
        if lacks_watch_keys(scenario, watch_keys_of(CHECKS[spec.id])):
            cluster.get_or_create_shared_state(AppUsage).needs_suggestions = True
        if (install := CHECKS[spec.id].attach) is not None:
            monitor = install(cluster, _parameters(spec))
            monitors[monitor_key(spec.id, spec.parameters)] = monitor
            monitors.setdefault(display_name(spec.id, spec.parameters), monitor)  # for reports
    if is_described:
        monitors[COMMIT_MONITOR] = CommitMonitor(cluster)
    return monitors


def _parameters(spec: CheckSpec) -> Parameters:
    """Return a check's parameters from the scenario, with defaults filled in."""
    return {**CHECKS[spec.id].parameters, **spec.parameters}


_STARTUP = Obligation("never-ready", "runs")
_UNREADABLE = Obligation("unreadable-state", "runs")
_ISOLATED = Obligation("isolated-nodes", "runs")


def check_under_contract(
    run: RunResult, check: str, evaluate: Callable[[], Result | dict[str, Result]]
) -> Result | dict[str, Result]:
    """Evaluate a check, under its contract if it has one."""
    contract = CHECKS[check].contract
    return evaluate() if contract is None else evaluate_under(contract, run, check, evaluate)


def _why_untested(run: RunResult) -> tuple[Obligation, str] | None:
    """Return the rule and the reason for which no check of this run can have a verdict, if any."""
    if not run.cluster.startup.is_complete:  # nothing was tested, and no deadline has begun
        return _STARTUP, "start-up did not finish"
    if ADMIN_FAILED in run.cluster.inconclusive:  # a violation may be a consequence of that
        return Obligation(ADMIN_FAILED, "runs"), "an administrative command failed"
    return None


def _why_unreadable(run: RunResult) -> str:
    """Return why a probe or ``watch`` may have missed some state of the run's commands, or ""."""
    readers = run.cluster.get_or_create_shared_state(AppUsage).readers
    reasons = [report() for report in readers]  # call them all: one may also mark the run
    return next(filter(None, reasons), "")


def _withdraw_if_unread(check: Check, result: Result, why: str) -> Result:
    """Make a result on the nodes' state unknown, because some of that state was not read.

    A violation stands if it rests on what was seen, as two leaders do, and not on an absence.
    """
    if not why or (check.attach is None and check.contract is None):
        return result
    # A user's predicate reports its own errors, and may not depend on the state that was missed.
    is_custom = "that" in check.parameters
    if is_custom and result.verdict != "ok":
        return result
    if isinstance(result, Violated) and not (result.obligation and result.obligation.liveness):
        return result
    return Evidence().undecided(_UNREADABLE, why)


def _withdraw_if_ambiguous(run: RunResult, check: Check, result: Result) -> Result:
    """Make a violation unknown if ``watch`` has read one of several servers on a node."""
    why = run.cluster.get_or_create_shared_state(AppUsage).why_ambiguous
    if why and isinstance(result, Violated) and watch_keys_of(check):
        return Evidence().undecided(_UNREADABLE, why)
    return result


def _withdraw_if_isolated(run: RunResult, result: Result) -> Result:
    """Make a violation of liveness unknown if wrong addresses kept the nodes from talking."""
    is_liveness = isinstance(result, Violated) and result.obligation and result.obligation.liveness
    if is_liveness and (why := run.cluster.get_or_create_shared_state(LinkUsage).why_isolated()):
        return Evidence().undecided(_ISOLATED, why)
    return result


def _evaluate(spec: CheckSpec, run: RunResult) -> list[tuple[str, Result]]:
    """Evaluate one check. It has several results if it is about several detectors or rumors."""
    evaluate = partial(CHECKS[spec.id].evaluate, run, _parameters(spec))
    with run.cluster.wrap_timeout_and_exit_errors():
        try:
            outcome = check_under_contract(run, spec.id, evaluate)
        except SearchDeferred:
            if DEFERRAL not in spec.parameters:
                raise
            outcome = spec.parameters[DEFERRAL].record()
    if isinstance(outcome, dict):
        return [(str(CheckName(spec.id, about)), result) for about, result in outcome.items()]
    return [(display_name(spec.id, spec.parameters), outcome)]


def evaluate_checks(run: RunResult) -> list[tuple[str, Result]]:
    """Evaluate the scenario's checks in order and return (name, result) pairs."""
    results: list[tuple[str, Result]] = []
    bounds_us: list[int] = []  # for each result
    unread = "" if _why_untested(run) else _why_unreadable(run)
    for spec in run.scenario.checks:
        check = CHECKS[spec.id]
        if untested := _why_untested(run):
            undecided = Evidence().undecided(*untested)
            results.append((display_name(spec.id, spec.parameters), undecided))
            bounds_us.append(0)
            continue
        named = evaluate_by_either_deadline(run, partial(_evaluate, spec))
        named = [(name, withdraw_if_bound_is_untested(run, spec, result)) for name, result in named]
        named = [(name, _withdraw_if_ambiguous(run, check, result)) for name, result in named]
        results += [(name, _withdraw_if_unread(check, result, unread)) for name, result in named]
        bounds_us += [_parameters(spec).get("bound_us") or 0] * len(named)
    # Unless the scenario lists `recovers`, that check seldom has a result.
    implicit = None if _why_untested(run) else recovers.implicit_result(run)
    run.stall = "" if implicit is None or implicit.verdict == "ok" else implicit.why
    run.known.clear()  # drop the cache: the run may continue and be checked again
    results = [(name, _withdraw_if_isolated(run, result)) for name, result in results]
    results = [(name, with_failures(result, run.history)) for name, result in results]
    results = with_deadline_advice(run, results, bounds_us)
    if implicit is None or any(result.verdict == "violated" for _, result in results):
        return results
    return [*results, (recovers.NAME, implicit)]


def with_deferral(scenario: Scenario, deferral: Deferral) -> Scenario:
    """Return a concrete scenario whose bundled checks abandon long searches."""
    checks = (
        replace(spec, parameters={**spec.parameters, DEFERRAL: deferral})
        if spec.id in BUNDLED_CHECKS
        else spec
        for spec in scenario.checks
    )
    return replace(scenario, checks=tuple(checks))
