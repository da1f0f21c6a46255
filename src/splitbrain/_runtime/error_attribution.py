"""Attributes an error in a run to a node, an event, a handler and a line of user code.

User code is everything except the simulator, the process API, the standard library and installed
packages. The bundled protocols count as user code.
"""

from __future__ import annotations

import inspect
import sys
import sysconfig
import traceback
from collections.abc import Callable, Iterable
from functools import lru_cache
from pathlib import Path
from types import CodeType, FrameType, FunctionType, TracebackType
from typing import Any, NamedTuple

from splitbrain._runtime.introspection.code_names import lines_storing
from splitbrain._runtime.watchdog import Overrun, TimeUp, is_step_frame
from splitbrain.protocols.api import Context, Inner, ProtocolError
from splitbrain.protocols.hints import own_annotations
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.step import Event, Fire, Invoke, Receive, Start

_PACKAGE = Path(__file__).parents[1]
_ROOT = Path(inspect.getfile(ProtocolError)).parents[1]  # differs from _PACKAGE in a checkout
_CONTRACT = (
    "api",
    "canonical",
    "client",
    "contract",
    "persistent_map",
    "process_state",
    "routing",
    "spec",
    "step",
    "value_class",
    "values",
)
_OURS = {
    *(_ROOT / name for name in ("sim", "scenarios", "grpc_demo")),
    *(path for path in _PACKAGE.iterdir() if path.name != "protocols"),
    *(_ROOT / "protocols" / f"{name}.py" for name in _CONTRACT),
    Path(sysconfig.get_path("stdlib")),
}
_ADVICE = "_splitbrain_advice"
_LOCATION = "_splitbrain_location"
_CALLERS_OF_CALLBACKS: set[CodeType] = set()


class RunError(Exception):
    """A protocol raised an exception or misused the process API.

    The message names the node, time, event and seed. ``place`` is the responsible line of user
    code, as ``file:line, in function``. If the error came from `splitbrain.run`, ``explanation``
    holds the steps that led to it, and Python prints them below the traceback.
    """

    place: str = ""
    explanation: Any = None
    node: str = ""
    output: tuple[str, ...] = ()  # a program's last lines, if the message quotes them
    is_start_race: bool = False  # whether its explanation has shown that, and names the remedy


class RunHung(RunError):
    """A run hangs: a handler does not return, or simulated time no longer advances."""


class Runaway(RunHung):
    """A trial run, or a generated one, has used up its budget of events."""


class SourceLine(NamedTuple):
    """A line of code. ``file`` is relative to its import root, so it is the same everywhere."""

    file: str
    line: int
    function: str

    @classmethod
    def of(cls, owner: FrameType | FunctionType, line: int) -> SourceLine:
        """Return a line of a running or a defined function."""
        if isinstance(owner, FrameType):
            code, scope = owner.f_code, owner.f_globals
        else:
            code, scope = owner.__code__, owner.__globals__
        package = (scope.get("__package__") or "").replace(".", "/")
        name = code.co_filename.replace("\\", "/").rpartition("/")[2]
        shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
        if cell := getattr(getattr(shell, "compile", None), "format_code_name", None):
            name = (cell(code.co_filename) or [name])[-1]  # In[3], instead of a temporary file
        return cls(f"{package}/{name}" if package else name, line, code.co_name)

    @property
    def package(self) -> str:
        """The name of the top-level package or module."""
        return self.file.partition("/")[0].removesuffix(".py")


def is_external_stop(error: BaseException) -> bool:
    """Return whether Ctrl-C, a time limit, a debugger or pytest raised ``error`` to end the run."""
    if isinstance(error, KeyboardInterrupt | TimeUp):
        return True
    # The type is not enough: a handler can raise SystemExit or call pytest.fail itself.
    frames = traceback.walk_tb(error.__traceback__)
    return any(frame.f_globals.get("__name__") in ("bdb", "pytest_timeout") for frame, _ in frames)


def mark_unhandled(error: BaseException, advice: str) -> None:
    """Record that a program let ``error`` escape, and which setting would continue the run."""
    error.add_note(advice)
    vars(error)[_ADVICE] = advice


def calls_callbacks[F: Callable[..., Any]](function: F) -> F:
    """Mark a function whose errors are the program's, since a callback may fail without a frame.

    That happens if it is built in, or has the wrong signature.
    """
    _CALLERS_OF_CALLBACKS.add(function.__code__)
    return function


def unhandled_advice(error: BaseException | None) -> str:
    """Return the advice of `mark_unhandled`, or "" if the simulator may have caused ``error``."""
    if error is None:
        return ""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    is_ours = any(
        str(frame.f_globals.get("__name__")).startswith("splitbrain.")
        and frame.f_code not in _CALLERS_OF_CALLBACKS
        for frame in frames[-1:]
    )
    # The simulated network and disk raise OSError on purpose.
    return "" if is_ours and not isinstance(error, OSError) else vars(error).get(_ADVICE, "")


def is_user_frame(frame: FrameType, *processes: object) -> bool:
    """Return whether a frame runs user code, or the package that defines one of ``processes``."""
    code, package = frame.f_code, str(frame.f_globals.get("__name__")).partition(".")[0]
    if code.co_filename in ("<string>", "<first call>"):  # generated code
        return False
    return is_user_code(code.co_filename) or (
        package != "splitbrain"
        and any(package == type(one).__module__.partition(".")[0] for one in processes)
    )


@lru_cache(maxsize=4096)
def is_user_code(filename: str) -> bool:
    """Return whether a file is user or protocol code, rather than framework or library code."""
    path = Path(filename)
    # _ROOT may be inside site-packages, or be a checkout that contains a virtual environment.
    parts = (path.relative_to(_ROOT) if path.is_relative_to(_ROOT) else path).parts
    installed = "site-packages" in parts or "dist-packages" in parts
    is_ours = not _OURS.isdisjoint((path, *path.parents))
    return not (installed or is_ours or filename.startswith("<"))


def library_lines(stack: TracebackType | None) -> list[SourceLine]:
    """Return the lines of third-party libraries after the last user frame, outermost first."""
    lines: list[SourceLine] = []
    for frame, line in traceback.walk_tb(stack):
        file, package = frame.f_code.co_filename, str(frame.f_globals.get("__name__")).split(".")[0]
        if is_user_code(file):
            lines.clear()
        elif package not in sys.stdlib_module_names and package != "splitbrain" and file[0] != "<":
            lines.append(SourceLine.of(frame, line))
    return lines


def describe_error(error: BaseException) -> str:
    """Format an exception, with a suggestion if an attribute of ``ctx`` is misspelled."""
    if isinstance(error, AttributeError) and isinstance(error.obj, Context) and error.name:
        from difflib import get_close_matches

        known = sorted(
            name for name in {*dir(Context), *own_annotations(Context)} if name[0] != "_"
        )
        if error.name not in known:
            close = get_close_matches(error.name, known, 1)
            hint = f"did you mean {close[0]}?" if close else f"it has {', '.join(known)}"
            return f"AttributeError: ctx has no attribute {error.name!r}; {hint}"
    if isinstance(error, AttributeError) and _is_set_by_constructor(error.obj, error.name or ""):
        advice = "a process's constructor never runs, so declare the field and set it in on_start"
        return f"AttributeError: {error}; {advice}"
    return f"{type(error).__name__}: {error}"


def _is_set_by_constructor(process: object, name: str) -> bool:
    """Return whether a constructor that a user wrote for a process class assigns an attribute."""
    if not hasattr(type(process), "__splitbrain__"):
        return False
    for cls in type(process).__mro__:
        members = vars(cls)
        init = (
            spec_of(cls).discarded_init if "__splitbrain__" in members else members.get("__init__")
        )
        for function in filter(inspect.isfunction, (init, members.get("__post_init__"))):
            if list(lines_storing(function.__code__, name)):
                return True
    return False


def error_location(error: BaseException, process: Any = None, event: Event | None = None) -> str:
    """Return the source location of the innermost user frame of an error, or "" if none.

    For a misuse of the process API, this may instead be the line that assigns the offending field,
    or the handler for ``event`` in ``process``.
    """
    if kept := vars(error).get(_LOCATION):
        return str(kept)
    cause = innermost(error)
    handler = None if process is None or event is None else handler_of(process, event)
    if isinstance(cause, ProtocolError) and cause.field is not None:
        owner, name = cause.field
        found = find_assignment(owner.__mro__, name.rpartition(".")[2], first=handler)
        if found:
            return found
    for frame, line in reversed(list(traceback.walk_tb(cause.__traceback__))):
        code = frame.f_code
        if is_user_code(code.co_filename):
            return f"{code.co_filename}:{line}, in {code.co_name}"
    if process is None or not isinstance(cause, ProtocolError | Overrun):
        return ""
    return definition(type(process) if handler is None else handler)


def keep_location(error: BaseException) -> None:
    """Store `error_location` in an error before it is pickled, which drops its traceback."""
    vars(error)[_LOCATION] = error_location(error)


def innermost(error: BaseException) -> BaseException:
    """Follow the ``__cause__`` chain to the original exception."""
    while error.__cause__ is not None:
        error = error.__cause__
    return error


def handler_of(process: Any, event: Event) -> Callable[..., Any] | None:
    """Return the process method that handles ``event``, or None."""
    content: Any = None
    if isinstance(event, Receive):
        content, table = event.message, "handlers"
    elif isinstance(event, Fire):
        content, table = event.timer, "timers"
    elif isinstance(event, Invoke):
        content, table = event.operation, "operations"
    else:
        return getattr(type(process), "on_start", None)
    while isinstance(content, Inner):
        if content.part in spec_of(type(process)).inner:
            process = getattr(process, content.part)
        content = content.value
    handler: Callable[..., Any] | None = getattr(spec_of(type(process)), table).get(type(content))
    return handler


def definition(what: Any) -> str:
    """Return the source location of a function or class, or "" if it is unknown."""
    code = getattr(inspect.unwrap(what), "__code__", None)
    if code is not None:
        return f"{code.co_filename}:{code.co_firstlineno}, in {code.co_name}"
    try:
        return f"{inspect.getfile(what)}:{inspect.getsourcelines(what)[1]}, in {what.__name__}"
    except OSError, TypeError:
        return ""


def find_assignment(
    classes: Iterable[type], field: str, *, first: Callable[..., Any] | None = None
) -> str:
    """Find the source location at which a method of ``classes`` assigns ``field``.

    The method given as ``first`` is searched before the other methods.
    """
    members = [member for base in classes for member in vars(base).values()]
    for code in (getattr(member, "__code__", None) for member in (first, *members)):
        if code is not None and is_user_code(code.co_filename):
            for line in lines_storing(code, field):
                return f"{code.co_filename}:{line}, in {code.co_name}"
    return ""


def event_of(frame: FrameType | None, *owners: object) -> Event:
    """Return the event that a node was handling when an error occurred.

    The event is reconstructed from the call stack above ``frame``, by inspecting the local
    variables of the `one_step` functions whose ``node`` is one of ``owners``.
    """
    while frame is not None:
        if is_step_frame(frame) and (known := frame.f_locals).get("node") in owners:
            if "event" in known:
                event: Event = known["event"]
                return event
            if "message" in known:
                return Receive(known["src"], known["message"])
            if "timer" in known:
                return Fire(known["timer"].value)
        frame = frame.f_back
    return Start()
