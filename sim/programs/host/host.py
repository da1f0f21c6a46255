"""One incarnation of a program: its event loop, sockets, clocks and global variables."""

from __future__ import annotations

import sys
import traceback
from asyncio import _enter_task, _get_running_loop, _leave_task, _set_running_loop, current_task
from collections.abc import Callable, Coroutine
from contextvars import Context as Variables
from itertools import count
from types import TracebackType
from typing import Any, NoReturn, TypeVar, cast

from splitbrain._runtime.error_attribution import error_location, mark_unhandled
from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain._runtime.watchdog import progress
from splitbrain.protocols.api import Context
from splitbrain.sim.programs.host.clock import Clock
from splitbrain.sim.programs.host.generator_hooks import HOOKS
from splitbrain.sim.programs.host.inspection.acting_lines import ActingLines, instrument_suspended
from splitbrain.sim.programs.host.inspection.app_snapshots import ADDRESS, AppSnapshots
from splitbrain.sim.programs.host.isolation import HostGlobals
from splitbrain.sim.programs.host.loop import Loop, is_programming_error
from splitbrain.sim.programs.host.machine import Machine
from splitbrain.sim.programs.host.machine_host import Wake
from splitbrain.sim.programs.host.net.deadlines import NEVER
from splitbrain.sim.programs.host.net.network_errors import is_network_error, is_unknown_address
from splitbrain.sim.programs.host.net.packets import TcpControl
from splitbrain.sim.programs.host.net.polling import SOCKET_FDS
from splitbrain.sim.programs.host.net.stack import Net
from splitbrain.sim.programs.host.refusals import build_refusal, isolation_advice
from splitbrain.sim.programs.host.running import (
    Halt,
    NotSimulatedError,
    Running,
    outside_simulation,
)
from splitbrain.sim.programs.host.running import running as _running
from splitbrain.sim.programs.host.threads.deadlock import note_possible_deadlock
from splitbrain.sim.programs.host.threads.scheduler import Scheduler
from splitbrain.sim.programs.lifecycle import CannotRun, Checkpoint
from splitbrain.sim.programs.output import Output

T = TypeVar("T")
MAX_LINE = 2000  # characters of a line of output that the trace keeps


_WAKE = Wake()
running = cast("Running[Host]", _running)

_TO_CONTINUE = "To continue, set the parameter `unhandled: log`."


def describe_exception(error: BaseException) -> str:
    """Describe an exception without paths or standard library frames, which vary by machine."""
    frames = [
        f"{module}:{line}"
        for frame, line in traceback.walk_tb(error.__traceback__)
        if (module := frame.f_globals.get("__name__", "")).partition(".")[0]
        not in sys.stdlib_module_names
        and not module.startswith("splitbrain.sim.")
    ]
    text = f"{type(error).__name__}: {error}".removesuffix(": ")
    return f"{text} (at {' > '.join(frames[-4:])})" if frames else text


class Host:
    """Runs a program from its boot to its crash.

    Attributes:
        name: The node's name on the network, which a twin shares with its original.
        number: Identifies this incarnation among all those of the run.
        alive: False once it has crashed or exited. Only cleanup code runs in a dead host.
        app: The object that the program has exposed as ``node.app``, for probes and invariants.
        ctx: The context of the current step. While it is None, the host has no effects.
        wake_us: The monotonic time for which the node's `Wake` timer is set, or `NEVER`.
    """

    def __init__(self, machine: Machine) -> None:
        node = machine.node
        self.machine = machine
        self.process = node.process
        self.rng = machine.rng
        self.node = node
        self.cluster = node.cluster
        self.world = machine.world
        self.app_usage = machine.app_usage
        self.name: str = node.alias or node.id
        self.number: int = next(self.world.host_numbers)
        self.alive = True
        self.app: Any = None
        self.on_log_record: Callable[[str], None] | None = None
        self.ctx: Context | None = None
        self.next_fd: Callable[[], int] = count(SOCKET_FDS.start).__next__
        # The monotonic clock starts at a random uptime, between 100 and 1,000 seconds.
        self.clock = Clock(node, self.rng.randrange(100_000_000, 1_000_000_000))
        self.net = Net(self)
        self.loop = Loop(self)
        self.threads = Scheduler(self)
        self.globals: HostGlobals = self.world.isolation.new_globals(self)
        self.wake_us = NEVER
        self._acting: ActingLines = node.cluster.get_or_create_shared_state(ActingLines)
        self._snapshots: AppSnapshots = node.cluster.get_or_create_shared_state(AppSnapshots)
        self.thread_reports = self._acting.threads if self._acting.wanted else None
        self._has_probe: bool = self.process._has_probe()
        self._failure: BaseException | None = None  # ends the run after this step
        self._fields: dict[str, object] = {}  # the process's fields at the moment of the crash
        self._parts: dict[object, object] = {}

    def get_or_create_component(self, create: Callable[[Host], T]) -> T:
        """Return ``create(self)``, which is called only once for each incarnation."""
        if create not in self._parts:
            self._parts[create] = create(self)
        return cast(T, self._parts[create])

    # -- running --------------------------------------------------------------------------

    def call_in_context(self, function: Callable[..., T], *args: Any) -> T:
        """Call a function with this host's clocks, loop and global variables."""
        loop: Any = _get_running_loop()
        outer = running.host
        hooks = sys.get_asyncgen_hooks()
        self.clock.sync_to_simulated_time()
        nested = bool(self.globals.originals)  # an outer call has installed this host's globals
        task = loop and current_task(loop)  # the caller's own, as in a notebook or an async test
        try:
            self.globals.install_host_values()
            if task is not None:
                _leave_task(loop, task)
            running.host = self
            _set_running_loop(self.loop)
            if hooks != HOOKS:
                sys.set_asyncgen_hooks(*HOOKS)
            return function(*args)
        finally:
            running.host = outer
            try:
                self._restore_context(loop, task, hooks, nested)
            except BaseException:  # Ctrl-C or the watchdog: the caller still needs its own state
                self._restore_context(loop, task, hooks, nested)
                raise

    def _restore_context(self, loop: Any, task: Any, hooks: Any, nested: bool) -> None:
        if not nested:
            self.globals.restore_originals()
        _set_running_loop(loop)
        if sys.get_asyncgen_hooks() != hooks:
            sys.set_asyncgen_hooks(*hooks)
        if task is not None and current_task(loop) is None:
            _enter_task(loop, task)

    def run_event_step(
        self, ctx: Context, event: Callable[..., object], *args: Any, may_be_idle: bool = False
    ) -> None:
        """Call ``event``, run the loop until it is idle, and set a timer for its next deadline.

        Pass ``may_be_idle`` for an event that runs no code of the program and often wakes none.
        The program's globals are then installed only if the loop has work, which saves time.
        """
        if not self.alive:
            return
        self.ctx = ctx
        progress.has_stepped = True  # for the watchdog
        slow_run_notice.node = self.node.id
        due_us = NEVER
        step = self.node.step_cause
        is_traced = step in self._acting.wanted
        try:
            if is_traced:
                with self._acting.tracing(step, self.process, lambda: self.app):
                    instrument_suspended(self.threads.fibers)
                    due_us = self.call_in_context(self._drain_loop, event, args)
            elif not may_be_idle or (self._has_probe and self.app is not None):
                due_us = self.call_in_context(self._drain_loop, event, args)
            elif self._run_event_outside_program(event, args):
                due_us = self.call_in_context(self._drain_loop)
            else:
                due_us = self.loop.begin_waiting()
        except Halt:
            pass
        finally:
            self.ctx = None
        if is_traced:
            self._acting.threads.record_stacks(self, step)
        if self._snapshots.recording:
            self._record_app()
        if self._fields:  # the host has crashed in this step
            self.restore_crash_snapshot()
        if (error := self._failure) is not None:
            if not isinstance(error, NotSimulatedError):
                raise error
            # Using what is not simulated is no bug of the program, so it must not be a violation.
            place = error_location(error)
            raise self.node.build_run_error(CannotRun, str(error), None, place) from error
        if self.alive:
            if self.machine.unsynced_sends.has_sent:
                self.machine.unsynced_sends.report()
            limit_us = due_us if due_us < self.wake_us else self.wake_us  # faster than min()
            due_us = self.net.deadlines.earliest_us(limit_us)
        if due_us < self.wake_us:
            self.wake_us = due_us
            late_us = 1 + int(self.rng.random() * self.process.lateness_us)
            ctx.set_timer(_WAKE, after=max(0, due_us - self.clock.now_us) + late_us)
        self.world.work_left -= 1
        if self.world.work_left <= 0:
            self.world.collect_garbage_if_due(0)

    def _run_event_outside_program(
        self, event: Callable[..., object], args: tuple[Any, ...]
    ) -> bool:
        """Call ``event`` without the program's globals, and return whether the loop has work."""
        outer = running.host
        self.clock.sync_to_simulated_time()
        try:
            running.host = self
            event(*args)
            return self.loop.has_work()
        finally:
            running.host = outer

    def _drain_loop(
        self, event: Callable[..., object] | None = None, args: tuple[Any, ...] = ()
    ) -> int:
        """Call ``event``, if any, and run the loop. Return the time of the loop's next timer."""
        if event is not None:
            event(*args)
        due_us = self.loop.run_until_idle()
        if self.threads.on_checkpoint is not None:
            self.threads.on_checkpoint(Checkpoint.STEP_END, None)
        # The probe copies state from `app` into the process's fields. Skip it while a thread is
        # preempted, because that thread may be halfway through an update.
        if self._has_probe and self.app is not None and self.alive and not self.threads.preempted:
            self.observe_app(self.process._run_probe)
        return due_us

    def observe_app(self, function: Callable[[Any], T]) -> T:
        """Return ``function(app)``. It can take a lock even if a suspended thread holds that."""
        threads = self.threads
        before = threads.is_observing
        threads.is_observing = True
        try:
            return function(self.app)
        finally:
            threads.is_observing = before

    def _record_app(self) -> None:
        if self.alive:
            node = self.node
            self._snapshots.record(node.id, self.number, node.step_cause, self.app)

    def has_jobs(self) -> bool:
        """Return whether any executor has unfinished jobs."""
        return self.loop.has_jobs()

    def listens_or_waits(self) -> bool:
        """Return whether the program serves a port, or has nothing left to do for now."""
        return self.net.bound.has_served or not (self.loop._ready or self.threads.is_busy)

    def mark_wake_timer_unset(self) -> None:
        """Note that the `Wake` timer is no longer set, and run TCP's expired timers."""
        self.wake_us = NEVER
        self.net.deadlines.run_expired()

    def spawn_supervised_task(self, coroutine: Coroutine[Any, Any, object]) -> None:
        """Start a task whose exception ends the run."""

        def on_done(task: Any) -> None:
            if not task.cancelled() and task.exception() is not None:
                self.fail_run(task.exception())

        self.loop.create_task(coroutine, context=Variables()).add_done_callback(on_done)

    def release_program_objects(self) -> None:
        """Release the program's objects. Call this on a dead host, through `call_in_context`."""
        if self._failure is None:
            note_possible_deadlock(self)
        self.threads.discard()
        for loop in (*self.threads.event_loops, self.loop):
            loop.discard_tasks()
        self.threads.event_loops.clear()
        self.app = self._failure = None
        self.net.connections.clear()
        self.net.accepted.clear()
        self.net.deadlines.clear()
        self._parts.clear()
        self.globals.discard_host_values()

    # -- effects --------------------------------------------------------------------------

    def send(self, dst: str, message: object) -> None:
        """Send a packet to a node."""
        if self.ctx is not None:
            if self.threads.on_checkpoint is not None:
                self.threads.reach(Checkpoint.SENDING)
            if self.threads.fibers:
                self.threads.busy_loops.note_activity()
            if self.cluster.recorder is None:
                self.cluster.network.checked = message  # a packet needs no validation
            elif type(message) is not TcpControl:
                self.machine.record_payload(dst, message)
            if dst != self.name:
                self.world.links.used.add((self.name, dst))
                if type(message) is not TcpControl:
                    self.machine.unsynced_sends.note_send()
            self.ctx.send(dst, message)

    def observe(self, observation: object) -> None:
        """Emit an observation."""
        if self.ctx is not None:
            with outside_simulation():
                try:
                    self.ctx.observe(observation)
                except Exception as error:  # the program must not swallow a checker's error
                    self.fail_run(error)

    def write_trace_line(self, stream: str, text: str) -> None:
        """Write a line to the trace, without the object addresses that differ between replays."""
        text = ADDRESS.sub("", text)[:MAX_LINE].encode(errors="backslashreplace").decode()
        self.observe(Output(stream, text))
        self.threads.reach(Checkpoint.MIDWAY)

    def write_log_record(self, text: str) -> None:
        """Write a record of the program's logger to the trace."""
        self.write_trace_line("log", text)
        if self.on_log_record is not None and self.alive:
            self.on_log_record(text)

    def label_next_transport_write(self, transport: Any, text: str) -> None:
        """Describe the transport's next write in the trace, unless it has a description already."""
        wrapper = transport.get_extra_info("socket")
        if wrapper is not None and (sock := self.net.sockets.get(wrapper.fileno())):
            sock.label = sock.label or text

    # -- errors and crashes ---------------------------------------------------------------

    def fail_run(self, error: BaseException) -> None:
        """End the run with ``error`` after this step."""
        if self.alive and self._failure is None:
            self._failure = error
            self.loop.call_soon(self._raise_halt)

    def _raise_halt(self) -> NoReturn:
        raise Halt

    def report_unhandled_error(self, error: BaseException, *, fatal: bool) -> None:
        """Report an exception that no task or callback has handled."""
        if fatal and self.process.unhandled == "fail":
            mark_unhandled(error, f"No task handled this. {_TO_CONTINUE}")
            self.fail_run(error)
        else:
            self.write_trace_line("log", f"ERROR asyncio: unhandled {describe_exception(error)}")

    def report_thread_error(self, thread: str, error: BaseException) -> None:
        """Report the exception that has ended a thread. Faults make I/O errors routine."""
        if self.process.unhandled == "fail" and is_programming_error(error):
            mark_unhandled(error, f"This ended {thread}. {_TO_CONTINUE}")
            self.fail_run(error)
        elif self.alive:
            self.write_trace_line("log", f"ERROR {thread}: unhandled {describe_exception(error)}")
            self.record_dead_thread(thread, error)

    def record_dead_thread(self, thread: str, error: BaseException) -> None:
        """Note an exception for the report, but not in the trace. Network errors are routine."""
        if not self.alive or is_network_error(error):
            return
        text = ADDRESS.sub("", describe_exception(error))[:MAX_LINE]
        if is_unknown_address(error):
            text += f". {self.world.port_history.describe_foreign_attempt(self.name)}"
        elif isinstance(error, FileNotFoundError) and self.node.id in self.app_usage.commands:
            text += ". If a folder is missing, name it in the parameter `folders`"
        self.machine.details.dead_threads.record(self.cluster.now, self.node.id, thread, text)

    def report_unmodelled_option(self, what: str) -> None:
        """Report, once per run, an option that the simulation ignores."""
        reported = self.world.unmodelled
        if self.alive and what not in reported:
            reported[what] = None
            self.write_trace_line("simulator", f"{what} is not modelled")

    def raise_not_simulated(
        self, what: str, instead: str, *, is_traceable: bool = True
    ) -> NoReturn:
        """Raise NotSimulatedError, and end the run even if the program catches it.

        If an installed library has made the call, the message names it and its line.
        ``is_traceable`` is false if running the program under ptrace would not help.
        """
        stack = _program_stack()
        refusal = build_refusal(self.process, what, instead, stack, is_traceable=is_traceable)
        # `self` may be a dead host, one of whose objects an installed package has kept.
        (running.host or self).fail_run(refusal)
        raise NotSimulatedError(str(refusal))

    def refuse_use_by_other_host(self, what: str) -> None:
        """End the run if another host is using an object of this one.

        That happens if an installed package, whose globals all hosts share, has kept the object.
        """
        user = running.host
        if user is not self and user is not None and user.ctx is not None:
            user.raise_not_simulated(
                f"using {what} of another node, boot or seed",
                isolation_advice(_program_stack()),
                is_traceable=False,  # the choice of a runtime must not depend on earlier runs
            )

    @property
    def is_crash_pending(self) -> bool:
        """Whether a crash fault will end the current step."""
        stepping = self.node.stepping
        return stepping is not None and bool(stepping.escapes)

    def snapshot_fields_at_crash(self) -> None:
        """Remember the process's declared fields as they are at the moment of a crash."""
        self._fields = {name: getattr(self.process, name) for name in self.node.spec.fields}

    def restore_crash_snapshot(self) -> None:
        """Undo what ``finally`` blocks have assigned since `snapshot_fields_at_crash`."""
        for name, value in self._fields.items():
            if getattr(self.process, name) is not value:
                setattr(self.process, name, value)

    def crash_mid_step(self, restart_us: int | None = None, *, exited: bool = False) -> NoReturn:
        """Crash in the middle of a step. Unless a fault is the cause, restart after the delay.

        With ``exited``, the process has ended by itself, which is never a power loss.
        """
        if self.alive:
            if self._snapshots.recording:
                self._record_app()
            self.alive = False
            self.ctx = None
            self.threads.budget = 0  # a thread is unwound at its next preemption point
            self.snapshot_fields_at_crash()
            self.machine.crash_after_step(self, restart_us, exited=exited)
        raise Halt


def _program_stack() -> TracebackType | None:
    """Return the frames from the start of the step to the caller's caller."""
    stack = None
    for frame, line in traceback.walk_stack(sys._getframe(2)):
        if frame.f_code is Host.call_in_context.__code__:
            break
        stack = TracebackType(stack, frame, frame.f_lasti, line)
    return stack
