"""The load, the clients' links and the faults of 1.3. tests/compat replays its real runs."""

import hashlib
import json
import sys
from random import Random

import pytest

import splitbrain as sb
from splitbrain.scenarios.migrations import as_stored_by
from splitbrain.sim.faults.nemesis import draw_plan
from splitbrain.sim.faults.nemesis_spec import parse_nemesis


def stored(protocol, **keys):
    return sb.load({"protocol": protocol, "nodes": 3, "duration": "2s", "release": "1.3", **keys})


@pytest.mark.parametrize("protocol", ["raft", "gossip", "2pc", "3pc", "multi-paxos"])
def test_a_written_list_of_checks_brought_no_load(protocol):
    scenario = stored(protocol, checks=[])
    assert (scenario.traffic, scenario.workload) == (None, ())


def test_auto_brought_a_load_and_parameters():
    scenario = stored("gossip", checks="auto")
    assert scenario.workload and scenario.parameters == {"mode": "push-pull", "k": None}


def test_parameters_were_those_of_the_class():
    assert stored("gossip").parameters == {"mode": "push", "k": 2}
    calls = [{"at": "1s", "client": "c1", "server": "n2", "put": ["x", 1]}]
    assert stored("raft", traffic={"calls": calls}).parameters == {"forward": False}


def test_a_subclass_is_migrated_when_it_is_loaded_and_is_not_imported_before(tmp_path):
    (tmp_path / "stored_rumors.py").write_text(
        "from splitbrain.protocols.dissemination.rumor import RumorMongering\n"
        "class Mine(RumorMongering): pass\n"
    )
    path = tmp_path / "mine.yaml"
    path.write_text("{protocol: 'stored_rumors:Mine', nodes: 2, duration: 1s, release: '1.3'}")
    as_stored_by({"protocol": "stored_rumors:Mine"}, "1.3.0")
    assert "stored_rumors" not in sys.modules
    scenario = sb.load(path)
    assert (scenario.parameters, scenario.workload) == ({"mode": "push", "k": 2}, ())


@pytest.mark.parametrize(
    ("keys", "latency_us"),
    [
        ({"link": "9ms"}, 9_000),
        ({"link": {"latency": "9ms", "loss": "1%", "duplicate": "0%"}}, 9_000),
        ({"link": {"latency": "9ms", "duplicate": "1%"}}, 1_000),
        ({"link": "9ms", "topology": "ring"}, 1_000),
        ({"topology": {"link": {"latency": "9ms", "fifo": True}}}, 1_000),
    ],
)
def test_clients_used_only_a_plain_link_of_a_full_mesh(keys, latency_us):
    link = stored("raft", traffic={"clients": 1}, **keys).topology.outside_link
    assert link.latency.expected_us == latency_us


def test_faults_kept_the_order_of_arrival_and_acted_both_ways():
    faults = [
        {"at": "1s", "pause": "n1"},
        {"at": "1s", "slow": "n2", "factor": 2, "interleave": True},
        {"at": "1s", "hold": {"from": "n1", "to": "n2"}},
        {"at": "1s", "hold": {"from": "n1", "to": "n2"}, "both": False},
    ]
    pause, slow, two_way, one_way = stored("heartbeat", faults=faults).faults
    assert (pause.interleave, slow.interleave) == (False, True)
    assert (two_way.both, two_way.is_ambiguous, one_way.both) == (True, False, False)


@pytest.mark.parametrize("mode", ["safety", "liveness"])
def test_a_nemesis_drew_every_kind_that_its_mode_allowed(mode):
    migrated = stored("heartbeat", nemesis={"mode": mode}).nemesis
    unrestricted = parse_nemesis({"mode": mode}, duration_us=2 * sb.SECOND)
    for seed in range(20):
        plans = [draw_plan(one, ["a", "b", "c"], Random(seed)) for one in (migrated, unrestricted)]
        assert plans[0] == plans[1]


PLACE = ["London", "Madrid", "Dallas"]
WITH_CLIENTS = {"place": PLACE, "clients": ["London"]}
LONDON = {"region": "London"}


@pytest.mark.parametrize(
    ("regions", "fault", "digest_in_1_3"),
    [
        (PLACE, {"crash": LONDON}, "5bf76bc9fc5b9971"),
        (WITH_CLIENTS, {"partition": {"isolate": LONDON}}, "049d8562570d43f8"),
        (WITH_CLIENTS, {"link": LONDON, "delay": "30ms"}, "27fb46fc3bb4a651"),
    ],
)
def test_a_scenario_with_regions_keeps_its_history(regions, fault, digest_in_1_3):
    scenario = stored(
        "raft",
        nodes=4,
        duration="3s",
        checks=["linearizable"],
        traffic={"clients": 2, "think": "50ms"},
        topology={"regions": regions},
        faults=[{"at": "1s", "for": "1s", **fault}],
    )
    history = sb.run(scenario, trace=False).history
    times = json.dumps([(call.node, call.invoked_us, call.completed_us) for call in history])
    assert hashlib.sha256(times.encode()).hexdigest()[:16] == digest_in_1_3
