"""Crash reports of campaign workers: which seed was running, and at which source location.

Each worker writes its current seed to its own file. If the run hangs in native code, the
:mod:`watchdog <splitbrain._runtime.watchdog>` appends the stack traces and kills the process. If
the campaign is interrupted, the worker appends its current source location.

A Dask worker on another machine cannot write to the campaign's folder. It leaves no report, and the
stack traces of a hang go to its log.
"""

from __future__ import annotations

import atexit
import os
import re
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from multiprocessing import parent_process
from pathlib import Path
from types import FrameType

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain._runtime.watchdog import kill_on_hang
from splitbrain.sim.cluster.interrupt_location import (
    describe_error_location,
    describe_frame_location,
)

_FRAME = re.compile(r'  File "(.+)", line (\d+) in (\S+)')
_AT = "was at "


@contextmanager
def crash_reporting(folder: str, seed: int, key: int | None = None) -> Iterator[None]:
    """Leave a crash report in ``folder`` if this worker is terminated while it runs ``seed``.

    The report is filed under ``key``, by default the seed; a sweep runs each seed several times.
    In the main process, add the source location to KeyboardInterrupt as a note instead.
    """
    if not folder or parent_process() is None or not hasattr(os, "pwrite"):
        try:
            yield
        except KeyboardInterrupt as error:
            error.add_note(f"seed {seed} was at {describe_error_location(error)}")
            raise
        return
    if (descriptor := _file(folder)) is not None:
        os.pwrite(descriptor, b"%20d\n" % (seed if key is None else key), 0)
    yield


@cache
def _file(folder: str) -> int | None:
    """Open this worker's report file, install the termination hooks, and return the descriptor.

    Return None if the worker cannot write to ``folder``.
    """
    path = Path(folder) / str(os.getpid())
    try:
        file = open(path, "wb", buffering=0)  # noqa: SIM115 (as long as the worker lives)
    except OSError:
        _worker_lifetime.enter_context(kill_on_hang(sys.__stderr__ or sys.stderr))
        return None
    start = file.write(b" " * 20 + b"\n")

    def interrupted(number: int, frame: FrameType | None) -> None:
        # The pool and its executor both send SIGTERM, so this may run again before it has ended.
        try:
            if where := describe_frame_location(frame):
                os.pwrite(file.fileno(), f"{_AT}{where}".encode(), start)
        finally:
            os._exit(1)  # also if the signal came while a node was only half created

    if threading.current_thread() is threading.main_thread():
        signal.signal(signal.SIGTERM, interrupted)
    _worker_lifetime.enter_context(kill_on_hang(file))
    return file.fileno()


_worker_lifetime = ExitStack()
"""Contexts that stay open for the lifetime of the worker."""
atexit.register(_worker_lifetime.close)  # later, the modules that they use may have been cleared


def interrupted_at(folder: str, seed_of: Callable[[int], int] = lambda key: key) -> list[str]:
    """Describe the source location of each seed that was running at the time of an interrupt."""
    reports = sorted(_read(folder))
    return [f"seed {seed_of(key)} {text}" for key, text in reports if text.startswith(_AT)]


def hung_at(folder: str, seed: int) -> list[str]:
    """Return the stack of the worker that hung on ``seed``, outermost first, or [] if none did."""
    for number, text in _read(folder):
        if number == seed:
            frames = _FRAME.findall(text)
            authors = [frame for frame in frames if is_user_code(frame[0])]
            shown = reversed(authors or frames)
            return [f"{Path(file).name}:{line}, in {name}" for file, line, name in shown]
    return []


def _read(folder: str) -> Iterator[tuple[int, str]]:
    """Yield (seed, report text) for each worker that left a crash report."""
    for path in sorted(Path(folder).iterdir()):
        seed, _, text = path.read_text(errors="replace").partition("\n")
        if text and seed.strip():
            yield int(seed), text
