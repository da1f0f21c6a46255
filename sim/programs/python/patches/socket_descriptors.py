"""The functions of ``fcntl`` and ``os`` that read and set the flags of a socket's descriptor."""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from importlib import import_module
from typing import Any

from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.net.polling import SOCKET_FDS
from splitbrain.sim.programs.host.net.sockets import Socket
from splitbrain.sim.programs.host.patching import Patch
from splitbrain.sim.programs.host.running import os_error
from splitbrain.sim.programs.python.patches.guards import make_refusal_patch


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    yield _patch(os, "get_inheritable", Socket.get_inheritable)
    yield _patch(os, "set_inheritable", Socket.set_inheritable)
    yield _patch(os, "get_blocking", _is_blocking)
    yield _patch(os, "set_blocking", _set_blocking)
    with suppress(ImportError):
        yield _patch(import_module("fcntl"), "fcntl", _fcntl)
        yield _refusal(import_module("fcntl"), "ioctl")
    for name in ("read", "readv", "write", "writev", "close", "dup", "dup2", "fstat", "sendfile"):
        yield _refusal(os, name)


def _refusal(module: Any, name: str) -> Patch:
    """Refuse a call that would pass a socket to the real kernel, which would answer EBADF."""
    what = f"{module.__name__}.{name}() on a socket"
    patch = make_refusal_patch(module, name, what, "use the methods of the socket")
    patch.when = lambda host, file=None, *_, **__: _descriptor_of(file) in host.net.sockets
    return patch


def _patch(module: Any, name: str, simulated: Callable[..., object]) -> Patch:
    """Build a patch that calls ``simulated(socket, *args)`` for a simulated socket's descriptor."""

    def call(host: Host, file: Any, /, *args: Any) -> object:
        if (sock := host.net.sockets.get(_descriptor_of(file))) is None:
            raise os_error(errno.EBADF)
        return simulated(sock, *args)

    return Patch(module, name, call, lambda _, file, *__: _descriptor_of(file) in SOCKET_FDS)


def _descriptor_of(file: Any) -> int:
    fd = file.fileno() if hasattr(file, "fileno") else file
    return fd if type(fd) is int else -1


def _is_blocking(sock: Socket) -> bool:
    return sock.timeout is None  # CPython implements a timeout with a non-blocking descriptor


def _set_blocking(sock: Socket, blocking: bool) -> None:
    if bool(blocking) != _is_blocking(sock):
        sock.setblocking(blocking)


def _fcntl(sock: Socket, command: int, argument: Any = 0) -> int:
    constants = sys.modules["fcntl"]
    if command == constants.F_GETFD:
        return int(constants.FD_CLOEXEC)
    if command == constants.F_GETFL:
        return os.O_RDWR | (0 if _is_blocking(sock) else os.O_NONBLOCK)
    if command == constants.F_SETFL:
        _set_blocking(sock, not argument & os.O_NONBLOCK)
    elif command != constants.F_SETFD:  # ignore F_SETFD, which affects only child processes
        sock.net.host.report_unmodelled_option(f"fcntl command {command} on a socket")
    return 0
