"""Separates network errors, which faults are expected to cause, from bugs and setup errors."""

from __future__ import annotations

import errno
import socket
import traceback
from collections.abc import Iterator

_ERRNOS = (errno.EHOSTUNREACH, errno.ENOTCONN)
# By package and class name, the errors that a library may raise without an OSError as their cause.
_LIBRARY_ERRORS = {
    "aiohttp": ("ClientConnectionError", "ClientPayloadError"),
    "asyncio": ("IncompleteReadError",),
    "http": ("IncompleteRead",),
    "httpx": ("NetworkError", "RemoteProtocolError", "TimeoutException"),
    "websockets": ("ConnectionClosed",),
}
_PACKAGES_THAT_RAISE_EOF = ("multiprocessing", "rpyc")  # when the peer has closed the connection
_GRPC_CODES = ("UNAVAILABLE", "DEADLINE_EXCEEDED")


def is_network_error(error: BaseException) -> bool:
    """Return whether an exception comes from a broken or refused connection, or a timeout."""
    if isinstance(error, BaseExceptionGroup):
        return all(map(is_network_error, error.exceptions))
    return not is_unknown_address(error) and any(map(_is_network_failure, _causes(error)))


def is_unknown_address(error: BaseException) -> bool:
    """Return whether an exception comes from an address that no node has. No fault causes that."""
    return any(
        isinstance(one, socket.gaierror)
        or (isinstance(one, OSError) and one.errno == errno.ENETUNREACH)
        for one in _causes(error)
    )


def _causes(error: BaseException) -> Iterator[BaseException]:
    """Yield an exception, and then the chain of exceptions that it wraps or translates."""
    seen: set[int] = set()
    cause: BaseException | None = error
    while cause is not None and id(cause) not in seen:
        seen.add(id(cause))
        yield cause
        # Libraries translate errors without `raise ... from`, so follow `__context__` too. But a
        # built-in exception in an `except` block, such as a NameError, is a failure of its own.
        is_translation = type(cause).__module__ != "builtins"
        cause = cause.__cause__ or (cause.__context__ if is_translation else None)


def _is_network_failure(error: BaseException) -> bool:
    if isinstance(error, ConnectionError | TimeoutError):
        return True
    if isinstance(error, OSError) and error.errno in _ERRNOS:
        return True
    for cls in type(error).__mro__:
        package = cls.__module__.partition(".")[0]
        if cls.__name__ in _LIBRARY_ERRORS.get(package, ()):
            return True
        if (package, cls.__name__) == ("grpc", "RpcError") and hasattr(error, "code"):
            return getattr(error.code(), "name", "") in _GRPC_CODES
    if not isinstance(error, EOFError):
        return False
    frames = traceback.walk_tb(error.__traceback__)
    packages = [str(frame.f_globals.get("__name__")).partition(".")[0] for frame, _ in frames]
    return bool(packages) and packages[-1] in _PACKAGES_THAT_RAISE_EOF
