"""Multi-Paxos: the rules for one slot and for the log, and Raft's scenarios run on it."""

from __future__ import annotations

from dataclasses import replace

import pytest

from splitbrain.grpc_runner.runner import run_real
from splitbrain.protocols.api import Map
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.multi_paxos import (
    LONG_BACKLOG,
    Accept,
    Accepted,
    Chosen,
    ElectionTimeout,
    Heartbeat,
    Missing,
    MultiPaxos,
    Prepare,
    Promise,
    Refused,
    Value,
    Vote,
    check_parameters,
)
from splitbrain.protocols.machines.kv import Put
from splitbrain.protocols.step import Fire, Receive, Send, SetTimer, Start, step
from splitbrain.scenarios.loader import load, load_scenario
from splitbrain.scenarios.runner import run_scenario

NODES = ("n1", "n2", "n3")
RED, BLUE = (Value(Request("c1", 1, n, Put("color", c), 0)) for n, c in ((1, "red"), (2, "blue")))


def server(me: str = "n1", **options: int) -> MultiPaxos:
    made = MultiPaxos(me=me, members=NODES, **options)
    step(made, Start())
    return made


def sent(made: MultiPaxos, src: str, message: object) -> list[Send]:
    return [effect for effect in step(made, Receive(src, message)) if isinstance(effect, Send)]


def test_promise_reports_accepted_values_and_forbids_lower_ballots() -> None:
    made = server()
    assert sent(made, "n2", Accept((1, "n2"), 1, RED)) == [Send("n2", Accepted((1, "n2"), 1))]
    told = Promise((2, "n3"), Map({1: Vote((1, "n2"), RED)}), 1, ())
    assert sent(made, "n3", Prepare((2, "n3"), 1)) == [Send("n3", told)]
    assert sent(made, "n2", Accept((1, "n2"), 2, BLUE)) == [Send("n2", Refused((2, "n3")))]


def candidate() -> MultiPaxos:
    """n1, which has begun ballot 1."""
    made = server()
    step(made, Fire(ElectionTimeout()))
    return made


def test_a_new_leader_proposes_what_may_be_chosen_and_fills_the_gaps() -> None:
    made = candidate()
    ballot = made.ballot
    votes = Map({1: Vote((0, "n2"), RED), 3: Vote((0, "n3"), BLUE)})
    told = sent(made, "n2", Promise(ballot, votes, 1, ()))
    proposed = [one.message for one in told if one.dst == "n2" and isinstance(one.message, Accept)]
    assert proposed[:3] == [
        Accept(ballot, 1, RED),
        Accept(ballot, 2, Value(None)),
        Accept(ballot, 3, BLUE),
    ]


def test_new_leader_has_a_full_timeout_to_hear_from_a_quorum() -> None:
    made = candidate()
    made.heard = frozenset({"n3"})  # from an earlier ballot
    effects = step(made, Receive("n2", Promise(made.ballot, Map(), 1, ())))
    assert SetTimer(ElectionTimeout(), made.election_timeout_us) in effects
    assert not made.heard


def test_retries_do_not_lengthen_a_long_backlog_but_new_requests_do() -> None:
    made = candidate()
    sent(made, "n2", Promise(made.ballot, Map(), 1, ()))
    for _ in range(2 * LONG_BACKLOG):
        sent(made, "c1", RED.request)
    assert len(made.accepts) == LONG_BACKLOG
    sent(made, "c1", BLUE.request)
    assert len(made.accepts) == LONG_BACKLOG + 1

    (answer,) = sent(made, "n2", Accepted(made.ballot, 1))
    assert (answer.dst, answer.message.sequence) == ("c1", RED.request.sequence)


def test_a_follower_learns_only_what_this_leader_proposed() -> None:
    made = server()
    sent(made, "n2", Accept((1, "n2"), 1, RED))
    asks = Send("n3", Missing((2, "n3"), 1))
    assert sent(made, "n3", Heartbeat((2, "n3"), 1)) == [asks]  # blue may have won since
    sent(made, "n3", Chosen(1, (BLUE,)))
    assert made.chosen[1] == BLUE


def test_quorums_must_intersect() -> None:
    check_parameters(server(phase_1=3, phase_2=1))
    with pytest.raises(ValueError, match="together more than 3"):
        check_parameters(server(phase_1=2, phase_2=1))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["raft-bank", "raft-lock", "raft-leader-churn", "raft-slow-disk"])
def test_raft_scenarios_run_on_multi_paxos(name: str) -> None:
    scenario = load_scenario(name, ("protocol=multi-paxos",))
    found = run_scenario(scenario, 3, trace=False)
    assert found.verdict.verdict == "ok", found.verdict


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "seed"),
    [("misplaces-chosen", 1), ("learns-old-votes", 7), ("keeps-only-its-own-votes", 18)],
)
def test_fuzzing_catches_each_seeded_bug(name: str, seed: int) -> None:
    right = load("hunt-multi-paxos")
    assert run_scenario(right, seed, trace=False).verdict.verdict == "ok"
    wrong = replace(right, mistake=name)
    assert run_scenario(wrong, seed, trace=False).verdict.verdict == "violated"


@pytest.mark.slow
@pytest.mark.long
def test_real_processes_move_money_while_leaders_are_killed() -> None:
    kills = "faults=[{at: 1500ms, for: 500ms, crash: leader}, {at: 4s, for: 500ms, crash: leader}]"
    changes = ("protocol=multi-paxos", "nodes=3", "duration=6s", "traffic.until=5500ms", kills)
    run = run_real(load_scenario("raft-bank", changes), 1)
    assert {name: found.verdict for name, found in run.checks} == dict.fromkeys(
        ("replicated-log", "linearizable", "runs-unchanged"), "ok"
    )
    assert all(usage.touched for usage in run.usage)
    ended = [r for r in run.cluster.history if r.outcome is not None and r.outcome.kind == "ok"]
    assert len(ended) > 10
