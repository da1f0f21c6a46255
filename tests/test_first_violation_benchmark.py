"""The logic of the benchmark of the time to the first violation. No test measures a time."""

from typing import NamedTuple

import pytest

from benchmarks.first_violation import report
from benchmarks.first_violation.searches import Search, bugs
from benchmarks.first_violation.sides import Tally, search_on

pytestmark = pytest.mark.moderate

SEARCH = Search("bug", "fuzz-raft", {}, ())


class ScriptedSide(NamedTuple):
    failing_seed: int
    seed_s: float

    def run_seed(self, search, seed):
        return {"verdict": "violated" if seed == self.failing_seed else "ok", "cpu_s": self.seed_s}


def test_each_side_stops_at_its_own_failure_or_limit():
    sides = [ScriptedSide(2, 1.0), ScriptedSide(9, 0.5), ScriptedSide(9, 2.0)]
    assert search_on(sides, SEARCH, max_seeds=5, max_cpu_s=3) == [
        Tally(seeds=2, cpu_s=2.0, failure="violated"),
        Tally(seeds=5, cpu_s=2.5),
        Tally(seeds=2, cpu_s=4.0),
    ]


def test_bug_is_lost_if_only_the_base_finds_it_soon():
    results = {
        "slower": [Tally(100, 1, "violated"), Tally(200, 1, "violated")],
        "missed": [Tally(100, 1, "violated"), Tally(200, 1)],
        "refused": [Tally(1, 1, "violated"), Tally(refusal="ImportError")],
        "rare": [Tally(101, 1, "violated"), Tally(200, 1)],
    }
    assert report.lost_bugs(results) == ["missed", "refused"]


def test_side_that_gives_up_early_does_not_seem_faster():
    results = {"bug": [Tally(3, 9.0, "violated"), Tally(200, 1.0)]}
    found, medians, _ = report.summary(results)
    assert found.split()[1:] == ["1", "of", "1", "0", "of", "1"]
    assert medians.split()[-4:] == ["9.00", "s", "inf", "s"]


def test_bugs_have_distinct_names_and_include_both_kinds():
    names = [search.name for search in bugs()]
    assert len(set(names)) == len(names)
    assert {"votes-twice", "RejoinsPassively"} <= set(names)
