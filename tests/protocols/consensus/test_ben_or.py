"""Ben-Or's protocol A: one test per sentence of the paper, and its claims in many runs."""

from __future__ import annotations

import pytest

from splitbrain.protocols.consensus.ben_or import (
    Back,
    BenOr,
    Decided,
    Proposal,
    Proposed,
    Report,
)
from splitbrain.protocols.seeded_bugs.ben_or import BeginsAnew
from splitbrain.protocols.step import (
    Observe,
    Receive,
    Send,
    Start,
    durable_state,
    recovered,
    step,
)
from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.links.latency import Uniform
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

NODES = ("n1", "n2", "n3")


def server(**options: object) -> BenOr:
    """n1 of three, which has reported its 0 in round 1."""
    made = BenOr(me="n1", nodes=NODES, **options)  # type: ignore[arg-type]
    assert step(made, Start())[1] == Send("n2", Report(1, made.value))
    return made


def sent(message: object) -> tuple[Send, ...]:
    return tuple(Send(node, message) for node in NODES[1:])


def test_step_1_broadcasts_the_current_value() -> None:
    made = BenOr(me="n1", nodes=NODES, ones=("n1",))
    assert step(made, Start()) == (Observe(Proposed(1)), *sent(Report(1, 1)))


def test_step_2_proposes_what_more_than_half_hold() -> None:
    assert step(server(), Receive("n2", Report(1, 0))) == sent(Proposal(1, 0))


def test_step_2_proposes_nothing_without_a_majority() -> None:
    assert step(server(), Receive("n2", Report(1, 1))) == sent(Proposal(1, None))


def test_server_without_coin_takes_the_default_or_keeps_its_value() -> None:
    for default, expected in ((0, 0), (1, 1), (None, 1)):
        made = BenOr(me="n1", nodes=NODES, ones=("n1",), coin=False, default=default)
        step(made, Start())
        step(made, Receive("n2", Report(1, 0)))
        assert step(made, Receive("n2", Proposal(1, None))) == sent(Report(2, expected))


def test_step_3_decides_on_more_than_f_proposals() -> None:
    made = server()
    step(made, Receive("n2", Report(1, 0)))
    effects = step(made, Receive("n3", Proposal(1, 0)))
    assert effects == (Observe(Decided(0, 1)), *sent(Report(2, 0)))
    assert made.decided == 0


def test_step_3_takes_over_a_value_that_one_has_proposed() -> None:
    made = server()
    step(made, Receive("n2", Report(1, 1)))
    assert step(made, Receive("n3", Proposal(1, 1))) == sent(Report(2, 1))
    assert made.decided is None


def test_step_3_tosses_a_coin_if_nobody_proposes_anything() -> None:
    for tossed in (0, 1):
        made = server()
        step(made, Receive("n2", Report(1, 1)))
        effects = step(made, Receive("n3", Proposal(1, None)), choose=lambda _, t=tossed: t)
        assert effects == sent(Report(2, tossed))


def test_server_without_coin_keeps_its_value() -> None:
    made = server(coin=False)
    step(made, Receive("n2", Report(1, 1)))
    assert step(made, Receive("n3", Proposal(1, None))) == sent(Report(2, 0))


def test_later_rounds_are_buffered_and_duplicates_ignored() -> None:
    made = server()
    assert step(made, Receive("n2", Report(2, 0))) == ()
    step(made, Receive("n2", Report(1, 0)))
    step(made, Receive("n3", Proposal(1, None)))  # one proposal, its own: it goes on to round 2
    assert (made.round, made.proposed) == (2, True)
    assert step(made, Receive("n2", Report(2, 0))) == ()


@pytest.mark.moderate
def test_a_thousand_buffered_rounds_are_processed_in_one_step() -> None:
    """Message delay is unbounded, so the other servers may be arbitrarily far ahead."""
    made = server(coin=False)
    for number in range(1000, 1, -1):
        assert step(made, Receive("n2", Report(number, 1))) == ()
        assert step(made, Receive("n2", Proposal(number, None))) == ()
    step(made, Receive("n2", Proposal(1, None)))
    effects = step(made, Receive("n2", Report(1, 1)))
    assert effects[:4] == (*sent(Proposal(1, None)), *sent(Report(2, 0)))
    assert (made.round, len(effects)) == (1001, 4 * 1000)


def test_a_server_that_needs_no_other_is_refused() -> None:
    """A server that waits for no other could loop forever within one step."""
    with pytest.raises(
        ValueError, match="tolerates = 1 is invalid, expected: less than half of 2 nodes"
    ):
        step(BenOr(me="n1", nodes=("n1", "n2")), Start())
    effects = step(BenOr(me="n1", nodes=("n1",), bears=0), Start())
    assert effects == (Observe(Proposed(0)), Observe(Decided(0, 1)))


def test_recovered_server_resumes_and_requests_missed_messages() -> None:
    made = server()
    step(made, Receive("n2", Report(1, 0)))
    again = recovered(made, durable_state(made))
    said = (Report(1, 0), Proposal(1, 0))
    told = tuple(Send(node, message) for node in NODES[1:] for message in said)
    assert step(again, Start()) == (*sent(Back(1)), *told)
    assert step(again, Receive("n2", Back(1))) == told[:2]
    assert step(again, Receive("n2", Back(2))) == (Send("n2", Back(1)),)  # it is behind itself


def restarted(cls: type[BenOr]) -> int:
    """Count the runs, of 40, that disagree or do not terminate if each server crashes once."""
    wrong = 0
    for seed in range(40):
        topology = Topology.full_mesh(NODES, LinkSpec(Uniform(1 * MS, 30 * MS)))
        cluster = Cluster(seed=seed, topology=topology)
        for node in NODES:
            cluster.add(node, cls(me=node, nodes=NODES, ones=("n1",)))
        decided: list[int] = []
        cluster.observers.append(
            lambda at, node, seen, told=decided: (
                told.append(seen.value) if isinstance(seen, Decided) else None
            )
        )
        cluster.start()
        for node in NODES:
            cluster.run_until(cluster.now + (10 + seed) * MS)
            cluster.crash(node)
            cluster.run_until(cluster.now + 40 * MS)
            cluster.recover(node)
        cluster.run_until(5 * SECOND)
        wrong += len(set(decided)) != 1 or any(
            node.process.decided is None for node in cluster.nodes.values()
        )
    return wrong


@pytest.mark.moderate
def test_crash_recovery_preserves_agreement() -> None:
    assert restarted(BenOr) == 0 < restarted(BeginsAnew)


def runs(count: int, ones: tuple[str, ...], *, crash: bool) -> list[Cluster]:
    """Run five-node clusters for two seconds on links that reorder and duplicate."""
    nodes = tuple(f"n{number}" for number in range(1, 6))
    found = []
    for seed in range(count):
        link = LinkSpec(Uniform(1 * MS, 30 * MS), duplicate=0.1)
        cluster = Cluster(seed=seed, topology=Topology.full_mesh(nodes, link))
        for node in nodes:
            cluster.add(node, BenOr(me=node, nodes=nodes, ones=ones, bears=2))
        cluster.start()
        for node in nodes[:2] if crash else ():
            cluster.run_until(cluster.now + (7 + seed) * MS)
            cluster.crash(node)
        cluster.run_until(5 * SECOND)
        found.append(cluster)
    return found


@pytest.mark.moderate
@pytest.mark.parametrize("crash", [False, True])
def test_all_live_servers_agree(crash: bool) -> None:
    values = []
    for cluster in runs(25, ("n1", "n4"), crash=crash):
        decided = {node.process.decided for node in cluster.nodes.values() if node.up}
        assert len(decided) == 1
        values += decided
    assert sorted(set(values)) == [0, 1]


def test_unanimous_input_is_decided_immediately() -> None:
    for cluster in runs(5, ("n1", "n2", "n3", "n4", "n5"), crash=False):
        states = [(node.process.decided, node.process.round) for node in cluster.nodes.values()]
        assert states == [(1, 2)] * 5
