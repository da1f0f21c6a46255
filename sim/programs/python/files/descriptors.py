"""The system calls on file descriptors. Methods have the names and signatures of module ``os``."""

from __future__ import annotations

import errno
import os
import stat
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from heapq import heappop, heappush
from typing import Any

from splitbrain.sim.programs.host.disk.inodes import Directory, File, Inode, Write
from splitbrain.sim.programs.host.disk.storage import Storage
from splitbrain.sim.programs.host.disk.volume import Sync
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.running import os_error

FIRST_FD = 1 << 30
"""The lowest simulated descriptor. No real one is this high, so unpatched calls get EBADF."""
MAX_FILE_BYTES = 256 << 20
_SYNC_FLAGS = getattr(os, "O_SYNC", 0) | getattr(os, "O_DSYNC", 0)
_LOCK_EX, _LOCK_NB, _LOCK_UN = 2, 4, 8  # Windows has no fcntl module

Trail = tuple[tuple[str, Directory], ...]
"""The (name, directory) pairs from the root to some directory, which is ``trail[-1][1]``."""


@dataclass(slots=True, eq=False)
class OpenFile:
    """An open file description, shared by duplicated descriptors."""

    inode: Inode
    flags: int
    trail: Trail  # empty unless the file is a directory
    offset: int = 0
    lock: int = 0  # the operation with which flock() locked it, or 0


class Descriptors:
    """The open files of one incarnation."""

    def __init__(self, host: Host) -> None:
        self.host = host
        self.storage = host.machine.get_or_create_component(Storage)
        self._open: dict[int, OpenFile] = {}
        self._closed: list[int] = []  # a heap of the descriptors that can be reused
        self.storage.space.find_open_files = self._list_open_inodes

    def _list_open_inodes(self) -> list[Inode]:
        return [file.inode for file in self._open.values()]

    def add(self, file: OpenFile) -> int:
        """Assign the lowest free descriptor."""
        fd = heappop(self._closed) if self._closed else FIRST_FD + len(self._open)
        self._open[fd] = file
        return fd

    def get(self, fd: Any) -> OpenFile:
        """Look up a descriptor, or an object with a ``fileno`` method."""
        file = self._open.get(fd if isinstance(fd, int) else fd.fileno())
        if file is None:
            raise os_error(errno.EBADF)
        return file

    def write_or_truncate(self, file: File, offset: int, data: bytes | None) -> None:
        """Write to a file, or truncate it if ``data`` is None. The caller checks for space."""
        if offset < 0:
            raise os_error(errno.EINVAL)
        if offset + len(data or b"") > MAX_FILE_BYTES:
            self.host.raise_not_simulated(
                f"a file of more than {MAX_FILE_BYTES >> 20} MiB ({file.label})",
                "configure smaller files, because they are kept in memory",
                is_traceable=False,
            )
        file.mtime_ns = self.host.clock.wall_us() * 1000
        if data or (data is None and offset != len(file.data)):  # otherwise, nothing changes
            self.storage.apply_change(self.host, Write(file, offset, data))

    def close(self, fd: int) -> None:
        self.get(fd)
        del self._open[fd]
        heappush(self._closed, fd)

    def dup(self, fd: int) -> int:
        return self.add(self.get(fd))

    def fstat(self, fd: int) -> os.stat_result:
        return self.get(fd).inode.stat()

    def lseek(self, fd: int, position: int, whence: int) -> int:
        file = self.get(fd)
        origins = (0, file.offset, file.inode.size())  # for SEEK_SET, SEEK_CUR and SEEK_END
        if whence not in range(3) or origins[whence] + position < 0:
            raise os_error(errno.EINVAL)
        file.offset = origins[whence] + position
        return file.offset

    def pread(self, fd: int, size: int, offset: int) -> bytes:
        file = self.get(fd)
        inode = file.inode
        if file.flags & os.O_WRONLY:
            raise os_error(errno.EBADF)
        if size < 0 or offset < 0:
            raise os_error(errno.EINVAL)
        if isinstance(inode, Directory):
            raise os_error(errno.EISDIR)
        if isinstance(inode, File):
            self.host.machine.record_read(inode.label, self.host.cluster.now)
            return bytes(inode.data[offset : offset + size])
        # What remains is a device, such as /dev/urandom, /dev/zero or /dev/null.
        if inode.real.endswith("random"):
            return os.urandom(size)  # seeded by the host
        return bytes(size if inode.real.endswith("zero") else 0)

    def read(self, fd: int, size: int) -> bytes:
        file = self.get(fd)
        data = self.pread(fd, size, file.offset)
        file.offset += len(data)
        return data

    def readinto(self, fd: int, buffer: Any) -> int:
        with memoryview(buffer).cast("B") as view:
            data = self.read(fd, len(view))
            view[: len(data)] = data
        return len(data)

    def pwrite(self, fd: int, buffer: Any, offset: int) -> int:
        file, data = self.get(fd), bytes(memoryview(buffer))
        inode = file.inode
        if not file.flags & (os.O_WRONLY | os.O_RDWR):
            raise os_error(errno.EBADF)
        if isinstance(inode, File):
            start = len(inode.data) if file.flags & os.O_APPEND else offset
            if start < 0:
                raise os_error(errno.EINVAL)
            data = data[: self.storage.space.admit_write(inode, start, len(data))]
            self.write_or_truncate(inode, start, data)
            if file.flags & _SYNC_FLAGS:
                # Sync without the delay of an fsync. A buffered file holds a real lock during this
                # call, so if we suspended this thread, another one could block on that for ever.
                written = (start, start + len(data))
                self.storage.apply_change(self.host, Sync(inode, ranges=(written,)))
        elif inode.real.startswith("/dev/std"):
            getattr(sys, os.path.basename(inode.real)).write(data.decode(errors="replace"))
        return len(data)

    def write(self, fd: int, data: Any) -> int:
        file = self.get(fd)
        size = self.pwrite(fd, data, file.offset)
        file.offset = file.inode.size() if file.flags & os.O_APPEND else file.offset + size
        return size

    def writev(self, fd: int, buffers: Iterable[bytes]) -> int:
        return self.write(fd, b"".join(buffers))

    def ftruncate(self, fd: int, length: int) -> None:
        self.write_or_truncate(self._get_writable_file(fd), length, None)

    def posix_fallocate(self, fd: int, offset: int, length: int) -> None:
        file = self._get_writable_file(fd)
        self.storage.space.reserve(file, offset, length)
        self.write_or_truncate(file, max(offset + length, file.size()), None)

    def _get_writable_file(self, fd: int) -> File:
        file = self.get(fd)
        if not (isinstance(file.inode, File) and file.flags & (os.O_WRONLY | os.O_RDWR)):
            raise os_error(errno.EINVAL)
        return file.inode

    def fsync(self, fd: Any) -> None:
        self.storage.sync(self.host, self.get(fd).inode)

    fdatasync = fsync

    def fchmod(self, fd: int, mode: int) -> None:
        inode = self.get(fd).inode
        inode.mode = stat.S_IFMT(inode.mode) | stat.S_IMODE(mode)

    def flock(self, fd: Any, operation: int) -> None:
        file = self.get(fd)
        file.lock = 0
        if operation & _LOCK_UN:
            return
        # Two locks on one file conflict if either is exclusive.
        for other in self._open.values():
            if other.inode is file.inode and other.lock and (other.lock | operation) & _LOCK_EX:
                if operation & _LOCK_NB:
                    raise os_error(errno.EAGAIN)
                self.host.raise_not_simulated("a flock() that blocks", "pass LOCK_NB and retry")
        file.lock = operation

    def fcntl(self, fd: Any, command: int, argument: object = 0) -> int:
        constants, file = sys.modules["fcntl"], self.get(fd)
        if command == constants.F_GETFL:
            return file.flags
        if command == getattr(constants, "F_FULLFSYNC", None):
            self.fsync(fd)
        elif command not in (constants.F_GETFD, constants.F_SETFD):
            self.host.report_unmodelled_option(f"fcntl command {command} on a file")
        return 0

    def lockf(self, fd: Any, *args: object) -> None:
        """Succeed: the call matters only to other processes or to performance."""
        self.get(fd)

    posix_fadvise = set_inheritable = fchown = lockf
