"""Answers stat, getdents and statfs with values that do not depend on the run or machine."""

from __future__ import annotations

import errno
import os
import stat
from bisect import bisect_right
from contextlib import suppress
from functools import partial
from struct import Struct, pack, unpack
from typing import NamedTuple
from zlib import crc32

from splitbrain.sim.programs.linux.disk.file_mirror import Mirror
from splitbrain.sim.programs.linux.disk.file_storage import EPOCH_NS, Storage
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS, numbers_of
from splitbrain.sim.programs.linux.tracer.core_calls import Handler, Result, SystemCalls, Thread
from splitbrain.sim.programs.linux.tracer.namespaces import WRITABLE

_NEWFSTATAT = NUMBERS["newfstatat"]
_STAT = Struct("QQQIII4xQqqqqqqqqq")
_STATX = Struct("IIQIIIH2xQQQ8x" + "qI4x" * 4 + "IIII112x")
_STATX_BASIC_STATS, _STATX_SYNC_TYPE = 0x7FF, 0x6000
_BLOCK_BYTES, _DISK_BLOCKS = 4096, 1 << 24  # 64 GiB
_EXT4_MAGIC, _ST_VALID = 0xEF53, 0x20


class _Status(NamedTuple):
    """The fields of ``struct stat``."""

    device: int
    number: int
    links: int
    mode: int
    uid: int
    gid: int
    rdev: int
    size: int
    block_size: int
    blocks: int
    atime: int
    atime_ns: int
    mtime: int
    mtime_ns: int
    ctime: int
    ctime_ns: int


class FileStatus:
    """Handles the calls of one container that describe files."""

    def __init__(self, storage: Storage, mirror: Mirror) -> None:
        self._storage, self._mirror = storage, mirror
        self._numbers: dict[tuple[int, int], int] = {}  # of the inodes that have no model
        self._names: list[bytes] = [b""]  # a directory's offset is the index of its last name here
        self._name_indexes: dict[bytes, int] = {}

    def handlers(self) -> dict[int, Handler]:
        """Return the handlers."""
        return {
            **dict.fromkeys(numbers_of("stat fstat lstat"), partial(self._stat, 1)),
            **dict.fromkeys(numbers_of("statfs fstatfs"), self._statfs),
            _NEWFSTATAT: partial(self._stat, 2),
            NUMBERS["statx"]: self._statx,
            NUMBERS["getdents64"]: self._getdents64,
        }

    def _stat(self, position: int, process: SystemCalls, thread: Thread, *arguments: int) -> Result:
        result: int = process.tracer.execute(thread)
        if result == 0:
            address = arguments[position]
            process.memory.write(address, _STAT.pack(*self._virtual_status(process, address)))
        return result

    def _statx(
        self,
        process: SystemCalls,
        thread: Thread,
        at: int,
        path: int,
        flags: int,
        _: int,
        address: int,
    ) -> Result:
        flags &= ~_STATX_SYNC_TYPE
        result: int = process.tracer.execute(thread, _NEWFSTATAT, at, path, address, flags)
        if result == 0:
            s = self._virtual_status(process, address)
            fields = (_STATX_BASIC_STATS, s.block_size, 0, s.links, s.uid, s.gid, s.mode, s.number)
            times = (s.atime, s.atime_ns, 0, 0, s.ctime, s.ctime_ns, s.mtime, s.mtime_ns)
            devices = (os.major(s.rdev), os.minor(s.rdev), 0, s.device)
            process.memory.write(address, _STATX.pack(*fields, s.size, s.blocks, *times, *devices))
        return result

    def _virtual_status(self, process: SystemCalls, address: int) -> _Status:
        real = _Status(*_STAT.unpack(process.memory.read(address, _STAT.size)))
        is_directory, links = stat.S_ISDIR(real.mode), real.links
        size = _BLOCK_BYTES if is_directory else real.size
        if (found := self._mirror.find(real.device, real.number)) is not None:
            device, number = 2 + WRITABLE.index(found.mount), found.inode.number
            atime_ns, mtime_ns = found.inode.atime_ns, found.inode.mtime_ns
        else:
            device, number = 1, self._numbers.setdefault(real[:2], 1 + len(self._numbers))
            links = 1 if is_directory else links
            atime_ns = mtime_ns = EPOCH_NS
            # Python validates its bytecode files by the time of their sources.
            if (
                stat.S_ISREG(real.mode)
                and links
                and real.device not in self._mirror.generated_devices
            ):
                atime_ns = mtime_ns = real.mtime * 10**9 + real.mtime_ns
        times = (*divmod(atime_ns, 10**9), *divmod(mtime_ns, 10**9) * 2)
        blocks = -(-size // _BLOCK_BYTES) * (_BLOCK_BYTES // 512)
        return _Status(device, number, links, *real[3:7], size, _BLOCK_BYTES, blocks, *times)

    def _statfs(
        self, process: SystemCalls, thread: Thread, _: int, address: int, *__: int
    ) -> Result:
        result: int = process.tracer.execute(thread)
        if result == 0:
            read_only = unpack("q", process.memory.read(address + 80, 8))[0] & os.ST_RDONLY
            free = 0 if self._storage.is_full() else _DISK_BLOCKS
            counts = (_BLOCK_BYTES, _DISK_BLOCKS, free, free, _DISK_BLOCKS, _DISK_BLOCKS)
            limits = (255, _BLOCK_BYTES, _ST_VALID | read_only)
            process.memory.write(address, pack("7q8x3q32x", _EXT4_MAGIC, *counts, *limits))
        return result

    def _getdents64(
        self, process: SystemCalls, thread: Thread, fd: int, address: int, size: int, *_: int
    ) -> Result:
        """List a directory in sorted order. The kernel's order depends on its version."""
        copy = process.copy_descriptor(thread, fd)
        if not stat.S_ISDIR(os.fstat(copy).st_mode):
            return -errno.ENOTDIR
        # Continue after the last name, not at an index: the program may be deleting entries.
        position, records = os.lseek(copy, 0, os.SEEK_CUR), bytearray()
        if position >= len(self._names):
            return 0
        os.lseek(copy, 0, os.SEEK_SET)
        names = sorted([b".", b"..", *map(os.fsencode, os.listdir(copy))])
        try:
            for name in names[bisect_right(names, self._names[position]) :]:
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
        length = (19 + len(name) + 1 + 7) & -8
        return (pack("=QqHB", number, offset, length, kind) + name).ljust(length, b"\0")
