"""A common interface to all runtimes, so that one conformance suite covers them.

Links are lossless with 5 ms latency, and an fsync takes ``sync_us``.
"""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Mapping
from heapq import heappop, heappush
from pathlib import Path
from random import Random
from typing import Any

import pytest

from splitbrain.protocols.api import MS, NodeId
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.step import Fire, Invoke, Observe, Receive, Reply, Send, SetTimer

LATENCY_US = 5 * MS
WAYS = ("direct", "traced", "careful", "explorer", "grpc host")


class Runtime(ABC):
    """Runs one process per node. ``told`` collects (time in µs, node, observation) tuples."""

    def __init__(self) -> None:
        self.told: list[tuple[int, NodeId, Any]] = []

    @abstractmethod
    def run_until(self, until_us: int) -> None: ...
    @abstractmethod
    def process(self, node: NodeId) -> Any: ...
    @abstractmethod
    def at(self, time_us: int, call: Callable[[], object]) -> None: ...
    @abstractmethod
    def invoke(self, node: NodeId, operation: Any) -> Callable[[], Outcome | None]: ...
    @abstractmethod
    def crash(self, node: NodeId) -> None: ...
    @abstractmethod
    def recover(self, node: NodeId) -> None: ...

    def observations(self, node: NodeId | None = None) -> list[Any]:
        return [o for _, n, o in self.told if node in (None, n)]


class SimulatorRuntime(Runtime):
    """The simulator, using one of its three code paths for executing a step."""

    def __init__(self, way: str, processes: Mapping[NodeId, Any], sync_us: int) -> None:
        from splitbrain.sim.cluster import Cluster
        from splitbrain.sim.cluster.recorder import Recorder
        from splitbrain.sim.links.latency import Constant
        from splitbrain.sim.links.links import LinkSpec
        from splitbrain.sim.topology.topology import Topology

        super().__init__()
        links = LinkSpec(Constant(LATENCY_US))
        self.cluster = Cluster(seed=1, topology=Topology.full_mesh(tuple(processes), links))
        for node, process in processes.items():
            self.cluster.add(node, process)
        if way != "direct":
            self.cluster.attach_recorder(Recorder({"seed": 1}))
        for node in processes:
            if way == "careful":
                self.cluster.instrument_node(node)
            if sync_us:
                self.cluster.nodes[node].ensure_disk().sync_us = lambda: sync_us
        self.cluster.observers.append(lambda t, n, o: self.told.append((t, n, o)))
        self.cluster.start()

    def run_until(self, until_us: int) -> None:
        self.cluster.run_until(until_us)

    def process(self, node: NodeId) -> Any:
        return self.cluster.nodes[node].process

    def at(self, time_us: int, call: Callable[[], object]) -> None:
        self.cluster.engine.call_at(time_us, lambda _: call(), None)

    def invoke(self, node: NodeId, operation: Any) -> Callable[[], Outcome | None]:
        number = self.cluster.invoke(node, operation)
        return lambda: next((r.outcome for r in self.cluster.history if r.id == number), None)

    def crash(self, node: NodeId) -> None:
        self.cluster.crash(node)

    def recover(self, node: NodeId) -> None:
        self.cluster.recover(node)


class ModelCheckerRuntime(Runtime):
    """The model checker's transitions, scheduled by latencies and timers.

    One of each step's possible outcomes is picked at random. Disk writes take no time.
    """

    def __init__(self, processes: Mapping[NodeId, Any]) -> None:
        from splitbrain.sim.explore.local_states import LocalStateTable
        from splitbrain.sim.explore.model import Model

        super().__init__()
        self.locals = LocalStateTable(Model(nodes=processes, crashes=1))
        self.states: dict[NodeId, Any] = {}
        self.due: dict[tuple[NodeId, Any], int] = {}  # timers, when they fire
        self.queue: list[tuple[int, int, Callable[[], object]]] = []
        self.now_us = self.count = 0
        self.answers: dict[int, Outcome] = {}
        self.rng = Random(1)
        for slot, node in enumerate(processes):
            self._take(node, self.locals.startup_transitions(slot))

    def _take(self, node: NodeId, outcomes: Any) -> None:
        """Pick one outcome of a step, apply its state and schedule its effects."""
        done = self.rng.choice(list(outcomes))
        self.states[node] = done.local
        for effect in done.effects:
            if isinstance(effect, Observe):
                self.told.append((self.now_us, node, effect.observation))
            elif isinstance(effect, Reply):
                self.answers[effect.id] = effect.outcome
            elif isinstance(effect, Send):
                event = Receive(node, effect.message)
                self.at(self.now_us + LATENCY_US, lambda d=effect.dst, e=event: self._event(d, e))
            elif isinstance(effect, SetTimer):
                self._set(node, effect)
        armed = {one.timer for one in done.local.timers}
        self.due = {key: at for key, at in self.due.items() if key[0] != node or key[1] in armed}

    def _set(self, node: NodeId, effect: SetTimer) -> None:
        low, high = effect.after if type(effect.after) is tuple else (effect.after, effect.after)
        at = self.due[node, effect.timer] = self.now_us + self.rng.randint(low, high)
        self.at(at, lambda: self._ring(node, effect.timer, at))

    def _ring(self, node: NodeId, timer: Any, at: int) -> None:
        if self.due.get((node, timer)) != at:  # it was set again, cancelled or lost in a crash
            return
        armed = next(one for one in self.states[node].timers if one.timer == timer)
        assert not armed.after, f"the explorer would let {armed.after} fire before {timer}"
        self.states[node] = self.locals.state_before_timer_handler(self.states[node], armed)
        self._event(node, Fire(timer))

    def _event(self, node: NodeId, event: Any) -> None:
        local = self.states[node]
        if local.state is not None:
            self._take(
                node, self.locals.handler_transitions(local._replace(now_us=self.now_us), event)
            )

    def run_until(self, until_us: int) -> None:
        while self.queue and self.queue[0][0] <= until_us:
            self.now_us, _, call = heappop(self.queue)
            call()
        self.now_us = until_us

    def process(self, node: NodeId) -> Any:
        return self.locals.rebuild_process(self.states[node])

    def at(self, time_us: int, call: Callable[[], object]) -> None:
        self.count += 1
        heappush(self.queue, (time_us, self.count, call))

    def invoke(self, node: NodeId, operation: Any) -> Callable[[], Outcome | None]:
        self.count += 1
        number = self.count
        self._event(node, Invoke(number, operation))
        return lambda: self.answers.get(number)

    def crash(self, node: NodeId) -> None:
        self.states[node] = self.locals.states_after_crash(self.states[node])[0][1]
        self.due = {key: at for key, at in self.due.items() if key[0] != node}

    def recover(self, node: NodeId) -> None:
        self._take(node, self.locals.recovery_transitions(self.states[node]))


class HostRuntime(Runtime):
    """The grpc_demo hosts, with real files on disk and a virtual-time event loop."""

    def __init__(
        self, directory: Path, processes: Mapping[NodeId, Any], sync_us: int, record: bool = False
    ) -> None:
        from splitbrain.grpc_demo.codec import Codec
        from tests.virtual_loop import VirtualLoop

        super().__init__()
        self.loop = VirtualLoop(sync_us)
        self.directory = directory
        self.prototypes = dict(processes)
        self.codec = {n: Codec.for_process(type(p)) for n, p in processes.items()}
        self.record = record
        self.hosts: dict[NodeId, Any] = {}
        self.wires: dict[tuple[NodeId, NodeId], deque[bytes]] = {}
        self.failures: list[BaseException] = []
        for node in processes:
            self.recover(node)

    def recover(self, node: NodeId) -> None:
        from splitbrain.grpc_demo.clock import NodeClock
        from splitbrain.grpc_demo.disk.store import Store
        from splitbrain.grpc_demo.host import Host
        from splitbrain.grpc_demo.recording import Recorder
        from splitbrain.protocols.step import durable_state
        from tests.virtual_loop import InstantDisk

        process, codec = self.prototypes[node], self.codec[node]
        store = Store(
            self.directory / node,
            codec,
            {"node": node},
            durable_state(process),
            disk=InstantDisk(),
        )
        recorder = None
        if self.record:
            recorder = Recorder(self.directory / f"{node}.steps.jsonl", codec, node)
        host = Host(
            process,
            store,
            lambda dst, message: self._transmit(node, dst, message),
            failed=self.failures.append,
            loop=self.loop,
            rng=Random(f"{node}"),
            clock=NodeClock(self.loop.time, epoch_us=self.loop.now_us),
            recorder=recorder,
        )
        host.observers.append(lambda o: self.told.append((self.loop.now_us, node, o)))
        self.hosts[node] = host
        host.start()

    def _transmit(self, src: NodeId, dst: NodeId, message: Any) -> None:
        data = self.codec[src].encode(message)

        link = self.wires.setdefault((src, dst), deque())
        link.append(data)  # the loop calls what is due at the same time in any order

        def arrive() -> None:
            sent = link.popleft()
            if dst in self.hosts:
                self.hosts[dst].deliver(src, self.codec[dst].decode(sent))

        self.loop.call_later(LATENCY_US / 1_000_000, arrive)

    def run_until(self, until_us: int) -> None:
        self.loop.run_until_us(until_us)
        if self.failures:
            raise self.failures[0]

    def process(self, node: NodeId) -> Any:
        return self.hosts[node].process

    def at(self, time_us: int, call: Callable[[], object]) -> None:
        self.loop.call_at(time_us / 1_000_000, call)

    def invoke(self, node: NodeId, operation: Any) -> Callable[[], Outcome | None]:
        future: asyncio.Future[Outcome] = self.hosts[node].invoke(operation)
        return lambda: future.result() if future.done() and not future.cancelled() else None

    def crash(self, node: NodeId) -> None:
        host = self.hosts.pop(node)
        host.close()
        host.store.close()

    def close(self) -> None:
        for node in tuple(self.hosts):
            self.crash(node)
        self.loop.close()


@pytest.fixture(params=WAYS)
def runtime(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    """Provide a factory that builds each runtime from a process per node and ``sync_us``."""
    made: list[Any] = []

    def make(processes: Mapping[NodeId, Any], sync_us: int = 0) -> Runtime:
        if request.param == "grpc host":
            pytest.importorskip("google_crc32c", reason="its disk needs the extra grpc")
            made.append(HostRuntime(tmp_path, processes, sync_us))
        elif request.param == "explorer":
            if sync_us:
                pytest.skip("a sync takes no time there: crashes inside a step stand for it")
            made.append(ModelCheckerRuntime(processes))
        else:
            made.append(SimulatorRuntime(request.param, processes, sync_us))
        return made[-1]

    yield make
    for each in made:
        if isinstance(each, HostRuntime):
            each.close()
