"""The machine that runs a program. It outlives crashes, and has one `Host` per incarnation."""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import partial
from typing import TypeVar, cast

from splitbrain.protocols.api import Context, timer
from splitbrain.protocols.step import Fire
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.programs.host.kernel import Kernel
from splitbrain.sim.programs.host.machine_host import MachineHost, Wake, run_cleanup_in_dead_host
from splitbrain.sim.programs.host.net.packets import Tcp, Udp, omitted_type_field, printable_part
from splitbrain.sim.programs.host.unsynced_sends import UnsyncedSends
from splitbrain.sim.programs.host.world import World
from splitbrain.sim.programs.lifecycle import AppUsage, CannotRun, HostModel
from splitbrain.sim.programs.output import Output, UntracedDetails
from splitbrain.sim.units import format_duration

T = TypeVar("T")
_WITH_PAYLOAD = Tcp, Udp  # `Tcp | Udp` would build a union for each packet
_CRASH_WORK = 200  # a crash leaves as much garbage as this many steps


@timer
class Shutdown:
    """The last step of an incarnation: the process is killed, or the machine loses power."""

    power_loss: bool


class Machine:
    """What a node keeps from one incarnation of its program to the next: its *guest*.

    Attributes:
        variables: The global variables of which each incarnation gets its own copy.
        initial_folders: The folders that a new or erased disk has, besides those of the real one.
        host: The current incarnation, or None while the node is down.
    """

    def __init__(
        self, node: Node, world: World, create_host: Callable[[Machine], MachineHost]
    ) -> None:
        self.node, self.rng, self.world = node, node.rng, world
        self._create_host = create_host
        self.variables = self.world.isolated_globals_of(node.process)
        self.app_usage = node.cluster.get_or_create_shared_state(AppUsage)
        self.details = node.cluster.get_or_create_shared_state(UntracedDetails)
        self.model = node.cluster.get_or_create_shared_state(HostModel)
        self.unsynced_sends = UnsyncedSends(node)
        self.initial_folders: tuple[str, ...] = ()
        self.incomplete_logs: set[str] = set()  # the files that lack what `logging` was to write
        self.host: MachineHost | None = None
        self.kernel = node.kernel = Kernel(self)
        self.on_crash: list[Callable[[bool], None]] = []  # called with `power_loss`
        self.on_twin: list[Callable[[Machine], None]] = []  # called with the twin's machine
        self.on_terminate: Callable[[], None] | None = None  # set by an incarnation that is traced
        self._parts: dict[object, object] = {}
        self._notes: list[str] = []  # see `add_crash_note`
        self._exited: MachineHost | None = None  # the incarnation that has ended by itself
        if self.world.collector is None:
            self.world.collector = self.create_dead_host()
        # Only a twin has an alias, which is the name of its original.
        if node.alias and isinstance(original := node.cluster.nodes[node.alias].guest, Machine):
            for callback in original.on_twin:
                callback(self)

    @property
    def discards_unsynced(self) -> bool:
        """Whether a power loss keeps nothing that is unsynced, rather than a random part."""
        return bool(self.node.process.crash == "power-discard")

    def get_or_create_component(self, create: Callable[[Machine], T]) -> T:
        """Return ``create(self)``, which is called only once for each machine."""
        if create not in self._parts:
            self._parts[create] = create(self)
        return cast(T, self._parts[create])

    def create_dead_host(self) -> MachineHost:
        """Create a host that runs no program."""
        host = self._create_host(self)
        host.alive = False
        return host

    def add_crash_note(self, text: str) -> None:
        """Add a line to the trace of a crash. Call this from an ``on_crash`` callback."""
        self._notes.append(text)
        self.details.reads.setdefault(self.node.id, {})  # from now on, `record_read` records

    def record_read(self, path: str, time_us: int) -> None:
        """Remember that the program tried to read a file, if a crash may have damaged it."""
        if (reads := self.details.reads.get(self.node.id)) is not None:
            reads[path] = time_us
        self.record_log_read(path)

    def record_log_read(self, path: str, verb: str = "read") -> None:
        """Remember the run's first read of a file whose log records were dropped."""
        if path in self.incomplete_logs and not self.details.dropped_log_read:
            time = format_duration(self.node.cluster.now)
            self.details.dropped_log_read = (
                f"at {time}, {self.node.id} {verb} {path}, a file that lacks its log records: "
                "splitbrain sends them to the trace instead. "
                "Write what must be read back with open() and write(), and not with a logger"
            )

    def record_delayed_start(self) -> None:
        """Remember that the coming crash is no fault: it keeps the node down for `start_delay`."""
        self.details.delayed_starts.add((self.node.cluster.now, self.node.id))

    def record_payload(self, dst: str, packet: object) -> None:
        """Remember what reports show of a packet although its trace does not, if there is one."""
        cluster = self.node.cluster
        if cluster.recorder is None or not isinstance(packet, _WITH_PAYLOAD):
            return
        if (text := omitted_type_field(packet) or printable_part(packet)) is not None:
            key = cluster.now, self.node.id, dst, getattr(packet, "seq", None), packet.text
            if self.details.payloads.setdefault(key, text) != text:
                self.details.payloads[key] = ""  # the trace cannot tell the two packets apart

    def continue_after_pause(self, ctx: Context) -> None:
        """Run the process's first step after a pause."""
        assert self.host is not None
        self.kernel.continue_process(ctx, self.host)

    def terminate(self, on_end: Callable[[], None]) -> None:
        """Send SIGTERM to the running command.

        Args:
            on_end: Called after the incarnation has ended, for whatever reason.

        Raises:
            CannotRun: If the program is not traced.
        """
        node, host, engine = self.node, self.host, self.node.cluster.engine
        if host is None or (send_signal := self.on_terminate) is None:
            what = "a graceful restart needs a traced command; set `runtime: ptrace`"
            raise node.build_run_error(CannotRun, what, None, "")

        def deliver(_: None) -> None:  # later, because a triggered fault begins within a step
            if self.host is host:
                host.loop.call_soon(send_signal)
                node.deliver_or_queue(Fire(Wake()), -1)

        def report_end(_: bool) -> None:
            if self.host is host:
                engine.call_later(0, lambda _: on_end(), None)

        engine.call_later(0, deliver, None)
        self.on_crash.append(report_end)

    def reset_connections(self, peers: Collection[str]) -> int:
        """Reset this end of the connections to ``peers``, and return how many the program had open.

        That takes a step, which the kernel runs if the process is paused.
        """
        connections = self.host.net.connections.values() if self.host is not None else ()
        hit = [one for one in connections if one.established and one.peer in peers]
        still_open = sum(not one.orphan for one in hit)
        for connection in hit:
            connection.reset_in_next_step()
        if hit:
            self.node.deliver_or_queue(Fire(Wake()), -1)
        return still_open

    def prepare_kill(self) -> None:
        """Make the crash that ends a graceful restart a kill, if the command is running."""
        if self.host is not None and self.host.alive:
            self._exited = self.host  # the machine keeps its power
            text = "was running at the end of its graceful restart, so it was killed"
            self.node.cluster.warnings.append(f"{self.node.id} {text}")

    def crash(self) -> None:
        """End the incarnation, in a step of its own so that the trace shows the consequences."""
        exited = self.host is not None and self.host is self._exited
        mode = "kill" if exited else self.node.process.crash
        power_loss = self.rng.random() < 0.5 if mode == "any" else mode != "kill"
        # The draw is made in any case, so that shrinking can remove the key and keep later draws.
        if mode == "any" and getattr(self.node.crash_fault, "power_loss", False):
            power_loss = True
        self.kernel.on_crash(power_loss)
        if self.host is not None:
            self.node._run_handler(Fire(Shutdown(power_loss)), -1, 0, None)

    def run_final_crash_step(self, ctx: Context, power_loss: bool) -> None:
        """Run the last step. After a kill, the kernel still closes the process's connections."""
        host = self.host
        assert host is not None
        if (error := self.pending_error()) is not None:
            raise error
        host.alive = False
        if not power_loss:
            self.kernel.close_connections(ctx, host)
        for callback in self.on_crash:
            callback(power_loss)
        while self._notes:
            ctx.observe(Output("simulator", self._notes.pop(0)))
        self.close()
        self.world.collect_garbage_if_due(_CRASH_WORK)

    def crash_after_step(
        self, host: MachineHost, restart_us: int | None, *, exited: bool = False
    ) -> None:
        """Crash the node after the current step, unless a fault has done so by then.

        Args:
            host: The incarnation to end.
            restart_us: The delay before the node restarts, or None if it stays down.
            exited: Whether the process has ended by itself. That is a kill, never a power loss.
        """
        cluster, node, cause = self.node.cluster, self.node.id, self.node.step_cause
        if exited:
            self._exited = host

        def crash(_: None) -> None:
            if self.host is host:
                cluster.crash(node, why="exited" if exited else "inside a step", cause=cause)
                if restart_us is not None:
                    cluster.engine.call_later(restart_us, cluster.recover, node)

        schedule_crash = partial(cluster.engine.call_later, 0, crash, None)
        if exited:  # a process does not get as far as its exit before its fsync has returned
            self.node.when_durable(schedule_crash)
        else:
            schedule_crash()

    def pending_error(self) -> BaseException | None:
        """Return the exception of a failed task that the program has no time left to await."""
        if self.host is None or self.host.process.unhandled != "fail":
            return None
        error = self.host.loop.oldest_unretrieved_error()
        if error is not None:
            error.add_note(
                "No task had handled this when the node crashed or the run ended. If one would "
                "have, catch it inside the task, or set the parameter `unhandled: log`."
            )
        return error

    def close(self) -> None:
        """Free the current incarnation."""
        host, self.host, self._exited = self.host, None, None
        self.on_terminate = None
        self.unsynced_sends.clear()
        if host is not None:
            host.alive = False
            host.snapshot_fields_at_crash()
            run_cleanup_in_dead_host(host, host.release_program_objects)
            host.restore_crash_snapshot()
