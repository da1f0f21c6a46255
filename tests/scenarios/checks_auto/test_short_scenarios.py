"""What the loader adds to a core protocol's short scenario, and what it leaves alone."""

from dataclasses import replace

import pytest

import splitbrain as sb
from splitbrain.protocols.commit.three_phase import ThreePhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.scenarios.loader import ScenarioError, from_value
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.process.core_protocols import CORE_PROTOCOLS
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.process.profiles import profile_of_kinds
from splitbrain.scenarios.process.registry import PROTOCOLS, resolve
from splitbrain.scenarios.process.seeded_bugs import seeded_bugs_for
from splitbrain.scenarios.setup_advice.advice import advice_for

PARTITION_AND_CRASH = [
    {"at": "2s", "for": "2s", "partition": {"minority": "n1"}},
    {"at": "5s", "crash": "n1"},
]
CRASH = [{"at": "5s", "crash": "n2"}]
CORE_NAMES = [core.name for core in CORE_PROTOCOLS]


@sb.process(clock=True)
class MyRaft(RaftServer):
    pass


@sb.process
class MyThreePhaseCommit(ThreePhaseCommit):
    pass


def check_ids(scenario):
    return [spec.id for spec in scenario.checks]


def omissions(scenario):
    return dict(scenario.completion.omitted)


def problems_of(raw):
    with pytest.raises(ScenarioError) as caught:
        sb.load(raw)
    return {problem.field: problem for problem in caught.value.problems}


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("protocol", "checks"),
    [
        ("heartbeat", ["eventually-perfect"]),
        ("phi-accrual", ["eventually-perfect"]),
        ("gossip", ["delivered-to-all"]),
        ("raft", ["replicated-log", "linearizable", "eventual-leader", "recovers"]),
        ("2pc", ["atomic-commit", "atomic-transactions", "recovers"]),
    ],
)
def test_protocol_faults_and_auto_checks_suffice(protocol, checks):
    run = sb.run({"protocol": protocol, "faults": PARTITION_AND_CRASH, "checks": "auto"})
    assert run.passed and check_ids(run.scenario) == checks
    assert run.to_json()["assumed"]["nodes"] == 5 and run.to_json()["not_checked"] == []

    stored = from_value(run.scenario.raw)
    assert stored.completion is None and sb.run(stored).digest == run.digest


def test_bundled_relatives_and_their_subclasses_are_other_protocols():
    core_classes = {resolve(name).cls for name in (*CORE_NAMES, "anti-entropy")}
    for name, protocol in PROTOCOLS.items():
        if name not in ("command", "client", "maelstrom"):
            profile = profile_of_kinds(parse_kinds(name))
            assert (profile is not None) == (protocol.cls in core_classes), name
    assert under_test(MyThreePhaseCommit).family == "three-phase-commit"
    assert problems_of({"protocol": "paxos"}).keys() == {"nodes", "duration"}
    assert "checks" in problems_of(
        {"protocol": "paxos", "nodes": 3, "duration": "1s", "checks": "auto"}
    )


@pytest.mark.moderate
def test_seeded_bugs_and_subclasses_get_the_checks_of_their_protocol():
    correct = sb.load({"protocol": "raft", "checks": "auto"})
    assert sb.load({"protocol": MyRaft, "checks": "auto"}).checks == correct.checks
    assert sb.load(correct, mistake="votes-twice").checks == correct.checks
    for name in CORE_NAMES:
        for bug in seeded_bugs_for(name):
            assert under_test(resolve(name, bug).cls).base is resolve(name).cls, bug


@pytest.mark.parametrize(
    ("sections", "count"),
    [
        ({"faults": [{"at": "1s", "crash": "n2"}]}, 5),
        ({"faults": [{"at": "1s", "for": "1s", "partition": "n1–n3 | n4–n12"}]}, 12),
        ({"clocks": {"n8": {"offset": "1s"}}}, 8),
        ({"title": "n40 is no node"}, 5),
        (
            {
                "workload": [
                    {"at": "0s", "node": "n6", "invoke": "Publish", "with": {"rumor": "n9"}}
                ]
            },
            6,
        ),
    ],
)
def test_default_cluster_has_every_node_that_is_named(sections, count):
    assert len(sb.load({"protocol": "gossip", **sections}).nodes) == count


def test_other_node_ids_are_told_the_default():
    (problem,) = problems_of(
        {"protocol": "raft", "faults": [{"at": "1s", "crash": "alice"}]}
    ).values()
    assert "nodes: [" in problem.hint


@pytest.mark.parametrize("protocol", ["gossip", "raft", "2pc"])
def test_only_a_detector_gets_a_bound(protocol):
    run = sb.run({"protocol": protocol, "faults": PARTITION_AND_CRASH, "checks": "auto"})
    assert not any(spec.parameters.get("bound_us") for spec in run.scenario.checks)
    assert run.passed and run.calm is None  # the default duration suffices


@pytest.mark.parametrize("protocol", ["heartbeat", "phi-accrual"])
def test_default_duration_outlasts_the_last_fault_by_the_bound(protocol):
    faults = [{"at": "90s", "for": "30s", "crash": "n2"}]
    scenario = sb.load({"protocol": protocol, "faults": faults, "checks": "auto"})
    bound_us = max(spec.parameters.get("bound_us", 0) for spec in scenario.checks)
    assert bound_us > 0 and scenario.duration_us > 120 * sb.SECOND + bound_us


def test_default_duration_allows_for_a_written_bound():
    checks = [{"strong-completeness": {"bound": "100s"}}]
    scenario = sb.load({"protocol": "heartbeat", "faults": CRASH, "checks": checks})
    assert scenario.duration_us > 105 * sb.SECOND and scenario.raw["checks"] == checks


def test_fault_that_repeats_until_the_end_needs_no_duration():
    faults = [{"at": "1s", "every": "2s", "for": "1s", "crash": "n2"}]
    scenario = sb.load({"protocol": "raft", "faults": faults, "checks": "auto"})
    assert len(scenario.faults) >= 5
    assert "repeats until the end" in omissions(scenario)["eventual-leader"]


def test_nemesis_needs_no_duration():
    nemesis = {"kinds": ["crash", "partition"], "start": "30s"}
    scenario = sb.load({"protocol": "raft", "nemesis": nemesis, "checks": "auto"})
    assert 30 * sb.SECOND < scenario.nemesis.stop_us <= scenario.duration_us < 60 * sb.SECOND
    assert check_ids(scenario) == ["replicated-log", "linearizable", "eventual-leader", "recovers"]


@pytest.mark.parametrize("protocol", CORE_NAMES)
def test_auto_is_never_implied(protocol):
    run = sb.run({"protocol": protocol, "faults": CRASH})
    assert "checks" not in run.scenario.completion.assumed
    assert run.verdict.verdict == "unknown" and advice_for(run) == ["checks: auto"]


def test_advice_says_if_auto_would_check_nothing():
    faults = [{"at": "1s", "partition": "halves"}]
    line, remark = advice_for(sb.run({"protocol": "heartbeat", "faults": faults}, trace=False))
    assert line == "checks: auto" and "never ends" in remark


def test_auto_keeps_the_activity_and_the_parameters_that_are_written():
    workload = [{"at": "1s", "node": "n3", "invoke": "Publish", "with": {"rumor": "mine"}}]
    raw = {"protocol": "gossip", "parameters": {"mode": "pull"}, "workload": workload}
    scenario = sb.load({**raw, "checks": "auto"})
    assert scenario.raw["workload"] == workload
    assert scenario.parameters == {"mode": "pull", "k": None}


def test_overrides_apply_before_completion():
    scenario = sb.load({"protocol": "heartbeat", "faults": CRASH, "checks": "auto"})
    slower = sb.load(scenario, parameters__interval="10s")
    assert slower.checks[0].parameters["bound_us"] > 30 * sb.SECOND  # three intervals
    assert slower.duration_us > 35 * sb.SECOND > scenario.duration_us
    assert len(sb.load(scenario, faults__0__crash="n9").nodes) == 9


def test_overrides_of_a_changed_scenario_keep_the_change():
    scenario = sb.load({"protocol": "heartbeat", "faults": CRASH, "checks": "auto"})
    changed = replace(scenario, raw={**scenario.raw, "nodes": 7})
    assert len(sb.load(changed, link__loss="1%").nodes) == 7


def test_misspelled_protocol_is_not_also_blamed_for_being_short():
    raw = {
        "protocol": "rafft",
        "faults": [{"at": "1s", "crash": "n1", "during": "1s"}],
        "checks": "auto",
    }
    assert problems_of(raw).keys() == {"protocol", "faults[0].during"}


LEASES = {"reads": "lease", "clock_drift_ppm": 100}
PUBLISH = {"at": "1s", "node": "n1", "invoke": "Publish", "with": {"rumor": "news"}}
ELECTION_SAFETY = ["replicated-log", "linearizable", "recovers"]


@pytest.mark.parametrize(
    ("protocol", "sections", "kept", "reason"),
    [
        (
            "heartbeat",
            {"link": {"loss": "30%"}, "faults": CRASH},
            ["strong-completeness", "timely-detection"],
            "lost",
        ),
        ("heartbeat", {"link": {"loss": "30%"}}, ["timely-detection"], "crashes for good"),
        ("heartbeat", {"link": {"latency": "1ms..3s"}}, ["eventual-strong-accuracy"], "too short"),
        (
            "heartbeat",
            {"link": {"latency": {"pareto": {"scale": "1ms", "alpha": 2}}}},
            ["eventual-strong-accuracy"],
            "limit",
        ),
        (
            "heartbeat",
            {"parameters": {"initial_grace": None}},
            ["eventual-strong-accuracy"],
            "initial_grace",
        ),
        ("phi-accrual", {"faults": [{"at": "1s", "partition": "halves"}]}, [], "never ends"),
        ("raft", {"faults": [{"at": "1s", "crash": {"random": 3}}]}, ELECTION_SAFETY, "majority"),
        (
            "raft",
            {"faults": [{"at": "1s", "crash": ["n1", "n2", "n3"]}]},
            ELECTION_SAFETY,
            "majority",
        ),
        (
            "raft",
            {"faults": [{"at": "1s", "disk": "n1", "fault": "wipe"}]},
            ["replicated-log", "linearizable"],
            "durable",
        ),
        ("2pc", {"nemesis": {"kinds": ["twin"]}}, ["atomic-commit", "atomic-transactions"], "twin"),
    ],
)
def test_auto_leaves_out_what_the_scenario_cannot_demand(protocol, sections, kept, reason):
    scenario = sb.load({"protocol": protocol, **sections, "checks": "auto"})
    assert check_ids(scenario) == kept
    assert any(reason in why for why in omissions(scenario).values())


def test_run_with_nothing_left_to_check_is_inconclusive():
    split = {"at": "1s", "partition": "halves"}
    run = sb.run({"protocol": "heartbeat", "faults": [split], "checks": "auto"}, trace=False)
    assert run.verdict.verdict == "unknown" and not advice_for(run)
    assert [entry["guarantee"] for entry in run.to_json()["not_checked"]] == ["eventually-perfect"]


def test_source_that_has_time_to_pass_its_rumor_on_may_crash():
    faults = [{"at": "4s", "crash": "n1"}]
    raw = {"protocol": "gossip", "workload": [PUBLISH], "faults": faults, "checks": "auto"}
    assert sb.run(raw, trace=False).passed


def test_each_detector_gets_its_own_bound_and_guarantee():
    detectors = {"tight": {"use": "fixed", "timeout": "1100ms"}, "fixed": {"timeout": "9s"}}
    raw = {"protocol": "heartbeat", "parameters": {"detectors": detectors}, "faults": CRASH}
    scenario = sb.load({**raw, "link": {"latency": "1ms..300ms"}, "checks": "auto"})
    unbounded, tight, patient = scenario.checks
    assert unbounded.has_unknown_bound and unbounded.parameters["detector"] == "tight"
    assert (tight.id, tight.parameters["detector"]) == ("strong-completeness", "tight")
    assert (patient.id, patient.parameters["detector"]) == ("eventually-perfect", "fixed")
    assert tight.parameters["bound_us"] < 3 * sb.SECOND
    assert 9 * sb.SECOND < patient.parameters["bound_us"] < 13 * sb.SECOND


def test_listed_check_of_a_detector_gets_a_bound_only_if_one_can_be_derived():
    raw = {"protocol": "heartbeat", "link": {"loss": "30%"}, "faults": CRASH}
    scenario = sb.load({**raw, "checks": ["strong-completeness", "eventually-perfect"]})
    assert [spec.has_unknown_bound for spec in scenario.checks] == [False, True]


@pytest.mark.slow
def test_run_with_auto_checks_shrinks_with_the_one_that_failed():
    faults = [{"at": "0s", "after": {"sends": "Prepare"}, "for": "2s", "crash": "n3"}]
    raw = {
        "protocol": "2pc",
        "mistake": "counts-silence-as-yes",
        "faults": faults,
        "checks": "auto",
    }
    run = sb.run(raw)
    assert sb.shrink(run).raw["checks"] == run.scenario.completion.assumed["checks"][:1]
