"""The state of a simulated node, and the interfaces of its optional parts."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Any, NoReturn, Protocol, Self

from splitbrain._runtime.error_attribution import (
    RunError,
    RunHung,
    describe_error,
    error_location,
    is_external_stop,
)
from splitbrain._runtime.watchdog import Overrun
from splitbrain.protocols.api import Context
from splitbrain.protocols.spec import Spec, spec_of
from splitbrain.protocols.step import Event
from splitbrain.protocols.values import NodeId
from splitbrain.sim.cluster.clocks import NodeClock
from splitbrain.sim.cluster.disk import Disk
from splitbrain.sim.cluster.field_types import FieldChecks
from splitbrain.sim.cluster.inbox_limit import InboxLimit
from splitbrain.sim.cluster.network_rules import Envelope, Rule
from splitbrain.sim.links.link_state import Wire
from splitbrain.sim.time_buckets import Alarm

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster

Sent = tuple[NodeId, object, int, int, Any]
"""A recorded message in flight: sender, message, cause, effect index, trace value or None."""
PendingStep = tuple[Event, int, int, "TimerState | None"]
"""A pending step: its event, cause, effect index, and the timer that triggered it, if any."""


@dataclass(slots=True, eq=False, repr=False)
class NodeState:
    """The attributes of a `Node`, which its steps, timers and faults share."""

    cluster: Cluster
    id: NodeId
    process: Any
    ctx: Context = field(init=False)  # set by the cluster
    alias: NodeId = ""  # for a twin: the node whose identity it shares
    stepping: StepRunner | None = None  # None unless the node is instrumented
    watch: Callable[[Self], None] | None = None  # called after every step
    timers: dict[object, TimerState] = field(default_factory=dict)
    wires: dict[NodeId, Wire] | None = None  # cache of outgoing links, by destination
    inbox: deque[PendingStep] | None = None
    clock: NodeClock | None = None  # None: local time equals global time
    disk: Disk | None = None  # None: writes are instantly durable
    held: dict[str, Any] | None = None
    """In-memory values of the durable fields at the last crash, including unsynced writes."""
    crash_fault: Any = field(default=None, init=False)  # the fault behind the crash in progress
    up: bool = False
    paused: int = 0
    timers_first: bool = field(default=False, init=False)  # applies when the current pause ends
    interleaves_on_resume: bool = field(default=False, init=False)  # these three: see `backlog`
    interleaving_slowdowns: int = field(default=0, init=False)
    left_in_round: int = field(default=0, init=False)
    service: Callable[[], int] | None = None  # draws the duration of a step, in µs
    slowdown: int = 1
    thread_slowdown: int = field(default=1, init=False)  # see the fault `Slow`
    step_cause: int = -1  # trace event id of the current step
    failure: tuple[str, Event | None] | None = None  # what ended the run, and in which step
    delivered: int = 0  # messages handled
    fired: int = 0  # timers handled on the fast path
    avoids_shortcuts: bool = field(default=False, init=False)  # all steps use `run_handler`
    ready: bool = False
    """Whether a step can start and finish right now. Cached by :meth:`refresh_fast_path_flags`."""
    on_fast_path: bool = False
    """Whether the node is ready and not instrumented. Cached by :meth:`refresh_fast_path_flags`."""
    validation_interval: int = 1
    """The fast path calls `validate_process_fields` once per this many messages or timers."""
    rules: Sequence[Rule] = field(init=False)  # the network's live list of rules
    spec: Spec = field(init=False)
    inbox_limit: InboxLimit | None = field(default=None, init=False)
    guest: Guest | None = field(default=None, init=False)  # None unless the node runs a program
    kernel: Kernel | None = field(default=None, init=False)  # set by a guest that has one
    field_checks: FieldChecks = field(init=False)
    work: PendingStep | None = field(default=None, init=False)  # the step that keeps the node busy
    work_done_us: int = field(default=0, init=False)  # when that step ends
    _rng: Random | None = field(default=None, init=False)

    def __post_init__(self) -> None:
        self.rules = self.cluster.network.rules
        self.spec = spec_of(type(self.process))
        self.field_checks = FieldChecks(self.process)

    def refresh_fast_path_flags(self) -> None:
        """Recompute the cached flags `ready` and `on_fast_path`, which decide how events are run.

        Call this after any change to the node's status, such as a crash or a pause.
        """
        must_queue = self.paused or self.work or self.inbox
        takes_time = self.service or self.slowdown > 1 or self.disk is not None
        self.ready = self.up and not must_queue and not takes_time and not self.avoids_shortcuts
        self.on_fast_path = self.ready and self.stepping is None

    def raise_run_error(self, error: BaseException, event: Event | None) -> NoReturn:
        """Re-raise ``error`` as a RunError that names the node, time, event, seed and source line.

        ``event`` is None for an error detected after a step. Ctrl-C, timeouts and quitting a
        debugger propagate unchanged.
        """
        if isinstance(error, RunError) or is_external_stop(error):
            raise error
        kind = RunHung if isinstance(error, Overrun) else RunError
        what = str(error) if kind is RunHung else describe_error(error)
        raise self.build_run_error(
            kind, what, event, error_location(error, self.process, event)
        ) from error

    def build_run_error(
        self, kind: type[RunError], what: str, event: Event | None, place: str
    ) -> RunError:
        """Build a run error with the message ``what``, the node, time, seed and source location."""
        cluster = self.cluster
        where = f"node {self.id}, t = {cluster.engine.now} µs, seed {cluster.streams.seed}"
        if event is not None:
            where += f", at {event!r}"
        message = what.removesuffix(": ")
        error = kind(f"{message} ({where}; {type(self.process).__name__})")
        error.place = place
        error.node = self.id
        self.failure = (message, event)
        if place:
            error.add_note(f"at {place}")
        return error


class TimerState(Alarm):
    """A timer set by a process.

    ``due`` is negative once it is cancelled or firing. A timer can be postponed in place, but
    making it fire before its existing event queue entry requires a new timer. ``queued`` is true if
    the timer has expired and is waiting in the node's inbox.
    """

    __slots__ = ("cause", "node", "queued", "value")
    cause: int

    def __init__(self, node: NodeState, value: object) -> None:
        self.node, self.value = node, value
        self.moved = self.queued = False


class StepRunner(Protocol):
    """Runs a node's steps when they must be recorded or their output must wait for an fsync."""

    escapes: list[tuple[int, Any]]
    """Pending mid-step crashes: (messages sent before the crash, the fault's usage counter)."""
    listener: Callable[[Any, str, object], None] | None
    """Hears the node's events while a triggered fault waits for one."""
    event: Event | None
    """What the latest step on the general path handled."""

    def handle_message(self, sent: Sent, /) -> None:
        """Handle an arriving message. Used only for links that keep no state between messages."""

    def try_handle_envelope(self, envelope: Envelope, /) -> bool:
        """Handle a message for a ready node, or return False if it needs the general path."""

    def handle_timer(self, timer: TimerState, /) -> None:
        """Handle a timer that fires while the node is up and neither paused nor busy."""

    def run(self, event: Event, cause: int, index: int) -> None:
        """Run the process's handler for an event of any kind."""

    def run_kernel_step(self, kernel: Kernel, event: Event, cause: int, index: int) -> None:
        """Let the kernel handle an event. Its messages leave at once, and it triggers no fault."""

    def unsent_messages(self) -> list[Envelope]:
        """Return the messages that wait for an fsync, or that a crash in their step holds back."""

    def messages_of_step(self) -> list[Envelope]:
        """Return the messages that the current step holds back until `finish_step`."""

    def finish_step(self) -> None:
        """Finish the step: persist its durable changes, then send its messages."""

    def resume_sending(self) -> None:
        """Resume sending after a pause: send the messages whose fsync finished in the meantime."""

    def when_durable(self, hear: Callable[[], None], /) -> None:
        """Run the callback ``hear`` once the current step's writes are durable."""

    def is_durable_at_once(self) -> bool:
        """Return whether the step whose handler has just returned is durable as soon as it ends."""

    def output_position(self) -> tuple[int, int]:
        """Return how many steps have begun, and how many outputs the current one holds."""

    def note_fsync(self, field: str) -> None:
        """Note that a program calls fsync at this point of its step, which changes ``field``."""

    def notify_fault_triggers(self, event: str, value: object) -> None:
        """Report an event in the current step to the `listener`."""

    def shorten_current_fsync(self) -> None:
        """Shorten the fsync in progress after a slow-disk fault ends."""

    def discard_pending(self) -> None:
        """Discard the messages that were waiting for an fsync when the node crashed."""


class Guest(Protocol):
    """The mutable part of a program that runs as a node (:mod:`splitbrain.sim.programs`)."""

    def crash(self) -> None:
        """End the current incarnation at once. The process's ``on_start`` begins the next one."""

    def pending_error(self) -> BaseException | None:
        """Return an exception that the program has not handled by the end of the run."""

    def close(self) -> None:
        """Release all resources at the end of the run."""


class Kernel(Protocol):
    """The part of a node's machine that keeps working while its process is paused or down.

    A kernel step is recorded like any other, and may send messages and set timers. It must not
    change the process. It takes no service time, and checks are not evaluated after it. To leave
    work for a paused process, the kernel queues an event with `Node.deliver_or_queue`.
    """

    def handles(self, event: Event) -> bool:
        """Return whether the kernel takes an event that would otherwise be queued or dropped."""

    def handle(self, ctx: Context, event: Event) -> None:
        """Handle such an event."""
