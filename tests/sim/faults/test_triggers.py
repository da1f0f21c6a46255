"""Faults that protocol events trigger, and the nemesis's per-kind options."""

from __future__ import annotations

from random import Random
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from splitbrain.grpc_runner import supported_features as supported
from splitbrain.protocols.values import MS, SECOND
from splitbrain.scenarios.checks.inputs.checker_inputs import stable_from
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.reading.schema import schema
from splitbrain.scenarios.runner import begin, run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.search.shrinking.fault_reductions import with_fewer_effects, without_node
from splitbrain.sim.faults.nemesis import draw_plan
from splitbrain.sim.faults.nemesis_kinds import KINDS
from splitbrain.sim.faults.nemesis_spec import parse_nemesis
from splitbrain.sim.faults.plan import describe, serialize_plan
from splitbrain.sim.faults.targets import PlanScope
from splitbrain.sim.validation import FieldError

ELECTED = {"observes": "BecameLeader"}
NEMESIS = {
    "mode": "liveness",
    "heal_at": "1500ms",
    "intensity": 1,
    "max_permanent": 1,
    "kinds": [
        *("crash", "crash:permanent", "crash:instant", "link:late-duplicate"),
        {"kind": "crash", "after": [{"sends": "VoteReply"}, {"receives": "AppendEntries"}]},
        {"kind": "crash:permanent", "after": {"sends": "AppendEntries"}, "escape": True},
        {"kind": "pause", "after": ELECTED, "targets": "all", "for": "100ms..1s"},
        {"kind": "partition", "after": ELECTED, "delay": "0ms..20ms"},
    ],
}


def raft(**more: Any) -> Scenario:
    base = {"name": "t", "title": "T", "protocol": "raft", "nodes": 5, "duration": "2s"}
    return from_value({**base, "checks": ["replicated-log"], **more})


def crash(after: Any, **more: Any) -> dict[str, Any]:
    return {"at": 0, "after": after, "crash": "trigger", **more}


def run(*faults: dict[str, Any], **more: Any) -> RunResult:
    return run_scenario(raft(faults=list(faults), **more), 1, trace=False)


def elections(result: RunResult) -> list[tuple[int, str]]:
    return [one[:2] for one in result.observations if type(one[2]).__name__ == "BecameLeader"]


def behaviour(result: RunResult) -> object:
    cluster = result.cluster
    return [one[:3] for one in result.observations], cluster.lifecycle, cluster.delivered_count


def assert_within_limits(result: RunResult) -> None:
    down: dict[str, bool] = {}
    for at_us, node, kind in result.cluster.lifecycle:
        down[node] = kind in ("crash", "pause")
        assert sum(down.values()) <= 2
        assert at_us <= stable_from(result) <= 1500 * MS
    assert sum(down.values()) <= 1


def plans(*kinds: object, **more: object) -> list[Any]:
    scenario = raft(duration="20s", nemesis={"kinds": list(kinds), **more})
    assert scenario.nemesis is not None
    drawn = [draw_plan(scenario.nemesis, scenario.nodes, Random(seed)) for seed in range(20)]
    for plan in drawn:
        plan.validate(nodes=scenario.nodes)
    return drawn


@pytest.mark.parametrize("delay", [0, 7])
def test_fault_hits_the_triggering_node_once(delay: int) -> None:
    result = run(crash({**ELECTED, "delay": f"{delay}ms"}, **{"for": "10ms"}))
    (at_us, leader), _ = elections(result)
    at_us += delay * MS
    assert result.cluster.lifecycle == [
        (at_us, leader, "crash"),
        (at_us + 10 * MS, leader, "recover"),
    ]
    assert stable_from(result) == at_us + 10 * MS
    assert result.to_json()["faults"][0]["triggered_us"] == at_us


@pytest.mark.moderate
def test_skip_and_node_select_the_event() -> None:
    result = run(crash(ELECTED), crash({**ELECTED, "skip": 1}))
    assert [one[:2] for one in result.cluster.lifecycle] == elections(result)[:2]
    for node in ("n1", "n2"):
        if node != elections(result)[0][1]:
            assert run(crash({"sends": "AppendReply", "node": node})).usage[0].targets == (node,)


def test_until_cuts_the_duration_short() -> None:
    assert run(crash(ELECTED, until="1s", **{"for": "5s"})).cluster.lifecycle[1][0] == SECOND


@pytest.mark.parametrize("disk", [None, {"sync": "3ms"}])
@pytest.mark.parametrize("escape", [0, 2, None])
def test_escape_interrupts_the_triggering_broadcast(escape: int | None, disk: object) -> None:
    fault = crash({"sends": "AppendEntries"}, **({} if escape is None else {"escape": escape}))
    end_us = run(fault, disk=disk).usage[0].start_time_us + 30 * MS
    probes = [crash({"receives": "AppendEntries", "node": f"n{n}"}) for n in range(1, 6)]
    result = run(fault, *probes, disk=disk, duration=f"{end_us}us")
    assert sum(one.touched for one in result.usage[1:]) == (4 if escape is None else escape)


@pytest.mark.parametrize(
    "fault",
    [
        crash({"sends": "InstallSnapshot"}, escape=1),
        crash({**ELECTED, "within": "1ms"}),
        crash(ELECTED, until="1ms"),
        crash(ELECTED, at="1900ms"),
    ],
)
def test_untriggered_fault_changes_nothing_and_is_reported(fault: dict[str, Any]) -> None:
    result = run(fault, random_ties=True)
    assert behaviour(result) == behaviour(run(random_ties=True))
    assert "never triggered" in result.verdict.why
    assert not result.passed
    assert stable_from(result) == 0


def test_max_down_accounts_for_later_faults() -> None:
    later = {"at": "1500ms", "for": "1ms", "crash": {"random": 1}}
    result = run(crash({"receives": "AppendEntries", "max_down": 1}), later)
    assert result.usage[0].start_time_us > 1501 * MS


@pytest.mark.moderate
@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("more", [{}, {"random_ties": True, "disk": {"sync": "1ms..3ms"}}])
def test_drawn_plan_replays_untraced_and_within_limits(seed: int, more: dict[str, Any]) -> None:
    traced = run_scenario(raft(nemesis=NEMESIS, **more), seed)
    written = run_scenario(raft(faults=serialize_plan(traced.plan), **more), seed, trace=False)
    assert written.plan == traced.plan
    assert behaviour(written) == behaviour(traced)
    assert_within_limits(traced)


@pytest.mark.parametrize("seed", range(6))
def test_redrawn_continuation_stays_within_limits(seed: int) -> None:
    active = begin(raft(nemesis=NEMESIS), seed, recorder=None)
    active.cluster.run_until(500 * MS)
    active.branch("other")
    active.cluster.run_until(2 * SECOND)
    assert_within_limits(active.result())


@pytest.mark.parametrize("mode", ["safety", "liveness"])
def test_permanent_crashes_reach_but_never_exceed_a_minority(mode: str) -> None:
    drawn = plans("crash:permanent", mode=mode)
    assert {sum(len(fault.targets) for fault in plan) for plan in drawn} == {1, 2}
    assert {fault.until_us for plan in drawn for fault in plan} == {None}


@pytest.mark.moderate
def test_late_duplicates_arrive_seconds_late_but_before_healing() -> None:
    for plan in plans("link:late-duplicate", mode="liveness", heal_at="8s"):
        assert all(SECOND <= one.duplicate_us <= 8 * SECOND - one.until_us for one in plan)
    late = {"at": 0, "until": "400ms", "link": "all", "duplicate": 1, "duplicate_by": "1500ms"}
    result = run(late, {"at": "1s", "after": {"receives": "RequestVote"}, "crash": "trigger"})
    assert result.usage[1].touched
    assert 1500 * MS < stable_from(result) <= 1900 * MS  # when the last duplicate arrives


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in KINDS if name != "reset"])  # needs programs
def test_every_kind_honours_the_options_that_it_accepts(name: str) -> None:
    options = {"targets": "n2", "for": "3ms", "after": ELECTED}
    options = {key: value for key, value in options.items() if KINDS[name].accepts_option(key)}
    for plan in plans({"kind": name, **options}):
        fault = plan.faults[0]
        assert "targets" not in options or "n2" in describe(fault)
        assert (fault.after is not None) == ("after" in options)
        if fault.after is not None and "for" in options:
            assert fault.after.for_us == 3 * MS


@pytest.mark.parametrize(
    ("more", "text"),
    [
        ({"faults": [crash({"sends": "VoteRepy"})]}, "VoteReply"),
        ({"faults": [crash({"observes": "BecomeLeader"})]}, "BecameLeader"),
        ({"faults": [crash({"sends": "VoteReply", **ELECTED})]}, "exactly one"),
        ({"faults": [crash(None)]}, "after"),
        ({"faults": [{"at": 0, "crash": "trigger"}]}, "after: "),
        ({"nemesis": {"kinds": {"kind": "crash", "after": {"receives": "X"}}}}, "a message of"),
        ({"nemesis": {"kinds": {"kind": "crash", "after": None}}}, "after"),
        ({"nemesis": {"kinds": {"kind": "crash", "targets": "n9"}}}, "n9"),
        ({"nemesis": {"kinds": {"kind": "crash", "for": "2s..1s"}}}, "ascending"),
        ({"nemesis": {"kinds": {"kind": "crash:instant", "for": "1s"}}}, "does not apply"),
        ({"nemesis": {"kinds": {"kind": "crash:permanent", "targets": "leader"}}}, "sole_roles"),
        ({"nemesis": {"max_permanent": 1}}, "crash:permanent"),
    ],
)
def test_invalid_input_is_refused(more: dict[str, Any], text: str) -> None:
    with pytest.raises(ScenarioError, match=text):
        raft(**more)


@pytest.mark.parametrize("more", [{"faults": [crash(ELECTED)]}, {"nemesis": NEMESIS}])
def test_real_cluster_refuses_triggers(more: dict[str, Any]) -> None:
    scenario = raft(**more)
    with pytest.raises(FieldError, match="events cannot trigger"):
        supported.check(scenario, scenario.faults)


@pytest.mark.moderate
def test_schema_and_serializer_agree_with_the_parser() -> None:
    scenario = raft(nemesis=NEMESIS, faults=[crash(ELECTED, until="1s", **{"for": "1us"})])
    validator = Draft202012Validator(schema())
    validator.validate(dict(scenario.raw))
    assert not validator.is_valid({**scenario.raw, "faults": [crash({"node": "n1"})]})
    assert scenario.nemesis is not None
    value = scenario.nemesis.to_value()
    assert parse_nemesis(value, scope=PlanScope(scenario.nodes)) == scenario.nemesis


def test_shrinking_simplifies_a_trigger() -> None:
    (fault,) = raft(faults=[crash({**ELECTED, "node": "n5", "delay": "1ms"})]).faults
    (simpler,) = with_fewer_effects(fault)
    assert describe(simpler) == "when n5 observes BecameLeader (from 0s on), that node crashes"
    assert without_node(fault, "n5") is None


@pytest.mark.moderate
def test_continuations_redraw_armed_triggers_but_keep_written_ones() -> None:
    kinds = [{"kind": "crash:instant", "after": ELECTED}, "slow"]
    scenario = raft(nemesis={"kinds": kinds}, faults=[crash({"sends": "AppendReply"})])
    plan = raft(faults=[*scenario.raw["faults"], crash(ELECTED)]).faults
    redrawn = set()
    for name in "abcdefgh":
        active = begin(scenario, 1, recorder=None, plan=plan)
        active.branch(name)
        active.cluster.run_until(SECOND)
        written, drawn, *new = active.result().usage
        assert written.fired and not drawn.fired
        redrawn.add(any(one.fired for one in new))
    assert redrawn == {False, True}
