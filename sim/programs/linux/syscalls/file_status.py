"""Answers stat, getdents and statfs with values that do not depend on the run or machine.

A file in one of the node's writable directories has a *model*: its inode on the simulated disk,
which supplies its number and times. Other files, such as the real machine's read-only ones and
pipes, have none. We number those in the order in which the program first asks about them.
"""

from __future__ import annotations

import ctypes
import errno
import os
import stat
from bisect import bisect_right
from contextlib import suppress
from zlib import crc32

from splitbrain.sim.programs.linux.disk.file_mirror import Mirror
from splitbrain.sim.programs.linux.disk.file_storage import EPOCH_NS
from splitbrain.sim.programs.linux.disk.run_folders import is_run_folder
from splitbrain.sim.programs.linux.tracer import abi
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.linux.tracer.core_calls import Result, SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.executable import PROJECT
from splitbrain.sim.programs.linux.tracer.namespaces import WRITABLE

_NEWFSTATAT = NUMBERS["newfstatat"]
_COMMON_FIELDS = [name for name, *_ in abi.Stat._fields_ if hasattr(abi.Statx, name)]
_STATX_BASIC_STATS, _STATX_SYNC_TYPE = 0x7FF, 0x6000
_BLOCK_BYTES, _DISK_BLOCKS = 4096, 1 << 24  # 64 GiB
_EXT4_MAGIC, _ST_VALID = 0xEF53, 0x20


class FileStatus:
    """Handles the calls of one container that describe files.

    Args:
        mirror: Finds the model of a real file.
        project: The real folder that it sees as `PROJECT`. It can also reach that by its real name.
    """

    def __init__(self, mirror: Mirror, project: str) -> None:
        self._mirror = mirror
        self._project_paths = f"{PROJECT}/", os.path.join(os.path.realpath(project), "")
        # The inode numbers of the files without a model, by their real device and inode number.
        self._numbers: dict[tuple[int, int], int] = {}
        # Every name that has been listed, in any directory. A listing continues after the last name
        # that it returned. A descriptor's offset can hold only a number, so we store that name's
        # index in this list there. Offset 0 is the empty name, which sorts before all others.
        self._names: list[bytes] = [b""]
        self._name_indexes: dict[bytes, int] = {}

    def stat(self, process: SystemCalls, thread: Thread, path: int, out: int, *_: int) -> Result:
        result = process.tracer.execute(thread)
        if result == 0:
            process.memory.write(out, self._virtual_status(process, out))
        return result

    def statx(self, process: SystemCalls, thread: Thread, *arguments: int) -> Result:
        at, path, flags, _, out = arguments
        result = process.tracer.execute(
            thread, _NEWFSTATAT, at, path, out, flags & ~_STATX_SYNC_TYPE
        )
        if result == 0:
            status = self._virtual_status(process, out)
            extended = abi.Statx(_STATX_BASIC_STATS, dev_minor=status.dev)
            extended.rdev_major, extended.rdev_minor = os.major(status.rdev), os.minor(status.rdev)
            for name in _COMMON_FIELDS:
                setattr(extended, name, getattr(status, name))
            process.memory.write(out, extended)
        return result

    def _virtual_status(self, process: SystemCalls, address: int) -> ctypes.Structure:
        """Read the ``struct stat`` that the kernel has written, and replace what would vary."""
        status = process.memory.load(abi.Stat, address)
        real, is_directory = (status.dev, status.ino), stat.S_ISDIR(status.mode)
        # The read-only files are on device 1, and each writable mount has its own, from 2 on.
        if (found := self._mirror.find(*real)) is not None:
            status.dev, status.ino = 2 + WRITABLE.index(found.mount), found.inode.number
            status.mtime = abi.timespec(found.inode.mtime_ns)
        else:
            # Hide the real modification time, except that of the machine's own regular files.
            # Python compares a source file's time with its cached bytecode, and would recompile it.
            is_generated = status.dev in self._mirror.generated_devices
            is_unlinked = not status.nlink
            if is_generated or is_unlinked or not stat.S_ISREG(status.mode):
                status.mtime = abi.timespec(EPOCH_NS)
            status.dev, status.ino = 1, self._number(real)
            if is_directory:  # its real count of links depends on the file system
                status.nlink = 1
        status.atime = status.mtime if found is None else abi.timespec(found.inode.atime_ns)
        status.ctime, status.blksize = status.mtime, _BLOCK_BYTES
        status.size = _BLOCK_BYTES if is_directory else status.size
        whole_blocks = -(-status.size // _BLOCK_BYTES)  # rounded up
        status.blocks = whole_blocks * (_BLOCK_BYTES // 512)  # this field counts 512-byte units
        return status

    def number_of(self, status: os.stat_result) -> int:
        """Return the inode number that the program sees for a file without a model."""
        return self._number((status.st_dev, status.st_ino))

    def _number(self, real: tuple[int, int]) -> int:
        return self._numbers.setdefault(real, 1 + len(self._numbers))

    def statfs(self, process: SystemCalls, thread: Thread, path: int, out: int, *_: int) -> Result:
        result = process.tracer.execute(thread)
        if result == 0:
            read_only = process.memory.load(abi.Statfs, out).flags & os.ST_RDONLY
            disk = abi.Statfs(_EXT4_MAGIC, namelen=255, flags=_ST_VALID | read_only)
            disk.bsize = disk.frsize = _BLOCK_BYTES
            disk.blocks = disk.files = disk.ffree = _DISK_BLOCKS
            disk.bfree = disk.bavail = _DISK_BLOCKS
            space = self._mirror.storage.space
            if space.is_full:
                space.record_effect()
                disk.bfree = disk.bavail = space.count_free_pages()
            process.memory.write(out, disk)
        return result

    def getdents64(
        self, process: SystemCalls, thread: Thread, fd: int, address: int, size: int, *_: int
    ) -> Result:
        """List a directory in sorted order. The kernel's order depends on its version."""
        copy = process.copy_descriptor(thread, fd)
        if not stat.S_ISDIR((status := os.fstat(copy)).st_mode):
            return -errno.ENOTDIR
        link, is_writable = f"/proc/self/fd/{copy}", self._mirror.find_status(status) is not None
        is_in_project = not is_writable and f"{os.readlink(link)}/".startswith(self._project_paths)
        # Continue after the last name returned. Skipping a count of entries instead would miss some
        # if the program deletes files while it lists them.
        position, records = os.lseek(copy, 0, os.SEEK_CUR), bytearray()
        if position >= len(self._names):
            return 0
        os.lseek(copy, 0, os.SEEK_SET)
        names = sorted([b".", b"..", *map(os.fsencode, os.listdir(copy))])
        try:
            for name in names[bisect_right(names, self._names[position]) :]:
                is_entry = name not in (b".", b"..")
                if is_in_project and is_entry and is_run_folder(f"{link}/{os.fsdecode(name)}"):
                    continue  # the output of earlier runs must not affect this one
                index = self._name_indexes.setdefault(name, len(self._names))
                if index == len(self._names):
                    self._names.append(name)
                record = self._directory_record(copy, name, index)
                if len(records) + len(record) > size & 0xFFFFFFFF:
                    if not records:
                        return -errno.EINVAL
                    break
                records += record
                position = index
        finally:
            os.lseek(copy, position, os.SEEK_SET)
        process.memory.write(address, bytes(records))
        return len(records)

    def _directory_record(self, directory: int, name: bytes, offset: int) -> bytes:
        number, kind = 1 + crc32(name), 0  # DT_UNKNOWN
        with suppress(OSError):  # a directory may be readable but not searchable
            status = os.lstat(name, dir_fd=directory)
            kind = stat.S_IFMT(status.st_mode) >> 12
            if found := self._mirror.find_status(status):
                number = found.inode.number
        length = (abi.Dirent.name.offset + len(name) + 1 + 7) & -8  # with a NUL, aligned to 8
        return bytes(abi.Dirent(number, offset, length, kind, name))[:length]
