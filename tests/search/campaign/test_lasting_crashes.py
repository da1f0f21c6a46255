"""A campaign's pass says if no node stayed down, or if nothing was demanded while one did."""

import pytest

import splitbrain as sb
from splitbrain.report.campaign import not_tried_lines
from splitbrain.scenarios.checks.user_defined.own_liveness import NO_PERMANENT_CRASH
from splitbrain.scenarios.reading.yaml import read_yaml
from tests.scenarios.searches import general_protocols

pytestmark = pytest.mark.moderate

GOSSIP = {
    "protocol": "gossip",
    "parameters": {"mode": "push", "k": None, "period": "100ms"},
    "nodes": 3,
    "workload": [
        {"at": "0s", "every": "100ms", "times": 5, "node": "n1", "invoke": "Publish"}
        | {"with": {"rumor": "r{i}"}}
    ],
    "nemesis": "auto",
    "time_scale": "100ms",
    "checks": [{"delivered-to-all": {"bound": "2s"}}],
    "duration": "2s",
}
STORE = {
    "protocol": "raft",
    "nodes": 3,
    "traffic": {"clients": 1, "think": "100ms"},
    "nemesis": "auto",
    "time_scale": "100ms",
    "checks": ["linearizable"],
    "duration": "2s",
}
SAFETY = [{"always": {"that": f"{__name__}:has_nodes"}}]
LASTING_CRASH = [{"at": "600ms", "crash": "n3"}]


def has_nodes(state):
    return all(process.me for process in state.processes)


def summary_of(scenario):
    summary = sb.campaign(scenario, seeds=[1], workers=1).summary
    assert summary["verdict"] == "ok"
    return summary


@pytest.mark.parametrize(
    ("scenario", "is_reported"),
    [
        pytest.param(GOSSIP, True, id="liveness check"),
        pytest.param(STORE, True, id="clients"),
        pytest.param(GOSSIP | {"checks": SAFETY}, False, id="only safety"),
        pytest.param(GOSSIP | {"faults": LASTING_CRASH}, False, id="listed crash"),
        pytest.param(GOSSIP | {"assumptions": {"crashes": "none"}}, False, id="no crashes"),
    ],
)
def test_pass_says_that_no_node_stayed_down(scenario, is_reported):
    lines = list(not_tried_lines(summary_of(scenario)))
    assert (f"not tried: {NO_PERMANENT_CRASH}" in lines) == is_reported


@pytest.mark.parametrize(
    ("scenario", "remedy"),
    [
        pytest.param(STORE, "`recovers: {tolerates: minority}`", id="clients"),
        pytest.param(GOSSIP | {"checks": SAFETY}, "`progress: {bound: 3s}`", id="workload"),
    ],
)
def test_pass_says_that_no_service_was_demanded_under_a_lasting_crash(scenario, remedy):
    notes = summary_of(scenario | {"faults": LASTING_CRASH})["notes"]
    (note,) = (note for note in notes if "no check demands service" in note)
    assert remedy in note


@pytest.mark.parametrize(
    "scenario",
    [GOSSIP, STORE | {"checks": ["linearizable", {"recovers": {"tolerates": "minority"}}]}],
    ids=["delivery", "tolerance"],
)
def test_demand_for_service_gets_no_such_note(scenario):
    notes = summary_of(scenario | {"faults": LASTING_CRASH}).get("notes", ())
    assert not any("no check demands service" in note for note in notes)


OWN_FILE = {
    "protocol": f"{general_protocols.__name__}:Maximum",
    "nodes": 3,
    "workload": [{"at": "100ms", "node": "n1", "invoke": "Raise", "with": {"by": 1}}],
    "nemesis": "auto",
    "checks": ["converged"],
    "duration": "2s",
}


@pytest.mark.parametrize(
    ("scenario", "is_reported"),
    [
        pytest.param(OWN_FILE, True, id="one size"),
        pytest.param(OWN_FILE | {"draw": {"nodes": [3, 4]}}, False, id="drawn sizes"),
        pytest.param(general_protocols.Maximum, False, id="search"),
    ],
)
def test_pass_of_a_users_class_names_its_only_size(scenario, is_reported):
    lines = not_tried_lines(summary_of(scenario))
    assert any("other size than 3 nodes" in line for line in lines) == is_reported


def test_advised_crash_lasts_while_other_nodes_restart():
    advised = read_yaml(NO_PERMANENT_CRASH.split("`")[1].encode()).value
    scenario = sb.load(OWN_FILE | {"faults": [advised]})
    assert f"not tried: {NO_PERMANENT_CRASH}" not in not_tried_lines(summary_of(scenario))
    clusters = [sb.run(scenario, seed, trace=False).cluster for seed in range(1, 6)]
    assert all(sum(not node.up for node in one.nodes.values()) == 1 for one in clusters)
    assert any(time_us > 0 for one in clusters for time_us, _ in one.boots)
