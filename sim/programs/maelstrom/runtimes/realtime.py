"""The real-time runtime: ordinary child processes, and an engine paced by the wall clock.

A program gets a line of input only after the step that records its delivery, and its output is read
before the step that records the send. The recorded interval of an operation therefore contains its
real one, and a slow machine cannot cause a consistency violation.

The pacer's resolution is about 1 ms, and coarser on Windows. A pause is ``SIGSTOP``; on Windows, a
paused node keeps running while its input and output are held back. Spins and the CPU budget are
measured only on Linux, and only for the process that we started.
"""

from __future__ import annotations

import selectors
import subprocess
import time
from contextlib import ExitStack, suppress
from io import RawIOBase

from splitbrain.protocols.api import MS, SECOND
from splitbrain.protocols.step import Fire
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.programs.children import CHUNK, Child, process_cpu_s
from splitbrain.sim.programs.program import Instance, Misbehaviour, Program

_TICK_US = 10 * MS
_INSPECTION_US = 100 * MS
_MAX_LAG_US = 50 * MS
"""A longer stall of the machine does not count as simulated time, so that it causes no timeouts."""
_DRAIN_US = SECOND
"""The longest wait for the end of an exited process's streams, which a descendant may keep open."""
_BOOT_US = 100 * MS
"""If a node's stdout is still silent this long after its first boot, simulated time stops."""
_BOOT_WALL_US = 10 * SECOND
"""It continues when the node writes to stdout, or this much real time after the boot."""


def _real_clock_us() -> int:
    return time.perf_counter_ns() // 1000


class RealInstance(Instance):
    """A child process. The pacer moves its data, and fires ``wake`` on the node after output."""

    def __init__(self, program: Program, node: Node, wake: object) -> None:
        super().__init__(program)
        self.node, self._wake = node, Fire(wake)
        self._pacer = node.cluster.get_or_create_shared_state(Pacer)
        self._cleanup = ExitStack()
        self._failure: Misbehaviour | None = None
        self._paused = self._notified = False
        self._cause = -1  # the latest step, which the trace gives as the cause of new output
        self._cpu_s = 0.0
        self._responsive_s: float | None = None  # CPU time at the last sign of progress

    def start(self) -> None:
        self._child = child = Child(self.program.argv, self._cleanup)
        self._streams = {child.stdout: self.stdout, child.stderr: self.stderr}
        self._cleanup.callback(self._unregister_from_pacer)
        for stream in self._streams:
            self._pacer.selector.register(stream, selectors.EVENT_READ, self)
        self._pacer.add_instance(self)

    def run_until_blocked(self, now_ns: int, wall_offset_ns: int) -> None:
        self._notified, self._cause = False, self.node.step_cause
        if self._failure is not None:
            raise self._failure

    def cpu_time_s(self) -> float:
        return self._cpu_s

    def close(self) -> None:
        self._cleanup.close()

    def _unregister_from_pacer(self) -> None:
        self._pacer.remove_instance(self)
        while self._streams:
            with suppress(KeyError):
                self._pacer.selector.unregister(self._streams.popitem()[0])

    def forward_pause_state_and_stdin(self) -> None:
        """Pass the node's pause state and as much input as fits to the process."""
        if self._paused != bool(self.node.paused):
            self._paused = not self._paused
            self._child.group.set_paused(self._paused)
        if self.stdin:
            try:
                del self.stdin[: self._child.stdin.write(self.stdin) or 0]
            except OSError:  # it closed stdin; `detect_exit_or_cpu_spin` reports an exit
                self.stdin.clear()

    def collect_output(self, stream: RawIOBase) -> None:
        """Read a stream that is ready, and notify the node."""
        if stream not in self._streams:  # the node crashed in the meantime
            return
        if self._read_output_chunk(stream):
            if stream is self._child.stdout:
                self._responsive_s = self._cpu_s
                self._pacer.booting.pop(self, None)
            self._wake_node()
        elif not self._streams:
            with suppress(subprocess.TimeoutExpired):
                self._child.process.wait(1)
            self.detect_exit_or_cpu_spin()

    def _read_output_chunk(self, stream: RawIOBase) -> bool:
        data = stream.read(CHUNK)
        try:
            self._streams[stream].add(data or b"")
        except Misbehaviour as flood:
            self._failure = flood
        if data == b"" or self._failure is not None:
            del self._streams[stream]
            self._pacer.selector.unregister(stream)
        return bool(data)

    def detect_exit_or_cpu_spin(self) -> None:
        """Detect an exit or a spin, and update the CPU time."""
        child, before_s = self._child, self._cpu_s
        if (code := child.process.poll()) is not None:
            self._drain_output()
            self._failure = self._failure or Misbehaviour.from_exit_code(code)
        else:
            self._cpu_s = max(before_s, process_cpu_s(child.process.pid))
        if self._responsive_s is not None:  # start-up may be expensive, as on a JVM
            if not child.has_unread_input():
                self._responsive_s = self._cpu_s
            elif self._cpu_s - self._responsive_s > self.program.spin_s:
                self._failure = self._failure or Misbehaviour.from_busy_loop(self.program.spin_s)
        # The node checks the CPU budget only in a step, so give it one after each second of CPU.
        if self._failure is not None or int(self._cpu_s) > int(before_s):
            self._wake_node()

    def _drain_output(self) -> None:
        """Read an exited process's last output, which on Windows a thread may still be copying."""
        deadline_us = _real_clock_us() + _DRAIN_US
        while self._streams:
            if not any(map(self._read_output_chunk, list(self._streams))):
                if self._failure is not None or _real_clock_us() >= deadline_us:
                    return
                time.sleep(0.001)

    def _wake_node(self) -> None:
        if not self._notified:
            self._notified = True
            self.node.deliver_or_queue(self._wake, self._cause)


class Pacer:
    """A recurring event that waits until the next event is due or a program prints something."""

    def __init__(self, cluster: Cluster) -> None:
        self._engine = cluster.engine
        self.selector = cluster.cleanup.enter_context(selectors.DefaultSelector())
        self.booting: dict[RealInstance, tuple[int, int]] = {}  # simulated and wall deadline
        self._instances: dict[Node, RealInstance | None] = {}  # None after a crash
        # Simulated time is the real clock minus this origin, so raising it holds time back.
        self._origin_us = _real_clock_us() - self._engine.now
        self._inspection_us = 0  # when to look for exits and spins again, on the real clock
        self._engine.call_later(0, self._pace_to_real_time, [])
        cluster.cleanup.callback(self._close_instances)

    def add_instance(self, instance: RealInstance) -> None:
        """Begin to serve a process."""
        if instance.node not in self._instances:
            self.booting[instance] = self._engine.now + _BOOT_US, _real_clock_us() + _BOOT_WALL_US
        self._instances[instance.node] = instance

    def remove_instance(self, instance: RealInstance) -> None:
        """Stop serving a process."""
        self._instances[instance.node] = None
        self.booting.pop(instance, None)

    def _close_instances(self) -> None:
        for instance in filter(None, self._instances.values()):
            instance.close()

    def _pace_to_real_time(self, ready: list[tuple[selectors.SelectorKey, int]]) -> None:
        """Serve the processes, wait in real time, and schedule the next call.

        Args:
            ready: The streams whose output ended the previous wait. Reading them only now gives
                that output the simulated time at which it appeared.
        """
        engine = self._engine
        for key, _ in ready:
            key.data.collect_output(key.fileobj)
        if _real_clock_us() >= self._inspection_us:
            self._inspection_us = _real_clock_us() + _INSPECTION_US
            for instance in filter(None, self._instances.values()):
                instance.detect_exit_or_cpu_spin()
        due = int(min(engine.peek(), engine.now + _TICK_US))
        for instance in filter(None, self._instances.values()):
            instance.forward_pause_state_and_stdin()
            if instance.stdin:  # its pipe is full, so try again soon
                due = min(due, engine.now + MS)
        if self.booting and self._is_waiting_for_boot():
            ready = self._wait_for_output(_TICK_US)
            self._origin_us = _real_clock_us() - engine.now  # that wait took no simulated time
        else:
            ready = self._wait_for_output(self._origin_us + due - _real_clock_us())
            self._origin_us = max(self._origin_us, _real_clock_us() - due - _MAX_LAG_US)
        engine.call_at(
            max(engine.now + 1, _real_clock_us() - self._origin_us), self._pace_to_real_time, ready
        )

    def _is_waiting_for_boot(self) -> bool:
        return any(
            self._engine.now >= due and _real_clock_us() < wall_due and not instance.node.paused
            for instance, (due, wall_due) in self.booting.items()
        )

    def _wait_for_output(self, timeout_us: int) -> list[tuple[selectors.SelectorKey, int]]:
        if self.selector.get_map():
            return self.selector.select(timeout_us / SECOND)
        time.sleep(max(0, timeout_us / SECOND))  # Windows cannot select on nothing
        return []
