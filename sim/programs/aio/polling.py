"""Readiness of simulated sockets: for the event loop, and for programs that poll by themselves."""

from __future__ import annotations

import select
import selectors
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any

_INSTEAD = "poll with a timeout of 0 and await asyncio.sleep() in between"


class Selector(selectors._BaseSelectorImpl):
    """The loop's selector. It never waits, and inspects only sockets whose state has changed."""

    _fd_to_key: dict[int, selectors.SelectorKey]

    def __init__(self, net: Any) -> None:
        super().__init__()
        self._net = net

    def register(self, fileobj: Any, events: int, data: Any = None) -> selectors.SelectorKey:
        key = super().register(fileobj, events, data)
        self._net.active[key.fd] = _require_simulated_socket(self._net.host, key.fd)
        return key

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        active, ready = self._net.active, []
        if active:
            for fd, sock in list(active.items()):
                key = self._fd_to_key.get(fd)
                if key and (events := key.events & sock.ready_events()):
                    ready.append((key, events))
                else:
                    del active[fd]
        return ready


def _file_descriptor_of(file: Any) -> int:
    return file if isinstance(file, int) else int(file.fileno())


def _require_simulated_socket(host: Any, file: Any) -> Any:
    return host.net.sockets.get(_file_descriptor_of(file)) or host.raise_not_simulated(
        "waiting for a pipe, a terminal or a real socket", "use a socket that the node creates"
    )


def select_sockets(
    host: Any, readers: Any, writers: Any, errors: Any, timeout: float | None = None
) -> tuple[list[Any], list[Any], list[Any]]:
    """Simulate ``select.select``."""
    readable = [
        one for one in readers if _require_simulated_socket(host, one).ready_events() & EVENT_READ
    ]
    writable = [
        one for one in writers if _require_simulated_socket(host, one).ready_events() & EVENT_WRITE
    ]
    if not readable and not writable and timeout != 0:
        host.raise_not_simulated("a blocking select()", _INSTEAD)
    return readable, writable, []


class Poll:
    """Simulates ``select.poll``."""

    def __init__(self, host: Any) -> None:
        self._host = host
        self._masks: dict[int, int] = {}

    def register(self, file: Any, mask: int = -1) -> None:
        self._masks[_require_simulated_socket(self._host, file).fd] = mask

    modify = register

    def unregister(self, file: Any) -> None:
        del self._masks[_file_descriptor_of(file)]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        ready = [
            (fd, got) for fd, mask in self._masks.items() if (got := self._ready_events(fd, mask))
        ]
        if not ready and timeout != 0:
            self._host.raise_not_simulated("a blocking poll()", _INSTEAD)
        return ready

    def _ready_events(self, fd: int, mask: int) -> int:
        sock = self._host.net.sockets.get(fd)
        if sock is None:
            return select.POLLNVAL
        has: int = sock.ready_events()
        events = mask & (
            (has & EVENT_READ and select.POLLIN) | (has & EVENT_WRITE and select.POLLOUT)
        )
        connection = getattr(sock, "connection", None)
        if connection is not None and connection.ended:
            events |= select.POLLHUP | (select.POLLERR if connection.error else 0)
        return events
