"""Batching of client writes in the gateway."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from splitbrain.grpc_demo.client import KvClient
from splitbrain.grpc_demo.services.client_gateway import MAX_BATCH_DELAY_S, Gateway
from splitbrain.protocols.client import ok
from splitbrain.protocols.clients.messages import Request, Response
from splitbrain.protocols.machines.kv import Put
from tests.grpc_demo.clusters import solo

pytestmark = pytest.mark.moderate


class Host:
    """A fake host that doubles as its event loop, with a manually advanced clock."""

    def __init__(self) -> None:
        self.loop, self.spec = self, SimpleNamespace(handlers={Request: None})
        self.after_sync: list[Callable[[], None]] = []
        self.syncing, self.running = False, True
        self.process = None
        self.now = 0.0
        self.taken: list[int] = []
        self.timers: list[Any] = []

    def time(self) -> float:
        return self.now

    def call_later(self, after_s: float, call: Callable[..., None], *given: Any) -> Any:
        ring = partial(call, *given)
        self.timers[:] = [SimpleNamespace(after_s=after_s, ring=ring, cancel=self.timers.clear)]
        return self.timers[0]

    def deliver(self, src: str, message: Request) -> bool:
        self.taken.append(message.sequence)
        return True


def calls(host: Any, took_s: float) -> Callable[..., list[int]]:
    """Set up three calls that arrived during an fsync and completed after ``took_s``.

    The returned function submits numbered calls and reports which were delivered since.
    """
    gateway = Gateway(host, "n1")

    def put(*numbers: int) -> list[int]:
        host.taken.clear()
        for number in numbers:
            gateway.submit(("c", 1, number), Put("x", 1), 0, lambda o, n: None, gather=True)
        return list(host.taken)

    host.syncing = True
    assert put(1, 2, 3) == []
    host.syncing = False
    host.after_sync[0]()
    assert host.taken == [1, 2, 3]
    host.now += took_s
    for number in (1, 2, 3):
        assert gateway.answer("c", Response(1, number, ok(None), "n1"))
    return put


def test_returning_clients_are_batched_together() -> None:
    host = Host()
    put = calls(host, took_s=0.02)
    assert put(4) == put(5) == []
    assert put(6) == [4, 5, 6]
    assert host.timers == []


def test_batching_delay_is_bounded_by_response_latency() -> None:
    """A lone call after a batch waits at most the previous latency, up to a fixed cap."""
    for took_s, waits_s in ((0.004, 0.004), (1.0, MAX_BATCH_DELAY_S)):
        host = Host()
        put = calls(host, took_s)
        assert put(4) == []
        (timer,) = host.timers
        assert timer.after_s == waits_s
        timer.ring()
        assert host.taken == [4]
        assert put(5) == []  # call 4 has no answer yet, and may never get one
        (timer,) = host.timers
        assert timer.after_s == waits_s
        timer.ring()
        assert host.taken == [5]


def test_a_single_client_never_waits() -> None:
    host = Host()
    gateway = Gateway(host, "n1")
    for number in range(1, 4):
        gateway.submit(("c", 1, number), Put("x", 1), 0, lambda o, n: None, gather=True)
        assert (host.taken[-1], host.timers) == (number, [])
        host.now += 0.005
        assert gateway.answer("c", Response(1, number, ok(None), "n1"))


def test_idle_clients_do_not_delay_a_batch() -> None:
    """Regression: the first call after a burst was delayed by 50 ms."""
    host = Host()
    put = calls(host, took_s=0.02)
    host.now += 2 * MAX_BATCH_DELAY_S
    assert put(4) == [4]


@pytest.mark.slow
async def test_concurrent_writes_share_log_records(tmp_path: Path) -> None:
    """Thirty closed-loop clients over ten rounds produce far fewer records than puts."""
    async with solo(tmp_path) as node, KvClient({"n1": node.address}) as client:

        async def put(key: int) -> None:
            for number in range(10):
                assert await client.call(Put(f"{key}", number)) == ok(None)

        node.disk.sync_delay_us = 20_000  # so that they meet at it on a busy machine too
        before = node.store.sequence
        await asyncio.gather(*map(put, range(30)))
        assert node.store.sequence - before < 100
        assert await client.call(Put("x", "alone")) == ok(None)
