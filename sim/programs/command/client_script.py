"""The main program of ``protocol: client``: it calls the functions of the user's script.

It reads one request per line of stdin, and prints one reply for each. It also runs in a traced
Python, where each import costs time, so it uses only the standard library.
"""

from __future__ import annotations

import json
import os
import queue
import sys
import threading
import traceback
from collections.abc import Awaitable, Callable, Iterable
from collections.abc import Set as AbstractSet
from contextlib import suppress
from importlib import import_module
from inspect import Signature, isawaitable, iscoroutinefunction, signature
from types import ModuleType
from typing import Any

MARKER = "\x1ereply "
"""Precedes a reply, to tell it from the script's own output."""

OK_SET = "set"
"""The kind of a successful reply whose value was a set, which JSON cannot express."""

Reply = tuple[Any, ...]
"""The kind and value of an outcome and any exception's message, or ``("bug", message)``."""
_RUNTIME_ERRORS = (OSError, EOFError, RuntimeError)  # the built-in ones that a fault may cause


def _signature(function: Callable[..., Any]) -> Signature:
    try:
        return signature(function)
    except NameError:  # an annotation for type checkers, which only Python 3.14 and later defer
        from annotationlib import Format

        return signature(function, annotation_format=Format.FORWARDREF)


class _Misuse(Exception):
    """The script does not have the form of a client."""


class _Script:
    """The user's functions. If any is ``async``, they share an event loop that always runs."""

    def __init__(self, module: ModuleType, names: Iterable[str]) -> None:
        self._module = module
        self.is_async = any(iscoroutinefunction(getattr(module, name, None)) for name in names)
        self._loop: Any = None

    def function(self, name: str) -> Any:
        if not callable(function := getattr(self._module, name, None)):
            hint = "" if name == "connect" else "; `traffic.workload` selects the operations"
            raise _Misuse(f"the script defines no function `{name}`{hint}")
        return function

    def connect_arguments(self, kinds: dict[str, list[str]], choice: int) -> dict[str, Any]:
        """Return the arguments of ``connect``, each of whose parameters names a kind of node.

        A parameter that is a ``str`` or has no annotation gets the one node that ``choice``
        selects. Any other gets all nodes of its kind.
        """
        arguments: dict[str, Any] = {}
        for name, one in _signature(self.function("connect")).parameters.items():
            if nodes := kinds.get(name):
                is_single = one.annotation in (one.empty, str, "str")
                arguments[name] = nodes[choice % len(nodes)] if is_single else tuple(nodes)
            elif one.default is one.empty:
                known = ", ".join(kinds) or "none"
                raise _Misuse(f"connect({name}): expected the name of a node kind ({known})")
        return arguments

    def call(self, function: Callable[[], Any], timeout: float, on_loop: bool = False) -> Any:
        """Call a function, and await its result if that is awaitable.

        With ``on_loop``, the call itself is made on the event loop too.
        """
        if not on_loop:
            if not isawaitable(result := function()):
                return result
            return self.call(lambda: result, timeout, on_loop=True)
        import asyncio

        async def run() -> Any:
            async with asyncio.timeout(timeout):
                result = function()
                return await result if isinstance(result, Awaitable) else result

        if self._loop is None:
            self._loop = asyncio.new_event_loop()
            threading.Thread(target=self._loop.run_forever, name="loop", daemon=True).start()
        return asyncio.run_coroutine_threadsafe(run(), self._loop).result()


class _Connection:
    """A result of ``connect``, and the one thread that uses it.

    A thread cannot be cancelled. After a timeout it is left behind with its connection, so a late
    response is never taken for that of the next operation.
    """

    def __init__(self, script: _Script, timeout: float) -> None:
        self.script, self.timeout = script, timeout
        self.value: Any = None
        self._calls: queue.SimpleQueue[tuple[str, Callable[[], Any]] | None] = queue.SimpleQueue()
        self._replies: queue.SimpleQueue[Reply] = queue.SimpleQueue()
        threading.Thread(target=self._work, name="client", daemon=True).start()

    def open(self, arguments: dict[str, Any]) -> Reply:
        def connect() -> None:
            call = lambda: self.script.function("connect")(**arguments)  # noqa: E731
            self.value = self.script.call(call, self.timeout, self.script.is_async)

        return self._submit("connect", connect)

    def perform(self, name: str, arguments: list[Any], has_result: bool) -> Reply:
        function = self.script.function(name)

        def perform() -> Any:
            result = self.script.call(lambda: function(self.value, *arguments), self.timeout)
            if not has_result and hasattr(type(future := result), "add_done_callback"):
                wait = (lambda: future) if isawaitable(future) else future.result
                result = self.script.call(wait, self.timeout)  # only this acknowledges the write
            if type(result).__name__ == "Outcome" and hasattr(result, "kind"):
                return _reply_with(result.kind, result.value)
            if result is False and not has_result:  # how some libraries report a failed write
                return "info", "returned False"
            return _reply_with("ok", result if has_result else None)

        return self._submit(name, perform)

    def abandon(self) -> None:
        self._calls.put(None)

    def _submit(self, name: str, call: Callable[[], Reply | None]) -> Reply:
        self._calls.put((name, call))
        try:
            return self._replies.get(timeout=self.timeout)
        except queue.Empty:
            return "info", "timeout"

    def _work(self) -> None:
        for name, call in iter(self._calls.get, None):
            try:
                self._replies.put(call() or ("ok", None))
            except Exception as error:
                self._replies.put(_reply_to_error(name, error))
        # It has been abandoned, so close what `connect` returned.
        for part in self.value if isinstance(self.value, tuple | list) else (self.value,):
            with suppress(Exception):  # it may be broken, or have nothing to close
                # An RPC proxy has every attribute, and would send the call to the server.
                name = next(name for name in ("aclose", "close") if name in dir(part))
                self.script.call(getattr(part, name), self.timeout, self.script.is_async)


def _reply_with(kind: str, value: Any) -> Reply:
    return OK_SET if kind == "ok" and isinstance(value, AbstractSet) else kind, _plain(value)


def _plain(value: Any) -> Any:
    """Convert a result to JSON data. Values are written as strings, but often read as bytes."""
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value).decode(errors="backslashreplace")
    if isinstance(value, str | int | float | None):
        return value
    if isinstance(value, set | frozenset):
        return sorted(map(_plain, value), key=str)
    if isinstance(value, Iterable) and not hasattr(value, "items"):
        return [_plain(one) for one in value]
    return {"type": type(value).__name__}


def _reply_to_error(name: str, error: Exception) -> Reply:
    """Turn an operation's exception into a reply.

    It is a bug of the script only if it is a built-in exception that no fault explains and no
    library raised. Any other leaves open whether the operation took effect.
    """
    frames = traceback.extract_tb(error.__traceback__)
    own = [one for one in frames if one.filename != __file__ and not _is_library(one.filename)]
    kind = type(error)
    is_builtin = kind.__module__ == "builtins" and kind is not Exception
    is_suspect = is_builtin and not isinstance(error, _RUNTIME_ERRORS)
    if is_suspect and (isinstance(error, NameError) or not _is_library(frames[-1].filename)):
        place = f" ({os.path.basename(own[-1].filename)}:{own[-1].lineno})" if own else ""
        return "bug", f"`{name}` raised {kind.__name__}: {error}{place}"
    if isinstance(error, TimeoutError):
        return "info", "timeout"
    with suppress(Exception):  # `__str__` may fail
        return "info", kind.__name__, str(error)[:200]
    return "info", kind.__name__


def _is_library(file: str) -> bool:
    # Compiled extensions give the relative path of their source.
    is_installed = "site-packages" in file or "dist-packages" in file or not os.path.isabs(file)
    return file != __file__ and (is_installed or file.startswith(os.path.dirname(os.__file__)))


def _answer(script: _Script, connections: dict[str, _Connection], request: dict[str, Any]) -> Reply:
    """Perform a request. Its connection is kept for the next one only if it succeeds."""
    while request["reconnect"] and connections:
        connections.popitem()[1].abandon()
    arguments = script.connect_arguments(request["kinds"], request["choice"])
    if (connection := connections.pop(key := repr(arguments), None)) is None:
        connection = _Connection(script, request["timeout"])
        kind, reason, *text = connection.open(arguments)
        if kind != "ok":
            connection.abandon()
            # The operation's function is never called, so it certainly has no effect.
            return (kind, reason) if kind == "bug" else ("fail", f"{reason} in connect", *text)
    reply = connection.perform(request["name"], request["arguments"], request["has_result"])
    if reply[0] in ("ok", OK_SET):
        connections[key] = connection
    else:
        connection.abandon()
    return reply


def main() -> None:
    """Serve requests. The arguments are the operations' names, the script and its own arguments."""
    names, sys.argv[:] = sys.argv[1].split(","), sys.argv[2:]
    requests, replies = sys.stdin, sys.stdout  # the script may replace them
    folder, file = os.path.split(sys.argv[0])
    sys.path.insert(0, folder)
    script = _Script(import_module(file.removesuffix(".py")), ["connect", *names])
    connections: dict[str, _Connection] = {}
    for line in iter(requests.readline, ""):
        try:
            reply = _answer(script, connections, json.loads(line))
        except _Misuse as error:
            reply = "bug", str(error)
        replies.write(f"{MARKER}{json.dumps(reply)}\n")
        replies.flush()


if __name__ == "__main__":
    main()
