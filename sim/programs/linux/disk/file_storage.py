"""The model of a traced node's files: one volume for its disk, and one for its memory."""

from __future__ import annotations

import stat
from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from pathlib import PurePosixPath

from splitbrain.sim.programs.host.clock import EPOCH_US
from splitbrain.sim.programs.host.disk.free_space import FreeSpace
from splitbrain.sim.programs.host.disk.inodes import Directory, Entry, Inode, SparseFile, Write
from splitbrain.sim.programs.host.disk.volume import Change, Relink, Sync, Volume
from splitbrain.sim.programs.linux.tracer.namespaces import WRITABLE
from splitbrain.sim.programs.program import Unsupported

EPOCH_NS = EPOCH_US * 1000
ON_DISK = ("/data", "/tmp")
IN_MEMORY = ("/run", "/dev/shm")
"""The mounts that survive a kill but not a power loss."""


class Storage:
    """The files of a node on a disk without faults or latency, as ``setup`` commands use them.

    The subclass `linux.files.NodeStorage` adds faults and latency, by overriding the methods that
    do nothing here.

    Attributes:
        disk: The volume of the mounts `ON_DISK`.
        memory: The volume of the mounts `IN_MEMORY`.
        space: The free space of ``disk``.
    """

    def __init__(self, disk: Volume, memory: Volume) -> None:
        self.disk, self.memory = disk, memory
        self.space = FreeSpace()

    @classmethod
    def from_templates(cls, files: Mapping[str, str], folders: tuple[str, ...] = ()) -> Storage:
        """Create a storage that has only these folders, and these files, given as text by path."""
        storage = Storage(Volume(real=""), Volume(real=""))
        for mount in WRITABLE:
            volume = storage.volume_of(mount)
            mode = 0o700 if mount == "/data" else 0o1777
            top = Directory(next(volume.inode_numbers), stat.S_IFDIR | mode, EPOCH_NS)
            top.links = 1
            volume.root.initial[mount[1:]] = top
        for path in folders:
            storage._ensure_folder(path)
        for path, text in files.items():
            folder, _, name = path.rpartition("/")
            mount, inode = storage._ensure_folder(folder)
            inode = storage._ensure_entry(mount, inode, name, SparseFile, stat.S_IFREG | 0o644)
            if not isinstance(inode, SparseFile):
                raise Unsupported(f"has both the file {path} and files below it in `files`")
            storage.apply_change(mount, Write(inode, 0, text.encode()))
        storage.sync_all()
        return storage

    def _ensure_folder(self, path: str) -> tuple[str, Inode]:
        """Create a folder and its parents if they are missing. Return its mount and its inode."""
        mount = next(one for one in WRITABLE if f"{path}/".startswith(f"{one}/"))
        inode: Inode = self.top_directory(mount)
        for part in PurePosixPath(path).relative_to(mount).parts:
            inode = self._ensure_entry(mount, inode, part, Directory, stat.S_IFDIR | 0o755)
        return mount, inode

    def _ensure_entry(
        self, mount: str, parent: Inode, name: str, kind: type[Inode], mode: int
    ) -> Inode:
        if not isinstance(parent, Directory):
            raise Unsupported(f"has both a file and, below it, {name} in `files`")
        if (inode := parent.get(name)) is None:
            inode = kind(next(self.volume_of(mount).inode_numbers), mode, EPOCH_NS)
            self.apply_change(mount, Relink((Entry(parent, name, inode),), ""))
        return inode

    def volume_of(self, mount: str) -> Volume:
        """Return the volume that holds a mount."""
        return self.memory if mount in IN_MEMORY else self.disk

    def space_of(self, mount: str) -> FreeSpace:
        """Return the free space of a mount. Those in memory are never full."""
        return FreeSpace() if mount in IN_MEMORY else self.space

    def top_directory(self, mount: str) -> Directory:
        """Return the root directory of a mount."""
        top = self.volume_of(mount).root.initial[mount[1:]]
        assert isinstance(top, Directory)
        return top

    def sync_all(self, unnamed: tuple[Inode, ...] = ()) -> None:
        """Make every change durable at once.

        A file on the disk that is open but has no name is covered only if it is in ``unnamed``.
        """
        for mount in WRITABLE:
            self.apply_change(mount, Sync(None, others=unnamed if mount in ON_DISK else ()))

    def apply_change(self, mount: str, change: Change) -> None:
        """Record a change that the kernel has made in a mount."""
        volume = self.volume_of(mount)
        volume.apply_change(change)
        volume.mark_changes_complete(volume.changes)

    def crash_point(self) -> AbstractContextManager[None]:
        """Enclose a file operation, before or after which a crash may strike."""
        return nullcontext()

    def draw_latency_ns(self, *, is_sync: bool) -> tuple[int, int]:
        """Return how long an fsync or a change takes, and how much of that a fault adds."""
        return 0, 0

    def fault_latency_ns(self, *, is_sync: bool) -> int:
        """Return the time that ``slow`` faults add to an fsync or a change at present."""
        return 0

    def report_read_only(self, path: str) -> None:
        """Tell the user that the program has tried to change a file outside its mounts."""
