"""Lets ``multiprocessing.connection``, which uses bare descriptors, use simulated sockets."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from functools import partial
from io import BytesIO
from multiprocessing.connection import Connection
from typing import Any, cast

from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.patching import Patch


def _receive_exactly(sock: socket.socket, size: int) -> BytesIO:
    buffer = BytesIO()
    while (received := buffer.tell()) < size:
        if not buffer.write(sock.recv(size - received)):
            raise OSError("got end of file during message") if received else EOFError
    return buffer


def _init_connection(host: Host, connection: Any, handle: int, *args: Any, **kwargs: Any) -> None:
    _INIT.original_function(connection, handle, *args, **kwargs)
    sock = cast(socket.socket, host.net.sockets[handle].new_object_for(handle))
    sock.setblocking(True)
    # Bind the methods to the instance, so that its finalizer closes this very socket even if it
    # runs while another host is active.
    connection._close, connection._send = sock.close, sock.sendall
    connection._recv = partial(_receive_exactly, sock)


_INIT = Patch(
    Connection,
    "__init__",
    _init_connection,
    when=lambda host, connection, handle, *args, **kwargs: handle in host.net.sockets,
)


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    yield _INIT
