"""The host whose code is running. It is per thread: other threads keep the real environment."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


class _Running(threading.local):
    host: Any = None  # a Host, whose module imports this one


running = _Running()


class NotSimulatedError(RuntimeError):
    """A program used something that is not simulated, such as a thread or a subprocess."""


class Halt(SystemExit):
    """Unwinds the stack of a host that stops mid-step. asyncio lets a SystemExit through."""


def os_error(number: int) -> OSError:
    """Return the OSError subclass for an error number."""
    return OSError(number, os.strerror(number))


@contextmanager
def outside_simulation() -> Iterator[None]:
    """Suspend all patches and guards within the context."""
    host, running.host = running.host, None
    try:
        yield
    finally:
        running.host = host
