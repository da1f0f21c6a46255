"""The search that found a failure, and how much of it the generated regression test repeats.

Suppose that a minimal scenario delivers a ``Prepare`` at 3 ms, and an edit makes the node send it a
millisecond later. The scenario then passes with the bug in place, but the search that found it
would find it again. So the test also runs some seeds of that search.

The number of seeds follows from counts of steps, and not from a clock, so that the same campaign
always gives the same test.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.fitting_record import follows_pilot
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.search.campaign.failure_files import seeds_by_kind
from splitbrain.search.campaign.fix_confidence import MIN_NEW_SEEDS, seeds_needed
from splitbrain.search.campaign.seed_rows import count_steps
from splitbrain.search.shrinking.short_campaign import ShortCampaign
from splitbrain.sim.campaign.result_store import Row

_CONFIDENCE = 0.95
_MAX_KNOWN_SEEDS = 5
_MAX_SECONDS = 15
# With its checks, a small protocol makes twice as many steps, and Raft half as many.
_STEPS_PER_SECOND = 7_000
_SETUP_STEPS = 250
_MAX_SEEDS_OF_PROGRAMS = 5  # a run of real servers takes seconds, whatever its steps


@dataclass(frozen=True, slots=True)
class OriginalSearch:
    """A scenario that ran ``n_seeds`` seeds in ``n_steps`` steps, and its failing seeds by kind."""

    scenario: Scenario
    failing: Mapping[str, list[int]]
    n_seeds: int
    n_steps: int

    @classmethod
    def of_rows(cls, scenario: Scenario, rows: Sequence[Row]) -> OriginalSearch:
        """Describe a campaign by its rows."""
        return cls(scenario, seeds_by_kind(rows), len(rows), count_steps(rows))

    @classmethod
    def of_run(cls, scenario: Scenario, run: RunResult, kind: str) -> OriginalSearch | None:
        """Describe the search of which ``run`` is a seed; None if the scenario draws nothing."""
        if scenario.draw is None and scenario.nemesis is None:
            return None
        # Campaigns count from 1, and users shrink the first seed that failed.
        n_seeds = max(1, run.seed)
        return cls(scenario, {kind: [run.seed]}, n_seeds, n_seeds * run.cluster.delivered_count)

    def shorten(self, kind: str, seed: int) -> ShortCampaign:
        """Choose the seeds that are likely to repeat the failure of ``seed``, within a budget."""
        failing = tuple(dict.fromkeys((seed, *self.failing.get(kind, ()))))
        needed = seeds_needed(len(failing), max(self.n_seeds, len(failing)), _CONFIDENCE)
        known, wanted = failing[:_MAX_KNOWN_SEEDS], max(needed, MIN_NEW_SEEDS)
        base, raw = _recipe(self.scenario)
        if self.scenario.kinds.has_programs:
            count = _MAX_SEEDS_OF_PROGRAMS
            return ShortCampaign(base, raw, known, count, None, count < needed)
        seed_s = (self.n_steps / self.n_seeds + _SETUP_STEPS) / _STEPS_PER_SECOND
        count = max(1, min(wanted, int(_MAX_SECONDS / seed_s)))
        seconds = max(1, round(len({*known, *range(1, count + 1)}) * seed_s))
        return ShortCampaign(base, raw, known, count, seconds, count < needed)


def _recipe(scenario: Scenario) -> tuple[str | None, Mapping[str, Any]]:
    """Return a bundled search as its name and overrides, since Raft's has about 900 lines.

    The search of a class written from scratch is kept whole. Its pilot chose its checks and calls,
    and another pilot might drop those that show the bug.
    """
    origin = scenario.origin
    if origin is None or origin.raw != scenario.raw or follows_pilot(scenario.raw):
        return None, scenario.raw
    changes = {
        path: one for path, one in origin.changes.items() if not path.startswith("protocol.")
    }
    return Path(origin.name).stem, {**changes, "protocol": scenario.raw["protocol"]}
