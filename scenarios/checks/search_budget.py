"""The budget of the checks that search, and how campaigns and reruns defer their long searches.

A deferred search is abandoned, not given a smaller budget. The checkers divide their budget among
objects and models, so a smaller one could change a result even if it is not exhausted.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable import Budget
from splitbrain.sim.check.linearizable.checker import LINEARIZABLE
from splitbrain.sim.check.result import Obligation, Result, Unknown
from splitbrain.sim.check.search_progress import announcing_search

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

DEFERRAL = "deferral"
"""The parameter that holds a check's `Deferral`. A scenario file cannot set it."""
QUICK_STEPS = 20_000
"""The search steps after which the check of a short run is deferred: about a tenth of a second."""
RERUN_STEPS = 200_000
"""The limit for a rerun that explains a failure. It is higher, since no later pass resumes it."""
_STEPS_PER_EVENT = 4
_DEFERRED = Obligation("deferred")


class Deferral:
    """Lets the checks of one run abandon long searches. ``occurred`` says whether one did."""

    def __init__(self, *, is_rerun: bool = False) -> None:
        self.steps = RERUN_STEPS if is_rerun else QUICK_STEPS
        self.occurred = False

    def record(self) -> Result:
        """Record that a search was abandoned, and return the result of its check."""
        self.occurred = True
        why = (
            "the check of a hard history was deferred; to finish it, resume the campaign without "
            "--stop-after or --until-failure"
        )
        return replace(Evidence().undecided(_DEFERRED, why), evaluated=())


def has_unfinished_search(run: RunResult) -> bool:
    """Return whether a check gave up its search, and so may have missed a violation."""
    return any(
        isinstance(result, Unknown) and result.obligation in (_DEFERRED, LINEARIZABLE)
        for _, result in run.checks
    )


def announcing(check: str, parameters: Mapping[str, Any]) -> AbstractContextManager[None]:
    """Show the progress of a check's slow search, if the check is one that searches."""
    if "steps" not in parameters:
        return nullcontext()
    return announcing_search(check, lambda steps: f"--set checks.{check}.steps={steps}")


def search_budget(run: RunResult, parameters: Mapping[str, Any]) -> Budget:
    """Return the budget of a check with the given parameters."""
    budget = Budget(int(parameters["steps"])) if "steps" in parameters else Budget()
    if DEFERRAL not in parameters:
        return budget
    # A deferred seed is simulated twice, which only pays if its search costs more than its run.
    events = len(run.cluster.history) + run.cluster.delivered_count
    return replace(budget, defer_after=parameters[DEFERRAL].steps + _STEPS_PER_EVENT * events)
