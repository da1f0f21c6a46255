"""Checks, metrics and reports follow docs/contracts.md on protocols that are not bundled."""

from __future__ import annotations

from enum import Enum
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.protocols.client import ok
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import Log, Map
from splitbrain.report.explanation.explainer import explain
from splitbrain.report.metrics import metric_lines
from splitbrain.report.run_summary import report
from splitbrain.scenarios.checks.bundled import CHECK_CONTRACTS
from splitbrain.scenarios.checks.contracts import METRIC_CONTRACTS
from splitbrain.scenarios.checks.measurement.metrics import METRICS
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.history_properties import agreement_property, linearizable
from splitbrain.sim.explore.history_variables import Entry
from splitbrain.sim.explore.log_invariants import with_log_invariants
from splitbrain.sim.explore.model import Model
from splitbrain.sim.validation import FieldError
from tests.scenarios.checks import scripted
from tests.scenarios.checks.scripted import Actor, Mixed, Raft, Script, play, value

Word = Enum("Word", "Leader COMMIT ABORT")
EVERY_CHECK = [
    {name: {"bound": "100ms"} if "bound_us" in check.parameters else {}}
    for name, check in CHECKS.items()
    if "that" not in check.parameters
]


def test_manual_names_every_check_metric_and_observation() -> None:
    page = (Path(__file__).parents[3] / "docs" / "contracts.md").read_text(encoding="utf-8")
    assert [name for name in (*CHECKS, *METRICS) if f"`{name}`" not in page] == []
    for contract in CHECK_CONTRACTS.values():
        for name in contract.shapes:
            assert contract.signature(name).replace("(peer", "(detector, peer") in page


@pytest.mark.moderate
@pytest.mark.parametrize("cls", [Actor, Raft])
@pytest.mark.parametrize("keys", [{}, {"nodes": 1}, {"faults": [{"at": "0s", "crash": "all"}]}])
def test_no_check_holds_on_an_empty_run(cls: type, keys: dict[str, Any]) -> None:
    run = play(cls, [], *EVERY_CHECK, metrics=list(METRICS), **keys)
    decided = {name: found.verdict for name, found in run.checks if found.verdict != "unknown"}
    leaderless = cls is Raft and "faults" not in keys
    assert decided == ({"eventual-leader": "violated"} if leaderless else {})
    assert set(run.to_json()["skipped_metrics"]) == {*METRIC_CONTRACTS, "elections"}


def first_commit(log: Any = ((1, "a"),), role: Any = "leader", index: int = 1) -> Script:
    vote = {"current_term": 1, "voted_for": "n1"}
    return [
        ("n2", vote),
        ("n1", {**vote, "role": role, "log": log, "match_index": Map({"n2": 0, "n3": 0})}),
        ("n2", {"log": log, "leader": "n3", "sessions": 7}),
        ("n1", {"commit_index": index, "last_applied": index, "machine": "a"}),
        ("n2", {"commit_index": index, "last_applied": index, "machine": "a"}),
    ]


LOGS = {
    "pairs": lambda command: ((1, command),),
    "log": lambda command: Log([value("Entry", term=1, command=command)]),
    "other field": lambda command: (value("Entry", term=1, op=command),),
    "nested command": lambda command: ((1, value("Call", command=command)),),
    "none sentinel": lambda command: (None, (1, command)),
    "term 0 sentinel": lambda command: Log([(0, None), (1, command)], first=0),
}


@pytest.mark.parametrize("log", LOGS.values(), ids=LOGS)
def test_raft_log_representations_pass_and_fail_alike(log: Any) -> None:
    script = first_commit(log("a"))
    assert play(Raft, script, "replicated-log").passed
    forked = [*script, ("n3", {"current_term": 1, "log": log("b")})]
    why = play(Raft, forked, "replicated-log").verdict.why
    assert why.startswith("log matching") and "index 1" in why


@pytest.mark.moderate
def test_raft_indexes_may_count_from_zero() -> None:
    assert play(scripted.ZeroBasedRaft, first_commit(index=0), "replicated-log").passed
    run = play(scripted.ZeroBasedRaft, first_commit(index=1), "replicated-log")
    assert run.verdict.why.startswith("commit ≤ last index")


@pytest.mark.parametrize(
    ("step", "rule"),
    [
        (("n3", {"current_term": 1, "voted_for": "n3", "role": "leader"}), "election safety"),
        (("n2", {"current_term": 2, "voted_for": "n2", "role": "leader"}), "leaders are elected"),
        (("n1", {"log": ((1, "a"), (1, "b")), "commit_index": 2}), "committed entries are"),
        (("n1", {"current_term": 2, "role": "follower", "log": ((2, "b"),)}), "state machine"),
        (("n1", {"match_index": Map({"n2": 2})}), "match ≤ last index"),
        (("n2", {"commit_index": 1, "last_applied": 1, "machine": "b"}), "equal logs"),
        (("n2", {"snapshot": value("Image", last_index=2, last_term=1)}), "a snapshot holds"),
    ],
)
def test_raft_bugs_are_caught(step: Any, rule: str) -> None:
    assert play(Raft, [*first_commit(), step], "replicated-log").verdict.why.startswith(rule)


@pytest.mark.parametrize(
    ("script", "needs"),
    [
        (first_commit(log=("a",)), "`log`"),
        (first_commit(role=2), "`role`"),
        (first_commit(role="boss"), "`role`"),
        ([*first_commit(), ("n1", {"log": (), "snapshot": (1, 1)})], "Log.discard"),
    ],
)
def test_unreadable_raft_is_unknown(script: Script, needs: str) -> None:
    found = play(Raft, script, "replicated-log").verdict
    assert found.verdict == "unknown" and needs in dict(found.skipped)["election safety"]


def test_entries_that_differ_outside_command_do_not_pass() -> None:
    one, other = ((value("Entry", term=1, command="put", key=key),) for key in "xy")
    assert play(Raft, first_commit(one), "replicated-log").passed
    forked = [*first_commit(one), ("n3", {"current_term": 1, "log": other})]
    found = play(Raft, forked, "replicated-log").verdict
    assert found.verdict == "unknown" and "in `command`" in found.why


def explored(cls: type, script: Script, check: str) -> Any:
    model = Model(nodes={node: cls(me=node) for node in ("n1", "n2")}, timeouts=len(script))
    model = (
        model.but(properties=(agreement_property(),))
        if check == "agreement"
        else with_log_invariants(model)
    )
    with patch.object(Actor, "script", lambda self: script):
        return explore(model).verdict


@pytest.mark.parametrize(("cls", "field"), [(Raft, "log"), (Mixed, "chosen")])
def test_model_checker_names_an_unreadable_field(cls: type, field: str) -> None:
    with pytest.raises(FieldError, match=f"`{field}` as a Log"):
        explored(cls, [("n1", {field: ("a",)})], "replicated-log")


def test_model_checker_reports_a_model_that_does_not_fit() -> None:
    call = Entry(kind="call", node="n1", what=value("Launch"), id=1)
    reply = Entry(kind="reply", node="n1", what=ok(1), id=1)
    with pytest.raises(FieldError, match="launch"):
        linearizable("counter").predicate((call, reply))


def test_model_checker_reads_decided_values() -> None:
    script = [at("n2", "Proposed", value="v"), at("n2", "Decided", value="never proposed")]
    assert explored(Actor, script, "agreement").verdict == "violated"


def test_unreadable_optional_field_is_reported_as_skipped() -> None:
    run = play(Raft, [*first_commit(), ("n1", {"match_index": "?"})], "replicated-log")
    skipped = {one["invariant"]: one["needs"] for one in run.to_json()["checks"][0]["skipped"]}
    assert run.passed and "log matching" not in skipped
    assert "`match_index`" in skipped["match is monotone"]
    assert skipped["match is monotone"] in " ".join(" ".join(report(run, "x")).split())


@pytest.mark.parametrize("role", ["leader", "LEADER", Word.Leader])
def test_role_selects_fault_targets_and_measures_tenures(role: Any) -> None:
    faults = [{"at": "500ms", "crash": "leader"}]
    run = play(
        Raft, first_commit(role=role), "replicated-log", faults=faults, metrics=["elections"]
    )
    (led,) = run.metrics["elections"]["leaderships"]
    assert run.passed
    assert (led["node"], led["term"], led["from_us"], led["to_us"]) == ("n1", 1, 20_000, 500_000)


def at(node: str, name: str, /, **fields: Any) -> tuple[str, Any]:
    return node, value(name, **fields)


def decide(first: Any, second: Any, tx: int = 1) -> Script:
    return [at("n1", "Decided", tx=1, commit=first), at("n2", "Decided", tx=tx, commit=second)]


def accept(*nodes: str) -> Script:
    votes = [(node, {"promised": 1, "accepted": (1, "v")}) for node in nodes]
    return [at("n1", "Proposed", value="v"), *votes, at("n1", "Chosen", value="v")]


def stamps(first: Any, second: Any) -> Script:
    return [
        at("n1", "Stamped", event=1, heard=None, vector=first),
        at("n2", "Stamped", event=1, heard=("n1", 1), vector=second),
    ]


BEGAN = at("n1", "Began", tx=1, participants=frozenset({"n2"}))
VOTED = [BEGAN, at("n2", "Voted", tx=1, yes="yes")]
COUNTED = [*VOTED, at("n1", "Counted", tx=1, participant="n2")]


@pytest.mark.parametrize(
    ("check", "script", "verdict", "text"),
    [
        ("atomic-commit", [*VOTED, *decide(True, Word.COMMIT)], "ok", "decided"),
        ("atomic-commit", decide(True, True), "unknown", "no node emitted Began for the"),
        ("atomic-commit", [*VOTED, *decide("commit", "abort")], "violated", "AC1"),
        ("atomic-commit", [*VOTED, *decide(False, False)], "unknown", "Counted("),
        ("atomic-commit", [*COUNTED, *decide(False, False)], "violated", "AC4"),
        ("atomic-commit", [*VOTED, *decide(True, "maybe")], "unknown", "Decided.commit"),
        ("atomic-commit", [*VOTED, *decide(True, False, tx=2)], "unknown", "never began"),
        ("atomic-commit", [*VOTED, decide(True, True)[0]], "unknown", "no two nodes"),
        ("atomic-commit", [BEGAN, *decide(True, True)], "unknown", "Voted(tx, yes)"),
        ("agreement", accept("n1", "n2"), "ok", "chosen"),
        ("agreement", accept("n1"), "violated", "no majority"),
        ("agreement", accept("n1", "n2")[1:], "unknown", "Proposed(value)"),
        ("agreement", [at("n1", "Proposed", v=1), at("n1", "Chosen", v=2)], "unknown", "`value`"),
        ("replicated-log", [(n, {"chosen": Map({2: "a"})}) for n in ("n1", "n2")], "ok", "slots"),
        (
            "replicated-log",
            [(n, {"chosen": (None, n)}) for n in ("n1", "n2")],
            "violated",
            "slot 2",
        ),
        (
            "fifo-order",
            [at("n1", "Delivered", sender="n2", number=2, content=0)],
            "unknown",
            "Sent(",
        ),
        ("mutual-exclusion", [at("n1", "Entered"), at("n2", "Entered")], "violated", "inside"),
        (
            "mutual-exclusion",
            [at("n1", "Entered"), at("n1", "Exited"), at("n2", "Entered")],
            "unknown",
            "Left()",
        ),
        ("clock-condition", stamps(None, None), "unknown", "no clock"),
        ("clock-condition", stamps(Map({"n1": 1, "n2": 0}), Map({"n1": 1, "n2": 1})), "ok", "2"),
        ("clock-condition", stamps(Map({"n1": 1}), Map({"n2": 1})), "violated", "vector"),
        ("strong-accuracy", [], "ok", "6 pairs"),
        ("strong-accuracy", [at("n1", "Suspect", peer="n2")], "violated", "n1 suspected n2"),
        ("strong-accuracy", [at("n1", "Suspect", peer=2)], "unknown", "a node id"),
    ],
)
def test_verdict_follows_the_contract(check: str, script: Script, verdict: str, text: str) -> None:
    found = play(Mixed, script, check).verdict
    assert found.verdict == verdict and text in found.why, found.why


@pytest.mark.moderate
def test_inner_detector_without_suspicions_is_measured_like_a_plain_one() -> None:
    inner, plain = (play(cls, [], metrics=["qos"]) for cls in (scripted.Owner, PushHeartbeat))
    assert inner.metrics["qos"] == plain.metrics["qos"] != {}


@pytest.mark.parametrize("cls", [Actor, scripted.SilentOwner])
def test_undeclared_detector_is_unknown_with_the_declaration_named(cls: type) -> None:
    found = play(cls, [], "strong-accuracy").verdict
    assert found.verdict == "unknown" and "detector: str" in found.why


@pytest.mark.moderate
def test_outage_threshold_is_configurable_and_outages_survive_truncation() -> None:
    keys: dict[str, Any] = {"protocol": "single-copy", "nodes": 1, "link": "40ms"}
    keys |= {"traffic": {"clients": 1}, "metrics": ["operations"], "duration": "3s"}
    keys["faults"] = [{"at": "1s", "for": "400ms", "pause": "n1"}]
    assert len(play(Actor, [], **keys).metrics["operations"]["unavailable"]["windows"]) == 1
    patient = play(Actor, [], unavailable_after="1s", **keys).metrics
    assert not patient["operations"]["unavailable"]["windows"]
    metrics = play(Actor, [], unavailable_after="300ms", **keys).metrics
    assert metrics["operations"]["unavailable"]["total_us"] >= 400_000
    assert "unavailable for" in "".join(metric_lines(metrics, 2))


@pytest.mark.moderate
def test_steps_name_both_writers_and_no_bystander() -> None:
    check = {"always": {"that": f"{scripted.__name__}:one_deposit"}}
    run = play(scripted.Depositor, [], check, nodes=4)
    story = "\n".join(f"{step.nodes} {step.text}" for step in explain(run).steps)
    assert "Deposit from n2" in story and "Deposit from n3" in story and "n4" not in story


NODES = st.sampled_from(["n1", "n2", "n3"])
KEYS = st.sampled_from(["term", "command", "value", "counts", "last_index", "n1", "first", "$"])
VALUES = st.recursive(
    NODES
    | st.integers(-1, 3)
    | st.sampled_from([None, True, 1 / 3, 2**70, b"x", "", "leader", *Word]),
    lambda inner: st.one_of(
        *(st.lists(inner, max_size=3).map(kind) for kind in (tuple, frozenset, Log)),
        st.dictionaries(KEYS, inner, max_size=2).map(Map),
        st.dictionaries(KEYS.filter(str.isidentifier), inner, max_size=2).map(
            lambda fields: value("Record", **fields)
        ),
    ),
    max_leaves=4,
)
WELL_FORMED = [
    *COUNTED,
    *decide(True, True),
    *stamps(Map({"n1": 1}), Map({"n1": 1, "n2": 1})),
    *(at("n1", name, detector="mine", peer="n2") for name in ("Suspect", "Trust")),
    *(at("n1", name, term=1) for name in ("BecameLeader", "SteppedDown", "Entered", "Left")),
    *(at(node, "Recorded", snapshot=1, balance=5, arrived=0) for node in ("n1", "n2", "n3")),
    at("n1", "Learned", rumor="r"),
    at("n1", "Forced", record="r"),
    at("n1", "Sent", number=1, content="c"),
    at("n2", "Delivered", sender="n1", number=1, content="c"),
]


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:Mixed.monitors is state")
@settings(max_examples=100, deadline=None)
@given(st.data())
def test_checks_and_reports_survive_arbitrary_states_and_observations(data: st.DataObject) -> None:
    """Corrupts well-formed scripts, since purely random ones would stop at validation."""
    cls, steps = data.draw(
        st.sampled_from([(Raft, first_commit()), (Mixed, accept("n1", "n2")), (Mixed, WELL_FORMED)])
    )
    script = list(steps)
    for index in data.draw(st.lists(st.integers(0, len(script) - 1), min_size=1, max_size=6)):
        node, action = script[index]
        names = getattr(action, "__match_args__", ())
        name = data.draw(st.sampled_from(names or spec_of(cls).fields))
        change = {name: data.draw(VALUES)}
        if names:
            kept = {key: getattr(action, key) for key in names if key != name}
            fields = data.draw(st.sampled_from([kept | change, kept]))
            script[index] = at(node, type(action).__name__, **fields)
        else:
            script.append((data.draw(NODES), change))
    run = play(cls, script, *EVERY_CHECK, metrics=list(METRICS))
    assert {name.partition("[")[0] for name, _ in run.checks} == {n for c in EVERY_CHECK for n in c}


@pytest.mark.slow
@settings(max_examples=40, deadline=None)
@given(st.dictionaries(st.sampled_from(["leader", "sessions", "next_index"]), VALUES))
def test_private_bookkeeping_never_fails_a_correct_raft(fields: dict[str, Any]) -> None:
    assert play(Raft, [*first_commit(), ("n1", fields)], "replicated-log").passed
