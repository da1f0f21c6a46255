"""Differential tests: the same client workloads against every replicated state machine."""

from __future__ import annotations

from collections import Counter
from functools import cache
from typing import Any

import pytest

from splitbrain.protocols.api import SECOND
from splitbrain.scenarios.loader import from_value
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


def history(service: str, traffic: dict[str, Any], **settings: Any) -> list[OperationRecord]:
    """Run a workload with default parameters, assert that the checks hold, return the history."""
    base = {"name": service, "title": service, "link": "1ms..5ms", "duration": "7s"}
    raw = {**base, **SERVICES[service], "checks": ["linearizable", PROGRESS], "traffic": traffic}
    run = run_scenario(from_value(raw | settings), 1, trace=False)
    assert run.verdict.verdict == "ok", run.verdict
    return list(run.cluster.history)


def loop(machine: str, clients: int, **more: Any) -> dict[str, Any]:
    keys = {} if machine == "counter" else {"keys": max(clients, 3)}
    return {"machine": machine, "clients": clients, "from": "2s", "until": "4s", **keys, **more}


@cache
def sequential_results(service: str, machine: str) -> list[tuple[object, object]]:
    return [(one.call, one.outcome) for one in history(service, loop(machine, 1, operations=20))]


@pytest.mark.moderate
@pytest.mark.parametrize("machine", MACHINES)
def test_single_client_gets_the_same_results_everywhere(service: str, machine: str) -> None:
    results = sequential_results(service, machine)
    assert len(results) == 20
    assert results == sequential_results("multi-paxos" if service == "raft" else "raft", machine)


@pytest.mark.slow
@pytest.mark.parametrize("machine", MACHINES)
def test_retries_take_effect_once_across_a_crash(service: str, machine: str) -> None:
    history(
        service,
        loop(machine, 3, think="80ms", client={"timeout": "100ms"}),
        link={"latency": "1ms..10ms", "loss": "3%", "duplicate": "10%"},
        faults=[crash(service, "2500ms")],
    )


def crash(service: str, at: str) -> dict[str, str]:
    """Return a permanent crash of the server that orders the writes."""
    return {"at": at, "crash": "n1" if service in ("chain", "primary-backup") else "leader"}


@pytest.mark.slow
def test_many_clients_are_served_evenly(service: str) -> None:
    served = Counter(one.node for one in history(service, loop("kv", 48, until="3s"), link="20ms"))
    assert len(served) == 48
    assert max(served.values()) <= 2 * min(served.values())


def test_slow_links_allow_progress(service: str) -> None:
    assert len(history(service, loop("kv", 2), link="70ms")) >= 6


@pytest.mark.parametrize("failover", [False, True])
def test_lock_lease_expires_unless_renewed(service: str, failover: bool) -> None:
    # c1 renews at 3 s and holds the lock until 6.9 s. Raft's log time, which no clock jump affects,
    # stands still between the old leader's last entry and the election, so the lease ends later.
    free = 8 if failover and service == "raft" else 7
    attempts = {2: "c1", 3: "c1", 6: "c2", free: "c2", 9: "c1"}
    calls = [
        {"at": f"{at}s", "client": client, "acquire": ["door", client, 39 * SECOND // 10]}
        for at, client in attempts.items()
    ]
    records = history(
        service,
        {"machine": "lock", "clients": 2, "calls": calls, "client": {"timeout": "100ms"}},
        faults=[crash(service, "3500ms")] * failover,
        checks=[PROGRESS],  # the linearizability checker does not model leases
        link="2ms",
        duration="11s",
    )
    assert [one.outcome and one.outcome.value for one in records] == [1, 1, None, 2, None]
