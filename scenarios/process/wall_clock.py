"""Notices that a process reads the wall clock.

Suppose that a lease ends when ``time.time()`` has advanced by 0.3 s. A simulation takes less than
that, so the lease never ends, and a pass says nothing. The scan of `nondeterminism` finds such a
call, but cannot tell whether it runs: a subclass may replace the method. So if the scan finds one,
we watch the calls that the user's code makes. A library's own readings, such as the timestamp of a
log record, do not count.
"""

from __future__ import annotations

import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import PurePath
from types import BuiltinFunctionType, CodeType, FrameType

WALL_CLOCK = "wall-clock"
"""The rule by which such a run is inconclusive."""

_CLOCKS = ("time", "monotonic", "perf_counter", "process_time", "thread_time", "clock_gettime")
_CLOCKS_WITHOUT_ARGUMENTS = ("localtime", "gmtime", "ctime", "asctime")
_DATES = ("now", "utcnow", "today")
_TOOL = 4  # Python reserves the ids 0 to 2 and 5 for debuggers, coverage and the like


def is_clock(function: object, *, has_arguments: bool) -> bool:
    """Return whether a call of a function reads the wall clock."""
    while isinstance(function, partial):
        has_arguments = has_arguments or bool(function.args)
        function = function.func
    if not isinstance(function, BuiltinFunctionType):
        return False
    name, owner = function.__name__, function.__self__
    if function.__module__ == "time":
        is_now = name in _CLOCKS_WITHOUT_ARGUMENTS and not has_arguments
        return is_now or name.removesuffix("_ns") in _CLOCKS
    bases = getattr(owner, "__mro__", ())
    return name in _DATES and any(base.__module__ == "datetime" for base in bases)


@dataclass(frozen=True, slots=True, eq=False)
class _Watch:
    classes: tuple[type, ...]
    is_user_module: Callable[[object], bool]
    report: Callable[[str], object]


_watches: list[_Watch] = []  # one run may be simulated while another is open


@contextmanager
def watching_clock(
    classes: tuple[type, ...],
    is_user_module: Callable[[object], bool],
    report: Callable[[str], object],
) -> Iterator[None]:
    """Pass a reason to ``report`` whenever a process of one of the classes reads the wall clock."""
    monitoring, watch = sys.monitoring, _Watch(classes, is_user_module, report)
    if not _watches:
        monitoring.use_tool_id(_TOOL, "splitbrain")
        monitoring.register_callback(_TOOL, monitoring.events.CALL, _on_call)
        monitoring.set_events(_TOOL, monitoring.events.CALL)
    _watches.append(watch)
    try:
        yield
    finally:
        _watches.remove(watch)
        if not _watches:
            monitoring.free_tool_id(_TOOL)


def _on_call(code: CodeType, offset: int, function: object, first_argument: object) -> object:
    frame = sys._getframe(1)
    module = frame.f_globals.get("__name__")
    if not is_clock(function, has_arguments=first_argument is not sys.monitoring.MISSING):
        # The user's code may call a clock here next time. All other code returns to full speed.
        is_users = any(watch.is_user_module(module) for watch in _watches)
        return None if is_users else sys.monitoring.DISABLE
    for watch in _watches:
        # Code without a module is a message's generated constructor, which calls default factories.
        if (module is None or watch.is_user_module(module)) and _is_in_process(frame, watch):
            watch.report(_describe(frame))
    return None


def _is_in_process(frame: FrameType, watch: _Watch) -> bool:
    """Return whether a method of a process is running, and not only a caller or an invariant."""
    for outer, _ in traceback.walk_stack(frame):
        code = outer.f_code
        if code.co_argcount and isinstance(outer.f_locals.get(code.co_varnames[0]), watch.classes):
            return True
    return False


def _describe(frame: FrameType) -> str:
    while frame.f_back and frame.f_code.co_filename == "<string>":  # a generated constructor
        frame = frame.f_back
    place = f"{PurePath(frame.f_code.co_filename).name}:{frame.f_lineno}"
    return (
        f"{frame.f_code.co_qualname} reads the wall clock ({place}), which does not advance with "
        "simulated time; use ctx.now() with @process(clock=True)"
    )
