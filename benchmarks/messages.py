"""Messages per second, from handler to handler, through a network with latency and loss.

Five nodes exchange requests and responses. ``benchmarks.peers`` compares splitbrain with the two
SimPy implementations of the same exchange.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from heapq import heappop, heappush
from random import Random
from typing import Any

import simpy

from benchmarks import Measurement, interleaved, rate
from splitbrain.protocols.api import (
    MS,
    Context,
    NodeId,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.links.latency import Uniform
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

NODES = tuple(f"n{i}" for i in range(1, 6))
LOW, HIGH, LOSS, EVERY = 5 * MS, 10 * MS, 0.01, 20 * MS


@message
class Ask:
    number: int


@message
class Answer:
    number: int


@timer
class AskDue:
    pass


@process
class Asker:
    """Sends a request to every peer every 20 ms, and responds to every request."""

    me: NodeId
    peers: tuple[NodeId, ...]
    asked: int = volatile(0)
    answered: int = volatile(0)

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer(AskDue(), after=(0, EVERY))

    @on_timer(AskDue)
    def ask(self, ctx: Context, t: AskDue) -> None:
        self.asked += 1
        question = Ask(self.asked)
        for peer in self.peers:
            ctx.send(peer, question)
        ctx.set_timer(t, after=EVERY)

    @on(Ask)
    def receive_ask(self, ctx: Context, src: NodeId, m: Ask) -> None:
        ctx.send(src, Answer(m.number))

    @on(Answer)
    def receive_answer(self, ctx: Context, src: NodeId, m: Answer) -> None:
        self.answered += 1


def on_splitbrain(until_us: int, seed: int, recorder: Callable[[], Recorder] | None = None) -> int:
    """Run the exchange, hash the trace if recording, and count the messages delivered."""
    link = LinkSpec(Uniform(LOW, HIGH), loss=LOSS)
    cluster = Cluster(seed=seed, topology=Topology.full_mesh(NODES, link))
    if recorder is not None:
        cluster.attach_recorder(recorder())
    for node in NODES:
        cluster.add(node, Asker(me=node, peers=tuple(n for n in NODES if n != node)))
    cluster.start()
    cluster.run_until(until_us)
    assert cluster.recorder is None or cluster.recorder.digest
    return cluster.delivered_count


def on_processes(until_us: int, seed: int) -> int:
    """Run the exchange on SimPy with a process and Store per node, and a process per message."""
    env = simpy.Environment()
    rng = Random(seed)
    stores = {node: simpy.Store(env) for node in NODES}
    delivered = [0]

    def travel(dst: str, item: tuple[str, str, int]) -> Any:
        yield env.timeout(LOW + int(rng.random() * (HIGH - LOW + 1)))
        yield stores[dst].put(item)

    def send(src: str, dst: str, kind: str, number: int) -> None:
        if rng.random() >= LOSS:
            env.process(travel(dst, (src, kind, number)))

    def serve(me: str) -> Any:
        while True:
            src, kind, number = yield stores[me].get()
            delivered[0] += 1
            if kind == "ask":
                send(me, src, "answer", number)

    def ask(me: str) -> Any:
        yield env.timeout(int(rng.random() * EVERY))
        number = 0
        while True:
            number += 1
            for peer in NODES:
                if peer != me:
                    send(me, peer, "ask", number)
            yield env.timeout(EVERY)

    for node in NODES:
        env.process(serve(node))
        env.process(ask(node))
    env.run(until=until_us)
    return delivered[0]


def on_callbacks(until_us: int, seed: int) -> int:
    """Run the exchange on SimPy with only Timeouts and callbacks."""
    env = simpy.Environment()
    rng = Random(seed)
    delivered = [0]

    def send(src: str, dst: str, kind: str, number: int) -> None:
        if rng.random() >= LOSS:
            delay = LOW + int(rng.random() * (HIGH - LOW + 1))
            env.timeout(delay, (src, dst, kind, number)).callbacks.append(receive)

    def receive(event: Any) -> None:
        src, me, kind, number = event.value
        delivered[0] += 1
        if kind == "ask":
            send(me, src, "answer", number)

    def ask(event: Any) -> None:
        me, number = event.value
        for peer in NODES:
            if peer != me:
                send(me, peer, "ask", number)
        env.timeout(EVERY, (me, number + 1)).callbacks.append(ask)

    for node in NODES:
        env.timeout(int(rng.random() * EVERY), (node, 1)).callbacks.append(ask)
    env.run(until=until_us)
    return delivered[0]


def bare(until_us: int) -> float:
    """Measure messages/s of a hand-inlined heapq loop, which has no framework overhead."""
    rng = Random(1).random
    queue: list[Any] = []
    seq = delivered = 0
    for node in range(5):
        seq += 1
        heappush(queue, (int(rng() * EVERY), seq, -1, node, 0, 0))

    def loop() -> None:
        nonlocal seq, delivered
        while queue[0][0] <= until_us:
            now, _, src, dst, kind, number = heappop(queue)
            if src < 0:
                for peer in range(5):
                    if peer != dst and rng() >= LOSS:
                        seq += 1
                        delay = LOW + int(rng() * (HIGH - LOW + 1))
                        heappush(queue, (now + delay, seq, dst, peer, 0, number))
                seq += 1
                heappush(queue, (now + EVERY, seq, -1, dst, 0, number + 1))
                continue
            delivered += 1
            if kind == 0 and rng() >= LOSS:
                seq += 1
                delay = LOW + int(rng() * (HIGH - LOW + 1))
                heappush(queue, (now + delay, seq, dst, src, 1, number))

    return rate(1, loop) * delivered


def run(smoke: bool) -> list[Measurement]:
    """Measure splitbrain against bare heapq."""
    until = 200 * MS if smoke else 10_000 * MS
    ours = partial(on_splitbrain, until, 1)
    jobs: dict[str, Callable[[], float]] = {
        "bare heapq": partial(bare, until),
        "splitbrain, unrecorded": partial(rate, ours(), ours),
    }
    found = interleaved(jobs, 1 if smoke else 9)
    baseline = found["bare heapq"]
    return [Measurement(n, v, "messages/s", v / baseline, "bare heapq") for n, v in found.items()]
