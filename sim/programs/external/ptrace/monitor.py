"""A thread that inspects traced programs while the tracer is blocked in ``waitpid``."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

INTERVAL_S = 0.02


class _Monitor:
    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._checks: list[Callable[[], None]] = []
        self._lock = threading.Lock()

    @contextmanager
    def poll_in_background(self, check: Callable[[], None]) -> Iterator[None]:
        """Call ``check`` periodically. The thread ends with the last check, so forks stay safe."""
        with self._lock:
            if not self._checks:
                self._stop = threading.Event()
                self._thread = threading.Thread(
                    target=self._run_check_loop, args=(self._stop,), daemon=True
                )
                self._thread.start()
            self._checks.append(check)
        try:
            yield
        finally:
            with self._lock:
                self._checks.remove(check)
                if not self._checks:
                    self._stop.set()
                    self._thread.join()

    def _run_check_loop(self, stop: threading.Event) -> None:
        while not stop.wait(INTERVAL_S):
            for check in self._checks.copy():
                check()


MONITOR = _Monitor()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=MONITOR.reset)
