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
_LINK = re.compile(r"/(?:proc/(self|\d+)(?:/task/\d+)?|dev(?=/fd/))/(cwd|exe|fd/\d+)")
_UNNAMED = re.compile(r"(socket|pipe):\[\d+\]")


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
        """Undo the links from the node's ``/proc`` into the real one, which has other pids."""
        if (real := _REAL_PROCESS.match(path)) and (
            process := self._files.tracer.processes.get(int(real[1]))
        ):
            return f"/proc/{process.inner_pid}{path[real.end() :]}"
        return path

    def update(self, caller: Thread, path: str) -> None:
        """Write what a thread is about to find at an absolute path, if that is in ``/proc``."""
        names = os.path.normpath(path).lstrip("/").split("/") if "/proc" in path else []
        if names[:1] == ["proc"]:
            _update_folder(self.writable, self._files.top(caller), names[1:])

    def read_link(self, caller: SystemCalls, path: str) -> str | None:
        """Return the target of a process's link, or None if ``path`` is no such link."""
        if path == "/proc/self":  # really a directory, so that untraced calls can use it too
            return str(caller.inner_pid)
        if not (link := _LINK.fullmatch(path)):
            return None
        pid = caller.inner_pid if link[1] in (None, "self") else int(link[1])
        for process in self._files.tracer.processes.values():
            if process.inner_pid == pid:
                target = os.readlink(real := f"/proc/{process.pid}/{link[2]}")
                if unnamed := _UNNAMED.fullmatch(target):
                    return f"{unnamed[1]}:[{self._number_of(os.stat(real))}]"
                return self.inner_path(target)
        raise os_error(errno.ENOENT)


def _update_folder(folder: Path, entries: dict[str, Entry], names: list[str]) -> None:
    """Update the entry that ``names`` lead to or, without any, the folder's listing."""
    for name in names[:1] or sorted({*entries, *os.listdir(folder)}):
        path, entry = folder / name, entries.get(name)
        if isinstance(entry, Folder):
            with suppress(FileExistsError):
                path.mkdir()
                path.chmod(0o755)  # whatever our umask is
            if names:
                _update_folder(path, entry.entries(), names[1:])
        elif entry is None:
            if name.isdecimal():  # a process, thread or descriptor; the other names stay
                _remove(path)
        elif isinstance(entry, str):
            _remove(path)
            path.symlink_to(entry)
        elif names or not path.exists():  # for a listing, an empty file is enough
            _replace(path, entry().encode("latin-1") if names else b"")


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
