"""Model checking of Raft elections: the server is safe, and its seeded bugs are found."""

from __future__ import annotations

import pytest

from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.seeded_bugs.raft import elections as wrong
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.model import Model, without
from splitbrain.sim.explore.properties import always
from tests.sim.explore.models.raft_election import IRRELEVANT, election, election_safety
from tests.sim.explore.models.two_phase import orbits

ALIKE = without(*IRRELEVANT, "others", "configuration", "configurations", "members")
"""A view that also omits sorted tuples of node ids, which renaming would leave unsorted."""
SMALL = {"limits": {"current_term": 1}, "timeouts": {"n1": 1, "n2": 1}}


def safety(server: type, **budgets) -> Model:
    """Build a model with two candidates in one term that checks only election safety."""
    alone = (always("election safety", election_safety, stable=True),)
    return election(3, server, **{"crashes": 0, "properties": alone, **SMALL, **budgets})


@pytest.mark.moderate
def test_election_is_safe_with_two_candidates_and_a_crash() -> None:
    found = explore(election(3, crashes=1, crashable=("n3",), **SMALL))
    assert found.exhausted
    assert found.results["election safety"].verdict == "ok"
    assert found.results["a leader of term 2"].verdict == "violated"  # by the limit


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("server", "steps", "budgets"),
    [
        (wrong.VotesTwice, 6, {}),
        (wrong.VoteNotDurable, 8, {"crashes": 1, "crashable": ("n3",)}),
    ],
)
def test_counterexample_with_two_leaders_is_shortest(server, steps: int, budgets) -> None:
    """Two timeouts and two request-vote round trips to n3 elect two leaders in six steps.

    The bug with a volatile vote also needs a crash and a recovery.
    """
    model = safety(server, **budgets)
    found = explore(model)
    assert found.results["election safety"].verdict == "violated"
    path = found.paths["election safety"]
    assert len(path.steps) == steps
    assert found.results["election safety"].why.endswith(
        f"term 1 was led by n1 and n2, after {steps} steps"
    )
    assert explore(safety(RaftServer, **budgets)).exhausted


@pytest.mark.parametrize("strategy", ["pct", "walk"])
def test_randomized_search_finds_two_leaders(strategy) -> None:
    model = safety(wrong.VotesTwice)
    found = explore(model, strategy=strategy, walks=3000, depth=30)
    assert found.results["election safety"].verdict == "violated"


@pytest.mark.slow
@pytest.mark.long
def test_election_is_safe_with_four_messages_in_flight() -> None:
    """Terms up to 2, a crash and a timeout on each node: every state, and no two leaders."""
    found = explore(election(3, crashes=1, timeouts=1, messages=4))
    assert (found.unique, found.exhausted, found.verdict.verdict) == (451_090, True, "ok")


@pytest.mark.slow
def test_an_election_has_as_many_states_up_to_symmetry_as_orbits() -> None:
    """Also where maps have nodes as keys, whatever the order in which they hold them."""
    model = election(3, crashes=0, timeouts=1, messages=3, symmetric=("n1", "n2", "n3"), view=ALIKE)
    assert explore(model).unique == orbits(model) == 126


@pytest.mark.long
@pytest.mark.slow
def test_election_is_safe_with_unbounded_messages() -> None:
    """Any server may be a candidate, with terms up to 2, one crash and unbounded messages."""
    names = ("n1", "n2", "n3")
    found = explore(election(3, crashes=1, timeouts=1, symmetric=names, view=ALIKE))
    assert (found.unique, found.generated) == (1_054_059, 6_378_620)
    assert (found.exhausted, found.verdict.verdict) == (True, "ok")


@pytest.mark.moderate
def test_unbounded_counter_makes_the_space_infinite() -> None:
    """Heartbeat rounds grow without limit; a view and a bound together make the space finite."""
    model = election(2, crashes=0, limits={"current_term": 1}, messages=2)
    counted = model.but(view=None)
    assert not explore(counted, states=2_000).exhausted
    assert explore(model, states=2_000).exhausted
