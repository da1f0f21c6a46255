"""Subclasses of ``socket.socket``, such as ``ssl.SSLSocket``, on top of a simulated socket.

For any socket, a buffered file from ``makefile`` raises ``RuntimeError`` if one thread uses it
while another is blocked in it. CPython would make the second thread wait.
"""

from __future__ import annotations

import _socket
import socket
from typing import Any

from splitbrain.sim.programs.host.running import BaseHost

_METHODS = (
    "bind connect connect_ex listen accept shutdown detach dup fileno getsockname getpeername "
    "getsockopt setsockopt getblocking setblocking gettimeout settimeout get_inheritable "
    "set_inheritable recv recv_into recvfrom recvfrom_into recvmsg recvmsg_into send sendall "
    "sendto sendmsg sendfile __hash__ __repr__"
)


class DelegatingSocket(socket.socket):
    """Stands between a subclass and ``socket.socket``, so that its ``super()`` calls are simulated.

    The real socket underneath is never opened.
    """

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self.simulated: Any = socket.socket(*args, **kwargs)
        self._io_refs, self._closed = 0, False  # the inherited makefile() and close() use these

    def _real_close(self) -> None:
        self.simulated.close()


def _delegate_method(name: str) -> Any:
    return lambda self, /, *args, **kwargs: getattr(self.simulated, name)(*args, **kwargs)


def _delegate_attribute(name: str) -> property:
    return property(lambda self: getattr(self.simulated, name))


for _name in _METHODS.split():
    setattr(DelegatingSocket, _name, _delegate_method(_name))
for _name in ("family", "type", "proto", "timeout"):
    setattr(DelegatingSocket, _name, _delegate_attribute(_name))


def _new_class_cache(host: BaseHost) -> dict[type, type]:
    return {}


def new_subclass_instance(host: BaseHost, cls: type) -> Any:
    """Return an uninitialized instance of ``cls`` that delegates to a simulated socket."""
    if not issubclass(cls, DelegatingSocket):
        classes = host.get_or_create_component(_new_class_cache)
        if cls not in classes:
            names = {"__module__": cls.__module__, "__qualname__": cls.__qualname__}
            metaclass: Any = type(cls)
            classes[cls] = metaclass(cls.__name__, (cls, DelegatingSocket), names)
        cls = classes[cls]
    return _socket.socket.__new__(cls)
