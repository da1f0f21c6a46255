"""Jobs that a worker can import."""

from __future__ import annotations

import os
import signal
import time
from dataclasses import dataclass
from multiprocessing.connection import Connection
from pathlib import Path


def squared(key: int) -> dict[str, int]:
    return {"key": key, "square": key * key}


def refuses(key: int) -> int:
    if key == 5:
        raise ValueError("five is not allowed")
    return key


@dataclass(frozen=True)
class Deadly:
    """Kills its worker at some keys; with a ``marks`` directory, only ``times`` times."""

    keys: tuple[int, ...]
    marks: Path | None = None
    times: int = 1

    def __call__(self, key: int) -> dict[str, int]:
        if key in self.keys and self._again(key):
            os.kill(os.getpid(), signal.SIGKILL)
        return squared(key)

    def _again(self, key: int) -> bool:
        if self.marks is None:
            return True
        before = len(list(self.marks.glob(f"{key}-*")))
        (self.marks / f"{key}-{before}").touch()
        return before < self.times


@dataclass(frozen=True)
class Logged:
    """A job that records its process id in a marker file for each key."""

    marks: Path
    takes_s: float = 0.0

    def __call__(self, key: int) -> dict[str, int]:
        time.sleep(self.takes_s)  # real time: a worker has to be killed while it works
        (self.marks / f"{key}-{os.getpid()}-{time.monotonic_ns()}").touch()
        return squared(key)


def dies_beside_a_deaf_worker(marks: Path, key: int) -> dict[str, int]:
    """The first time, key 0 hangs and ignores SIGTERM, and key 1 then kills the other worker."""
    mark = marks / str(key)
    if key > 1 or mark.exists():
        return squared(key)
    if key == 0:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    mark.touch()
    while key == 0 or not (marks / "0").exists():
        time.sleep(0.01)
    os._exit(1)


def dies_while_it_replies(marks: Path, key: int) -> dict[str, int]:
    """The first time, key 1 ends its worker when half of its result is in the pipe."""

    def send_half(connection: Connection, data: bytes) -> None:
        os.write(connection.fileno(), data[: len(data) // 2])
        os._exit(1)

    if key == 1 and not (marks / "1").exists():
        (marks / "1").touch()
        Connection._send = send_half
    return squared(key)
