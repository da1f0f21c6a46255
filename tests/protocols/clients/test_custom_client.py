"""Custom client classes in simulation, in the model checker and on real processes."""

from __future__ import annotations

import pytest

from splitbrain.grpc_runner.runner import run_real
from splitbrain.protocols.api import NodeId, process
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.loader import ScenarioError, from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.model_checking.models import model_of_scenario
from splitbrain.sim.check.result import Violated
from splitbrain.sim.explore import explore
from splitbrain.views.viewer.initial_state import build_initial_states
from tests.protocols.clients import toy_clients
from tests.protocols.clients.toy_clients import Asker, Forgetful, Keeper

SCENARIO = {
    "name": "asked",
    "title": "A keeper and those who ask",
    "protocol": f"{toy_clients.__name__}:Keeper",
    "nodes": 1,
    "link": {"latency": "1ms"},
    "traffic": {"clients": 2, "think": "50ms", "mix": {"get": "50%", "put": "50%"}, "keys": 1},
    "checks": ["linearizable"],
    "duration": "1s",
}
FORGETFUL = {**SCENARIO, "protocol": f"{toy_clients.__name__}:Forgetful"}


@pytest.mark.moderate
def test_clients_are_of_the_class_that_the_protocol_names() -> None:
    assert (spec_of(Keeper).client, spec_of(Forgetful).client, spec_of(Asker).client) == (
        Asker,
        Asker,
        None,
    )
    run = run_scenario(from_value(SCENARIO), 1)
    assert type(run.cluster.nodes["c1"].process) is Asker
    assert len(run.cluster.history) > 20
    assert run.verdict.verdict == "ok"
    assert run_scenario(from_value(FORGETFUL), 1).verdict.verdict == "violated"
    header = {"scenario": SCENARIO, "seed": 1, "plan": []}
    assert build_initial_states(header)["c2"]["fields"].keys() == {"asked"}


@pytest.mark.moderate
def test_the_explorer_has_the_same_clients() -> None:
    for scenario, wrong in ((SCENARIO, False), (FORGETFUL, True)):
        model, _ = model_of_scenario(from_value(scenario), calls=2)
        assert type(model.nodes["c1"]) is Asker
        assert isinstance(explore(model).verdict, Violated) is wrong


@pytest.mark.slow
def test_custom_clients_work_with_real_processes() -> None:
    run = run_real(from_value(SCENARIO), 1)
    assert run.verdict.verdict == "ok"
    assert sum(record.outcome is not None for record in run.cluster.history) > 10


@pytest.mark.moderate
def test_faults_can_target_custom_client_messages() -> None:
    lost = {"at": "0s", "message": {"from": "n1", "to": "c1"}, "does": "drop", "type": "Answer"}
    assert run_scenario(from_value({**SCENARIO, "faults": [lost]}), 1).usage[0].touched == 1
    with pytest.raises(ScenarioError, match="Response"):
        from_value({**SCENARIO, "faults": [{**lost, "type": "Response"}]})


def test_client_class_with_wrong_parameters_is_rejected() -> None:
    @process
    class Mute:
        me: NodeId

    @process
    class Needy:
        me: NodeId
        servers: tuple[NodeId, ...]
        options: object
        faults: int

    with pytest.raises(TypeError, match=r"Mute lacks the parameter servers, options; a client is"):
        process(client=Mute)(type("Server", (), {}))
    with pytest.raises(TypeError, match="Needy needs the parameter faults"):
        process(client=Needy)(type("Server", (), {}))
    with pytest.raises(TypeError, match="int is not a process"):
        process(client=int)(type("Server", (), {}))


def test_a_machine_that_the_clients_do_not_know_is_refused() -> None:
    with pytest.raises(ScenarioError, match="the client class Asker supports; it lacks Acquire"):
        from_value({**SCENARIO, "traffic": {"machine": "lock"}})
