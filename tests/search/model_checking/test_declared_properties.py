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


def reads_clock(state):
    return state.local_time("n1") >= 0


def reads_time_of_call(state):
    return all(call.invoked_us >= 0 for call in state.operations)


def all_own(state):
    return all(p.owned for p in state.values())


@sb.contract(
    always=[remembers_late, reads_calls, reads_clock, reads_time_of_call], eventually=[all_own]
)
class Demanding(Names):
    pass


class DemandingAndWrong(GivesTwice, Demanding):
    pass


@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_properties_that_need_a_simulation_are_named_and_the_others_checked(workers):
    with pytest.warns(UserWarning, match="did not check"):
        found = sb.explore(Demanding, nodes=2, workers=workers).exploration
    assert found.verdict.verdict == "ok"
    checked = [name.partition(":")[2] for name in found.results]
    assert checked == ["one_owner", "remembers_late", "reads_calls"]
    omitted = {check.name.partition(":")[2] for check in found.omitted}
    assert omitted == {"reads_clock", "reads_time_of_call", "all_own"}


@pytest.mark.parametrize("cls", [GivesTwice, DemandingAndWrong])
def test_a_declared_invariant_is_refuted_and_the_replay_violates_it(cls):
    result = sb.explore(cls, nodes=2)
    assert result.verdict.verdict == result.run.verdict.verdict == "violated"


def test_an_invariant_that_is_given_to_the_model_checker_is_still_an_error():
    with pytest.raises(ProtocolError, match=r"state\.local_time"):
        sb.explore(Names, nodes=2, invariants=[reads_clock])


def nobody_has_led(state):
    """Reads a field that only the servers have."""
    assert state.nodes == ("n1",)
    return all(server.current_term == 0 for server in state.values())


def test_an_invariant_of_a_scenario_sees_no_clients_as_in_a_simulation():
    scenario = sb.load("hunt-bare-raft", nodes=1, checks=[{"always": {"that": nobody_has_led}}])
    assert sb.explore(scenario, clients=1, timeouts=0).passed
    result = sb.explore(scenario, clients=1, timeouts=1)
    assert "the predicate is false" in result.verdict.why
    assert "the predicate is false" in result.run.verdict.why


def reads_client(state):
    return state["c1"] is not None


def reads_disk_of_client(state):
    return state.durable("c1") is not None


@pytest.mark.parametrize("invariant", [reads_client, reads_disk_of_client])
def test_an_invariant_of_a_scenario_cannot_name_a_client_as_in_a_simulation(invariant):
    scenario = sb.load("hunt-bare-raft", nodes=1, checks=[{"always": {"that": invariant}}])
    with pytest.raises(KeyError, match="c1"):
        sb.explore(scenario, clients=1, timeouts=0)
