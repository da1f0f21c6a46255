"""``explore`` checks what a class declares, and names what it cannot evaluate."""

import pytest

import splitbrain as sb
from splitbrain.protocols.api import ProtocolError
from tests.scenarios.checks.declaring import GivesTwice, Names

pytestmark = pytest.mark.moderate
HERE = __name__


def remembers_late(state):
    """Reads its memory only once a name is owned, long after the initial state."""
    return not any(p.owned for p in state.values()) or state.memory.setdefault("seen", True)


def reads_calls(state):
    return len(state.operations) < 99


def all_own(state):
    return all(p.owned for p in state.values())


@sb.contract(always=[remembers_late, reads_calls], eventually=[all_own])
class Demanding(Names):
    pass


class DemandingAndWrong(GivesTwice, Demanding):
    pass


@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_properties_that_need_a_simulation_are_named_and_the_others_checked(workers):
    with pytest.warns(UserWarning, match="did not check"):
        found = sb.explore(Demanding, nodes=2, workers=workers).exploration
    assert found.verdict.verdict == "ok"
    assert [name.partition(":")[2] for name in found.results] == ["one_owner"]
    omitted = {check.name.partition(":")[2] for check in found.omitted}
    assert omitted == {"remembers_late", "reads_calls", "all_own"}


@pytest.mark.parametrize("cls", [GivesTwice, DemandingAndWrong])
def test_a_declared_invariant_is_refuted_and_the_replay_violates_it(cls):
    result = sb.explore(cls, nodes=2)
    assert result.verdict.verdict == result.run.verdict.verdict == "violated"


def test_an_invariant_that_is_given_to_the_model_checker_is_still_an_error():
    with pytest.raises(ProtocolError, match=r"state\.operations"):
        sb.explore(Names, nodes=2, invariants=[reads_calls])
