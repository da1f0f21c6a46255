"""Pins ``PYTHONHASHSEED``, which orders the sets of strings in unmodified programs.

An interpreter cannot change its hash seed, so a command that needs one starts again.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar

VARIABLE = "PYTHONHASHSEED"
DEFAULT = 6640
"""Dask starts its workers with this hash seed, so remote campaigns need no configuration."""

_setting = "" if sys.flags.ignore_environment else os.environ.get(VARIABLE, "")
CURRENT = int(_setting) if _setting.isdecimal() else None
"""This interpreter's hash seed, or None if it is random."""

_restartable_pid = ContextVar("restartable_pid", default=0)  # a forked worker must not restart


@contextmanager
def restart_allowed() -> Iterator[None]:
    """Let `pin_hash_seed` restart this process, which must be running a command of ours."""
    debugged = sys.gettrace() is not None or "pydevd" in sys.modules or "pdb" in sys.orig_argv
    reads_pipe = any(word == "-" or word.startswith(("/dev/", "/proc/")) for word in sys.argv)
    is_refused = debugged or reads_pipe or sys.flags.ignore_environment
    token = _restartable_pid.set(0 if is_refused else os.getpid())
    try:
        yield
    finally:
        _restartable_pid.reset(token)


def may_restart() -> bool:
    """Return whether a restart is allowed, and the user has set no hash seed."""
    return not _setting and _restartable_pid.get() == os.getpid()


def pin_hash_seed(seed: object = DEFAULT) -> None:
    """Restart the command with this hash seed, if it `may_restart`."""
    if not may_restart() or type(seed) is not int or not 0 <= seed < 2**32:
        return
    command, environment = [sys.executable, *sys.orig_argv[1:]], {**os.environ, VARIABLE: str(seed)}
    if sys.platform == "win32":  # there, exec returns to the shell at once
        child = subprocess.Popen(command, env=environment)
        while child.poll() is None:
            with suppress(KeyboardInterrupt):  # the child receives it too
                child.wait()
        os._exit(child.returncode)
    os.execve(sys.executable, command, environment)
