"""Keeps a node's ``/proc`` up to date. Its files are ordinary ones, written just before a lookup.

Only one thread runs at a time, so nothing can change between the update and the call that follows.
"""

from __future__ import annotations

import errno
import os
import re
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from splitbrain.sim.programs.host.running import os_error
from splitbrain.sim.programs.linux.syscalls.proc_files import Entry, Folder, ProcFiles
from splitbrain.sim.programs.linux.tracer.core_calls import SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.namespaces import OUTSIDE

_REAL_PROCESS = re.compile(rf"{re.escape(OUTSIDE)}/proc/(\d+)")
# A link such as /proc/self/cwd, /proc/7/task/8/exe or /dev/fd/3. The groups are the process, which
# is None under /dev, and the link's name within that process's folder.
_LINK = re.compile(r"/(?:proc/(self|thread-self|\d+)(?:/task/\d+)?|dev(?=/fd/))/(cwd|exe|fd/\d+)")
_UNNAMED = re.compile(r"(socket|pipe):\[\d+\]")  # a link's target, with a real inode number


class ProcTree:
    """The ``/proc`` of one container.

    Args:
        files: Gives the entries and their contents.
        number_of: Returns the inode number that the program sees for a real file.

    Attributes:
        writable: A path under which we can change this ``/proc``, once the container has started.
    """

    writable: Path

    def __init__(self, files: ProcFiles, number_of: Callable[[os.stat_result], int]) -> None:
        self._files, self._number_of = files, number_of

    def inner_path(self, path: str) -> str:
        """Translate a path in the real ``/proc`` to the node's, where the process has another pid.

        Such paths arise because the node's ``/proc/PID/cwd`` and the like link to the real ones.
        Any other path is returned unchanged.
        """
        if (real := _REAL_PROCESS.match(path)) and (
            process := self._files.tracer.processes.get(int(real[1]))
        ):
            return f"/proc/{process.inner_pid}{path[real.end() :]}"
        return path

    def update(self, caller: Thread, path: str) -> None:
        """Write what a thread is about to find at an absolute path, if that is in ``/proc``."""
        names = os.path.normpath(path).lstrip("/").split("/") if "/proc" in path else []
        if names[:1] == ["proc"]:
            _update_path(self.writable, self._files.top(caller), names[1:])

    def read_link(self, caller: SystemCalls, path: str) -> str | None:
        """Return the target of a process's link, or None if ``path`` is no such link."""
        # Ours is a directory, not a link, so that calls which we do not trace can use it too.
        if path == "/proc/self":
            return str(caller.inner_pid)
        if not (link := _LINK.fullmatch(path)):
            return None
        pid = caller.inner_pid if link[1] in (None, "self", "thread-self") else int(link[1])
        for process in self._files.tracer.processes.values():
            if process.inner_pid == pid:
                target = os.readlink(real := f"/proc/{process.pid}/{link[2]}")
                if unnamed := _UNNAMED.fullmatch(target):
                    return f"{unnamed[1]}:[{self._number_of(os.stat(real))}]"
                return self.inner_path(target)
        raise os_error(errno.ENOENT)


def _update_path(folder: Path, entries: dict[str, Entry], names: list[str]) -> None:
    """Follow ``names`` from a folder, and update the file or the listing at which they end."""
    if not names:
        for name in sorted({*entries, *os.listdir(folder)}):
            _update_listing(folder / name, entries.get(name))
        return
    path, entry = folder / names[0], entries.get(names[0])
    if callable(entry):
        _replace(path, entry().encode("latin-1"))
        return
    _update_listing(path, entry)
    if isinstance(entry, Folder):
        _update_path(path, entry.entries(), names[1:])


def _update_listing(path: Path, entry: Entry | None) -> None:
    """Create or remove one name in a folder, without computing the contents behind it."""
    if isinstance(entry, Folder):
        with suppress(FileExistsError):
            path.mkdir()
            path.chmod(0o755)  # whatever our umask is
    elif entry is None:
        # A number names a process, thread or descriptor that is gone. Other names were written at
        # boot, such as meminfo, and stay.
        if path.name.isdecimal():
            _remove(path)
    elif isinstance(entry, str):
        _remove(path)
        path.symlink_to(entry)
    elif not path.exists():
        _replace(path, b"")


def _replace(path: Path, data: bytes) -> None:
    """Write a new file, so that whoever has the old one open does not read a mixture of both."""
    # An unchanged file keeps its inode, because `cp` compares the inodes that stat and open find.
    if not path.exists() or path.read_bytes() != data:
        _remove(path)
        path.write_bytes(data)
        path.chmod(0o444)


def _remove(path: Path) -> None:
    try:
        path.unlink(missing_ok=True)
    except IsADirectoryError:
        shutil.rmtree(path)
