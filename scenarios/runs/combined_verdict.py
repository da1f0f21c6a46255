"""Combines the results of a run's checks, and what the run failed to test, into one verdict."""

from __future__ import annotations

from splitbrain._runtime.remarks import Kind, Remark, of_kind
from splitbrain._runtime.text import join_first
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.failed_admin_operations import RejectionCount, optional_operations
from splitbrain.scenarios.runs.idle_faults import (
    excused_faults,
    idle_fault_problem,
    impossible_move,
)
from splitbrain.sim.check.evidence import CHECKS_HOLD, Evidence, combine_results
from splitbrain.sim.check.result import Obligation, Result, Unknown
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.faults.inject import Usage

FAULTS_TAKE_EFFECT = Obligation("faults-take-effect", "listed faults")
SERVICE_RESUMES = Obligation("service-resumes", "operations after the faults")
OPERATIONS_SUCCEED = Obligation("operations-succeed", "types of administrative operation")


def combine_verdict(
    scenario: Scenario,
    cluster: Cluster,
    results: list[Result],
    idle: list[Usage],
    refused: list[RejectionCount],
) -> Result:
    """Compute ``RunResult.verdict``. ``idle`` are the faults that had to act, and did not."""
    checks = combine_results(results)
    evidence = Evidence()
    # These come first, because they may also be why a check is inconclusive.
    for rule, reason in cluster.inconclusive.items():
        evidence.undecided(Obligation(rule, "runs"), reason)
    if impossible := impossible_move(scenario, idle):
        evidence.undecided(FAULTS_TAKE_EFFECT, impossible)
    evidence.include(checks, CHECKS_HOLD)
    if not impossible and len(idle) > len(excused_faults(scenario, idle)):
        evidence.undecided(FAULTS_TAKE_EFFECT, str(idle_fault_problem(scenario, idle)))
    optional = optional_operations(scenario)
    never_succeeded = [
        count for count in refused if count.always and count.operation not in optional
    ]
    if never_succeeded:
        texts = join_first(
            [f"{count.operation}: {count.last}" for count in never_succeeded], 2, "; "
        )
        why = f"the checks hold, but an operation never succeeded: {texts}"
        evidence.undecided(OPERATIONS_SUCCEED, why)
    result = evidence.verdict()
    if result.verdict == "unknown" and (cluster.inconclusive or impossible):
        return result
    # If the verdict is unchanged, prefer `checks`, which has the checks' own counts.
    return checks if result.verdict == checks.verdict else result


def list_problems(
    scenario: Scenario, cluster: Cluster, results: list[Result], idle: list[Usage], verdict: Result
) -> list[Remark]:
    """List the reasons why a run or its checks are inconclusive, the main one first."""
    problems = of_kind(Kind.PROBLEM, cluster.inconclusive.values())
    if isinstance(verdict, Unknown) and (impossible := impossible_move(scenario, idle)):
        return [*problems, Remark(impossible, Kind.PROBLEM)]  # the checks' doubts follow from it
    for result in results:
        if isinstance(result, Unknown):
            problems.append(result.problem or Remark(result.why, Kind.PROBLEM))
    if problems or not isinstance(verdict, Unknown):
        return problems
    if verdict.obligation is FAULTS_TAKE_EFFECT:
        return [idle_fault_problem(scenario, idle)]
    return [Remark(verdict.why, Kind.PROBLEM)]
