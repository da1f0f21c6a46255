"""Parallel search gives the same results as a single process."""

from __future__ import annotations

import multiprocessing

import pytest

from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.properties import each, sometimes
from splitbrain.sim.validation import FieldError
from tests.sim.explore.models.raft_election import election
from tests.sim.explore.models.registers import single_copy
from tests.sim.explore.models.small import forgetful
from tests.sim.explore.models.two_phase import hasty, two_phase

pytestmark = pytest.mark.skipif(
    "fork" not in multiprocessing.get_all_start_methods(), reason="needs fork"
)


@pytest.fixture(autouse=True)
def shared_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lower the fork threshold so that even small models use several workers."""
    monkeypatch.setattr("splitbrain.sim.explore.parallel.MIN_STATES_PER_WORKER", 1)


@pytest.mark.slow
@pytest.mark.parametrize("workers", [2, 3])
@pytest.mark.parametrize(
    "model",
    [
        two_phase(3),
        election(2, crashes=1, timeouts=1),
        single_copy(),
        forgetful(crashes=2, lose_unsynced=1, properties=(each("up", lambda p: True),)),
        two_phase(2, network="multiset", partitions=1, drops=1),
    ],
    ids=["two-phase", "election", "register", "forgetful", "partition"],
)
def test_counts_and_verdicts_match_a_single_process(model, workers: int) -> None:
    one, many = explore(model), explore(model, workers=workers)
    assert many.workers == workers
    for name in (
        "unique",
        "generated",
        "depth",
        "exhausted",
        "local_states",
        "results",
        "messages",
    ):
        assert getattr(many, name) == getattr(one, name), name


@pytest.mark.slow
@pytest.mark.parametrize("shared", [3, 1000])
def test_fork_threshold_does_not_change_the_result(
    shared: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("splitbrain.sim.explore.parallel.MIN_STATES_PER_WORKER", shared)
    one, two = explore(two_phase(5)), explore(two_phase(5), workers=2)
    assert (two.unique, two.generated, two.depth) == (8832, 37345, one.depth)
    assert two.results == one.results
    assert (two.handler_runs > one.handler_runs) == (shared == 3)  # each learns some by itself


@pytest.mark.slow
def test_counterexample_matches_a_single_process() -> None:
    one, many = explore(hasty(3)), explore(hasty(3), workers=2)
    assert many.results == one.results
    assert str(many.paths["consistent"]) == str(one.paths["consistent"])


@pytest.mark.slow
def test_unreachable_condition_is_reported() -> None:
    model = two_phase(2, properties=(sometimes("never", lambda s: False),))
    assert explore(model, workers=2).results == explore(model).results


@pytest.mark.moderate
def test_limits_stop_a_parallel_search() -> None:
    found = explore(two_phase(4), workers=2, depth=3)
    assert (found.depth, found.exhausted) == (3, False)
    assert found.unique == explore(two_phase(4), depth=3).unique
    assert found.results["consistent"].verdict == "unknown"


def test_predicate_error_stops_all_workers_and_propagates() -> None:
    def wrong(process) -> bool:
        raise LookupError("a mistake in the predicate")

    others = multiprocessing.active_children()  # an earlier test's may be ending
    with pytest.raises(LookupError, match="a mistake in the predicate"):
        explore(two_phase(2, properties=(each("wrong", wrong),)), workers=2)
    assert not [p for p in multiprocessing.active_children() if p not in others]


@pytest.mark.slow
@pytest.mark.parametrize("which", [0, 1])
def test_error_in_one_worker_stops_all(which: int) -> None:
    def wrong(process) -> bool:
        me = multiprocessing.current_process()  # Fork-7 and Fork-8, say
        if multiprocessing.parent_process() is not None and int(me.name[-1]) % 2 == which:
            raise LookupError("a mistake in one process")
        return True

    with pytest.raises(LookupError, match="in one process"):
        explore(two_phase(4, properties=(each("wrong", wrong),)), workers=2)


def test_workers_cannot_be_combined_with_symmetry() -> None:
    with pytest.raises(FieldError, match="without reduction and symmetry"):
        explore(two_phase(2, symmetric=("rm1", "rm2")), workers=2)
