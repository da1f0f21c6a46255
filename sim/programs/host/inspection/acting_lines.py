"""Finds the line of a program that a report shows for a step, such as the one that sent a message.

The run is repeated for this, and only the steps in question run under ``sys.settrace``.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager
from itertools import chain
from types import FrameType
from typing import Any

from splitbrain._runtime.error_attribution import SourceLine, is_user_frame
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.instrumented_step import InstrumentedContext
from splitbrain.sim.programs.host.inspection.app_snapshots import AppSnapshots
from splitbrain.sim.programs.host.inspection.thread_reports import ThreadReports
from splitbrain.sim.programs.host.net.packets import TcpControl
from splitbrain.sim.programs.host.threads.fiber import Fiber
from splitbrain.sim.programs.output import Output

_EFFECTS = {
    InstrumentedContext.send.__code__: "message",
    InstrumentedContext.observe.__code__: "observation",
    InstrumentedContext.reply.__code__: "outcome",
}
"""The methods through which a step has effects, and the arguments that hold them."""
_MAX_SNAPSHOTS = 300  # per step


class ActingLines:
    """The lines that acted in the ``wanted`` steps, as ``found`` by event id.

    A step's line is the first of these that exists:

    1. The line of its first effect: a message, an observation or a reply. If a library sends on
       the program's behalf, as a server does after a handler returns, the last line before that.
    2. The first line that changed ``node.app``, if ``snapshots`` is set.
    3. The last line that ran.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.wanted: Collection[int] = ()
        self.found: dict[int, SourceLine] = {}
        self.snapshots: AppSnapshots | None = None
        self.threads = ThreadReports()

    @contextmanager
    def tracing(self, event: int, process: Any, app: Callable[[], object]) -> Iterator[None]:
        """Trace the step ``event`` within this context."""
        probe = getattr(process.probe, "__code__", None)
        acted = False  # whether the step's line is final
        assignment = _FirstAssignment(self.snapshots, app)

        def on_line(frame: FrameType, kind: str, _: object) -> Callable[..., Any]:
            if not acted:
                assignment.watch(frame, kind)
            if not acted and kind in ("call", "line"):
                self.found[event] = SourceLine.of(frame, frame.f_lineno)
            return on_line

        def on_call(frame: FrameType, kind: str, _: object) -> Callable[..., Any] | None:
            nonlocal acted
            if frame.f_code is probe and not acted:  # the probe runs after the program's own code
                use_assignment()
                acted = True
            if acted:
                return None
            if is_user_frame(frame, process):
                return on_line(frame, kind, None)
            name = _EFFECTS.get(frame.f_code)
            if name and not isinstance(frame.f_locals[name], Output | TcpControl):
                if caller := _innermost_user_frame(frame, process):
                    on_line(caller, "line", None)
                acted = event in self.found
            return None

        def use_assignment() -> None:
            if assignment.line and not acted:
                self.found[event] = assignment.line

        previous = sys.gettrace()
        sys.settrace(on_call)
        try:
            yield
        finally:
            sys.settrace(previous)
            use_assignment()


def instrument_suspended(fibers: Iterable[Fiber]) -> None:
    """Make it safe to resume threads that were suspended when tracing began.

    ``sys.settrace`` instruments only the running stack, and Python 3.15 crashes if an exception
    reaches code that was never instrumented. Asking a frame for opcode events instruments its code.
    """
    if sys.version_info >= (3, 15):
        for frame, _ in chain.from_iterable(fiber.frames() for fiber in fibers):
            if frame.f_trace is None:
                frame.f_trace, frame.f_trace_opcodes = lambda *event: None, True
                frame.f_trace_opcodes, frame.f_trace = False, None


class _FirstAssignment:
    """Finds the ``line`` that first changes ``app()``, from the events of a trace function."""

    def __init__(self, snapshots: AppSnapshots | None, app: Callable[[], object]) -> None:
        self.line: SourceLine | None = None
        self._snapshots, self._app, self._remaining = snapshots, app, _MAX_SNAPSHOTS
        self._before: object = None
        # The current line of each frame. The key is its id, as a frame keeps its variables alive.
        self._running: dict[int, int] = {}

    def watch(self, frame: FrameType, kind: str) -> None:
        if self._snapshots is None or self.line or not self._remaining:
            return
        now = self._snapshots.snapshot(self._app())
        if kind != "call" and now != self._before and id(frame) in self._running:
            self.line = SourceLine.of(frame, self._running[id(frame)])
        self._before, self._running[id(frame)] = now, frame.f_lineno
        self._remaining -= 1


def _innermost_user_frame(frame: FrameType | None, process: Any) -> FrameType | None:
    # The frames above the step's own belong to whoever started the run, such as a test.
    while frame is not None and frame.f_code.co_name != "run_event_step":
        if is_user_frame(frame, process):
            return frame
        frame = frame.f_back
    return None
