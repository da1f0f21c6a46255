"""One timed campaign of the nemesis benchmark: a seeded bug under a strategy."""

from __future__ import annotations

import math
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field
from functools import cache
from importlib import import_module
from multiprocessing import get_context
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time

from benchmarks._nemesis_population import BASE_OF, Raw, base, with_bug
from splitbrain.scenarios.loader import from_value, read_raw
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.campaign.campaign import FAILING_VERDICTS, Campaign, Stop, run_campaign
from splitbrain.search.campaign.campaign_directory import Folder
from splitbrain.sim.campaign.pools import InlinePool
from splitbrain.sim.campaign.result_store import Row

_FAULTS: dict[str, Raw] = {
    "none": {},
    "naive": {"nemesis": {"kinds": ["crash", "partition"]}},
    "auto": {"nemesis": "auto"},
}
STRATEGIES = (*_FAULTS, "hand")
_MAX_SEEDS = 100_000


@dataclass(frozen=True)
class Search:
    """What to measure. With ``count``, the campaign continues after its first failure."""

    bug: str
    strategy: str
    cap_s: float = 20.0
    first_seed: int = 1
    count: bool = False

    @property
    def is_possible(self) -> bool:
        """False if it needs a bundled scenario, and only a unit test catches the bug."""
        return self.strategy != "hand" or bool(SEEDED_BUGS[self.bug].scenarios)

    def correct_scenario(self) -> Raw:
        if self.strategy == "hand":
            return dict(read_raw(SEEDED_BUGS[self.bug].scenarios[0]))
        return base(BASE_OF[self.bug]) | _FAULTS[self.strategy]


@dataclass(frozen=True)
class Failure:
    """A seed that fails only with the bug, and the campaign's CPU time when it was reported."""

    seed: int
    cpu_s: float
    kind: str


@dataclass
class Result:
    """A search's outcome. ``false_positives`` are seeds that the correct protocol fails too."""

    search: Search
    seeds: int = 0
    failures: list[Failure] = field(default_factory=list)
    false_positives: list[int] = field(default_factory=list)

    @property
    def cost_s(self) -> float:
        """CPU seconds to the first failure, or per failure if counting. Infinite for a miss."""
        if not self.failures:
            return math.inf
        if self.search.count:
            return self.search.cap_s / len(self.failures)
        return self.failures[0].cpu_s


def measure(search: Search) -> Result:
    """Run a search in a forked process, so that it cannot reuse the pilot of an earlier one."""
    _warm_up_strategy(search.strategy)
    with ProcessPoolExecutor(1, get_context("fork")) as executor:
        return executor.submit(measure_in_process, search).result()


def measure_in_process(search: Search) -> Result:
    """Run a search. The timer excludes imports and the runs of the correct protocol."""
    correct = search.correct_scenario()
    import_module(SEEDED_BUGS[search.bug].module)
    _warm_up({**correct, "nemesis": None} if search.strategy == "auto" else correct)

    result, seen, failed = Result(search), set[int](), set[int]()
    began = process_time()
    scenario = from_value(with_bug(correct, search.bug))

    def record(row: Row | None) -> None:
        nonlocal began
        now = process_time()
        if row is None or now - began > search.cap_s:
            return
        seen.add(seed := row["seed"])  # a seed whose history was left undecided is run again
        if row["verdict"] in FAILING_VERDICTS and seed not in failed:
            failed.add(seed)
            if _fails_without_bug(scenario, seed):
                result.false_positives.append(seed)
            else:
                result.failures.append(Failure(seed, now - began, row["failures"][0]["kind"]))
            began += process_time() - now

    def clock() -> float:
        # `Stop.failures` would also count false positives, so end the campaign by its time limit.
        return math.inf if result.failures and not search.count else process_time() - began

    seeds = range(search.first_seed, search.first_seed + _MAX_SEEDS)
    _campaign(scenario, seeds, stop=Stop(after_s=search.cap_s), progress=record, clock=clock)
    result.seeds = len(seen)
    return result


def _fails_without_bug(scenario: Scenario, seed: int) -> bool:
    """Run the correct protocol with the faults and load that ``seed`` drew for the buggy one."""
    drawn = {key: value for key, value in scenario.for_seed(seed).raw.items() if key != "mistake"}
    run = run_scenario(from_value(drawn), seed, trace=False, raises=False)
    return run.verdict.verdict in FAILING_VERDICTS


def _campaign(scenario: Scenario, seeds: range, **options: Stop | Callable[..., object]) -> None:
    campaign = Campaign(scenario, (scenario.name,), metrics=False)
    with TemporaryDirectory() as path, Folder(Path(path), campaign) as folder:
        run_campaign(campaign, seeds, folder, InlinePool(), resumable=False, **options)


def _warm_up(raw: Raw) -> None:
    """Run one seed, to import the modules that are loaded on first use."""
    _campaign(from_value(raw), range(1, 2))


@cache
def _warm_up_strategy(strategy: str) -> None:
    """Import what a strategy needs, using a scenario whose pilot is of no use to any search."""
    _warm_up(base("abd") | {"nodes": 5} | _FAULTS.get(strategy, {}))
