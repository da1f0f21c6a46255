"""Explains one seed of each failure kind of a campaign, by running it again with a trace."""

from __future__ import annotations

import math
import warnings
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from splitbrain._runtime.watchdog import TimeUp, call_with_timeout
from splitbrain.scenarios.checks.violation_kinds import HUNG
from splitbrain.scenarios.model import Scenario
from splitbrain.search.campaign.seed_rows import WORKER_DIED

NOT_RERUN = (HUNG, WORKER_DIED, "error: ProgramError (spin)", "error: ProgramError (budget)")
"""Failure kinds that could stall or kill the process that repeats them."""


def explain_failures(
    scenario: Scenario, failures: Iterable[Mapping[str, Any]], limit_s: float
) -> dict[str, dict[str, Any]]:
    """Return the explanation of the first seed of each of a summary's ``failures``, by kind.

    A kind is omitted if it does not recur within ``limit_s`` seconds (0 for no limit).
    """
    kinds_by_seed: dict[int, list[str]] = {}
    for failure in failures:
        if failure["kind"] not in NOT_RERUN:
            kinds_by_seed.setdefault(failure["seeds"][0], []).append(failure["kind"])
    found: dict[str, dict[str, Any]] = {}
    for seed, kinds in kinds_by_seed.items():
        # The summary already has the seed's warnings, and the error of a user's check that raises.
        with warnings.catch_warnings(action="ignore"), suppress(Exception, TimeUp):
            rerun = partial(_explain_seed, scenario, seed, kinds)
            found |= call_with_timeout(limit_s or math.inf, rerun)
    return found


def _explain_seed(scenario: Scenario, seed: int, kinds: list[str]) -> dict[str, dict[str, Any]]:
    from splitbrain.report.explanation import explain
    from splitbrain.scenarios.runner import run_scenario

    run = run_scenario(replace(scenario.for_seed(seed), metrics=()), seed, raises=False)
    return {kind: why.to_json() for kind in kinds if (why := explain(run, kind))}
