"""Measures how many failing seeds each kind of seed yields per CPU second, for one bug.

Suppose that a change to the search finds a bug with seed 12 instead of seed 90. That may be luck,
because the first failing seed of a rare bug varies widely. So the search here goes on after it, and
counts the failures and the CPU time of each kind of seed. Those rates say which kind deserves more
seeds. The seeds are the search's own, in their usual order.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count
from typing import NamedTuple

import splitbrain as sb
from benchmarks import Measurement
from benchmarks.changes.cases import Case
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reading.draw_syntax import AIMED_ENTRIES, SUBCLASS_SLACK
from splitbrain.scenarios.runner import run_scenario

SECONDS = 40
ENOUGH = 10  # failing seeds; a common bug needs no closer look
KINDS = ("targeted case", "environment", "storm", "plain")


class Trial(NamedTuple):
    """The run of one seed. ``kind`` is one of `KINDS`."""

    seed: int
    kind: str
    has_failed: bool
    cpu_s: float


@dataclass(frozen=True)
class Rates:
    """The seeds that were tried for one bug, after ``setup_s`` for loading and the trial runs."""

    name: str
    setup_s: float
    trials: list[Trial]

    @property
    def first_violation_s(self) -> float | None:
        """The CPU seconds until the end of the first failing seed, or None if none failed."""
        spent_s = self.setup_s
        for trial in self.trials:
            spent_s += trial.cpu_s
            if trial.has_failed:
                return spent_s
        return None

    def describe_kinds(self) -> Iterator[str]:
        """Give the rate of each kind that had seeds, and the counts on which it rests."""
        for kind in KINDS:
            if trials := [trial for trial in self.trials if trial.kind == kind]:
                failing = sum(trial.has_failed for trial in trials)
                cpu_s = sum(trial.cpu_s for trial in trials)
                rate = failing / cpu_s if failing else 0
                yield f"{kind} {rate:.2f}/s ({failing} of {len(trials)} in {cpu_s:.1f} s)"

    def to_measurement(self) -> Measurement:
        """Return the time to the first violation, or the time without one, and the rates."""
        note = ", ".join(self.describe_kinds())
        if (first_s := self.first_violation_s) is not None:
            return Measurement(f"{self.name}: first violation", first_s, "s", note=note)
        spent_s = self.setup_s + sum(trial.cpu_s for trial in self.trials)
        return Measurement(f"{self.name}: MISSED in", spent_s, "s", note=note)


def kind_of_seed(drawn: Scenario) -> str:
    """Return which of `KINDS` a seed's scenario is. A plain seed has only the nemesis."""
    if drawn.environment is not None:
        return "storm" if drawn.is_storm else "environment"
    cases = set(AIMED_ENTRIES) - {SUBCLASS_SLACK}
    return "plain" if cases.isdisjoint(drawn.raw.get("drawn") or ()) else "targeted case"


def measure_rates(case: Case, seconds: float = SECONDS, enough: int = ENOUGH) -> Rates:
    """Run seeds until ``enough`` of them have failed, or ``seconds`` of CPU time have passed."""
    began_s = time.process_time()
    scenario = sb.load(case.search, **case.settings)
    scenario.for_seed(1)  # makes the trial run, which is no cost of the first seed's kind
    setup_s = time.process_time() - began_s
    trials: list[Trial] = []
    for seed in count(1):
        seed_began_s = time.process_time()
        run = run_scenario(scenario, seed, trace=False, raises=False, probing="in-place")
        has_failed = run.verdict.verdict == "violated"
        now_s = time.process_time()
        trials.append(Trial(seed, kind_of_seed(run.scenario), has_failed, now_s - seed_began_s))
        if now_s - began_s >= seconds or sum(trial.has_failed for trial in trials) >= enough:
            break
    return Rates(case.name, setup_s, trials)
