"""The number of seeds needed to catch each seeded bug in its dedicated scenario.

A search runs consecutive seeds until a check is violated. Search k starts at seed 1 + 1000 k and
gives up after 500 seeds. Results are medians over twenty searches; times are CPU seconds without
tracing.
"""

from __future__ import annotations

import time
from dataclasses import replace
from statistics import median

from benchmarks import Measurement
from splitbrain.scenarios.loader import from_value, read_raw
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS, SeededBug
from splitbrain.scenarios.runner import run_scenario

SEARCHES, CAP = 20, 500


def scenario_with_bug(mistake: SeededBug, name: str | None = None) -> Scenario:
    """Load a scenario (by default the bug's first) with the seeded bug and without metrics."""
    raw = {**read_raw(name or mistake.scenarios[0]), "mistake": mistake.name}
    return replace(from_value(raw), metrics=())


def caught(scenario: Scenario, seed: int) -> bool:
    """Run one seed and return whether a check is violated or the protocol raises."""
    return run_scenario(scenario, seed, trace=False, raises=False).verdict.verdict == "violated"


def search(scenario: Scenario, first: int, cap: int = CAP) -> tuple[int | None, float]:
    """Return the seeds needed to find a failure (None if over ``cap``) and the CPU seconds."""
    began = time.process_time()
    for count in range(1, cap + 1):
        if caught(scenario, first + count - 1):
            return count, time.process_time() - began
    return None, time.process_time() - began


def measure(mistake: SeededBug, searches: int, cap: int = CAP) -> Measurement:
    """Measure the median number of seeds and CPU seconds needed to catch a seeded bug."""
    scenario = scenario_with_bug(mistake)
    found = [search(scenario, 1 + 1000 * k, cap) for k in range(searches)]
    missed = sum(count is None for count, _ in found)
    seeds = median(cap if count is None else count for count, _ in found)
    max_seeds = max(cap if count is None else count for count, _ in found)
    seconds = median(taken for _, taken in found)
    note = f"{scenario.name}: {seconds:.2f} s, at most {max_seeds:g} seeds"
    note += f", {missed} of {searches} searches found nothing" if missed else ""
    return Measurement(mistake.name, seeds, "seeds", target="caught", ok=not missed, note=note)


def run(smoke: bool) -> list[Measurement]:
    """Measure every seeded bug that has a scenario, or three bugs once each for a smoke test."""
    shown = [mistake for mistake in SEEDED_BUGS.values() if mistake.scenarios]
    if smoke:
        names = ("commits-old-terms", "longer-log-wins", "reads-at-once")
        return [measure(SEEDED_BUGS[name], 1) for name in names]
    return [measure(mistake, SEARCHES) for mistake in shown]
