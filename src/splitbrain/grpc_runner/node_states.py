"""Tracks the desired fault state of each real node and applies it to the node's process.

A crashed node immediately gets a standby process that loads its data and waits. It can therefore
recover exactly when planned, provided that the downtime exceeds the process startup time.
"""

from __future__ import annotations

import asyncio
import contextlib
import shutil
import signal
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from splitbrain.grpc_demo.messages.fault_rules import request_of
from splitbrain.grpc_demo.protos.splitbrain.v1 import admin_pb2 as pb
from splitbrain.grpc_demo.wire.fault_rules import WireRule
from splitbrain.grpc_runner.clock import RunClock
from splitbrain.grpc_runner.node_processes import NodeExitError, Servers
from splitbrain.grpc_runner.run_log import FaultEvent, RunLog
from splitbrain.protocols.values import NodeId

SLICE_S = 0.02
"""Period of the SIGSTOP/SIGCONT duty cycle that slows down a node."""
TRIES, PAUSE_S = 10, 0.1
"""Maximum attempts of an Admin RPC, and the delay between them."""


@dataclass(slots=True)
class NodeFaultState:
    """The desired state of one node; numeric fields accumulate all active faults.

    Attributes:
        down: Indexes of the faults that keep the node crashed.
        still: Indexes of the faults that keep the node paused.
        ready: The task that starts a crashed node's standby process.
        starting: Whether the standby process has yet to respond.
    """

    down: list[int] = field(default_factory=list)
    still: list[int] = field(default_factory=list)
    up: bool = True
    starting: bool = False
    ready: asyncio.Task[None] | None = None
    slowdown: int = 1
    offset_us: int = 0
    ppm: int = 0
    sync_delay_us: int = 0
    full: int = 0
    lying: int = 0
    torn: int = 0
    to_wipe: bool = False
    damaged: tuple[Path, int] | None = None
    update_lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    turn: asyncio.Lock = field(default_factory=asyncio.Lock)  # serializes starts and kills


class NodeController:
    """Crashes, pauses, restarts and reconfigures real nodes as the active faults require.

    Each action is recorded in the run log, ``account``.
    """

    def __init__(self, servers: Servers, account: RunLog, clock: RunClock) -> None:
        self.servers, self.account, self.clock = servers, account, clock
        self.of: dict[NodeId, NodeFaultState] = {node: NodeFaultState() for node in servers.nodes}
        self.rules: dict[int, tuple[WireRule, ...]] = {}  # by the index of their fault
        self._slowing: dict[NodeId, asyncio.Task[None]] = {}
        self._resumed: dict[NodeId, asyncio.Task[None]] = {}

    def note(self, node: NodeId, kind: str, fault: int, **more: Any) -> None:
        """Append a fault event with the current time to the run log."""
        self.account.happened.append(FaultEvent(self.clock.now, node, kind, fault, more))

    # -- crash and recovery ----------------------------------------------------------------

    async def crash(self, node: NodeId, fault: int, why: str = "fault") -> bool:
        """Kill the node's process. Return False if the node was already down."""
        state = self.of[node]
        async with state.turn:
            if not state.up:
                return False
            state.up, state.still = False, []
            child = self.servers.running.pop(node, None)
            if child is not None:
                child.kill()
            self.note(node, "crash", fault, why=why)
            if child is not None:
                await asyncio.to_thread(child.wait)
            self.prepare(node)
        return True

    def prepare(self, node: NodeId) -> None:
        """Start a standby process that loads a crashed node's data and waits for recovery."""
        self.of[node].ready = asyncio.create_task(self._prepare(node))

    async def _prepare(self, node: NodeId) -> None:
        state = self.of[node]
        if state.to_wipe:
            shutil.rmtree(self.servers.directory / node, ignore_errors=True)
            state.to_wipe = False
        state.starting = True
        with contextlib.suppress(NodeExitError):  # its disk is damaged: it stays down
            try:
                await self.servers.boot([node])
            finally:
                state.starting = False
            await self.push_settings(node)

    async def exchange(self, node: NodeId, process: Any) -> None:
        """Make the node restart with new parameters the next time it starts.

        ``process`` is an instance of the node's current process class with those parameters.
        """
        async with self.of[node].turn:
            self.servers.processes[node] = process
            if not self.of[node].up:
                await self._replace_standby(node)

    async def recover(self, node: NodeId, fault: int) -> bool:
        """Restart a crashed node unless an active fault keeps it down.

        Returns whether the node was restarted.
        """
        async with self.of[node].turn:
            return await self._recover(node, fault)

    async def _recover(self, node: NodeId, fault: int) -> bool:
        state = self.of[node]
        if state.up or state.down:
            return False
        if state.ready is not None:
            await state.ready
        if state.down:  # another crash fault began while waiting
            return False
        if node not in self.servers.running:
            why = self.servers.output_tail(node).rpartition("\n")[2]
            self.note(node, "disk", fault, why=f"stays down: {why}")
            return False
        state.up = True
        self.note(node, "recover", fault)
        await self.servers.begin([node])
        return True

    async def check_exits(self) -> None:
        """Raise NodeExitError if a node's process has exited unexpectedly.

        An exit caused by an injected full disk is treated as an ordinary crash instead.
        """
        for node, code in self.servers.ended([n for n, state in self.of.items() if state.up]):
            if not self.of[node].full:
                raise NodeExitError.of(node, code, self.servers.output(node))
            await self.crash(node, -1, why="disk full")

    # -- pause and slowdown ----------------------------------------------------------------

    def pause(self, node: NodeId, fault: int) -> None:
        """Pause the node's process with SIGSTOP."""
        state = self.of[node]
        if not state.still:
            self.servers.send_signal(node, signal.SIGSTOP)
            self.note(node, "pause", fault)
        state.still.append(fault)

    def resume(self, node: NodeId, fault: int, *, all_of_them: bool = False) -> bool:
        """End the pause of a node caused by ``fault``, or all pauses if ``all_of_them`` is true.

        Returns whether the node resumes, which happens only when no other fault keeps it paused.
        """
        state = self.of[node]
        was, state.still = state.still, [f for f in state.still if f != fault and not all_of_them]
        if not was or state.still:
            return False
        self.servers.send_signal(node, signal.SIGCONT)
        self.note(node, "resume", fault)
        self._resumed[node] = asyncio.create_task(self.push_settings(node))  # missed settings
        return True

    def slow(self, node: NodeId, slowdown: int) -> None:
        """Slow down a node by letting its process run only 1/``slowdown`` of the time."""
        self.of[node].slowdown = slowdown
        if slowdown > 1 and node not in self._slowing:
            self._slowing[node] = asyncio.create_task(self._slow(node))

    async def _slow(self, node: NodeId) -> None:
        state = self.of[node]
        while state.slowdown > 1:
            runs = SLICE_S / state.slowdown
            await asyncio.sleep(runs)
            self.servers.send_signal(node, signal.SIGSTOP)
            await asyncio.sleep(SLICE_S - runs)
            if not state.still:
                self.servers.send_signal(node, signal.SIGCONT)
        del self._slowing[node]

    # -- settings applied through the Admin service ----------------------------------------

    async def push_settings(self, *nodes: NodeId) -> None:
        """Send the current network, clock and disk faults to the nodes (default: all).

        Paused nodes are skipped and updated when they resume.
        """
        awake = [node for node in nodes or self.of if not self.of[node].still]
        await asyncio.gather(*map(self._push_to_node, awake))

    async def _push_to_node(self, node: NodeId) -> None:
        """Send one node its fault settings, under a lock so that the latest update wins."""
        async with self.of[node].update_lock:
            rules = request_of(rule for some in self.rules.values() for rule in some)
            await self._call_admin(node, "SetRules", rules)
            await self._call_admin(node, "SetClock", self._clock(node))
            await self._call_admin(node, "SetDisk", self._disk(node))

    async def _call_admin(self, node: NodeId, method: str, request: Any) -> None:
        """Retry an Admin RPC until it succeeds, so that the node misses no fault update.

        Raises:
            TimeoutError: If the node is running but never responds.
        """
        for _ in range(TRIES):
            if await self.servers.order(node, method, request):
                return
            state = self.of[node]
            if node not in self.servers.running or state.still or state.starting:
                return  # it gets its settings when it recovers or resumes
            await asyncio.sleep(PAUSE_S)
        raise TimeoutError(
            f"{node} is running but does not respond to {method}; the machine may be overloaded"
        )

    def _clock(self, node: NodeId) -> pb.SetClockRequest:
        state = self.of[node]
        return pb.SetClockRequest(offset_us=state.offset_us, ppm=max(state.ppm, -999_999))

    def _disk(self, node: NodeId) -> pb.SetDiskRequest:
        state = self.of[node]
        return pb.SetDiskRequest(
            sync_delay_us=state.sync_delay_us,
            full=state.full > 0,
            lying=state.lying > 0,
            torn=state.torn > 0,
        )

    # -- damage ---------------------------------------------------------------------------------

    async def wipe(self, node: NodeId) -> None:
        """Delete the node's data directory: now if it is down, otherwise at its next crash."""
        state = self.of[node]
        async with state.turn:
            state.to_wipe = True
            if not state.up:
                await self._replace_standby(node)

    async def damage(self, node: NodeId) -> bool:
        """Flip a bit in the middle of the node's log; return False if it has no log data."""
        state = self.of[node]
        async with state.turn:
            logs = sorted((self.servers.directory / node).glob("log-*"))
            if not logs or logs[-1].stat().st_size < 64:
                return False
            state.damaged = (logs[-1], logs[-1].stat().st_size // 2)
            self._flip(node)
            if not state.up:
                await self._replace_standby(node)
        return True

    async def repair(self, node: NodeId, fault: int) -> None:
        """Undo the injected log corruption and recover the node if it was unable to start."""
        state = self.of[node]
        async with state.turn:
            self._flip(node)
            state.damaged = None
            if not state.up:
                await self._replace_standby(node)
                await self._recover(node, fault)

    def _flip(self, node: NodeId) -> None:
        damaged = self.of[node].damaged
        if damaged is None or not damaged[0].exists():
            return
        with open(damaged[0], "r+b") as file:
            file.seek(damaged[1])
            byte = file.read(1)[0]
            file.seek(damaged[1])
            file.write(bytes([byte ^ 1]))

    async def _replace_standby(self, node: NodeId) -> None:
        """Restart a crashed node's standby process after the node's data or parameters change.

        The standby process is launched ahead of recovery, so it has loaded the old values.
        """
        state = self.of[node]
        if state.ready is not None:
            await state.ready
        child = self.servers.running.pop(node, None)
        if child is not None:
            child.kill()
            await asyncio.to_thread(child.wait)
        self.prepare(node)

    async def close(self) -> None:
        """Cancel all background tasks."""
        tasks = [*self._slowing.values(), *self._resumed.values()]
        tasks += [state.ready for state in self.of.values() if state.ready is not None]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
