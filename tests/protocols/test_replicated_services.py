"""Differential tests: the same client workloads against every replicated state machine."""

from __future__ import annotations

from collections import Counter
from functools import cache
from typing import Any

import pytest

from splitbrain.protocols.api import SECOND
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.process.profiles import without_defaults
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.cluster import OperationRecord

SERVERS = ["n1", "n2", "n3"]
SERVICES: dict[str, dict[str, Any]] = {
    "raft": {"protocol": "raft", "nodes": 3},
    "multi-paxos": {"protocol": "multi-paxos", "nodes": 3},
    "pbft": {"protocol": "pbft", "nodes": 4},
    "chain": {
        "protocol": {"master": "chain-master", "server": "chain-replication"},
        "nodes": {"master": ["m"], "server": SERVERS},
    },
    "primary-backup": {
        "protocol": {"view_service": "view-service", "server": "primary-backup"},
        "nodes": {"view_service": ["vs"], "server": SERVERS},
    },
}
MACHINES = ("kv", "counter", "bank", "lock")
PROGRESS = {"progress": {"bound": "3s", "from": "2s"}}

pytestmark = pytest.mark.parametrize("service", SERVICES)


def run_and_check(service: str, traffic: dict[str, Any], **settings: Any) -> list[OperationRecord]:
    """Run a workload with default parameters, assert that the checks hold, return the history."""
    base = {"name": service, "title": service, "link": "1ms..5ms", "duration": "7s"}
    raw = {**base, **SERVICES[service], "checks": ["linearizable", PROGRESS], "traffic": traffic}
    run = run_scenario(from_value(without_defaults(raw | settings)), seed=1, trace=False)
    assert run.verdict.verdict == "ok", run.verdict
    return list(run.cluster.history)


def client_traffic(machine: str, clients: int, **more: Any) -> dict[str, Any]:
    """Return traffic in which the clients call a state machine from 2 s to 4 s."""
    keys = {} if machine == "counter" else {"keys": max(clients, 3)}
    return {"machine": machine, "clients": clients, "from": "2s", "until": "4s", **keys, **more}


@cache
def sequential_results(service: str, machine: str) -> list[tuple[object, object]]:
    history = run_and_check(service, client_traffic(machine, clients=1, operations=20))
    return [(record.call, record.outcome) for record in history]


@pytest.mark.moderate
@pytest.mark.parametrize("machine", MACHINES)
def test_single_client_gets_the_same_results_everywhere(service: str, machine: str) -> None:
    results = sequential_results(service, machine)
    assert len(results) == 20
    reference = "multi-paxos" if service == "raft" else "raft"
    assert results == sequential_results(reference, machine)


@pytest.mark.slow
@pytest.mark.parametrize("machine", MACHINES)
def test_retries_take_effect_once_across_a_crash(service: str, machine: str) -> None:
    run_and_check(
        service,
        client_traffic(machine, clients=3, think="80ms", client={"timeout": "100ms"}),
        link={"latency": "1ms..10ms", "loss": "3%", "duplicate": "10%"},
        faults=[crash_of_primary(service, at="2500ms")],
    )


def crash_of_primary(service: str, at: str) -> dict[str, str]:
    """Return a permanent crash of the server that orders the writes."""
    return {"at": at, "crash": "n1" if service in ("chain", "primary-backup") else "leader"}


@pytest.mark.slow
def test_many_clients_are_served_evenly(service: str) -> None:
    history = run_and_check(service, client_traffic("kv", clients=48, until="3s"), link="20ms")
    served = Counter(record.node for record in history)
    assert len(served) == 48
    assert max(served.values()) <= 2 * min(served.values())


def test_slow_links_allow_progress(service: str) -> None:
    history = run_and_check(service, client_traffic("kv", clients=2), link="70ms")
    assert len(history) >= 6


@pytest.mark.parametrize("failover", [False, True])
def test_lock_lease_expires_unless_renewed(service: str, failover: bool) -> None:
    # c1 renews at 3 s and holds the lock until 6.9 s. Raft's log time, which no clock jump affects,
    # stands still between the old leader's last entry and the election, so the lease ends later.
    after_expiry = "8s" if failover and service == "raft" else "7s"
    lease_us = round(3.9 * SECOND)

    def acquire(at: str, client: str) -> dict[str, Any]:
        return {"at": at, "client": client, "acquire": ["door", client, lease_us]}

    calls = [
        acquire("2s", "c1"),  # gets the fencing token 1
        acquire("3s", "c1"),  # renews, and keeps the token
        acquire("6s", "c2"),  # is refused
        acquire(after_expiry, "c2"),  # gets the token 2
        acquire("9s", "c1"),  # is refused
    ]
    history = run_and_check(
        service,
        {"machine": "lock", "clients": 2, "calls": calls, "client": {"timeout": "100ms"}},
        faults=[crash_of_primary(service, at="3500ms")] if failover else [],
        checks=[PROGRESS],  # the linearizability checker does not model leases
        link="2ms",
        duration="11s",
    )
    tokens = [record.outcome.value if record.outcome else None for record in history]
    assert tokens == [1, 1, None, 2, None]
