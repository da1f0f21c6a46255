"""The role ``participant``, and ``{random: 0}`` as the baseline of a sweep."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


def transaction(at, coordinator, *participants):
    writes = {f"{node}/{at}": 1 for node in participants}
    return {"at": at, "node": coordinator, "invoke": "Transact", "with": {"write": writes}}


COMMIT = {"protocol": "2pc", "nodes": 5, "duration": "4s", "checks": ["atomic-commit"]}
COMMIT["workload"] = [transaction("1s", "n1", "n2", "n3"), transaction("2s", "n2", "n2", "n4")]


def crashed(run):
    return {node for _, node, kind in run.cluster.lifecycle if kind == "crash"}


@pytest.mark.parametrize(
    ("at", "parameters", "expected"),
    [
        ("500ms", {}, {"n2", "n3"}),
        ("1s", {"shards": ["n1", "n2", "n3", "n4"]}, {"n2", "n3"}),
        ("1500ms", {}, {"n2", "n3"}),
        ("2500ms", {}, {"n4"}),
    ],
)
def test_participant_is_in_the_latest_transaction_and_not_its_coordinator(at, parameters, expected):
    faults = [{"at": at, "for": "100ms", "crash": "participant"}]
    assert crashed(sb.run(COMMIT, parameters=parameters, faults=faults)) == expected


@pytest.mark.parametrize("parameters", [{}, {"shards": ["n4", "n2", "n5"]}])
@pytest.mark.parametrize("key", ["alice", "bob", "k{i}", "n4/x"])
def test_participant_before_the_first_transaction_is_a_node_that_it_will_ask(parameters, key):
    call = {"at": "1s", "node": "n1", "invoke": "Transact", "with": {"write": {key: 1, "n2/y": 1}}}
    faults = [{"at": "500ms", "for": "100ms", "crash": "participant"}]
    run = sb.run(COMMIT, parameters=parameters, workload=[call], faults=faults)
    voters = {node for _, node, seen, _ in run.observations if type(seen).__name__ == "Voted"}
    assert crashed(run) == voters - {"n1"}


def test_random_participant_is_any_one_of_them():
    faults = [{"at": "1500ms", "for": "100ms", "crash": {"role": "participant", "random": 1}}]
    victims = {frozenset(crashed(sb.run(COMMIT, seed, faults=faults))) for seed in range(8)}
    assert victims == {frozenset({"n2"}), frozenset({"n3"})}


@sb.contract(emits="Began")
@sb.process
class OwnRoles:
    me: sb.NodeId
    role: str = sb.volatile("")

    def on_start(self, ctx):
        self.role = "participant" if self.me == "n1" else "witness"


def test_protocol_with_its_own_field_role_keeps_its_meaning_of_participant():
    faults = [{"at": "1s", "crash": {"role": "participant"}}]
    run = sb.run({"protocol": OwnRoles, "nodes": 3, "duration": "2s", "faults": faults})
    assert crashed(run) == {"n1"}


NONE = {"random": 0}


@pytest.mark.parametrize(
    "fault",
    [
        {"crash": NONE},
        {"crash": {"role": "participant", "random": 0}, "for": "1s"},
        {"pause": NONE, "for": "100ms", "every": "1s", "times": 2},
        {"restart": NONE},
        {"slow": NONE, "factor": 3},
        {"disk": NONE, "fault": "wipe"},
        {"partition": {"isolate": NONE}},
        {"partition": [[NONE]]},
        {"partition": {"from": "n1", "to": NONE}},
        {"link": NONE, "loss": "100%"},
        {"link": {"from": "n1", "to": NONE}, "delay": "1s"},
        {"hold": NONE, "for": "1s"},
    ],
    ids=str,
)
def test_fault_of_no_random_node_is_a_conclusive_baseline(fault):
    run = sb.run(COMMIT, faults=[{"at": "500ms", **fault}])
    assert run.verdict.verdict == "ok"
    assert run.measures == sb.run(COMMIT).measures


def test_fault_that_also_names_a_node_must_have_an_effect():
    run = sb.run(COMMIT, faults=[{"at": "500ms", "recover": [NONE, "n2"]}])
    assert run.verdict.verdict == "unknown"
