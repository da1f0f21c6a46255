"""A class's ``always`` and ``eventually`` become checks of its search and of ``checks: auto``."""

import sys
from functools import partial

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.contract import properties_of
from splitbrain.scenarios.checks.declared_checks import (
    CheckIdentity,
    is_declared,
    merged_checks,
    with_declared_checks,
)
from splitbrain.scenarios.loader import ScenarioError, load_scenario, scenario_of
from splitbrain.scenarios.process.registry import resolve
from splitbrain.scenarios.searches.table import SEARCHES
from splitbrain.scenarios.verdict.control import as_bundled
from tests.scenarios.checks import declaring
from tests.scenarios.checks.declaring import CountsWins

HERE = __name__
THERE = declaring.HERE
OF_COUNTS_WINS = [f"{THERE}:wins_are_few", f"{THERE}:leader_has_won"]


def is_up(state):
    return bool(state.values()) or None


def has_at_most(count, state):
    return len(state.values()) <= count


def takes_two(state, other):
    return True


has_few = partial(has_at_most, 99)
is_small = lambda state: len(state.values()) < 99  # noqa: E731


def functions_of(scenario):
    """Return the functions that a scenario checks, less the bundled ones."""
    paths = (spec.parameters.get("that", "") for spec in scenario.checks)
    return [path for path in paths if path.startswith("tests.")]


@pytest.fixture
def subclass(monkeypatch, request):
    """Define a subclass with properties at this module's top level, and return its path."""

    def define(base, **properties):
        name = "Sub" + "".join(filter(str.isalnum, request.node.name))
        cls = sb.contract(**properties)(type(name, (base,), {"__module__": HERE}))
        monkeypatch.setattr(sys.modules[HERE], name, cls, raising=False)
        return f"{HERE}:{name}"

    return define


# -- the declaration ------------------------------------------------------------------------------


def names_of(cls):
    return [(one.when, one.entry) for one in properties_of(cls)]


def test_the_decorators_work_in_either_order_and_may_be_repeated():
    @sb.contract(eventually=["converged"])
    @sb.process
    @sb.contract(always=[is_up])
    class Node:
        data: int = sb.volatile(0)

    assert names_of(Node) == [("always", is_up), ("eventually", "converged")]


def test_a_subclass_inherits_the_properties_of_all_its_bases():
    @sb.contract(always=[is_up])
    class Mixin:
        pass

    @sb.contract(always=[has_few])
    class Both(Mixin, CountsWins):
        pass

    inherited = [declaring.wins_are_few, declaring.leader_has_won]
    assert [one.entry for one in properties_of(Both)] == [*inherited, is_up, has_few]
    assert [one.entry for one in properties_of(CountsWins)] == inherited


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        (is_up, {"always": {"that": f"{HERE}:is_up", "view": "durable"}}),
        ([is_small], {"always": {"that": f"{HERE}:is_small", "view": "durable"}}),
        ([has_few], {"always": {"that": f"{HERE}:has_few", "view": "durable"}}),
        ("agreement", "agreement"),
    ],
)
def test_a_lone_entry_and_any_callable_with_a_name_are_accepted(subclass, given, expected):
    raw = {"protocol": subclass(RaftServer, always=given), "checks": []}
    assert with_declared_checks(raw)["checks"] == [expected]


def make_nested():
    def nested(state):
        return True

    return nested


@pytest.mark.parametrize("given", [None, [3], {is_up}, [[is_up]], [CountsWins]])
def test_an_entry_of_another_type_is_refused(given):
    with pytest.raises(TypeError, match=r"as in eventually=\[my_property\]"):
        sb.contract(eventually=given)(type("Node", (), {}))


@pytest.mark.parametrize(
    ("entry", "expected"),
    [
        ("agrement", "did you mean 'agreement'"),
        ("is_up", "without quotes"),
        ("finally", "the name of a bundled check"),
        (lambda state: True, "top level of a module"),
        (make_nested(), "top level of a module"),
        (partial(has_at_most, 3), "top level of a module"),
        (takes_two, "a function of one argument"),
    ],
)
def test_an_entry_that_cannot_be_checked_is_reported_with_its_class(subclass, entry, expected):
    with pytest.raises(ScenarioError, match=r"`always` of Sub") as raised:
        load_scenario(subclass(CountsWins, always=[entry]))
    assert expected in str(raised.value)


def test_a_function_whose_name_was_reused_is_refused(subclass, monkeypatch):
    path = subclass(CountsWins, always=[is_up])
    monkeypatch.setattr(sys.modules[HERE], "is_up", is_small)
    with pytest.raises(ScenarioError, match="redefined"):
        load_scenario(path)


# -- searches -------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("protocol", SEARCHES)
def test_every_seed_of_every_search_checks_a_declared_invariant(subclass, protocol):
    search = load_scenario(subclass(resolve(protocol).cls, always=[is_up]))
    for seed in range(1, 21):
        assert functions_of(search.for_seed(seed)) == [f"{HERE}:is_up"], seed


@pytest.mark.slow
def test_a_seed_whose_partition_never_heals_owes_no_eventual_property():
    search = load_scenario(f"{THERE}:CountsWins")
    is_owed = set()
    for seed in range(1, 21):
        scenario = search.for_seed(seed)
        lasting = [fault for fault in scenario.faults if fault.until_us is None]
        heals = not any(fault.without_end == "blocks" for fault in lasting)
        assert functions_of(scenario) == OF_COUNTS_WINS[: 2 if heals else 1]
        is_owed.add(heals)
    assert is_owed == {True, False}


@pytest.mark.slow
def test_a_written_list_of_checks_stays_as_it_is():
    search = load_scenario(f"{THERE}:CountsWins", ["checks=[replicated-log]"])
    file = scenario_of("raft", {"protocol": f"{THERE}:CountsWins"})
    assert functions_of(search) == functions_of(file) == []


@pytest.mark.slow
def test_another_class_brings_its_own_properties_into_a_loaded_search():
    search = load_scenario(f"{THERE}:CountsWins")
    assert functions_of(search) == OF_COUNTS_WINS
    assert functions_of(scenario_of(search, {"protocol": "raft"})) == []


@pytest.mark.slow
def test_the_control_with_the_bundled_class_evaluates_no_declared_function():
    scenario = load_scenario(f"{THERE}:CountsWins").for_seed(2)
    declared = [spec for spec in scenario.checks if is_declared(spec, scenario.right)]
    assert [spec.parameters["that"] for spec in declared] == OF_COUNTS_WINS
    assert len(as_bundled(scenario).checks) == len(scenario.checks) - 2
    assert functions_of(as_bundled(scenario)) == []


def test_a_listed_check_changes_only_the_declared_one_with_its_function():
    ours = [{"always": {"that": "m:one"}}, {"always": {"that": "m:two"}}]
    listed = [{"always": {"that": "m:two", "from": "1s"}}, {"always": {"that": "m:three"}}]
    assert merged_checks(ours, listed) == [ours[0], *listed]
    assert [CheckIdentity.of(one).that for one in merged_checks(ours, ["always"])] == [
        *("m:one", "m:two")
    ]
