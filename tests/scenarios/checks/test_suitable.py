"""An error in ``checks`` offers the checks that suit the protocol, and no others."""

import re

import pytest

import splitbrain as sb
from splitbrain.scenarios.checks.bundled import BUNDLED_CHECKS
from splitbrain.scenarios.checks.suitable import suitable_checks
from splitbrain.scenarios.loader import ScenarioError, from_value, groups, read_raw
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.reading.yaml import read_yaml

WITH_PREDICATE = {"always", "eventually-always", "finally"}
DETECTOR = {
    "strong-completeness",
    "eventual-strong-accuracy",
    "eventually-perfect",
    "strong-accuracy",
    "timely-detection",
}
COMMIT = {"progress", "atomic-commit", "atomic-transactions", "strict-serializable", "serializable"}


@sb.contract("Entered")
@sb.observation
class TookLock:
    pass


@sb.process
class Locker:
    me: sb.NodeId

    def on_start(self, ctx):
        ctx.observe(TookLock())


def problem_of(protocol, checks, **more):
    with pytest.raises(ScenarioError) as raised:
        from_value({"protocol": protocol, "nodes": 3, "duration": "9s", "checks": checks, **more})
    (problem,) = (one for one in raised.value.problems if one.field.startswith("checks"))
    return problem


def checks_in(text):
    return set(re.findall(r"[a-z-]+", text)) & set(BUNDLED_CHECKS)


@pytest.mark.parametrize(
    ("protocol", "expected"),
    [
        ("heartbeat", DETECTOR),
        ("phi_accrual", DETECTOR),
        ("swim", {*DETECTOR, "progress"}),
        ("Gossip", {"delivered-to-all", "progress"}),
        ("two_phase_commit", COMMIT),
        ("bully", {"eventual-leader", "one-leader-per-term"}),
        ("paxos", {"agreement", "progress"}),
        (f"{__name__}:Locker", {"mutual-exclusion"}),
        (
            "raft",
            {"replicated-log", "linearizable", "sequential", "progress", "recovers"}
            | {"eventual-leader", "one-leader-per-term"},
        ),
    ],
)
def test_an_unknown_check_lists_those_of_the_protocol(protocol, expected):
    assert checks_in(problem_of(protocol, ["correctness"]).allowed) == expected | WITH_PREDICATE


@pytest.mark.parametrize(
    ("protocol", "guess", "suggested"),
    [
        ("gossip", "eventual-consistency", {"delivered-to-all"}),
        ("gossip", "convergence", {"delivered-to-all"}),
        ("heartbeat", "accuracy", {"strong-accuracy", "eventual-strong-accuracy"}),
        ("heartbeat", "no-false-positives", {"strong-accuracy", "eventual-strong-accuracy"}),
        ("heartbeat", "eventual-consistency", set()),
        ("raft", "linearizability", {"linearizable"}),
        ("raft", "log_matching", {"replicated-log"}),
        ("raft", "single-leader", {"eventual-leader", "one-leader-per-term"}),
        ("raft", "safety", set()),
    ],
)
def test_a_suggestion_names_each_check_that_may_be_meant(protocol, guess, suggested):
    assert checks_in(problem_of(protocol, [guess]).hint) == suggested


@pytest.mark.parametrize("checks", ["all", True, ["all"], ["auto"], ["safety"]])
def test_only_a_core_protocol_is_offered_auto(checks):
    assert "`checks: auto`" in problem_of("2pc", checks).hint
    assert "`checks: auto`" not in problem_of("three-phase-commit", checks).hint


def test_auto_is_refused_for_another_protocol_with_the_checks_that_apply():
    assert checks_in(problem_of("three-phase-commit", "auto").allowed) == COMMIT | WITH_PREDICATE


def test_the_hint_shows_the_activity_only_if_the_scenario_has_none():
    assert "`traffic: " in problem_of("raft", ["safety"]).hint
    assert "`traffic: " not in problem_of("raft", ["safety"], traffic={"clients": 1}).hint


@pytest.mark.parametrize("protocol", ["gossip", "raft", "2pc"])
@pytest.mark.parametrize(("nodes", "duration"), [(1, "500ms"), (["a", "b"], "3s"), (9, "1h")])
def test_the_shown_activity_fits_the_nodes_and_the_duration(protocol, nodes, duration):
    size = {"nodes": nodes, "duration": duration}
    line = re.search("add `(.*?)`", problem_of(protocol, ["safety"], **size).hint)[1]
    scenario = from_value({"protocol": protocol, **size, **read_yaml(line.encode()).value})
    assert scenario.workload or scenario.traffic


def test_a_check_of_another_protocol_is_accepted_but_named_beside_an_unknown_one():
    scenario = from_value(
        {"protocol": "2pc", "nodes": 3, "duration": "9s", "checks": ["agreement"]}
    )
    assert [check.id for check in scenario.checks] == ["agreement"]
    assert "agreement" in problem_of("2pc", ["agreement", "validity"]).hint


def test_an_incomplete_check_of_another_protocol_is_not_asked_for_its_bound():
    problem = problem_of("bully", ["delivered-to-all"])
    assert problem.field == "checks[0]"
    assert "eventual-leader" in problem.allowed


@pytest.mark.slow
def test_every_check_of_a_bundled_scenario_suits_its_protocol():
    used = {}
    for name in (name for names in groups().values() for name in names):
        raw = read_raw(name, inline=False)
        for entry in raw.get("checks") or ():
            check = entry if isinstance(entry, str) else next(iter(entry))
            if check != "converged" or entry == check:  # with `field`, it suits any protocol
                used.setdefault(parse_kinds(raw["protocol"]), set()).add(check)
    assert len(used) > 30
    unsuitable = {str(kinds): checks - {*suitable_checks(kinds)} for kinds, checks in used.items()}
    assert {protocol: checks for protocol, checks in unsuitable.items() if checks} == {}
