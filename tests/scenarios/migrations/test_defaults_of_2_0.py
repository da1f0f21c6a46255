"""A file for 2.0 gets only the assumed keys that 2.0 gave it. `tests/compat` has stored runs."""

from __future__ import annotations

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate

SIZE = {"nodes": 3, "duration": "3s"}


def load_2_0(protocol: str, **keys: object):
    return sb.load({"protocol": protocol, "checks": "auto", "release": "2.0", **keys})


def test_raft_has_one_client_only_if_traffic_is_written() -> None:
    assert load_2_0("raft").traffic.clients == 3
    assert load_2_0("raft", traffic={"keys": 3}).traffic.clients == 1


@pytest.mark.parametrize(
    ("parameters", "mode"), [({"k": 2}, "push"), ({"k": None}, "push"), ({}, "push-pull")]
)
def test_gossip_pushes_if_k_is_written(parameters: dict, mode: str) -> None:
    assert load_2_0("gossip", parameters=parameters).parameters["mode"] == mode


@pytest.mark.parametrize(
    ("keys", "latency"),
    [({"nodes": 3}, "1ms..5ms"), (SIZE, "1ms"), ({"link": {"loss": "1%"}}, "1ms")],
)
def test_family_has_its_latency_only_without_a_link_or_a_size(keys: dict, latency: str) -> None:
    assert load_2_0("swim", **keys).raw["link"]["latency"] == latency


@pytest.mark.parametrize(
    ("keys", "clients", "deadline_us"),
    [
        ({"traffic": {"keys": 1}}, 3, None),
        ({"traffic": {"client": {"timeout": "2s"}}}, 3, 10 * sb.SECOND),
        ({"traffic": {"loop": "open", "rate": "5/s"}}, 1, 5 * sb.SECOND),
        ({"traffic": {"think": "50ms"}, **SIZE}, 1, 5 * sb.SECOND),
    ],
)
def test_store_keeps_what_its_sections_replaced(keys: dict, clients: int, deadline_us) -> None:
    traffic = load_2_0("multi-paxos", **keys).traffic
    assert (traffic.clients, traffic.options.deadline_us) == (clients, deadline_us)


@pytest.mark.parametrize(("checks", "timeout"), [("auto", "1s..2s"), ([], "150ms..300ms")])
def test_sites_lengthen_the_election_timeout_only_in_a_short_file(checks, timeout: str) -> None:
    topology = {"sites": ["a", "b", "c"], "between": "100ms"}
    scenario = load_2_0("raft", **SIZE, topology=topology, traffic={}, checks=checks)
    assert scenario.parameters["election_timeout"] == timeout
