"""Keeps the model of a node's files equal to the tmpfs mounts of one incarnation.

The model is a `Volume`, which outlives crashes. At boot, its files are copied into the mounts.
From then on, the program's changes to the mounts are recorded in it.

A write can be missed, such as one through a mapping that ``mprotect`` made writable. At each crash,
the real files are therefore compared with the model. If they differ, the run has no verdict.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import groupby
from typing import NamedTuple

from splitbrain.sim.programs.host.disk.inodes import Directory, Inode, SparseFile, Symlink, Write
from splitbrain.sim.programs.host.disk.sparse import PAGE_BYTES, ZERO_PAGE
from splitbrain.sim.programs.linux.disk.file_paths import stat_in_root
from splitbrain.sim.programs.linux.disk.file_storage import Storage
from splitbrain.sim.programs.linux.tracer.namespaces import WRITABLE
from splitbrain.sim.programs.program import Unsupported

MAX_MOUNT_BYTES = 256 << 20
_END = 1 << 63  # an offset beyond the end of any file
_SWEEP_INTERVAL = 32  # `forget_deleted_files` acts only after this many new inodes
_KINDS = {stat.S_IFREG: SparseFile, stat.S_IFDIR: Directory, stat.S_IFLNK: Symlink}


class Mirrored(NamedTuple):
    """The model of a real inode, and the mount that has it."""

    inode: Inode
    mount: str


class Mirror:
    """Maps real inodes to their models. A model's ``label`` is its latest path in the program.

    Attributes:
        generated_devices: The device numbers of the read-only file systems whose files are new in
            each run, and so have real times that must be hidden.
    """

    def __init__(self, storage: Storage) -> None:
        self.storage = storage
        self._inodes: dict[tuple[int, int], Mirrored] = {}  # by real device and inode number
        self._mounts: dict[str, int] = {}  # these descriptors outlive the program's namespace
        self._devices: dict[int, str] = {}  # the mount of each device number
        self._mapped: dict[Mirrored, int] = {}  # files with writable mappings, opened for reading
        self._root = -1  # a descriptor of the program's root directory
        self._next_sweep = _SWEEP_INTERVAL
        self._foreign: Collection[str] = ()
        # The path, outside path, model and access time of each file at boot.
        self._initial_files: list[tuple[str, str, Inode, int]] = []
        self.generated_devices: Collection[int] = ()

    def close(self) -> None:
        """Release the mounts."""
        for fd in (self._root, *self._mounts.values(), *self._mapped.values()):
            if fd >= 0:
                os.close(fd)
        self._root, self._mounts, self._mapped = -1, {}, {}

    # -- lookups --------------------------------------------------------------------------

    def find(self, device: int, number: int) -> Mirrored | None:
        """Return the model of a real inode, if it is in a writable mount."""
        return self._inodes.get((device, number))

    def find_status(self, status: os.stat_result | None) -> Mirrored | None:
        """Like `find`, for the result of a stat call."""
        return None if status is None else self._inodes.get((status.st_dev, status.st_ino))

    def stat(self, path: str, *, follow: bool = True) -> os.stat_result | None:
        """Return the real status of one of the program's absolute paths, if it exists."""
        return stat_in_root(self._root, path, follow=follow)

    def inodes_in(self, *mounts: str) -> tuple[Inode, ...]:
        """Return the models in some mounts, including those of open files that have no name."""
        return tuple(one.inode for one in self._inodes.values() if one.mount in mounts)

    def outside_path(self, mount: str, path: str) -> str:
        """Return our name for a path in a mount. It must not lead through symbolic links."""
        return f"/proc/self/fd/{self._mounts[mount]}/.{path.removeprefix(mount)}"

    def adopt(self, status: os.stat_result, now_ns: int) -> Mirrored | None:
        """Return the model of a real inode in a writable mount, and create it if it is new."""
        mount = self._devices.get(status.st_dev)
        if mount is not None and self.find_status(status) is None:
            number = next(self.storage.volume_of(mount).inode_numbers)
            inode = _KINDS.get(stat.S_IFMT(status.st_mode), Inode)(number, status.st_mode, now_ns)
            self._inodes[status.st_dev, status.st_ino] = Mirrored(inode, mount)
        return self.find_status(status)

    def find_open_files(self, pids: Iterable[int]) -> set[Inode]:
        """Return the models of the files for which these processes have a descriptor."""
        links = (entry.path for pid in pids for entry in os.scandir(f"/proc/{pid}/fd"))
        files = (self.find_status(os.stat(link)) for link in links)
        return {file.inode for file in files if file is not None}

    def forget_deleted_files(self, pids: Iterable[int]) -> None:
        """Now and then, free the models that have no name and that no process has open."""
        if len(self._inodes) < self._next_sweep:
            return
        opened = self.find_open_files(pids)
        self._inodes = {
            key: file
            for key, file in self._inodes.items()
            if file.inode.links or file.inode in opened
        }
        self._next_sweep = len(self._inodes) + _SWEEP_INTERVAL

    # -- from the model to the mounts -----------------------------------------------------

    def populate(self, root: str, foreign: Collection[str]) -> None:
        """Copy the model's files into the mounts of a new container.

        Args:
            root: The path under which we see the container's root directory.
            foreign: The files of the real machine that the mounts show. They have no model.
        """
        self._root, self._foreign = os.open(root, os.O_PATH), foreign
        self.generated_devices = os.fstat(self._root).st_dev, os.stat("/proc").st_dev
        for mount in WRITABLE:
            self._mounts[mount] = os.open(f"{root}{mount}", os.O_PATH)
            self._devices[os.fstat(self._mounts[mount]).st_dev] = mount
            created: dict[Inode, str] = {}
            for path, inode in walk(self.storage.top_directory(mount), mount):
                real = self.outside_path(mount, path)
                inode.label = path
                if path in foreign:
                    raise Unsupported(f"needs this machine's {path}, and has its own; rename one")
                if inode in created:
                    os.link(created[inode], real, follow_symlinks=False)
                elif path != mount:
                    _create(real, inode)
                if isinstance(inode, SparseFile):
                    os.utime(real, (0, 0))  # for `files_read`; the program sees the model's times
                    self._initial_files.append((path, real, inode, inode.atime_ns))
                created.setdefault(inode, real)
            # Children come first, because a directory's mode may deny us access to them.
            for inode, real in reversed(created.items()):
                status = os.lstat(real)
                self._inodes[status.st_dev, status.st_ino] = Mirrored(inode, mount)
                if not isinstance(inode, Symlink):
                    os.chmod(real, stat.S_IMODE(inode.mode))

    # -- from the mounts to the model -----------------------------------------------------

    def watch_mapping(self, file: Mirrored, copy: int) -> None:
        """Note that the program can write to a file without system calls from now on."""
        for old in [one for one in self._mapped if not one.inode.links]:
            self.capture_mapped(old)
            os.close(self._mapped.pop(old))
        if file not in self._mapped:
            # Open it anew. A duplicate of `copy` would share the program's offset and its locks.
            self._mapped[file] = os.open(f"/proc/self/fd/{copy}", os.O_RDONLY)

    def capture_mapped(self, file: Mirrored | None, start: int = 0, end: int = _END) -> None:
        """Record what has been written through the mappings of a file, or of all files."""
        for one, fd in self._mapped.items():
            if file is None or file == one:
                self.capture(one, fd, start, end)

    def capture(self, file: Mirrored, fd: int, start: int = 0, end: int = _END) -> None:
        """Record as writes the pages that overlap a range and differ from the model."""
        assert isinstance(file.inode, SparseFile)
        check_space(file.mount, fd)
        size = len(file.inode.data)
        for offset, data in _runs(_changed_pages(file.inode, fd, start, end)):
            self.storage.apply_change(file.mount, Write(file.inode, offset, data[: size - offset]))

    def files_read(self) -> Iterator[str]:
        """Yield the files from before the boot that have been read.

        The tracer does not record reads. `populate` has set each real access time to 0 instead.
        """
        for path, real, inode, atime_ns in self._initial_files if self._mounts else ():
            with suppress(OSError):  # the program has removed it
                file = self.find_status(status := os.lstat(real))
                # A file that was replaced or touched also has a new access time.
                if status.st_atime and file and file.inode is inode and inode.atime_ns == atime_ns:
                    yield path

    def finish(self) -> None:
        """Record the last writes to mappings, and check that the model has missed nothing.

        Raises:
            Unsupported: If it has, because a crash would then be drawn from the wrong contents.
        """
        self.capture_mapped(None)
        for mount in self._mounts:
            for path, inode in walk(self.storage.top_directory(mount), mount):
                with suppress(PermissionError):  # the program has locked itself out, and us too
                    if not self._is_equal(self.outside_path(mount, path), path, inode):
                        raise Unsupported(f"has changed {path!r} in a way that is not simulated")

    def _is_equal(self, real: str, path: str, inode: Inode) -> bool:
        status = os.lstat(real)
        if (status.st_mode ^ inode.mode) & ~0o7000:  # the kernel clears set-user-ID bits by itself
            return False
        if isinstance(inode, Directory):
            names = inode.entries.keys() ^ os.listdir(real)
            return all(f"{path}/{name}" in self._foreign for name in names)
        if isinstance(inode, SparseFile):
            with open(real, "rb", buffering=0) as file:
                return status.st_size == inode.size() and not _changed_pages(inode, file.fileno())
        return not isinstance(inode, Symlink) or os.readlink(real) == inode.target


def check_space(mount: str, fd: int, more_bytes: int = 0) -> None:
    """End the run if the mount of an open file would hold too much data."""
    usage = os.fstatvfs(fd)
    if (usage.f_blocks - usage.f_bfree) * usage.f_frsize + more_bytes > MAX_MOUNT_BYTES:
        raise Unsupported(
            f"stores more than {MAX_MOUNT_BYTES >> 20} MiB in {mount}; configure smaller files, "
            "because they are kept in memory"
        )


def walk(inode: Inode, path: str) -> Iterator[tuple[str, Inode]]:
    """Yield an inode and all below it with their paths, each directory before its entries."""
    yield path, inode
    if isinstance(inode, Directory):
        for name, child in sorted(inode.entries.items()):
            assert child is not None  # None would hide a real file, and these volumes have none
            yield from walk(child, f"{path}/{name}")


def _create(path: str, inode: Inode) -> None:
    if isinstance(inode, Directory):
        os.mkdir(path)
    elif isinstance(inode, Symlink):
        os.symlink(inode.target, path)
    elif isinstance(inode, SparseFile):
        with open(path, "xb", buffering=0) as file:
            file.truncate(size := len(inode.data))
            for offset, data in _runs(inode.data.pages):
                os.pwrite(file.fileno(), data[: size - offset], offset)
    else:
        os.mknod(path, inode.mode)


def _changed_pages(file: SparseFile, fd: int, start: int = 0, end: int = _END) -> dict[int, bytes]:
    """Return the real contents of the pages that differ from the model, without reading holes."""
    old, start, end = file.data.pages, start - start % PAGE_BYTES, end + -end % PAGE_BYTES
    real = dict.fromkeys((offset for offset in old if start <= offset < end), ZERO_PAGE)
    while start < end and (start := _next_data(fd, start)) < end:
        stop = min(end, os.lseek(fd, start, os.SEEK_HOLE))
        data = os.pread(fd, stop - start, start)
        for at in range(0, len(data), PAGE_BYTES):
            real[start + at] = data[at : at + PAGE_BYTES].ljust(PAGE_BYTES, b"\0")
        start = stop
    return {offset: page for offset, page in real.items() if page != old.get(offset, ZERO_PAGE)}


def _next_data(fd: int, offset: int) -> int:
    try:
        return os.lseek(fd, offset, os.SEEK_DATA)
    except OSError as error:
        if error.errno != errno.ENXIO:
            raise
        return _END


def _runs(pages: Mapping[int, bytes]) -> Iterator[tuple[int, bytes]]:
    """Join adjacent pages, and yield the offset and contents of each run."""
    # Within a run, a page's offset minus its index times the page size is constant.
    for _, run in groupby(enumerate(sorted(pages)), lambda one: one[1] - one[0] * PAGE_BYTES):
        offsets = [offset for _, offset in run]
        yield offsets[0], b"".join(pages[offset] for offset in offsets)
