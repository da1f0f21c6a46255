"""The objects that ``open`` and ``os.scandir`` return in a node."""

from __future__ import annotations

import errno
import io
import os
import stat
import sys
from collections.abc import Callable
from typing import Any

from splitbrain.sim.programs.host.disk.inodes import Directory
from splitbrain.sim.programs.host.host import Host, running
from splitbrain.sim.programs.python.files.descriptors import Descriptors

_BUFFER_BYTES = 4096  # fixed, because the default depends on the Python version and the disk
_CREATION_FLAGS = {
    "r": 0,
    "w": os.O_CREAT | os.O_TRUNC,
    "a": os.O_CREAT | os.O_APPEND,
    "x": os.O_CREAT | os.O_EXCL,
}


def is_owning_host_running(owner: Host) -> bool:
    """Return whether the host that opened a file is alive and running, so that a write counts.

    Other writes are dropped, such as the flush of a file object that is finalized after a crash.
    """
    host = running.host
    if host is not None and host is not owner and host.alive and owner.alive:
        host.report_unmodelled_option("a write to a file that another node opened")
    return host is owner and owner.alive


class RawFile(io.RawIOBase):
    """The counterpart of ``io.FileIO``. The buffered and text layers above it are the real ones."""

    def __init__(self, files: Descriptors, fd: int, name: Any, mode: str, closefd: bool) -> None:
        self._files, self._fd = files, fd
        self.name, self.mode, self.closefd = name, mode, closefd

    def __repr__(self) -> str:
        return f"<simulated file name={self.name!r} mode={self.mode!r}>"

    def fileno(self) -> int:
        if self.closed:
            raise ValueError("I/O operation on closed file")
        return self._fd

    def readable(self) -> bool:
        return "r" in self.mode or "+" in self.mode

    def writable(self) -> bool:
        return self.mode != "rb"

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        return self._files.lseek(self.fileno(), offset, whence)

    def readinto(self, buffer: Any) -> int:
        if not self.readable():
            raise io.UnsupportedOperation("File not open for reading")
        return self._files.readinto(self.fileno(), buffer)

    def write(self, data: Any) -> int:
        if self._should_apply_write():
            return self._files.write(self.fileno(), data)
        return memoryview(data).nbytes

    def truncate(self, size: int | None = None) -> int:
        size = self.tell() if size is None else size
        if self._should_apply_write():
            self._files.ftruncate(self.fileno(), size)
        return size

    def _should_apply_write(self) -> bool:
        if not self.writable():
            raise io.UnsupportedOperation("File not open for writing")
        return is_owning_host_running(self._files.host)

    def close(self) -> None:
        if not self.closed:
            super().close()
            if self.closefd and self._files.host.alive:
                self._files.close(self._fd)


def open_file(
    host: Host,
    file: Any,
    mode: str = "r",
    buffering: int = -1,
    encoding: str | None = None,
    errors: str | None = None,
    newline: str | None = None,
    closefd: bool = True,
    opener: Callable[[Any, int], int] | None = None,
) -> Any:
    """Open a simulated file like the built-in ``open``. The default encoding is always UTF-8."""
    binary, update = "b" in mode, "+" in mode
    kind = mode.replace("b" if binary else "t", "", 1).replace("+", "", 1)
    if kind not in _CREATION_FLAGS:
        raise ValueError(f"invalid mode: {mode!r}")
    if binary and (encoding, errors, newline) != (None, None, None):
        raise ValueError("binary mode doesn't take an encoding, errors or newline argument")
    fd = file
    if not isinstance(file, int):
        if not closefd:
            raise ValueError("Cannot use closefd=False with file name")
        file = os.fspath(file)
        access = os.O_RDWR if update else os.O_RDONLY if kind == "r" else os.O_WRONLY
        flags = access | _CREATION_FLAGS[kind]
        fd = os.open(file, flags, 0o666) if opener is None else opener(file, flags)
    files = host.get_or_create_component(Descriptors)
    inode = files.get(fd).inode
    raw_mode = f"{kind}b+" if update else f"{kind}b"
    if raw_mode == "wb+" and sys.version_info < (3, 15):
        raw_mode = "rb+"  # as FileIO reported it
    raw = RawFile(files, fd, file, raw_mode, closefd)
    if isinstance(inode, Directory):
        raw.close()
        raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR), file)
    if kind == "a":
        raw.seek(0, os.SEEK_END)
    if buffering == 0:
        if binary:
            return raw
        raw.close()
        raise ValueError("can't have unbuffered text I/O")
    layer = io.BufferedRandom if update else io.BufferedReader if kind == "r" else io.BufferedWriter
    buffered: Any = layer(raw, buffering if buffering > 1 else _BUFFER_BYTES)
    if binary:
        return buffered
    encoding = "utf-8" if encoding in (None, "locale") else encoding
    text: Any = io.TextIOWrapper(buffered, encoding, errors, newline, buffering == 1)
    text.mode = mode
    return text


class DirEntry:
    """The counterpart of ``os.DirEntry``."""

    def __init__(self, directory: Any, name: Any) -> None:
        self._fd = directory if isinstance(directory, int) else None
        self.name = name
        self.path = os.path.join(directory, name) if self._fd is None else name

    def __fspath__(self) -> Any:
        return self.path

    def __repr__(self) -> str:
        return f"<DirEntry {self.name!r}>"

    def stat(self, *, follow_symlinks: bool = True) -> os.stat_result:
        return os.stat(self.path, dir_fd=self._fd, follow_symlinks=follow_symlinks)

    def inode(self) -> int:
        return self.stat(follow_symlinks=False).st_ino

    def _mode(self, follow_symlinks: bool) -> int:
        try:
            return self.stat(follow_symlinks=follow_symlinks).st_mode
        except FileNotFoundError:
            return 0

    def is_dir(self, *, follow_symlinks: bool = True) -> bool:
        return stat.S_ISDIR(self._mode(follow_symlinks))

    def is_file(self, *, follow_symlinks: bool = True) -> bool:
        return stat.S_ISREG(self._mode(follow_symlinks))

    def is_symlink(self) -> bool:
        return stat.S_ISLNK(self._mode(False))

    def is_junction(self) -> bool:
        return False


class DirectoryScan:
    """The result of ``os.scandir``."""

    def __init__(self, path: Any = None) -> None:
        self._path = "." if path is None else path
        self._names = iter(os.listdir(self._path))

    def __iter__(self) -> DirectoryScan:
        return self

    def __next__(self) -> DirEntry:
        return DirEntry(self._path, next(self._names))

    def close(self, *exception: object) -> None:
        self._names = iter(())

    __enter__, __exit__ = __iter__, close
