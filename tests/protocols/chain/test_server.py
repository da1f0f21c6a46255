"""Chain replication: unit tests that follow the paper, model checking and real processes."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.grpc_demo.codec import Codec
from splitbrain.grpc_demo.disk.store import Store
from splitbrain.grpc_runner.runner import run_real
from splitbrain.protocols.api import Map
from splitbrain.protocols.chain.client import ChainClient
from splitbrain.protocols.chain.master import Chain, Master, Member, Ping, Pong, TickDue
from splitbrain.protocols.chain.server import Ack, ChainServer, Data, DataWanted, PingDue, Update
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.clients.messages import NOT_LEADER, Request, Response
from splitbrain.protocols.machines.kv import Get, Put
from splitbrain.protocols.step import (
    Fire,
    Invoke,
    Receive,
    Send,
    Start,
    durable_state,
    recovered,
    step,
)
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.model_checking import model_of_scenario
from splitbrain.sim.explore import explore

PUT, GET = Request("c1", 1, 1, Put("k", 7), 0), Request("c1", 1, 2, Get("k"), 1)
LATER = 10**9


def chain(number: int, **since: int) -> Pong:
    """Return a Pong with this chain and a long lease."""
    return Pong(Chain(number, tuple(Member(*pair) for pair in since.items())), LATER)


def sent(process: object, src: str, message: object, now_us: int = 0) -> list[tuple[str, object]]:
    """Deliver a message and return the messages sent in response."""
    effects = step(process, Receive(src, message), now_us=now_us)
    return [(e.dst, e.message) for e in effects if type(e) is Send]


def servers(*names: str) -> list[ChainServer]:
    """Return a chain of servers with empty stores."""
    made = [ChainServer(me=name, master="m") for name in names]
    sent(made[0], "m", chain(1, **{names[0]: 1}))
    number = 1
    for at, server in enumerate(made[1:], start=1):
        number += 1
        members = {name: place for place, name in enumerate(names[: at + 1], start=1)}
        for one in made[: at + 1]:
            sent(one, "m", chain(number, **members))
        ((_, data),) = sent(made[at - 1], server.me, DataWanted(number))
        sent(server, made[at - 1].me, data)
    return made


def test_updates_go_down_the_chain_and_acknowledgements_up() -> None:
    """Section 2: the head accepts updates; the tail answers updates and queries."""
    head, middle, tail = servers("s1", "s2", "s3")
    assert sent(head, "c1", PUT) == [("s2", Update(3, 1, PUT))]
    assert sent(middle, "s1", Update(3, 1, PUT)) == [("s3", Update(3, 1, PUT))]
    answer, ack = sent(tail, "s2", Update(3, 1, PUT))
    assert answer == ("c1", Response(1, 1, ok(), "s1"))
    assert ack == ("s2", Ack(3, 1))
    assert sent(middle, "s3", Ack(3, 1)) == [("s1", Ack(3, 1))]
    sent(head, "s2", Ack(3, 1))
    assert head.sent == middle.sent == tail.sent == Map()
    assert sent(tail, "c1", GET) == [("c1", Response(1, 2, ok(7), "s3"))]
    assert sent(head, "c1", GET) == [("c1", Response(1, 2, fail(NOT_LEADER), "s3"))]
    assert sent(tail, "c1", PUT) == [("c1", Response(1, 1, fail(NOT_LEADER), "s1"))]


def test_reordered_updates_are_buffered() -> None:
    _, tail = servers("s1", "s2")
    second = Request("c2", 1, 1, Put("k", 8), 0)
    assert sent(tail, "s1", Update(2, 2, second)) == []
    assert [dst for dst, _ in sent(tail, "s1", Update(2, 1, PUT))] == ["c1", "s1", "c2", "s1"]
    assert sent(tail, "s1", Update(2, 1, PUT)) == [("s1", Ack(2, 2))]  # that answer was lost


def test_in_flight_updates_are_resent_to_the_new_successor() -> None:
    """Section 3.2, "Failure of Other Servers"."""
    head, middle, _ = servers("s1", "s2", "s3")
    sent(head, "c1", PUT)
    assert sent(head, "m", chain(4, s1=1, s3=3)) == [("s3", Update(4, 1, PUT))]
    sent(middle, "s1", Update(3, 1, PUT))
    assert sent(middle, "m", chain(4, s1=1, s2=2)) == [  # "Failure of the Tail"
        ("c1", Response(1, 1, ok(), "s1")),
        ("s1", Ack(4, 1)),
    ]


def test_new_tail_serves_only_after_state_transfer() -> None:
    """Section 3.2, "Extending a Chain". The old tail answers no more queries."""
    (old,) = servers("s1")
    sent(old, "c1", PUT)
    new = ChainServer(me="s2", master="m")
    assert sent(new, "m", chain(2, s1=1, s2=2)) == [("s1", DataWanted(2))]
    assert sent(new, "c1", GET) == [("c1", Response(1, 2, fail(NOT_LEADER), None))]
    assert sent(old, "s2", DataWanted(2)) == []  # it does not know the chain yet
    sent(old, "m", chain(2, s1=1, s2=2))
    assert sent(old, "c1", GET) == [("c1", Response(1, 2, fail(NOT_LEADER), "s2"))]
    ((_, data),) = sent(old, "s2", DataWanted(2))
    assert type(data) is Data
    assert sent(new, "s1", data) == [("s1", Ack(2, 1))]
    assert sent(new, "c1", GET) == [("c1", Response(1, 2, ok(7), "s2"))]


def test_removed_server_discards_its_data() -> None:
    _, tail = servers("s1", "s2")
    assert sent(tail, "m", chain(4, s1=1, s2=4)) == [("s1", DataWanted(4))]


def test_a_server_stops_when_its_lease_ends() -> None:
    (server,) = servers("s1")
    assert sent(server, "c1", GET, now_us=LATER - 1) == [("c1", Response(1, 2, ok(None), "s1"))]
    refused = Response(1, 2, fail(NOT_LEADER), None)
    assert sent(server, "c1", GET, now_us=LATER) == [("c1", refused)]


def test_tail_defers_responses_until_its_lease_is_renewed() -> None:
    _, tail = servers("s1", "s2")
    second = Request("c2", 1, 1, Put("k", 8), 0)
    assert sent(tail, "s1", Update(2, 1, PUT), now_us=LATER) == []
    assert sent(tail, "m", Pong(tail.chain, 2 * LATER), now_us=LATER) == []
    answers = sent(tail, "s1", Update(2, 2, second), now_us=LATER)
    assert [dst for dst, _ in answers] == ["c1", "c2", "s1"]


@pytest.mark.parametrize("restart", [False, True])
def test_clock_that_is_set_back_does_not_extend_a_lease(restart: bool) -> None:
    (server,) = servers("s1")
    refused = [("c1", Response(1, 2, fail(NOT_LEADER), None))]
    step(server, Fire(PingDue()), now_us=LATER - 400_000)  # the ping that earned the lease
    assert sent(server, "c1", GET, now_us=50_000) == refused
    step(server, Fire(PingDue()), now_us=100_000)
    if restart:
        server = recovered(server, durable_state(server))
        step(server, Start(), now_us=100_000)
    sent(server, "m", chain(1, s1=1), now_us=200_000)  # a late duplicate
    assert sent(server, "c1", GET, now_us=399_999) != refused
    assert sent(server, "c1", GET, now_us=400_000) == refused


def test_negative_clock_is_no_lease() -> None:
    server = ChainServer(me="s1", master="m")
    step(server, Start(), now_us=-900)
    sent(server, "m", Pong(chain(1, s1=1).chain, 0), now_us=-800)
    assert sent(server, "c1", GET, now_us=-700) == [("c1", Response(1, 2, fail(NOT_LEADER), None))]


def test_store_without_clock_correction_or_timestamps_opens(tmp_path: Path) -> None:
    head, _ = servers("s1", "s2")
    sent(head, "c1", PUT)
    codec = Codec([Chain, Member, Request, Put])
    old = Store(tmp_path, codec, {}, {"chain": Chain(), "sent": Map()})
    old.stage({"chain": head.chain, "sent": Map({1: PUT})})
    old.sync(old.take())
    old.close()
    new = Store(tmp_path, codec, {}, durable_state(servers("s1")[0]))
    new.close()
    server = recovered(head, new.state)
    step(server, Start(), now_us=5)
    assert sent(server, "m", chain(3, s1=1), now_us=9) == [("c1", Response(1, 1, ok(), "s1"))]


class Watched:
    """A master, and the servers that ping it."""

    def __init__(self) -> None:
        self.process = Master(me="m", dead_pings=2, lease_pings=1)
        step(self.process, Start())

    def after(self, **data: int) -> tuple[int, str]:
        """Deliver these pings and a tick, and return the resulting chain."""
        for server, since in data.items():
            ((_, pong),) = sent(self.process, server, Ping(since, 5))
            assert pong == Pong(self.process.chain, 100_005)
        step(self.process, Fire(TickDue()))
        now = self.process.chain
        return now.number, " ".join(f"{one.server}:{one.since}" for one in now.members)


def test_the_master_repairs_the_chain() -> None:
    master = Watched()
    assert master.after(s1=0) == (1, "s1:1")
    assert master.after(s1=0, s2=0, s3=0) == (1, "s1:1")  # nobody has the data yet
    assert master.after(s1=1, s2=0, s3=0) == (2, "s1:1 s2:2 s3:2")
    assert [master.after(s2=0, s3=0) for _ in range(4)][-1] == (2, "s1:1 s2:2 s3:2")
    assert master.after(s2=2, s3=0) == (3, "s2:2 s3:2")  # now another one has it
    assert master.after(s1=1, s2=2, s3=2) == (4, "s2:2 s3:2 s1:4")


def test_first_chain_survives_the_crash_of_its_head() -> None:
    master = Watched()
    assert master.after(s1=0, s2=0, s3=0) == (1, "s1:1 s2:1 s3:1")
    assert [master.after(s2=1, s3=0) for _ in range(4)][-1] == (1, "s1:1 s2:1 s3:1")
    assert master.after(s2=1, s3=1) == (2, "s2:1 s3:1")


@pytest.mark.parametrize("name", ["chain-replication", "primary-backup"])
def test_lock_lease_expires_on_time_across_a_failover(name: str) -> None:
    calls = [
        {"at": at, "client": "c1", "acquire": ["door", owner, 3_000_000]}
        for at, owner in (("1s", "ann"), ("3500ms", "bob"), ("4500ms", "bob"))
    ]
    traffic = {"clients": 1, "machine": "lock", "calls": calls, "client": {"timeout": "100ms"}}
    changes = {"traffic": traffic, "faults": [{"at": "2s", "crash": "s1"}], "duration": "6s"}
    run = run_scenario(scenario_of(name, {**changes, "checks": []}), 1, trace=False)
    assert [call.outcome for call in run.history] == [ok(1), ok(None), ok(2)]


def test_a_client_remembers_both_ends() -> None:
    client = ChainClient(me="c1", servers=("s1", "s2"))
    step(client, Start())
    asked = []
    for number, command in enumerate((Put("k", 1), Get("k"), Put("k", 2), Get("k")), start=1):
        (first,) = [e for e in step(client, Invoke(number, command)) if type(e) is Send]
        asked.append(first.dst)
        end = "s1" if type(command) is Put else "s2"
        step(client, Receive(end, Response(1, number, ok(), end)))
    assert asked[2:] == ["s1", "s2"]


@pytest.mark.parametrize(
    "parameters",
    [{"ping_interval": 0}, {"server": {"resend": 0}}, {"lease_pings": 0}, {"lease_pings": 6}],
)
def test_invalid_timing_parameters_are_rejected(parameters: dict[str, object]) -> None:
    with pytest.raises(ScenarioError, match=r"allowed: at (least 1|most dead_pings)"):
        scenario_of("chain-replication", {"parameters": parameters})


@pytest.mark.slow
def test_model_checking_finds_no_violation() -> None:
    changes = {"nodes": {"master": ["m"], "server": ["s1", "s2"]}, "checks": ["linearizable"]}
    scenario = scenario_of("chain-cut-tail", {**changes, "faults": []})
    model, _ = model_of_scenario(scenario, clients=1, calls=2, timeouts={"m": 2, "s1": 1})
    found = explore(model)
    assert (found.verdict.verdict, found.exhausted) == ("ok", True)


@pytest.mark.moderate
@pytest.mark.parametrize("lease_pings", [None, 4])
def test_partitioned_tail_is_safe_only_with_leases(lease_pings: int | None) -> None:
    parameters = {"parameters": {"master": {"lease_pings": lease_pings}}}
    run = run_scenario(scenario_of("beyond-chain-silence", parameters), 1, trace=False)
    assert run.verdict.verdict == ("ok" if lease_pings else "violated")


@pytest.mark.slow
@pytest.mark.long
def test_chain_on_real_processes_is_linearizable() -> None:
    """A killed server leaves the chain, and the history is linearizable."""
    faults = [{"at": "2s", "for": "1500ms", "crash": "s2"}]
    changes = {"duration": "5s", "faults": faults, "checks": ["linearizable"]}
    run = run_real(scenario_of("chain-replication", changes), 1)
    assert [(name, found.verdict) for name, found in run.checks if found.verdict != "ok"] == []
    chains = [seen for _, _, seen, _ in run.observations if type(seen).__name__ == "NewChain"]
    assert ("s1", "s3", "s4") in [chain.servers for chain in chains]


def test_wiped_tail_does_not_reinstall_the_initial_state() -> None:
    calls = [
        {"at": "1s", "client": "c1", "put": ["k", 7]},
        {"at": "3s", "client": "c1", "get": "k"},
    ]
    changes = {
        "nodes": {"master": ["m"], "server": ["s1", "s2"]},
        "traffic": {"clients": 1, "calls": calls},
        "faults": [
            {"at": "2s", "for": "50ms", "crash": "s2"},
            {"at": "2010ms", "disk": "s2", "fault": "wipe"},
        ],
        "checks": [],
        "duration": "5s",
    }
    run = run_scenario(scenario_of("chain-replication", changes), 1, trace=False)
    assert run.history[-1].outcome == ok(7)
