"""Lets a campaign explain the failure of a program with one more run instead of three.

An explanation needs a trace, then the values of ``node.app``, and then the lines of the steps that
it selects from those. A worker reruns a failing seed anyway, to confirm the failure. For its lowest
seed with each kind of failure, the worker records that rerun and selects the steps. The campaign
also reruns the seed, to see whether it fails in another process, and can then record all three.
"""

from __future__ import annotations

import math
import warnings
from contextlib import closing, suppress
from dataclasses import dataclass
from functools import lru_cache, partial
from hashlib import sha256

from splitbrain._runtime.watchdog import TimeUp, call_with_timeout
from splitbrain.report.explanation.explainer import explained_program_steps
from splitbrain.report.explanation.reruns.app_state import failed_checks, names_used_by
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reruns import program_reruns as rerun
from splitbrain.scenarios.runner import begin, run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.search.campaign.seed_rows import NOT_RERUN


@dataclass(frozen=True, slots=True)
class InspectionPlan:
    """What to record in a seed's run. ``checks`` is None if no program assigns ``node.app``."""

    checks: list[str] | None
    steps: list[int]
    fingerprint: bytes

    def run(self, scenario: Scenario, seed: int) -> RunResult | None:
        """Return a run that `explain` need not repeat, or None if it differs from the worker's."""
        names_in = None
        if self.checks is not None:
            unstarted = begin(scenario, seed, recorder=None, start=False)  # it has the predicates
            with closing(unstarted.cluster):
                names_in = names_used_by(self.checks, unstarted.result())
        prepare = partial(rerun.inspect_programs, names_in, self.steps)
        run = run_scenario(scenario, seed, prepare=prepare, raises=False, probing="in-place")
        if _fingerprint(run) != self.fingerprint:
            return None
        rerun.reuse_inspection(run)
        return run


def plan_inspection(run: RunResult, campaign_id: str, limit_s: float) -> InspectionPlan | None:
    """Return a plan if the run is this worker's lowest seed with one of its kinds of failure."""
    lowest = _lowest_seeds(campaign_id)
    kinds = [kind for kind, _ in failures(run) if run.seed <= lowest.get(kind, run.seed)]
    lowest |= dict.fromkeys(kinds, run.seed)
    if kinds and kinds[0] not in NOT_RERUN:
        # Which seeds get a plan depends on how they are divided among the workers. So no warning or
        # error from planning may reach the seed's row, which must be reproducible.
        with warnings.catch_warnings(action="ignore"), suppress(Exception, TimeUp):
            return call_with_timeout(limit_s or math.inf, partial(_plan, run, kinds[0]))
    return None


@lru_cache(maxsize=1)
def _lowest_seeds(campaign_id: str) -> dict[str, int]:
    return {}


def _plan(run: RunResult, kind: str) -> InspectionPlan | None:
    checks = failed_checks(run)
    if (traced := rerun.rerun_with_trace(run, names_used_by(checks, run))) is None:
        return None
    steps = explained_program_steps(traced, kind)
    return InspectionPlan(checks if rerun.has_app(run) else None, steps, _fingerprint(traced))


def _fingerprint(run: RunResult) -> bytes:
    return sha256(ascii(rerun.fingerprint(run)).encode()).digest()
