"""Delivery of fault settings to nodes that crash, pause and restart.

The tests order events by sleeping, so they run in virtual time.
"""

from __future__ import annotations

import asyncio
import signal
from pathlib import Path
from random import Random
from typing import Any

import pytest

from splitbrain.grpc_demo.wire.fault_rules import WireRule
from splitbrain.grpc_runner.clock import RunClock
from splitbrain.grpc_runner.fault_injection import Injector
from splitbrain.grpc_runner.node_monitor import NodeMonitor
from splitbrain.grpc_runner.node_processes import gather_responses
from splitbrain.grpc_runner.node_states import NodeController
from splitbrain.grpc_runner.run_log import RunLog
from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.faults.faults import CrashLoop, Target
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.topology.topology import Topology
from tests.sim.programs.host.harness import simulate

pytestmark = pytest.mark.moderate


class Slow:
    """Fake servers whose first Admin RPC is slower than the second."""

    nodes = ("n1", "n2")

    def __init__(self) -> None:
        self.heard: dict[str, int] = {}
        self.orders = 0

    async def order(self, node: str, method: str, request: Any) -> bool:
        if method == "SetRules":
            self.orders += 1
            await asyncio.sleep(0.05 / self.orders)
            self.heard[node] = len(request.rules)
        return True

    def send_signal(self, node: str, number: signal.Signals) -> None: ...


def test_latest_settings_win() -> None:
    """Regression: a partition healed while being sent to a restarted node was never removed."""

    async def run() -> None:
        servers: Any = Slow()
        conditions = NodeController(servers, RunLog("made", 1), RunClock())
        conditions.rules[0] = (WireRule(cut=True),)
        booted = asyncio.create_task(conditions.push_settings("n1"))
        await asyncio.sleep(0)
        del conditions.rules[0]
        await conditions.push_settings()
        await booted
        assert servers.heard == {"n1": 0, "n2": 0}

    simulate(run)


class Busy(Slow):
    """Servers that do not answer at first."""

    running = ("n1", "n2")

    async def order(self, node: str, method: str, request: Any) -> bool:
        self.orders += 1
        return self.orders > 2 and await super().order(node, method, request)


def test_unanswered_settings_are_retried() -> None:
    """Regression: a healed partition persisted on a node that took over 2 s to respond."""

    async def run() -> None:
        servers: Any = Busy()
        conditions = NodeController(servers, RunLog("made", 1), RunClock())
        conditions.rules[0] = (WireRule(cut=True),)
        await conditions.push_settings()
        assert servers.heard == {"n1": 1, "n2": 1}

    simulate(run)


def test_call_cancelled_by_a_crash_does_not_cancel_other_calls() -> None:
    """Regression: a partition never healed because a node was killed as it started."""

    async def ask(node: str) -> str:
        if node == "n2":
            raise asyncio.CancelledError
        return f"{node} is well"

    found = asyncio.run(gather_responses(("n1", "n2", "n3"), ask))
    assert found == {"n1": "n1 is well", "n3": "n3 is well"}


@pytest.mark.slow
def test_paused_node_receives_settings_on_resume() -> None:
    async def run() -> None:
        servers: Any = Slow()
        conditions = NodeController(servers, RunLog("made", 1), RunClock())
        conditions.pause("n1", 0)
        conditions.rules[1] = (WireRule(cut=True),)
        await conditions.push_settings()
        assert servers.heard == {"n2": 1}
        assert conditions.resume("n1", 0)
        await asyncio.sleep(0.1)
        assert servers.heard == {"n1": 1, "n2": 1}
        await conditions.close()

    simulate(run)


class Booting(Slow):
    """Servers whose processes take a moment to start."""

    def __init__(self, directory: Path) -> None:
        super().__init__()
        self.directory = directory
        self.running: dict[str, Any] = {"n1": Child(), "n2": Child()}
        self.began: list[str] = []

    async def boot(self, nodes: list[str]) -> None:
        self.running[nodes[0]] = Child()
        await asyncio.sleep(0.05)

    async def begin(self, nodes: list[str]) -> None:
        assert self.running[nodes[0]].alive
        self.began += nodes


class Child:
    alive = True

    def kill(self) -> None:
        self.alive = False

    def wait(self) -> None: ...


def test_recovery_uses_the_latest_standby_process(tmp_path: Path) -> None:
    """Regression: after a disk wipe during startup, the stale process began and was killed."""

    async def run() -> None:
        servers: Any = Booting(tmp_path)
        clock = RunClock()
        conditions = NodeController(servers, RunLog("made", 1), clock)
        assert await conditions.crash("n1", 0)
        wiping = asyncio.create_task(conditions.wipe("n1"))
        await asyncio.sleep(0.01)
        back = await asyncio.gather(conditions.recover("n1", 0), wiping)
        assert back[0]
        assert servers.running["n1"].alive and conditions.of["n1"].up
        assert servers.began == ["n1"]
        assert not await conditions.recover("n1", 0)
        await conditions.close()

    simulate(run)


class Deaf(Booting):
    """Servers that answer nothing before they have started."""

    booting = False

    async def boot(self, nodes: list[str]) -> None:
        self.booting = True
        await super().boot(nodes)
        self.booting = False

    async def order(self, node: str, method: str, request: Any) -> bool:
        return not (node == "n1" and self.booting) and await super().order(node, method, request)


def test_slow_starting_node_receives_settings_when_ready(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Regression: on a busy machine, a fault during a node's startup aborted the run."""
    monkeypatch.setattr("splitbrain.grpc_runner.node_states.PAUSE_S", 0)

    async def run() -> None:
        servers: Any = Deaf(tmp_path)
        conditions = NodeController(servers, RunLog("made", 1), RunClock())
        assert await conditions.crash("n1", 0)
        await asyncio.sleep(0.01)
        conditions.rules[1] = (WireRule(cut=True),)
        await conditions.push_settings()
        assert servers.heard == {"n2": 1}
        assert await conditions.recover("n1", 0)
        assert servers.heard == {"n1": 1, "n2": 1}
        await conditions.close()

    simulate(run)


def test_a_node_that_another_fault_takes_down_meanwhile_stays_down(tmp_path: Path) -> None:
    async def run() -> None:
        servers: Any = Booting(tmp_path)
        conditions = NodeController(servers, RunLog("made", 1), RunClock())
        assert await conditions.crash("n1", 0)
        recovering = asyncio.create_task(conditions.recover("n1", 0))
        await asyncio.sleep(0.01)
        conditions.of["n1"].down.append(1)
        assert not await recovering
        assert not await conditions.crash("n1", 1)
        assert servers.began == []
        await conditions.close()

    simulate(run)


def test_a_crash_loop_that_ends_while_a_node_boots_leaves_it_up(tmp_path: Path) -> None:
    """The end of the loop cancelled the process that was booting, and the node stayed down."""

    async def run() -> None:
        servers: Any = Booting(tmp_path)
        clock = RunClock()
        conditions = NodeController(servers, RunLog("made", 1), clock)
        nodes = (Target("node", "n1"),)
        loop = CrashLoop(at_us=0, until_us=30 * MS, targets=nodes, up_us=SECOND, down_us=MS)
        topology = Topology.full_mesh(servers.nodes)
        lookout = NodeMonitor(conditions, topology, Random(1))
        wrong: list[BaseException] = []
        injector = Injector(conditions, Plan((loop,)), lookout, wrong.append)
        clock.begin()
        injector.schedule()
        await asyncio.sleep(0.2)
        assert (conditions.of["n1"].up, servers.began, wrong) == (True, ["n1"], [])
        await injector.close()
        await conditions.close()

    simulate(run)
