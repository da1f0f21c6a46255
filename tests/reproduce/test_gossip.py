"""Published gossip results: the tables of Demers et al. and mean rounds."""

from __future__ import annotations

from random import Random
from statistics import mean

import pytest

from splitbrain.reproduce.gossip import TABLES, demers_rows, rounds_rows
from splitbrain.reproduce.gossip_model import (
    Interest,
    push_rumor,
)
from splitbrain.reproduce.gossip_serf import serf_rows
from tests.reproduce.mismatches import wrong

pytestmark = pytest.mark.slow


@pytest.mark.long
@pytest.mark.parametrize("table", [1, 2, 3])
def test_demers_tables_in_a_few_runs(table: int) -> None:
    rows = demers_rows(60, tables=[table])
    assert len(rows) == 3 * len(TABLES[table - 1].lines)
    assert wrong(rows) == []


def test_mean_rounds_in_a_few_runs() -> None:
    assert wrong(rounds_rows(30, sizes=(100, 1_000))) == []


@pytest.mark.long
def test_gossip_results_match_at_full_size() -> None:
    rows = [*demers_rows(), *rounds_rows(), *serf_rows()]
    assert len(rows) == 3 * (5 + 5 + 3) + 9 + 5 + 5 + 13 + 1 + 5
    assert wrong(rows) == []


def test_tolerances_reject_a_model_without_counter_reset() -> None:
    """Without the counter reset, the results are far outside the tolerances of table 1."""

    class NeverBack(Interest):
        def after(self, counter: int, needed: bool, rng: Random) -> int:
            return counter + (not needed)

    rng = Random(1)
    runs = [push_rumor(1_000, rng, NeverBack(3)) for _ in range(60)]
    right = next(r for r in demers_rows(60, tables=[1]) if r.name.endswith("k=3: traffic m"))
    assert abs(mean(e.traffic for e in runs) - right.published) > 3 * right.tolerance


def test_rows_are_the_same_in_every_run_of_one_seed() -> None:
    assert demers_rows(5, tables=[2]) == demers_rows(5, tables=[2])
    assert demers_rows(5, tables=[2]) != demers_rows(5, tables=[2], seed=2)
