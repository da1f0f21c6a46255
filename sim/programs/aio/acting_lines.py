"""Finds the line of a program that acted in a step, by tracing only that step of a repeated run."""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

from splitbrain._runtime.error_attribution import SourceLine, is_user_frame
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.instrumented_step import InstrumentedContext
from splitbrain.sim.programs.aio.packets import TcpControl
from splitbrain.sim.programs.output import Output

_EFFECTS = {
    InstrumentedContext.send.__code__: "message",
    InstrumentedContext.observe.__code__: "observation",
    InstrumentedContext.reply.__code__: "outcome",
}
"""The methods through which a step has effects, and the arguments that hold them."""


class ActingLines:
    """The lines that acted in the ``wanted`` steps, as ``found`` by event id.

    That is the line of the step's first effect. If a library sends on the program's behalf, as a
    server does after a handler returns, or if there is no effect, it is the last line that ran.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.wanted: Collection[int] = ()
        self.found: dict[int, SourceLine] = {}

    @contextmanager
    def tracing(self, event: int, process: Any) -> Iterator[None]:
        """Trace the step ``event`` within this context."""
        probe, acted = getattr(process.probe, "__code__", None), False

        def on_line(frame: FrameType, kind: str, _: object) -> Callable[..., Any]:
            if not acted and kind in ("call", "line"):
                self.found[event] = SourceLine.of(frame, frame.f_lineno)
            return on_line

        def on_call(frame: FrameType, kind: str, _: object) -> Callable[..., Any] | None:
            nonlocal acted
            acted |= frame.f_code is probe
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

        previous = sys.gettrace()
        sys.settrace(on_call)
        try:
            yield
        finally:
            sys.settrace(previous)


def _innermost_user_frame(frame: FrameType | None, process: Any) -> FrameType | None:
    # The frames above the step's own belong to whoever started the run, such as a test.
    while frame is not None and frame.f_code.co_name != "run_event_step":
        if is_user_frame(frame, process):
            return frame
        frame = frame.f_back
    return None
