"""Lets a command clean up after its terminal has been closed."""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable

_STDOUT, _STDERR = 1, 2


def on_hang_up(stop: Callable[[], None]) -> None:
    """Call ``stop`` when the terminal is closed, unless the command runs under nohup.

    What the command prints to that terminal afterwards is discarded, because writing would fail.
    """
    if sys.platform == "win32" or signal.getsignal(signal.SIGHUP) is signal.SIG_IGN:
        return
    terminals = [fd for fd in (_STDOUT, _STDERR) if os.isatty(fd)]  # a closed one is no tty

    def hang_up(*_: object) -> None:
        # Both the shell and the kernel send SIGHUP, and the second must not interrupt the cleanup.
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        with open(os.devnull, "wb") as nowhere:
            for fd in terminals:
                os.dup2(nowhere.fileno(), fd)
        stop()

    signal.signal(signal.SIGHUP, hang_up)
