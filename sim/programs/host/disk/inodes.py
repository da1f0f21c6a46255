"""Files, directories and links, each with its current and its durable contents."""

from __future__ import annotations

import errno
import io
import os
import stat
from collections import deque
from collections.abc import Iterable
from functools import cached_property
from typing import NamedTuple

from splitbrain.sim.programs.host.disk.page_set import PageSet, pages_beyond, pages_touching
from splitbrain.sim.programs.host.disk.sparse import PAGE_BYTES, ZERO_PAGE, SparseBytes
from splitbrain.sim.programs.host.running import outside_simulation

DEVICES = ("null", "zero", "random", "urandom", "stdout", "stderr")


class Inode:
    """The attributes of any kind of file.

    ``real`` is the path on the real disk that supplies its initial contents, or "" if none does.
    """

    def __init__(self, number: int, mode: int, mtime_ns: int = 0, real: str = "") -> None:
        self.number, self.mode, self.real = number, mode, real
        self.mtime_ns = self.atime_ns = mtime_ns
        self.links = 1 if real else 0
        self.label = os.path.basename(real)  # its latest path, for the trace

    def size(self) -> int:
        """Return ``st_size``."""
        return 0

    def stat(self) -> os.stat_result:
        """Return the result of ``os.stat``."""
        size = self.size()
        owner = os.getuid() if hasattr(os, "getuid") else 0
        times = {"st_atime": self.atime_ns, "st_mtime": self.mtime_ns, "st_ctime": self.mtime_ns}
        named: dict[str, float] = {"st_blksize": 4096, "st_blocks": -(-size // 512), "st_rdev": 0}
        named |= {"st_flags": 0, "st_file_attributes": 0, "st_reparse_tag": 0}
        for name, ns in times.items():
            named |= {name: ns / 1e9, f"{name}_ns": ns}
        seconds = (ns // 10**9 for ns in times.values())
        return os.stat_result(
            (self.mode, self.number, 1, self.links, owner, owner, size, *seconds),
            {name: value for name, value in named.items() if hasattr(os.stat_result, name)},
        )


class Write(NamedTuple):
    """A write at ``offset``, or a truncation to that size if ``data`` is None."""

    file: File
    offset: int
    data: bytes | None
    number: int = 0  # its position among the volume's changes

    def apply(self, contents: bytearray | SparseBytes) -> None:
        """Change ``contents`` in place."""
        if self.data is None or self.offset > len(contents):
            if isinstance(contents, SparseBytes):
                contents.resize(self.offset)
            else:
                contents[self.offset :] = bytes(max(0, self.offset - len(contents)))
        if self.data is not None:
            contents[self.offset : self.offset + len(self.data)] = self.data


class File(Inode):
    """A regular file."""

    real_size = 0  # lets `size` answer before `durable` has read the real file

    @cached_property
    def durable(self) -> bytearray:
        """The contents that survive any power loss."""
        if not self.real:
            return bytearray()
        with io.FileIO(self.real) as file:
            return bytearray(file.readall())

    @cached_property
    def unsynced_writes(self) -> deque[Write]:
        """The writes that are only in the page cache."""
        return deque()

    @cached_property
    def data(self) -> bytearray:
        """The contents that a read sees."""
        data = self.durable.copy()
        for write in self.unsynced_writes:
            write.apply(data)
        return data

    @cached_property
    def allocated(self) -> PageSet:
        """The pages that take up space. A file of the real disk is taken to have no holes."""
        pages = PageSet()
        pages.add(pages_touching(0, self.real_size))
        return pages

    def apply(self, write: Write) -> None:
        """Change the contents that a read sees, and the pages that they take up."""
        if write.data is not None:
            self.allocated.add(pages_touching(write.offset, write.offset + len(write.data)))
        elif write.offset < len(self.data):
            self.allocated.remove(pages_beyond(write.offset))
        write.apply(self.data)

    def reallocate_after_loss(self) -> None:
        """Match `allocated` to what is left, after a crash has lost a write or a truncation."""
        self.allocated.remove(pages_beyond(len(self.data)))
        for offset in self._offsets_of_pages_with_data():
            self.allocated.add(pages_touching(offset, offset + 1))

    def _offsets_of_pages_with_data(self) -> Iterable[int]:
        data = self.data
        offsets = range(0, len(data), PAGE_BYTES)
        return (
            offset
            for offset in offsets
            if not ZERO_PAGE.startswith(data[offset : offset + PAGE_BYTES])
        )

    def invalidate_cached_data(self) -> None:
        """Derive `data` again after a crash."""
        vars(self).pop("data", None)

    def size(self) -> int:
        return len(self.data) if "durable" in vars(self) else self.real_size


class SparseFile(File):
    """A regular file whose holes take no memory."""

    data: SparseBytes  # type: ignore[assignment]

    def __init__(self, number: int, mode: int, mtime_ns: int = 0) -> None:
        super().__init__(number, mode, mtime_ns)
        self.durable: SparseBytes = SparseBytes()  # type: ignore[assignment]

    def _offsets_of_pages_with_data(self) -> Iterable[int]:
        return self.data.pages


class Symlink(Inode):
    """A symbolic link."""

    target = ""

    def size(self) -> int:
        return len(os.fsencode(self.target))


class Directory(Inode):
    """A directory, stored as its differences from the real one, if there is one.

    Attributes:
        entries: The changed entries that the program sees. None marks a deleted real entry.
        durable: Likewise, the changed entries that survive any power loss.
        initial: The real entries that have been looked up.
    """

    def __init__(self, number: int, mode: int, mtime_ns: int = 0, real: str = "") -> None:
        super().__init__(number, mode, mtime_ns, real)
        self.entries: dict[str, Inode | None] = {}
        self.durable: dict[str, Inode | None] = {}
        self.initial: dict[str, Inode] = {}

    def get(self, name: str) -> Inode | None:
        """Look up an entry."""
        if name in self.entries:
            return self.entries[name]
        if name not in self.initial and self.real:
            drive = os.path.splitdrive(name)[0]  # on Windows, the drives are entries of the root
            found = _load_inode_from_real_disk(
                drive + os.sep if drive else os.path.join(self.real, name)
            )
            if found is not None:
                self.initial[name] = found
        return self.initial.get(name)

    def entry_names(self) -> list[str]:
        """List the entries in sorted order."""
        with outside_simulation():
            real = os.listdir(self.real) if self.real else []
        present = dict.fromkeys([*real, *self.initial], True) | self.entries
        return sorted(name for name, inode in present.items() if inode is not None)


class Entry(NamedTuple):
    """The new value of one directory entry. None removes it."""

    directory: Directory
    name: str
    inode: Inode | None

    def apply(self, entries: dict[str, Inode | None]) -> None:
        """Change the directory's current or durable ``entries``."""
        if self.inode is None and self.name not in self.directory.initial:
            entries.pop(self.name, None)
        else:
            entries[self.name] = self.inode


def _load_inode_from_real_disk(path: str) -> Inode | None:
    if path.removeprefix("/dev/") in DEVICES:
        return Inode(0, stat.S_IFCHR | 0o666, real=path)
    with outside_simulation():
        try:
            found = os.lstat(path)
        except OSError as error:
            if error.errno != errno.ENOENT:
                raise
            return None
        kinds = {stat.S_IFREG: File, stat.S_IFDIR: Directory, stat.S_IFLNK: Symlink}
        kind = kinds.get(stat.S_IFMT(found.st_mode), Inode)
        inode = kind(found.st_ino, found.st_mode, found.st_mtime_ns, path)
        if isinstance(inode, Symlink):
            inode.target = os.readlink(path)
        elif isinstance(inode, File):
            inode.real_size = found.st_size
    return inode
