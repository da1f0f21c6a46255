"""The bully algorithm, the ring of Chang and Roberts, and Ω: step by step, and under crashes."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.detectors.catalogue import KINDS
from splitbrain.protocols.detectors.heartbeat import Expire
from splitbrain.protocols.election.bully import (
    Answer,
    AnswersDue,
    AreYouThere,
    Bully,
    Coordinator,
    Election,
    IAmHere,
    VictorDue,
)
from splitbrain.protocols.election.leading import Role, all_follow_one, one_leads, the_highest_leads
from splitbrain.protocols.election.observations import SteppedDown
from splitbrain.protocols.election.omega import Omega
from splitbrain.protocols.election.ring import ChangRoberts, Elected, Number
from splitbrain.protocols.step import Fire, Observe, Receive, Send, Start, step
from splitbrain.scenarios.loader import from_value, load
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.runner import run_scenario

NODES = ("n1", "n2", "n3", "n4")
BY_NAME = "splitbrain.protocols.election.leading:"


def bully(me: str) -> Bully:
    made = Bully(me=me, members=NODES)
    step(made, Start())
    return made


# -- the bully algorithm --------------------------------------------------------------------------


def test_starting_node_contacts_all_higher_nodes() -> None:
    effects = step(Bully(me="n2", members=NODES), Start())
    assert [effect for effect in effects if isinstance(effect, Send)] == [
        Send("n3", Election()),
        Send("n4", Election()),
    ]


def test_node_takes_over_the_election_of_a_lower_node() -> None:
    made = bully("n2")
    step(made, Receive("n4", Coordinator(1)))
    answered = step(made, Receive("n1", Election()))
    assert answered[0] == Send("n1", Answer())
    assert Send("n4", Election()) in answered
    assert step(made, Receive("n1", Election())) == (Send("n1", Answer()),)  # one is held already


def test_without_an_answer_a_node_leads_and_tells_all_that_are_lower() -> None:
    made = bully("n3")
    won = step(made, Fire(AnswersDue()))
    assert made.role is Role.LEADER
    assert [effect for effect in won if isinstance(effect, Send)] == [
        Send("n1", Coordinator(1)),
        Send("n2", Coordinator(1)),
    ]
    assert step(made, Receive("n1", Election())) == (Send("n1", Coordinator(1)),)
    assert step(made, Receive("n1", AreYouThere())) == (Send("n1", IAmHere()),)


def test_leader_steps_down_from_the_term_that_it_led() -> None:
    made = bully("n3")
    step(made, Fire(AnswersDue()))
    assert Observe(SteppedDown(1)) in step(made, Receive("n4", Coordinator(5)))


def test_wait_for_the_coordinator_times_out() -> None:
    made = bully("n1")
    step(made, Receive("n3", Answer()))
    again = step(made, Fire(VictorDue()))
    assert Send("n2", Election()) in again
    assert made.leader is None


# -- the ring -------------------------------------------------------------------------------------


def test_ring_forwards_only_higher_ids() -> None:
    made = ChangRoberts(me="n4", members=NODES, number=2)
    assert step(made, Start()) == (Send("n1", Number(2)),)  # after the last comes the first
    assert step(made, Receive("n3", Number(1))) == ()
    assert step(made, Receive("n3", Number(3))) == (Send("n1", Number(3)),)
    assert Send("n1", Elected("n4", 1)) in step(made, Receive("n3", Number(2)))


def test_non_initiator_replaces_a_lower_id_with_its_own() -> None:
    made = ChangRoberts(me="n2", members=NODES, number=5, begins=False)
    assert step(made, Start()) == ()
    assert step(made, Receive("n1", Number(4))) == (Send("n3", Number(5)),)


@pytest.mark.parametrize("number", [1, 9])
def test_late_id_does_not_restart_a_finished_election(number: int) -> None:
    made = ChangRoberts(me="n2", members=NODES, number=5)
    step(made, Start())
    step(made, Receive("n1", Elected("n4", 1)))
    assert step(made, Receive("n1", Number(number))) == (Send("n3", Number(max(number, 5))),)
    assert made.leader == "n4"


@pytest.mark.parametrize("node", NODES)
def test_ring_has_a_leader_after_a_restart(node: str) -> None:
    raw = {"name": "x", "title": "X", "protocol": "chang-roberts", "nodes": 4, "duration": "3s"}
    faults = [{"at": "2s", "for": "30ms", "crash": node}]
    checks = [{"finally": {"that": f"{BY_NAME}the_highest_leads"}}]
    run = run_scenario(from_value({**raw, "faults": faults, "checks": checks}), 1, trace=False)
    assert run.verdict.verdict == "ok"


# -- Ω --------------------------------------------------------------------------------------------


def test_omega_follows_itself_when_every_other_member_is_suspected() -> None:
    made = Omega(me="n2", peers=("n1", "n3", "n4"), members=NODES, monitors=NODES)
    step(made, Start())
    for node in made.peers:
        step(made, Fire(Expire("heartbeat", node)))
    assert made.monitored_peers == made.peers
    assert made.leader == "n2"


# -- properties -----------------------------------------------------------------------------------


class Up:
    """A fake cluster state, built from each node's leader."""

    def __init__(self, **leaders: str | None) -> None:
        self.leaders = leaders

    def __getitem__(self, node: str) -> Any:
        if self.leaders[node] is None:
            return None
        return following(node, self.leaders[node])

    def items(self) -> list[tuple[str, Any]]:
        return [(node, self[node]) for node in self.leaders]


def following(node: str, leader: str | None) -> Bully:
    made = Bully(me=node, members=NODES)
    made.leader = leader or None
    return made


def test_properties_describe_their_violations() -> None:
    good = Up(n1="n3", n2="n3", n3="n3", n4=None)
    assert all_follow_one(good) is the_highest_leads(good) is one_leads(good) is None
    assert all_follow_one(Up(n1="", n2="n2")) == "n1 follows nobody"
    assert all_follow_one(Up(n1="n4", n2="n4", n4=None)) == "n1 follows n4, which is down"
    split = Up(n1="n2", n2="n2", n3="n3", n4=None)
    assert all_follow_one(split) == "n2 follows n2, and n3 follows n3"
    assert one_leads(split) == "n2 and n3 lead"
    assert the_highest_leads(split) == "n1 follows n2, and n3 is up"


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 31))
def test_after_any_crashes_the_highest_leads(seed: int) -> None:
    found = run_scenario(load("hunt-victors"), seed, trace=False)
    assert found.verdict.verdict == "ok", found.verdict


@pytest.mark.slow
@given(st.permutations(range(1, 8)), st.lists(st.booleans(), min_size=7, max_size=7).filter(any))
def test_any_ring_elects_its_highest(numbers: list[int], begin: list[bool]) -> None:
    nodes = [f"n{place}" for place in range(1, 8)]
    own = {
        node: {"number": number, "begins": begins}
        for node, number, begins in zip(nodes, numbers, begin, strict=True)
    }
    scenario = from_value(
        {
            "name": "ring",
            "title": "A ring",
            "protocol": "chang-roberts",
            "nodes": nodes,
            "node_parameters": own,
            "link": {"latency": "1ms..50ms"},
            "checks": [
                {"always": {"that": f"{BY_NAME}one_leads"}},
                {"finally": {"that": f"{BY_NAME}all_follow_one"}},
            ],
            "duration": "5s",
        }
    )
    found = run_scenario(scenario, 1, trace=False)
    assert found.verdict.verdict == "ok", found.verdict
    assert found.cluster.nodes["n1"].process.leader == nodes[numbers.index(7)]


DETECTORS: dict[str, dict[str, Any]] = {
    "fixed": {"timeout": "1s"},
    "nfd-s": {"eta": "200ms", "delta": "500ms"},
    "nfd-e": {"eta": "200ms", "alpha": "500ms"},
    "bertier": {"eta": "200ms"},
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_omega_elects_a_leader_with_each_detector(kind: str) -> None:
    scenario = load("omega-pauses")
    raw = dict(scenario.raw)
    raw["parameters"] = {"interval": "200ms", "detectors": {kind: DETECTORS.get(kind, {})}}
    raw["duration"] = "60s"
    raw["checks"] = [{"eventually-always": {"that": f"{BY_NAME}all_follow_one", "bound": "40s"}}]
    found = run_scenario(from_value(raw), 1, trace=False)
    assert found.verdict.verdict == "ok", found.verdict


# -- seeded bugs ----------------------------------------------------------------------------------

SEEDS = {("leads-on", "hunt-victors"): 2, ("leads-on", "fuzz-bully"): 3}
CASES = [
    (mistake.name, scenario)
    for mistake in SEEDED_BUGS.values()
    if mistake.module.endswith(".election")
    for scenario in mistake.scenarios
]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "scenario"), CASES)
def test_correct_protocol_passes_and_seeded_bug_is_caught(name: str, scenario: str) -> None:
    right = load(scenario)
    seed = SEEDS.get((name, scenario), 1)
    assert run_scenario(right, seed, trace=False).verdict.verdict == "ok"
    wrong = run_scenario(replace(right, mistake=name), seed, trace=False)
    assert wrong.verdict.verdict == "violated"
