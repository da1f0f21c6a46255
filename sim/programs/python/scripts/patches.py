"""Patches that apply only in the hosts of commands: imports, standard streams, signals and exit."""

from __future__ import annotations

import atexit
import builtins
import importlib.util
import io
import logging
import os
import signal
import sys
from collections.abc import Callable, Iterator
from importlib.machinery import PathFinder, SourceFileLoader
from typing import Any

from splitbrain.sim.programs.host.loop import Loop
from splitbrain.sim.programs.host.patching import Patch
from splitbrain.sim.programs.python.scripts import class_factories
from splitbrain.sim.programs.python.scripts.interpreter import Interpreter, interpreter_of
from splitbrain.sim.programs.python.scripts.streams import text_stream

_IMPORTLIB = sys.modules["importlib._bootstrap"]


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    yield from class_factories.patches()
    yield from (_IMPORT, _FINDER, _SPEC, _OPEN, _patch(io, "open", _open))
    yield _patch(
        SourceFileLoader,
        "get_code",
        lambda python, loader, name: python.importer.code_of(os.path.abspath(loader.path)),
    )
    yield _patch(builtins, "input", _input)
    yield _patch(os, "write", lambda python, fd, data: python.sinks[fd].write(data), _is_output)
    yield _patch(os, "read", lambda python, fd, size: python.stdin.read1(size), _is_input)
    yield _patch(os, "_exit", lambda python, status: python.exit(status & 0xFF))
    yield _patch(os, "abort", lambda python: python.exit(128 + signal.SIGABRT))
    # Leave out the handler of weakref.finalize, which is registered once for the real process.
    yield _patch(atexit, "register", _register, when=lambda f, *_, **__: not _is_weakrefs(f))
    yield _patch(atexit, "unregister", _unregister)
    yield _patch(signal, "raise_signal", _deliver)
    yield _patch(Loop, "add_signal_handler", _add_loop_handler)
    yield _patch(Loop, "remove_signal_handler", _remove_loop_handler)
    yield _patch(os, "kill", lambda p, _, n: _deliver(p, n), lambda pid, _: pid == os.getpid())
    # Ignore filters: all hosts share the loggers, so a filter would outlive its incarnation.
    yield _patch(logging.Logger, "addFilter", lambda *_: None)


def _patch(
    owner: Any,
    name: str,
    simulated: Callable[..., Any],
    when: Callable[..., object] = lambda *_, **__: True,
) -> Patch:
    """Build a patch that applies only in a command, and only if ``when(*args)`` is true.

    ``simulated`` receives the command's interpreter instead of the host.
    """
    return Patch(
        owner,
        name,
        lambda host, /, *args, **kwargs: simulated(interpreter_of(host), *args, **kwargs),
        lambda host, /, *args, **kwargs: interpreter_of(host) and when(*args, **kwargs),
    )


def _import(python: Interpreter, name: str, import_parent: Callable[..., Any]) -> Any:
    if python.importer.claim(name):
        return python.importer.load(name, import_parent)
    module = _IMPORT.original_function(name, import_parent)
    python.isolate_registries()  # this import may have loaded prometheus_client
    return module


def _finder_for_folder(python: Interpreter, folder: Any) -> Any:
    """Resolve a relative entry of ``sys.path`` against the node's working directory."""
    return _FINDER.original_function(os.path.abspath(folder))


def _spec_for_file(python: Interpreter, name: str, location: Any = None, **options: Any) -> Any:
    return _SPEC.original_function(name, location and os.path.abspath(location), **options)


_SPEC = _patch(importlib.util, "spec_from_file_location", _spec_for_file)
_IMPORT = _patch(_IMPORTLIB, "_find_and_load", _import)
_FINDER = _patch(PathFinder, "_path_importer_cache", _finder_for_folder)


def _input(python: Interpreter, prompt: object = "") -> str:
    print(prompt, end="", flush=True)
    if not (line := sys.stdin.readline()):  # our stdin never ends, but the program may replace it
        raise EOFError("EOF when reading a line")
    return line.removesuffix("\n")


def _is_output(fd: object = None, *args: object, **kwargs: object) -> bool:
    return type(fd) is int and fd in (1, 2)


def _is_input(fd: object, size: int) -> bool:
    return fd == 0


def _open(python: Interpreter, file: Any, mode: str = "r", *args: Any, **kwargs: Any) -> Any:
    if _is_output(file):
        return python.sinks[file] if "b" in mode else text_stream(python.sinks[file])
    if file == 0:
        return python.stdin if "b" in mode else text_stream(python.stdin)
    opened = _OPEN.original_function(file, mode, *args, **kwargs)
    python.files[id(opened)] = opened
    return opened


_OPEN = _patch(builtins, "open", _open)


def _is_weakrefs(function: object) -> bool:
    return getattr(function, "__module__", None) == "weakref"


def _register(python: Interpreter, function: Any, /, *args: Any, **kwargs: Any) -> Any:
    python.exit_handlers.append((function, args, kwargs))
    return function


def _unregister(python: Interpreter, function: object) -> None:
    python.exit_handlers[:] = [call for call in python.exit_handlers if call[0] != function]


def _add_loop_handler(python: Interpreter, loop: Loop, sig: int, callback: Any, *args: Any) -> None:
    try:
        signal.signal(sig, lambda *_: loop.call_soon_threadsafe(callback, *args))
    except ValueError as error:  # outside the main thread
        raise RuntimeError(str(error)) from None


def _remove_loop_handler(python: Interpreter, loop: Loop, sig: int) -> bool:
    default = signal.default_int_handler if sig == signal.SIGINT else signal.SIG_DFL
    return signal.signal(sig, default) != default


def _deliver(python: Interpreter, number: int) -> None:
    """Handle a signal that the process sends to itself."""
    handler = signal.getsignal(number)
    if number == 0 or handler == signal.SIG_IGN:
        return
    # Exit if there is no handler. Also exit for Python's default handler of SIGINT, because its
    # KeyboardInterrupt would be taken for the user's Ctrl-C.
    if not callable(handler) or handler is signal.default_int_handler:
        python.exit(128 + number)
    python.threads.interrupt_main(lambda: handler(number, sys._getframe()))
