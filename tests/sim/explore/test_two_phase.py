"""Two-phase commit: the counts that TLC and Stateright give for the same model."""

from __future__ import annotations

import pytest

from splitbrain.sim.check.result import Ok, Violated
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.properties import always, eventually
from splitbrain.sim.explore.state_space import StateSpace
from splitbrain.sim.explore.symmetry import Symmetry
from tests.sim.explore.models.two_phase import Rm, consistent, hasty, names, orbits, two_phase

COUNTS = {2: 56, 3: 288, 4: 1_568, 5: 8_832}
"""Unique states by resource managers. 288 and 8,832 are pinned by Stateright's example 2pc."""
DIAMETER = {3: 10, 5: 16}
"""Each RM prepares, the TM hears of each, commits, and each hears of it: 3·RMs + 1 steps."""


@pytest.mark.moderate
@pytest.mark.parametrize(("rms", "states"), COUNTS.items())
def test_state_counts_match_tlc(rms: int, states: int) -> None:
    found = explore(two_phase(rms))
    assert found.unique == states
    assert found.exhausted
    assert found.verdict.verdict == "ok"
    assert isinstance(found.results["consistent"], Ok)
    assert found.results["consistent"].facts()["states"] == states


@pytest.mark.moderate
@pytest.mark.parametrize(("rms", "depth"), DIAMETER.items())
def test_depth_is_the_length_of_the_commit_path(rms: int, depth: int) -> None:
    found = explore(two_phase(rms))
    assert found.depth == depth
    assert len(found.paths["all commit"].steps) == depth


@pytest.mark.slow
@pytest.mark.long
def test_state_count_matches_tlc_for_seven_resource_managers() -> None:
    """296,448 distinct states, as TLC counts."""
    found = explore(two_phase(7))
    assert (found.unique, found.depth) == (296_448, 22)
    assert found.exhausted


@pytest.mark.parametrize("strategy", ["dfs", "iddfs"])
def test_every_strategy_sees_the_same_states(strategy: str) -> None:
    found = explore(two_phase(3), strategy=strategy)  # type: ignore[arg-type]
    assert (found.unique, found.exhausted) == (288, True)
    assert found.verdict.verdict == "ok"


def test_iterative_deepening_finds_shortest_paths() -> None:
    assert len(explore(two_phase(3), strategy="iddfs").paths["all commit"].steps) == 10


# -- symmetry -----------------------------------------------------------------------------------


@pytest.mark.slow
def test_symmetric_states_count_once() -> None:
    """The state count equals the number of orbits found by brute force."""
    for rms in (3, 4):
        found = explore(two_phase(rms, symmetric=names(rms)))
        assert found.unique == orbits(two_phase(rms, symmetric=names(rms)))
        assert found.verdict.verdict == "ok"


@pytest.mark.slow
def test_five_resource_managers_have_314_orbits() -> None:
    """314 orbits. Stateright's 665 counts states sorted by the RMs' own state alone.

    See `test_counting_as_stateright_does`.
    """
    assert explore(two_phase(5, symmetric=names(5))).unique == 314


@pytest.mark.slow
def test_seven_resource_managers_have_920_orbits() -> None:
    """920, as TLC counts with SYMMETRY."""
    assert explore(two_phase(7, symmetric=names(7))).unique == 920


@pytest.mark.slow
def test_counting_as_stateright_does() -> None:
    """665: RMs sorted by their own state; of RMs in the same state the order is kept.

    So two states that differ only by which of two prepared RMs the TM has heard from are not one.
    """
    from splitbrain.sim.explore.limits import Budget
    from splitbrain.sim.explore.property_checker import PropertyChecker
    from splitbrain.sim.explore.search import SearchState, depth_first_search

    space = StateSpace(two_phase(5, symmetric=names(5)))
    symmetry = Symmetry(space)

    def representative(code):
        state = {
            name: space.locals.ghosts[n].state.value
            for name, n in zip(names(5), code[1][1:], strict=True)
        }
        order = tuple(sorted(names(5), key=state.__getitem__))
        return symmetry._permuted_fingerprint(code, order)

    search = SearchState(space, PropertyChecker(space), Budget(), representative)
    search.budget.start_timer()
    depth_first_search(search)
    assert len(search.parents) == 665


# -- a wrong variant --------------------------------------------------------------------------


@pytest.mark.parametrize("strategy", ["bfs", "iddfs"])
def test_counterexample_for_an_inconsistent_decision_is_shortest(strategy: str) -> None:
    """One prepares, the other aborts, the TM hears and commits, the first hears: 4 steps."""
    found = explore(hasty(), strategy=strategy)  # type: ignore[arg-type]
    assert isinstance(found.results["consistent"], Violated)
    path = found.paths["consistent"]
    assert len(path.steps) == 4
    assert path.steps[-1].step.kind == "deliver"
    assert path.steps[-1].changes == (
        (path.steps[-1].step.node, "state", Rm.PREPARED, Rm.COMMITTED),
    )
    assert not found.exhausted


@pytest.mark.parametrize("strategy", ["dfs", "walk", "pct"])
def test_other_strategies_find_the_inconsistent_decision(strategy: str) -> None:
    found = explore(hasty(3), strategy=strategy, walks=300)  # type: ignore[arg-type]
    assert found.results["consistent"].verdict == "violated"
    last = found.paths["consistent"].steps[-1]
    assert last.changes


def test_symmetry_reduction_gives_a_valid_counterexample() -> None:
    found = explore(hasty(3, symmetric=names(3)))
    assert found.results["consistent"].verdict == "violated"
    assert len(found.paths["consistent"].steps) == 4


# -- liveness -----------------------------------------------------------------------------------


def decided(state) -> bool:
    return all(p.state in (Rm.COMMITTED, Rm.ABORTED) for p in state.processes[1:])


def test_all_decide_in_the_end() -> None:
    model = two_phase(2, properties=(eventually("all decide", decided),))
    assert explore(model).results["all decide"].verdict == "ok"


def test_dropped_message_violates_termination() -> None:
    model = two_phase(
        2, network="multiset", drops=1, properties=(eventually("all decide", decided),)
    )
    found = explore(model)
    assert found.results["all decide"].verdict == "violated"
    assert "ends" in found.results["all decide"].why
    kinds = [s.step.kind for s in found.paths["all decide"].steps]
    assert "drop" in kinds


def test_invariant_can_fail_in_the_initial_state() -> None:
    found = explore(two_phase(2, properties=(always("nobody is there", lambda s: False),)))
    assert found.results["nobody is there"].verdict == "violated"
    assert found.paths["nobody is there"].steps == ()


def test_consistent_is_not_always_true() -> None:
    """The predicate rejects a state with one committed and one aborted resource manager."""

    class Fake:
        processes = (None, *(type("P", (), {"state": s}) for s in (Rm.COMMITTED, Rm.ABORTED)))

    assert not consistent(Fake)
