"""Model checking of small election, detector, gossip and membership systems."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.detectors.phi_presets import akka
from splitbrain.protocols.detectors.ping_ack import PingAck
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.dissemination.anti_entropy import AntiEntropy, Put
from splitbrain.protocols.dissemination.rumor import Publish, RumorMongering
from splitbrain.protocols.election.bully import Bully
from splitbrain.protocols.election.leading import all_follow_one, one_leads, the_highest_leads
from splitbrain.protocols.election.omega import Omega
from splitbrain.protocols.election.ring import ChangRoberts, elects_once
from splitbrain.protocols.membership.lifeguard import Lifeguard
from splitbrain.protocols.membership.swim import Swim
from splitbrain.sim.explore import Model, always, at_end, each, explore, on_step, sometimes

PAIR, TRIO = ("n1", "n2"), ("n1", "n2", "n3")


def verify(processes: list[Any], *properties: Any, **bounds: Any) -> None:
    nodes = {process.me: process for process in processes}
    verdict = explore(Model(nodes=nodes, properties=properties, **bounds)).verdict
    assert verdict.verdict == "ok", verdict.why


@pytest.mark.moderate
def test_ring_elects_one_leader_despite_reordering_and_a_duplicate() -> None:
    verify(
        [ChangRoberts(me=node, members=TRIO) for node in TRIO],
        always("one leader", one_leads),
        always("one election", elects_once),
        at_end("all follow", all_follow_one),
        duplicates=1,
    )


def test_bully_elects_the_highest_if_no_timeout_is_premature() -> None:
    verify(
        [Bully(me=node, members=TRIO, check_us=None) for node in TRIO],
        always("one leader", one_leads),
        at_end("the highest leads", the_highest_leads),
        timeouts={"n1": 0, "n2": 0, "n3": 1},
    )


@pytest.mark.moderate
def test_omega_leads_exactly_while_it_suspects_its_predecessor() -> None:
    verify(
        [Omega(me=me, peers=(peer,), members=PAIR) for me, peer in (PAIR, PAIR[::-1])],
        always("leader", lambda s: (s["n2"].leader == "n2") == bool(s["n2"].suspected)),
        sometimes("two leaders", lambda s: s["n2"].leader == "n2"),
        timeouts=3,
    )


@pytest.mark.moderate
@pytest.mark.parametrize("estimator", [FixedTimeout(3_000_000), akka()], ids=["fixed", "phi"])
def test_only_a_fresh_heartbeat_ends_a_suspicion(estimator) -> None:
    def fresh(before, after, step) -> bool:
        old, new = before["n2"], after["n2"]
        return old.suspected <= new.suspected or old.watched["n1"].heard < new.watched["n1"].heard

    monitor = PushHeartbeat(me="n2", peers=(), monitors=("n1",), detectors=(("d", estimator),))
    verify(
        [PushHeartbeat(me="n1", peers=("n2",), monitors=()), monitor],
        on_step("fresh", fresh),
        sometimes("suspicion", lambda s: bool(s["n2"].suspected)),
        timeouts=3,
        duplicates=1,
    )


def test_ping_ack_suspects_only_while_the_last_ping_is_unanswered() -> None:
    verify(
        [PingAck(me="n1", peers=("n2",), retries=1), PingAck(me="n2", peers=())],
        each(
            "missed", lambda p: all(p.probes[n].answered < p.probes[n].asked for n in p.suspected)
        ),
        sometimes("suspicion", lambda s: any(p.suspected for p in s.processes)),
        timeouts={"n1": 4, "n2": 0},
        duplicates=1,
    )


def test_rumor_stays_hot_until_another_site_knows_it() -> None:
    verify(
        [RumorMongering(me=node, members=PAIR, k=1) for node in PAIR],
        always("hot", lambda s: bool(not s["n1"].known or s["n1"].hot or s["n2"].known)),
        sometimes("removal", lambda s: bool(s["n1"].known and not s["n1"].hot)),
        operations={"n1": (Publish("r"),)},
        timeouts={"n1": 3, "n2": 1},
        drops=1,
    )


@pytest.mark.parametrize("exchange", ["full", "digest"])
def test_anti_entropy_never_goes_back_to_an_older_entry(exchange) -> None:
    def monotonic(before, after, step) -> bool:
        return all(
            entry.ordering_key <= after[node].store[key].ordering_key
            for node in PAIR
            for key, entry in before[node].store.items()
        )

    verify(
        [AntiEntropy(me=node, members=PAIR, exchange=exchange) for node in PAIR],
        on_step("monotonic", monotonic),
        sometimes("convergence", lambda s: bool(s["n1"].store) and s["n1"].store == s["n2"].store),
        operations={node: (Put("x", node),) for node in PAIR},
        timeouts=1,
    )


@pytest.mark.moderate
@pytest.mark.parametrize("member", [Swim, Lifeguard])
def test_only_a_member_itself_raises_its_incarnation(member) -> None:
    verify(
        [member(me=node, members=PAIR, exchange_us=None) for node in PAIR],
        always(
            "incarnation", lambda s: s["n1"].latest_update("n2").incarnation <= s["n2"].incarnation
        ),
        sometimes("refutation", lambda s: s["n1"].latest_update("n2").incarnation > 0),
        timeouts={"n1": 4, "n2": 0},
    )
