"""Soak test: acknowledged writes must survive as one node after another loses its data directory.

The directory is in turn deleted, corrupted, emptied, or replaced by a stale copy. A second node is
killed beforehand, so the latest writes exist only on the lost disk and on the third node, which is
also stopped in half of the cycles. ``splitbrain cluster up`` then restarts the intact nodes and
replaces the lost one by a new member.
"""

from __future__ import annotations

import asyncio
import importlib.util
import os
import random
import shutil
import signal
import tempfile
import threading
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from benchmarks import Measurement
from splitbrain.protocols.machines.kv import Cas, Get, Put

if TYPE_CHECKING:
    from splitbrain.grpc_demo.persistent_cluster import PersistentCluster

CLIENTS, KEYS = 4, 4
CYCLES = 100
WRITES = 20
"""The number of writes acknowledged by only two nodes before one of them loses its data."""
ONCE = "once"
"""The prefix of keys that are written once and read back at the end."""


@dataclass
class Call:
    """An operation of a client, as `history_from_records` reads it."""

    id: int
    node: str
    call: Any
    invoked_us: int
    completed_us: int | None = None
    outcome: Any = None

    @property
    def wrote(self) -> bool:
        """Whether this operation is an acknowledged write."""
        done = self.outcome is not None and self.outcome.kind == "ok"
        return done and (type(self.call) is Put or self.outcome.value is True)


@dataclass
class CycleResults:
    """The client history, and the cycles and acknowledged writes per kind of data loss."""

    history: list[Call] = field(default_factory=list)
    written: Counter[str] = field(default_factory=Counter)
    cycles: Counter[str] = field(default_factory=Counter)
    lost: int = 0
    wrong: list[str] = field(default_factory=list)


class Clients(threading.Thread):
    """A thread of clients that issue operations continuously and follow membership changes."""

    def __init__(self, directory: Path, history: list[Call]) -> None:
        super().__init__(daemon=True)
        self.history = history
        self._directory = directory
        self._stopping = threading.Event()

    def run(self) -> None:
        asyncio.run(self._all())

    def end(self) -> None:
        """Stop the clients and wait for their outstanding operations."""
        self._stopping.set()
        self.join()

    async def _all(self) -> None:
        await asyncio.gather(*(self._one(f"c{number}") for number in range(CLIENTS)))

    async def _one(self, name: str) -> None:
        rng = random.Random(name)
        while not self._stopping.is_set():
            async with client_of(self._directory) as client:
                for _ in range(20):
                    key, value = f"k{rng.randrange(KEYS)}", len(self.history)
                    once = Put(f"{ONCE}{value}", value)
                    some = Get(key), Put(key, value), Cas(key, value - 1, value), once
                    await call(self.history, name, client, rng.choice(some))
                    await asyncio.sleep(0.02)


def client_of(directory: Path) -> Any:
    """Create a client for the cluster's current members."""
    from splitbrain.grpc_demo.client import KvClient
    from splitbrain.grpc_demo.persistent_cluster import PersistentCluster

    cluster = PersistentCluster.find(directory)
    return KvClient(cluster.addresses, credentials=cluster.credentials)


async def call(history: list[Call], name: str, client: Any, command: Any) -> Call:
    """Execute a command, recording its invocation and completion in ``history``."""
    one = Call(len(history), name, command, time.monotonic_ns() // 1000)
    history.append(one)
    one.outcome = await client.call(command)
    one.completed_us = time.monotonic_ns() // 1000
    return one


async def read_once(directory: Path, history: list[Call]) -> int:
    """Read back all write-once keys and return the number of acknowledged writes lost."""
    gone = 0
    async with client_of(directory) as client:
        for one in [one for one in history if one.wrote and one.call.key.startswith(ONCE)]:
            read = await call(history, "reader", client, Get(one.call.key))
            gone += read.outcome.kind != "ok" or read.outcome.value != one.call.value
    return gone


def deleted(folder: Path, copy: Path) -> None:
    """Delete the data directory."""
    shutil.rmtree(folder)


def damaged(folder: Path, copy: Path) -> None:
    """Flip one bit in the newest log segment."""
    log = max(folder.glob("log-*"))
    data = bytearray(log.read_bytes())
    data[len(data) // 2] ^= 1
    log.write_bytes(data)


def emptied(folder: Path, copy: Path) -> None:
    """Remove the contents of the data directory."""
    shutil.rmtree(folder)
    folder.mkdir()


def replaced(folder: Path, copy: Path) -> None:
    """Replace the data directory by a stale copy."""
    shutil.rmtree(folder)
    shutil.copytree(copy, folder)


KINDS = (deleted, damaged, emptied, replaced)


def kill(cluster: PersistentCluster, node: str) -> None:
    """Kill a node's process with SIGKILL and wait for it to exit."""
    os.kill(cluster.process_of(node) or 0, signal.SIGKILL)
    while cluster.process_of(node) is not None:
        time.sleep(0.01)


def lose(cluster: PersistentCluster, number: int, copy: Path, history: list[Call]) -> str:
    """Destroy one node's data while another lacks the latest writes. Return the victim's name."""
    victim, late = (cluster.nodes[(number + of) % 3] for of in (0, 1))
    shutil.copytree(cluster.directory / victim, copy)
    kill(cluster, late)
    before = len(history)
    while sum(one.wrote for one in history[before:]) < WRITES:  # the killed node misses these
        time.sleep(0.05)
    kill(cluster, victim)
    if number // len(KINDS) % 2:
        cluster.down()
    KINDS[number % len(KINDS)](cluster.directory / victim, copy)
    return victim


def cycles(count: int, directory: Path) -> CycleResults:
    """Run ``count`` data-loss cycles under client load, and check the history."""
    from splitbrain.cli.real_cluster.cluster_start import start
    from splitbrain.grpc_demo.persistent_cluster import PersistentCluster
    from splitbrain.sim.check.linearizable.checker import check
    from splitbrain.sim.history.from_simulation import history_from_records

    cluster = PersistentCluster.create(directory / "cluster", 3)
    start(cluster)
    found = CycleResults()
    clients = Clients(cluster.directory, found.history)
    clients.start()
    try:
        for number in range(count):
            kind, before = KINDS[number % len(KINDS)].__name__, len(found.history)
            victim = lose(cluster, number, directory / f"copy{number}", found.history)
            start(cluster)
            found.cycles[kind] += 1
            found.written[kind] += sum(one.wrote for one in found.history[before:])
            if victim in cluster.nodes:
                found.wrong.append(f"{victim} is still a member after its folder was {kind}")
        clients.end()
        found.lost = asyncio.run(read_once(cluster.directory, found.history))
    finally:
        clients.end()
        cluster.down()
    verdict = check(history_from_records(found.history), "kv")
    if verdict.verdict != "ok":
        found.wrong.append(verdict.why)
    return found


def run(smoke: bool) -> list[Measurement]:
    """Return one measurement per kind of data loss, or none if grpcio is not installed."""
    if importlib.util.find_spec("grpc") is None:
        print("  skipped: needs the grpc extra")
        return []
    with tempfile.TemporaryDirectory() as folder:
        found = cycles(2 if smoke else CYCLES, Path(folder))
    ok = not found.wrong and not found.lost
    details = "; ".join(found.wrong) or "linearizable"
    rows = [
        Measurement(
            f"folder {kind}", count, "times", note=f"{found.written[kind]:,} writes acknowledged"
        )
        for kind, count in found.cycles.items()
    ]
    return [
        *rows,
        Measurement("acknowledged writes lost", found.lost, "", None, "", "0", ok, details),
    ]
