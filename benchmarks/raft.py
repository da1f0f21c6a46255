"""Simulation speed of Raft when idle, under load, under faults, and with a long log."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from benchmarks import Measurement, interleaved, rate
from benchmarks.messages import bare
from splitbrain.protocols.api import MS, SECOND
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.scenarios.loader import load
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.traffic.parse import parse_traffic
from splitbrain.scenarios.traffic.schedule import schedule
from splitbrain.sim.check.replicated_log import ReplicatedLogInvariants
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.links.latency import Uniform
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

NODES = tuple(f"n{i}" for i in range(1, 6))
CLIENTS = tuple(f"c{i}" for i in range(1, 6))
OPERATIONS = {"clients": 5, "loop": "open", "rate": "50/s", "machine": "kv", "keys": 10}


def cluster_of(*, busy: bool) -> Cluster:
    """Build five Raft servers and, if ``busy``, five clients with 50 operations per second."""
    topology = Topology.full_mesh((*NODES, *CLIENTS), LinkSpec(Uniform(MS, 5 * MS)))
    cluster = Cluster(seed=0, topology=topology)
    for node in NODES:
        cluster.add(node, RaftServer(me=node, members=NODES, options=RaftOptions()))
    if busy:
        schedule(cluster, parse_traffic(OPERATIONS), cluster.streams["traffic"], servers=NODES)
    return cluster


def messages(until_us: int, *, busy: bool = False, invariants: bool = False) -> float:
    """Measure the messages delivered per CPU second."""
    cluster = cluster_of(busy=busy)
    watched = ReplicatedLogInvariants(cluster) if invariants else None

    def work() -> None:
        cluster.start()
        cluster.run_until(until_us)
        assert watched is None or watched.result().verdict == "ok"

    return rate(1, work) * cluster.delivered_count


def library_chaos(count: int) -> float:
    """Measure the seeds per second of the scenario raft-chaos-safety, including all checks."""
    scenario = load("raft-chaos-safety")

    def work() -> None:
        for seed in range(1, count + 1):
            assert run_scenario(scenario, seed, trace=False).verdict.verdict == "ok"

    return rate(count, work)


def run(smoke: bool) -> list[Measurement]:
    """Run the idle, busy, chaos and long-log benchmarks."""
    chaos = Measurement("raft-chaos-safety", library_chaos(1 if smoke else 5), "seeds/s")
    return [*_busy(smoke), chaos, *_long_log(smoke)]


def _busy(smoke: bool) -> list[Measurement]:
    until = SECOND if smoke else 5 * SECOND
    jobs: dict[str, Callable[[], float]] = {
        "bare heapq, no protocol (see messages)": partial(bare, 100 * MS if smoke else 5 * SECOND),
        "idle servers": partial(messages, until),
        "50 operations/s": partial(messages, until, busy=True),
        "50 operations/s, invariants": partial(messages, until, busy=True, invariants=True),
    }
    found = interleaved(jobs, 1 if smoke else 11)
    baseline = found["bare heapq, no protocol (see messages)"]
    rows = [Measurement(n, v, "messages/s", v / baseline, "bare heapq") for n, v in found.items()]
    busy, checked = found["50 operations/s"], found["50 operations/s, invariants"]
    return [
        *rows,
        Measurement("50 operations/s", busy, "messages/s", target="≥ 150,000", ok=busy >= 150_000),
        Measurement(
            "time with invariants", busy / checked, "×", target="≤ 1.3", ok=busy <= 1.3 * checked
        ),
    ]


def _long_log(smoke: bool) -> list[Measurement]:
    """Measure each log size in a separate process, to isolate its peak memory."""
    short, long = (2_000, 4_000) if smoke else (20_000, 100_000)
    found = {
        entries: _long_run(entries, entries // 10 if smoke else 10_000) for entries in (short, long)
    }
    rows = []
    for entries, seen in found.items():
        name = f"log of {entries:,} entries"
        note = f"longest log {seen['longest']:,}, snapshots {seen['snapshots']}"
        rows.append(Measurement(name, seen["seconds"], "s", note=note))
        rows.append(Measurement(f"{name}, memory above start", seen["grown_mb"], "MB (peak)"))
    ratio = found[long]["grown_mb"] / max(found[short]["grown_mb"], 0.1)
    ok = None if smoke else 0 < ratio <= 2
    rows.append(
        Measurement(f"memory, {long // short} times the entries", ratio, "×", target="≤ 2", ok=ok)
    )
    return rows


def _long_run(entries: int, every: int) -> dict[str, Any]:
    command = [sys.executable, "-m", "benchmarks._raft_log", str(entries), str(every)]
    done = subprocess.run(command, check=True, capture_output=True, text=True)
    found: dict[str, Any] = json.loads(done.stdout)
    return found
