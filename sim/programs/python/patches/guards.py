"""Ends the run when a program reaches for something real. This catches accidents, not attacks."""

from __future__ import annotations

import asyncio
import builtins
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from importlib import import_module
from typing import Any

from splitbrain.sim.programs.host.host import running
from splitbrain.sim.programs.host.patching import Patch, make_passthrough_patch

# Each refusal is a pair: what is not simulated, and what to do instead.
_PROCESS = "a subprocess", "remove the call, replace it with a fake, or run it as another node"
_FORK = "forking", "use a thread, or make each process a node"
_SIGNAL = "a signal", "use a crash or pause fault"
_SOCKET = "a real socket", "create the socket in the node's function, and not at import"
_FILE = "this way of changing a file", "use open(), os or pathlib"
_DATABASE = (
    "an sqlite3 database file",
    'store the state in ordinary files, or share one connection to ":memory:". The latter loses '
    "all data in a crash, so it needs `assumptions: {crashes: none}` and tests no recovery",
)
_SOCKET_CALLS = "bind connect sendmsg sendto getaddrinfo gethostbyaddr gethostbyname getnameinfo"
_FILE_CALLS = (
    "chmod chown link mkdir remove removexattr rename rmdir setxattr symlink truncate utime"
)
_PROCESS_CALLS = "exec posix_spawn spawn startfile system"
_EVENTS = {  # the refusals, by the name of the event that Python passes to audit hooks
    **{f"socket.{name}": _SOCKET for name in _SOCKET_CALLS.split()},
    **{f"os.{name}": _FILE for name in _FILE_CALLS.split()},
    **{f"os.{name}": _PROCESS for name in _PROCESS_CALLS.split()},
    **dict.fromkeys(("os.kill", "os.killpg", "signal.pthread_kill"), _SIGNAL),
    **dict.fromkeys(("os.fork", "os.forkpty"), _FORK),
    "open": _FILE,
    "os.chdir": ("changing the directory", "use absolute paths"),
    "sqlite3.connect": _DATABASE,
}


def refuse_unsimulated_operation(
    event: str, args: tuple[Any, ...], events: Any = _EVENTS, thread: Any = running
) -> None:
    """Act as an audit hook that refuses the real operations which no patch has redirected.

    The default arguments keep it working at interpreter shutdown, when module globals are cleared.
    """
    if event not in events or (host := thread.host) is None:
        return
    if event == "open":
        # The arguments of this event are the path, the mode and the flags.
        writes = args[2] & (os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC)
        if not writes or args[0] == os.devnull:
            return
    if event == "sqlite3.connect" and args[0] == ":memory:":
        return
    what, instead = _EVENTS[event]
    host.raise_not_simulated(f"{what} ({event})", instead)


def make_refusal_patch(owner: Any, name: str, what: str, instead: str) -> Patch:
    """Build a patch that ends the run with "``what`` is not simulated; ``instead``"."""
    return Patch(
        owner, name, lambda host, /, *args, **kwargs: host.raise_not_simulated(what, instead)
    )


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    yield make_refusal_patch(subprocess.Popen, "__init__", *_PROCESS)
    for name in ("raise_signal", "pthread_kill"):
        yield make_refusal_patch(signal, name, *_SIGNAL)
    for name in ("subprocess_exec", "subprocess_shell"):
        yield make_refusal_patch(asyncio.BaseEventLoop, name, *_PROCESS)
    second_loop = (
        "running another event loop in an `async def` node",
        "await the program's main coroutine, or make the node a plain `def`",
    )
    for owner, name in ((asyncio, "run"), (asyncio.BaseEventLoop, "_check_running")):
        patch = make_refusal_patch(owner, name, *second_loop)
        # Refuse it only on the host's own loop. A thread may run a loop of its own.
        patch.when = lambda host, /, *args, **kwargs: host.threads.current is None
        yield patch
    for name in ("create_unix_connection", "create_unix_server"):
        yield make_refusal_patch(
            asyncio.AbstractEventLoop, name, "a Unix socket", "use TCP on localhost"
        )
    for name in ("connect_read_pipe", "connect_write_pipe"):
        yield make_refusal_patch(asyncio.BaseEventLoop, name, "a pipe", "use TCP on localhost")
    for name in ("send", "sendall", "sendfile", "recv", "recv_into", "recvfrom", "accept"):
        yield make_refusal_patch(socket.socket, name, *_SOCKET)
    for name in ("_exit", "abort"):
        yield make_refusal_patch(
            os, name, f"os.{name}()", "raise an exception, or use a crash fault"
        )
    yield make_refusal_patch(
        builtins,
        "input",
        "input()",
        "pass the value as a parameter, or use `protocol: command` with `stdin`",
    )
    # A debugger stops inside a host, and needs the real terminal, clock and sockets.
    for name in ("__init__", "interaction"):
        yield make_passthrough_patch(import_module("pdb").Pdb, name)
    if pydevd := sys.modules.get("pydevd"):
        yield make_passthrough_patch(pydevd.PyDB, "do_wait_suspend")
