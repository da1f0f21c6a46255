"""SWIM's update precedence, dissemination and probe order."""

from __future__ import annotations

from cProfile import Profile

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.api import SECOND, Map
from splitbrain.protocols.detectors.observations import Suspect, Trust
from splitbrain.protocols.membership.swim import (
    Ack,
    AnswerDue,
    Everything,
    News,
    PeriodDue,
    Ping,
    State,
    Swim,
    all_agree,
    retransmit_limit,
    suspicion_timeout_us,
)
from splitbrain.protocols.step import Fire, Observe, Receive, Send, Start, step
from splitbrain.scenarios.loader import ScenarioError, from_value, scenario_of
from splitbrain.scenarios.reading.overrides import parse_assignment
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

NODES = ("n1", "n2", "n3", "n4")
PIECES = st.builds(
    News, st.just("n1"), st.sampled_from(State), st.integers(0, 3), st.sampled_from(["n2", "n3"])
)


def test_precedence_is_that_of_section_4_2() -> None:
    def said(state: State, incarnation: int) -> News:
        return News("n1", state, incarnation, "n2")

    alive, suspected = State.ALIVE, State.SUSPECTED
    assert said(alive, 2).supersedes(said(suspected, 1))
    assert not said(alive, 1).supersedes(said(suspected, 1))
    assert said(suspected, 1).supersedes(said(alive, 1))
    assert not said(suspected, 0).supersedes(said(alive, 1))
    assert said(State.FAILED, 1).supersedes(said(suspected, 1))
    assert not said(suspected, 2).supersedes(said(State.FAILED, 1))


@pytest.mark.slow
@given(PIECES, PIECES)
def test_update_precedence_is_asymmetric(one, other) -> None:
    """If two updates overrode each other, they could circulate forever."""
    assert not (one.supersedes(other) and other.supersedes(one))


@pytest.mark.moderate
@pytest.mark.parametrize(
    "crash", ["{at: 12s, for: 100ms, crash: n9}", "{at: 12s, for: 1s, crash: n3}"]
)
@pytest.mark.parametrize("seed", [1, 2])
def test_join_and_leave_survive_a_crash(crash, seed) -> None:
    """n9 joins, and n3 leaves, before the crash."""
    changes = dict(map(parse_assignment, (f"faults=[{crash}]", "duration=50s")))
    run = run_scenario(scenario_of("swim-join-leave", changes), seed, trace=False)
    assert run.verdict.verdict == "ok", run.verdict.why
    assert [run.cluster.nodes[node].process.gone for node in ("n3", "n9")] == [True, False]


def test_invalid_parameters_are_rejected() -> None:
    with pytest.raises(ScenarioError, match="copies: given -5, allowed: at least 1"):
        scenario_of("swim-crash", {"parameters.copies": -5})


def test_timeouts_and_retransmit_limits_match_memberlist() -> None:
    """TestSuspicionTimeout and TestRetransmitLimit."""
    sizes = {5: 1000, 10: 1000, 50: 1698, 100: 2000, 500: 2698, 1000: 3000}
    assert {n: suspicion_timeout_us(3, n, SECOND) // 3000 for n in sizes} == sizes
    assert [retransmit_limit(3, n) for n in (0, 1, 99)] == [0, 3, 6]


def test_repeated_accusation_gets_a_direct_refutation() -> None:
    """Gossip of the refutation has ended, and the accuser no longer probes the accused."""
    nodes = ("n1", "n2", "n3", "n4", "n5", "n6", "n7")
    cluster = Cluster(seed=2, topology=Topology.full_mesh(nodes, LinkSpec(Constant(1000))))
    for node in nodes:
        cluster.add(node, Swim(me=node, members=nodes, exchange_us=None))
    cluster.start()
    for node in nodes:
        cluster.nodes[node].process.known = Map({"n2": News("n2", State.ALIVE, 1, "n2")})
    cluster.nodes["n2"].process.incarnation = 1
    accuser = cluster.nodes["n1"].process
    accuser.known = Map({"n2": News("n2", State.FAILED, 0, "n1")})
    cluster.run_until(14 * SECOND)  # two rounds
    assert accuser.is_here("n2")


def test_every_member_is_probed_once_per_round() -> None:
    nodes = tuple(f"n{number}" for number in range(1, 13))
    cluster = Cluster(seed=1, topology=Topology.full_mesh(nodes, LinkSpec(Constant(1000))))
    asked: list[str | None] = []
    for node in nodes:
        cluster.add(node, Swim(me=node, members=nodes, exchange_us=None))
    process = cluster.nodes["n1"].process
    cluster.nodes["n1"].watch = lambda node: asked.append(node.process.asked)
    cluster.start()
    cluster.run_until(34 * SECOND)
    order = [now for before, now in zip([None, *asked], asked, strict=False) if now and not before]
    assert not process.known and len(order) >= 33
    rounds = [order[at : at + 11] for at in (0, 11, 22)]
    assert all(sorted(one) == sorted(nodes[1:]) for one in rounds)
    assert rounds[0] != rounds[1] != rounds[2]


@pytest.mark.slow
def test_a_members_work_does_not_grow_with_the_group() -> None:
    """Section 3.1. Counted in calls of functions, so that a busy machine does not matter."""

    def calls_per_message(size: int, periods: int) -> float:
        nodes = tuple(f"n{number}" for number in range(size))
        cluster = Cluster(seed=1, topology=Topology.full_mesh(nodes, LinkSpec(Constant(1000))))
        for node in nodes:
            cluster.add(node, Swim(me=node, members=nodes, exchange_us=None))
        cluster.start()
        cluster.run_until(2 * SECOND)
        before, profile = cluster.delivered_count, Profile()
        profile.runcall(cluster.run_until, (2 + periods) * SECOND)
        calls = sum(entry.callcount for entry in profile.getstats())
        return calls / (cluster.delivered_count - before)

    assert calls_per_message(1_000, 2) < 1.05 * calls_per_message(50, 40)


def started(me: str, **parameters) -> Swim:
    member = Swim(me=me, members=NODES, **parameters)
    step(member, Start())
    return member


@pytest.mark.parametrize("state", [State.SUSPECTED, State.FAILED])
def test_update_about_the_receiver_is_piggybacked_exactly_once(state: State) -> None:
    updates = (News("n2", State.ALIVE, 1, "n2"), News("n4", state, 0, "n3"))
    member = started("n1")
    step(member, Receive("n3", Ack(0, "n1", updates)))
    assert sorted(member.updates_to_piggyback("n4"), key=lambda news: news.member) == list(updates)


def test_suspect_and_trust_alternate() -> None:
    states = (State.FAILED, State.FAILED, State.LEFT, State.ALIVE)
    updates = tuple(News("n2", state, number, "n3") for number, state in enumerate(states))
    effects = step(started("n1"), Receive("n3", Ping(1, "n3", updates)))
    observed = [effect for effect in effects if isinstance(effect, Observe)]
    assert observed == [Observe(Suspect("swim", "n2")), Observe(Trust("swim", "n2"))]


def test_indirect_probe_uses_k_proxies_whatever_is_drawn() -> None:
    member = started("n1", proxies=2)
    step(member, Fire(PeriodDue()), choose=min)
    effects = step(member, Fire(AnswerDue(1)), choose=min)
    assert [effect.dst for effect in effects if isinstance(effect, Send)] == ["n3", "n4"]


def test_restarted_member_learns_its_incarnation() -> None:
    member = started("n1")
    step(member, Receive("n2", Everything((News("n1", State.ALIVE, 7, "n1"),), answer=False)))
    assert member.incarnation == 7


@pytest.mark.parametrize("protocol", ["swim", "lifeguard"])
@pytest.mark.parametrize("crash_at", ["19s", "20001ms"])
def test_leave_spreads_despite_a_restart_and_a_lost_announcement(protocol, crash_at) -> None:
    scenario = {
        "name": "leave",
        "title": "n4 restarts just before or after leaving",
        "protocol": protocol,
        "parameters": {"outside": ["n4"], "exchange": None},
        "nodes": 4,
        "link": "3ms",
        "workload": [
            {"at": "1s", "node": "n4", "invoke": "Join"},
            {"at": "2s", "node": "n4", "invoke": "Join"},
            {"at": "20s", "node": "n4", "invoke": "Leave"},
        ],
        "faults": [
            {"at": crash_at, "for": "1ms", "crash": "n4"},
            {"at": "19999ms", "for": "5ms", "partition": {"isolate": "n4"}},
        ],
        "checks": [{"finally": {"that": f"{Swim.__module__}:all_agree"}}, "strong-accuracy"],
        "duration": "35s",
    }
    run = run_scenario(from_value(scenario), 1, trace=False)
    assert run.verdict.verdict == "ok", run.verdict.why


def test_all_agree_rejects_a_crashed_member_that_is_still_listed() -> None:
    assert all_agree({node: started(node) for node in NODES[:3]}) == "n1 still lists n4"


def test_timeout_that_leaves_no_time_for_indirect_probes_warns() -> None:
    with pytest.warns(UserWarning, match="indirect probes"):
        scenario_of("swim-crash", {"parameters.interval": "400ms"})
