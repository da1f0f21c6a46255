"""The calls that look up a path. Failed opens are remembered, to explain a failed start."""

from __future__ import annotations

import errno
import os
import re

from splitbrain.sim.programs.host.disk.storage import escape_surrogates
from splitbrain.sim.programs.linux.disk.file_paths import AT_FDCWD, absolute_path
from splitbrain.sim.programs.linux.syscalls.file_calls import FileCalls
from splitbrain.sim.programs.linux.tracer import abi
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.linux.tracer.core_calls import Result, SystemCalls, Thread

_WRITING = abi.O_WRONLY | abi.O_RDWR | abi.O_CREAT | abi.O_TRUNC | abi.O_DIRECT
_MAX_REMEMBERED, _MAX_LISTED = 200, 8
# The C library and Python try these in every program, and do without them.
_OPTIONAL = re.compile(r"/(locale|gconv|__pycache__)/|(pyvenv\.cfg|\._pth|pybuilddir\.txt)$")


class FailedOpens:
    """The files that the processes of a container could not open."""

    def __init__(self) -> None:
        # By the last name, because a search through several directories fails only if all do.
        self._failures: dict[str, tuple[str, int]] = {}

    def record(self, path: str, result: Result) -> None:
        """Note the result of opening an absolute path."""
        self._failures.pop(name := os.path.basename(path), None)
        code = -result if isinstance(result, int) else 0
        if code > 0 and code != errno.EEXIST and not _OPTIONAL.search(path):
            self._failures[name] = path, code
            if len(self._failures) > _MAX_REMEMBERED:
                del self._failures[next(iter(self._failures))]

    def describe(self) -> str:
        """Return indented lines to append to an error, with the latest failure last."""
        latest = [*self._failures.values()][-_MAX_LISTED:]
        lines = "".join(f"\n    {path}: {os.strerror(code)}" for path, code in latest)
        heading = "\n  The last files that it failed to open, which may be harmless:"
        return lines and heading + escape_surrogates(lines)


class Lookups:
    """Handles the calls of one container that look up a path."""

    def __init__(self, file_calls: FileCalls, failed_opens: FailedOpens) -> None:
        self._file_calls, self._failed_opens = file_calls, failed_opens

    def open(self, process: SystemCalls, thread: Thread, *arguments: int) -> Result:
        return self.openat(process, thread, AT_FDCWD, *arguments)

    def openat(self, process: SystemCalls, thread: Thread, *arguments: int) -> Result:
        at, address, flags, mode = arguments[:4]
        path = self._begin(process, thread, at, address)
        if flags & _WRITING:
            result = self._file_calls.openat(process, thread, *arguments)
        else:
            result = process.tracer.execute(thread, NUMBERS["openat"], at, address, flags, mode)
        if path:
            self._failed_opens.record(path, result)
        return result

    def _begin(self, process: SystemCalls, thread: Thread, at: int, address: int) -> str:
        """Return the absolute path of a call, or "" if it has none. The kernel reports errors."""
        try:
            name = process.memory.read_string(address)
            if not name or name.startswith(b"/"):
                return os.fsdecode(name)
            return absolute_path(thread.id, at, name)
        except (OSError, OverflowError):
            return ""
