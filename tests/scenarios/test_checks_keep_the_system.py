"""A file has the same parameters, load and events, whichever checks it lists."""

from random import Random

import pytest

import splitbrain as sb
from splitbrain.protocols.machines import MACHINES
from splitbrain.scenarios.loader import from_value

LISTS = {
    "heartbeat": [[], [{"eventually-perfect": {"bound": "40s"}}]],
    "gossip": [[{"delivered-to-all": {"bound": "2s"}}], [{"delivered-to-all": {"bound": "70s"}}]],
    "raft": [["replicated-log"], ["linearizable", {"eventual-leader": {"bound": "5s"}}]],
    "2pc": [["atomic-transactions"], [{"atomic-commit": {"bound": "20s"}}]],
    "3pc": [["atomic-transactions"], [{"atomic-commit": {"bound": "70s"}}]],
    "abd": [["linearizable"], ["progress"]],
    "ping-ack": [[{"strong-completeness": {"bound": "9s"}}]],
}


@sb.process
class Register:
    """One server that applies every request, with no protection against a retry."""

    machine: sb.Machine = sb.durable(MACHINES["kv"]())

    @sb.on(sb.Request)
    def serve(self, ctx, src, request):
        self.machine, result = self.machine.apply(request.command)
        ctx.send(src, sb.Response(request.session, request.sequence, sb.ok(result)))


def generated_file(protocol, seed):
    rng = Random(f"{protocol}/{seed}")
    at = f"{rng.randrange(100, 1500)}ms"
    faults = [
        {"at": at, "for": "300ms", "crash": "n2"},
        {"at": at, "for": "200ms", "pause": "n1"},
        {"at": at, "for": "400ms", "partition": {"isolate": "n3"}},
    ]
    optional = {
        "nodes": rng.choice([3, 4]),
        "duration": rng.choice(["2s", "3s"]),
        "link": rng.choice(["2ms..6ms", {"latency": "3ms", "duplicate": "5%"}]),
        "faults": [rng.choice(faults)],
        "nemesis": {"mode": "liveness", "kinds": ["crash"], "budget": 2},
    }
    return {"protocol": protocol} | {
        key: one for key, one in optional.items() if rng.random() < 0.5
    }


def assert_same_events(file, checks, seed):
    runs = [sb.run({**file, "checks": one}, seed) for one in ("auto", checks)]
    end_us = min(run.scenario.duration_us for run in runs)
    traces = (run.cluster.recorder.events() for run in runs)
    with_auto, with_list = ([one for one in trace if one["t"] < end_us] for trace in traces)
    assert any(event["kind"] == "message" for event in with_auto)
    assert with_auto == with_list, (file, checks)


@pytest.mark.parametrize("protocol", LISTS)
@pytest.mark.parametrize(
    "seeds",
    [
        pytest.param(range(4), marks=pytest.mark.slow),
        pytest.param(range(4, 30), marks=pytest.mark.long),
    ],
    ids=["few", "many"],
)
def test_auto_and_a_written_list_give_the_same_events(protocol, seeds):
    for seed in seeds:
        checks = LISTS[protocol][seed % len(LISTS[protocol])]
        assert_same_events(generated_file(protocol, seed), checks, seed)


@pytest.mark.moderate
@pytest.mark.parametrize("load", [{}, {"traffic": {"clients": 2, "think": "50ms"}}])
def test_a_class_of_ones_own_has_the_same_events_too(load):
    file = {"protocol": Register, "nodes": 1, "duration": "1s", **load}
    assert_same_events(file, ["linearizable"], 1)


@pytest.mark.parametrize("protocol", ["2pc", "raft"])
def test_a_long_bound_extends_the_run_but_neither_the_load_nor_the_nemesis(protocol):
    file = {"protocol": protocol, "nemesis": {"mode": "liveness"}}
    check = "atomic-commit" if protocol == "2pc" else "eventual-leader"
    usual = sb.load({**file, "checks": "auto"})
    patient = sb.load({**file, "checks": [{check: {"bound": "10m"}}]})
    assert patient.duration_us > 10 * usual.duration_us
    assert (patient.workload, patient.traffic) == (usual.workload, usual.traffic)
    assert patient.nemesis == usual.nemesis


def test_a_rumor_is_not_given_up_under_a_written_check():
    publish = {"at": "0s", "node": "n4", "invoke": "Publish", "with": {"rumor": "a"}}
    file = {"protocol": "gossip", "nodes": 40, "duration": "20s", "workload": [publish]}
    file["checks"] = [{"delivered-to-all": {"bound": "16s"}}]
    assert sb.run(file, trace=False).passed
    assert (
        sb.run({**file, "parameters": {"mode": "push", "k": 1}}, trace=False).verdict == "violated"
    )


def test_a_write_at_a_named_server_is_forwarded_under_a_written_check():
    put = {"at": "1s", "node": "n2", "invoke": "Put", "with": {"key": "x", "value": 1}}
    file = {"protocol": "raft", "workload": [put], "checks": ["replicated-log"]}
    assert sb.load(file).parameters == {"forward": True}
    assert len(sb.load({**file, "traffic": "none"}).traffic.calls) == 1


@pytest.mark.parametrize("protocol", ["raft", "gossip", "2pc", "3pc", "abd"])
@pytest.mark.parametrize("checks", ["auto", []], ids=str)
@pytest.mark.parametrize("off", [{"traffic": "none"}, {"workload": []}], ids=str)
@pytest.mark.moderate
def test_the_load_can_be_turned_off_and_stays_off(protocol, checks, off):
    scenario = sb.load({"protocol": protocol, "checks": checks, **off})
    for one in (scenario, from_value(scenario.raw)):
        assert (one.traffic, one.workload) == (None, ())


def test_an_override_brings_clients_back():
    file = {"protocol": "raft", "traffic": "none"}
    assert sb.load(file, traffic__clients=2).traffic.clients == 2


def test_default_clients_use_the_machine_of_the_servers():
    scenario = sb.load({"protocol": "raft", "parameters": {"machine": "counter"}})
    assert scenario.traffic.machine == "counter"


def test_a_seed_that_draws_no_load_gets_none_when_it_is_replayed():
    draw = {"traffic": [None]}
    file = {"protocol": "raft", "traffic": {"clients": 1}, "draw": draw, "duration": "1s"}
    assert from_value(sb.load(file).for_seed(1).raw).traffic is None


@pytest.mark.slow
@pytest.mark.parametrize(
    "protocol",
    ["3pc", "paxos-commit", "multi-paxos", "abd", "ping-ack", "gossip-heartbeat", "swim"],
)
def test_a_bundled_member_of_a_family_holds_under_auto(protocol):
    # A detector that has nothing to detect is inconclusive.
    faults = [{"at": "1s", "for": "30s", "crash": "n2"}]
    assert sb.run({"protocol": protocol, "faults": faults, "checks": "auto"}, trace=False).passed


@pytest.mark.moderate
def test_auto_finds_a_three_phase_commit_that_skips_its_second_phase():
    crash = {"at": "0s", "after": {"sends": "Decide"}, "crash": "trigger", "escape": 1}
    # The one participant that has heard the decision dies too.
    witness = {"at": "0s", "after": {"receives": "Decide"}, "crash": "trigger"}
    file = {"protocol": "3pc", "nodes": 4, "faults": [crash, witness], "checks": "auto"}
    assert sb.run(file, 1, trace=False).passed
    runs = (sb.run(file, seed, mistake="skips-pre-commit", trace=False) for seed in range(1, 9))
    assert any(run.verdict == "violated" for run in runs)
