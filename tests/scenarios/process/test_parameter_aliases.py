"""A parameter with an alias has two names, which work wherever a parameter can be given."""

import pytest

import splitbrain as sb
from splitbrain.grpc_demo.parameters import read_parameters
from splitbrain.protocols.consensus.ben_or import BenOr
from splitbrain.protocols.election.bully import Bully
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.parameters import parameters_schema
from splitbrain.scenarios.process.registry import PROTOCOLS

NAMES = ("coordinator_timeout", "victor_timeout")
either_name = pytest.mark.parametrize("name", NAMES)
either_base = pytest.mark.parametrize("base", NAMES)


def bully(**keys):
    return {"protocol": "bully", "nodes": 3, "duration": "10ms", **keys}


def timeouts_ms(scenario, seed=1, **changes):
    nodes = sb.run(scenario, seed=seed, **changes).cluster.nodes
    return [node.process.victor_timeout_us // sb.MS for node in nodes.values()]


def test_every_alias_names_a_parameter_in_the_same_unit():
    specs = [spec_of(protocol.cls) for protocol in PROTOCOLS.values()]
    aliases = [(spec, *pair) for spec in specs for pair in spec.aliases.items()]
    assert aliases
    for spec, alias, field in aliases:
        assert field in spec.params
        assert alias.endswith("_us") == field.endswith("_us")


def test_a_constructor_takes_either_name_but_not_both():
    nodes = ("n1", "n2", "n3", "n4", "n5")
    assert BenOr(me="n1", nodes=nodes, tolerates=2).bears == 2
    assert BenOr(me="n1", nodes=nodes, bears=2).bears == 2
    with pytest.raises(TypeError, match="both tolerates and bears"):
        BenOr(me="n1", nodes=nodes, bears=2, tolerates=2)


def test_a_subclass_inherits_an_alias_unless_it_has_a_field_of_that_name():
    class Inherits(BenOr):
        pass

    class Shadows(BenOr):
        tolerates: str = "crashes"

    assert Inherits(me="n1", nodes=("n1",), tolerates=0).bears == 0
    process = Shadows(me="n1", nodes=("n1",), tolerates="omissions", bears=0)
    assert (process.tolerates, process.bears) == ("omissions", 0)


@either_base
@either_name
def test_each_layer_of_parameters_overrides_either_name(base, name):
    scenario = bully(parameters={base: "2s"})
    assert timeouts_ms(scenario) == [2000] * 3
    assert timeouts_ms(scenario, **{f"parameters__{name}": "3s"}) == [3000] * 3
    assert timeouts_ms(scenario, node_parameters={"n2": {name: "3s"}}) == [2000, 3000, 2000]
    restart = {"at": "1ms", "restart": "n3", "parameters": {name: "4s"}}
    assert timeouts_ms(scenario, faults=[restart]) == [2000, 2000, 4000]
    per_node = bully(node_parameters={"n1": {base: "2s"}})
    assert timeouts_ms(per_node, **{f"node_parameters__n1__{name}": "3s"})[0] == 3000


@either_base
@either_name
def test_a_node_kind_overrides_either_name(base, name):
    scenario = bully(
        protocol={"a": "bully", "b": "bully"},
        nodes={"a": 1, "b": 1},
        parameters={base: "2s", "b": {name: "3s"}},
    )
    assert timeouts_ms(scenario) == [2000, 3000]
    assert timeouts_ms(scenario, **{f"parameters__b__{base}": "4s"}) == [2000, 4000]


@either_base
def test_both_names_draw_the_same_values_and_an_override_pins_either(base):
    drawn = [bully(parameters={base: "2s"}, draw={f"parameters.{n}": "2s..9s"}) for n in NAMES]
    first, second = ([timeouts_ms(one, seed)[0] for seed in (1, 2, 3)] for one in drawn)
    assert first == second and len(set(first)) > 1
    for scenario in drawn:
        assert timeouts_ms(scenario, **{f"parameters__{base}": "1500ms"}) == [1500] * 3


@pytest.mark.parametrize(
    ("keys", "changes", "error"),
    [
        ({"parameters": dict.fromkeys(NAMES, "2s")}, {}, "two names of one parameter"),
        ({"node_parameters": {"n1": dict.fromkeys(NAMES, "2s")}}, {}, "two names of one parameter"),
        ({}, {f"parameters__{name}": "2s" for name in NAMES}, "two names of one parameter"),
        ({"draw": {f"parameters.{name}": ["2s"] for name in NAMES}}, {}, "is already drawn"),
    ],
)
def test_giving_both_names_is_an_error(keys, changes, error):
    with pytest.raises(sb.ScenarioError, match=error):
        sb.load(bully(**keys), **changes)


@pytest.mark.parametrize("name", ["tolerates", "bears"])
def test_an_error_points_to_the_name_that_was_written(name):
    ben_or = bully(protocol="ben-or")
    with pytest.raises(sb.ScenarioError, match=rf"parameters\.{name}: given 2"):
        sb.load({**ben_or, "parameters": {name: 2}})
    with pytest.raises(sb.ScenarioError, match=f"all nodes need the same {name}"):
        sb.load({**ben_or, "node_parameters": {"n1": {name: 0}}})


def test_an_unknown_key_lists_only_the_standard_names():
    with pytest.raises(sb.ScenarioError, match="coordinator_timeout") as raised:
        sb.load(bully(parameters={"nonsense": 1}))
    assert "victor" not in str(raised.value)


@either_name
def test_the_schema_and_a_real_node_accept_either_name(name):
    assert name in parameters_schema(PROTOCOLS["bully"])["properties"]
    assert read_parameters(Bully, {name: "2s"}) == {"victor_timeout_us": 2 * sb.SECOND}
    assert read_parameters(Bully, {f"{name}_us": 5}) == {"victor_timeout_us": 5}
    with pytest.raises(ValueError, match="two names of one parameter"):
        read_parameters(Bully, dict.fromkeys(NAMES, "2s"))
