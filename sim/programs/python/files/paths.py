"""The system calls on paths. Methods have the names and signatures of module ``os``."""

from __future__ import annotations

import errno
import os
import stat
import sys
import traceback
from typing import Any, NamedTuple, TypeVar

from splitbrain._runtime.error_attribution import is_user_code
from splitbrain.sim.programs.host.disk.inodes import (
    DEVICES,
    Directory,
    Entry,
    File,
    Inode,
    Symlink,
)
from splitbrain.sim.programs.host.disk.volume import Relink
from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.running import os_error, outside_simulation
from splitbrain.sim.programs.python.files.descriptors import Descriptors, OpenFile, Trail

_MAX_SYMLINKS = 40
_MAX_NAME_BYTES = 255
_LISTING_PACKAGES = ("splitbrain", "glob", "os", "pathlib")  # they list folders for their callers
_O_DIRECTORY, _O_NOFOLLOW = getattr(os, "O_DIRECTORY", 0), getattr(os, "O_NOFOLLOW", 0)

_Kind = TypeVar("_Kind", bound=Inode)
DirFd = int | None


class Location(NamedTuple):
    """A resolved path.

    Attributes:
        parents: The trail to the directory that contains ``name``. If ``name`` is empty and
            ``inode`` is a directory, the trail ends with ``inode`` itself.
        name: The last component. It is empty for the root, ``.``, ``..`` and a descriptor.
        inode: What is at the path, or None if nothing is.
    """

    parents: Trail
    name: str
    inode: Inode | None

    def require_inode(self) -> Inode:
        """Return the inode, or raise FileNotFoundError."""
        if self.inode is None:
            raise os_error(errno.ENOENT)
        return self.inode

    def make_directory_entry(self, inode: Inode | None) -> Entry:
        """Return the entry that puts ``inode`` here."""
        if not self.name:
            raise os_error(errno.EINVAL)
        return Entry(self.parents[-1][1], self.name, inode)

    def directory_chain(self) -> Trail:
        """Return the trail that ends with this location, which must be a directory."""
        inode = self.require_inode()
        if not isinstance(inode, Directory):
            raise os_error(errno.ENOTDIR)
        return (*self.parents, (self.name, inode)) if self.name else self.parents


class FileSystem:
    """One incarnation's view of its node's files."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self.descriptors = host.get_or_create_component(Descriptors)
        self._volume = self.descriptors.storage.volume_for_new_incarnation()
        self._root: Trail = (("", self._volume.root),)
        self._cwd: Trail = ()  # resolved on first use
        self._umask = 0o022
        with outside_simulation():
            self._start_directory = os.getcwd()

    def _resolve_path(self, path: Any, dir_fd: DirFd = None, follow: bool = True) -> Location:
        if isinstance(path, int):
            file = self.descriptors.get(path)
            return Location(file.trail, "", file.inode)
        text = os.fsdecode(path).replace(os.sep, "/")
        if "\0" in text:
            raise ValueError("embedded null byte")
        if not text:
            raise os_error(errno.ENOENT)
        if _is_absolute(text):
            start = self._root
        else:
            start = (
                self._working_directory()
                if dir_fd is None
                else self._resolve_path(dir_fd).directory_chain()
            )
        found = self._walk_path_components(start, text, follow)
        if text.endswith("/") and isinstance(found.inode, File):
            raise os_error(errno.ENOTDIR)
        return found

    def _walk_path_components(self, start: Trail, text: str, follow: bool) -> Location:
        """Resolve a path from ``start``. Follow a symlink at its end only if ``follow`` is true."""
        here = Location(start, "", start[-1][1])
        names = _reversed_path_components(text)  # a stack, with the next component on top
        links = 0
        while names:
            trail, name = here.directory_chain(), names.pop()
            if len(os.fsencode(name)) > _MAX_NAME_BYTES:
                raise os_error(errno.ENAMETOOLONG)
            if name == "..":
                trail = trail[:-1] or trail  # the root is its own parent
            elif name != ".":
                inode = trail[-1][1].get(name)
                if not (isinstance(inode, Symlink) and (names or follow)):
                    here = Location(trail, name, inode)
                    continue
                # Continue with the components of the symlink's target.
                if (links := links + 1) > _MAX_SYMLINKS:
                    raise os_error(errno.ELOOP)
                names += _reversed_path_components(inode.target)
                trail = self._root if _is_absolute(inode.target) else trail
            here = Location(trail, "", trail[-1][1])
        return here

    def _working_directory(self) -> Trail:
        self._cwd = self._cwd or self._resolve_path(self._start_directory).directory_chain()
        return self._cwd

    def _format_path_for_trace(self, at: Location) -> str:
        """Format a path for the trace, which must not depend on where the run was started."""
        path = _join_absolute_path(at.parents, at.name)
        start = self._start_directory
        return "." if path == start else path.removeprefix(start + os.sep)

    def _new_inode(self, kind: type[_Kind], mode: int) -> _Kind:
        now_ns = self._host.clock.wall_us() * 1000
        return kind(next(self._volume.inode_numbers), mode & ~self._umask, now_ns)

    def _change_directory_entries(self, verb: str, *changes: tuple[Location, Inode | None]) -> None:
        """Put each inode at its location, as one change to the disk. None removes the entry."""
        if verb not in ("rename", "rmdir", "unlink"):
            self.descriptors.storage.space.admit_name()
        entries = tuple(at.make_directory_entry(inode) for at, inode in changes)
        labels = [self._format_path_for_trace(at) for at, _ in changes]
        for entry, label in zip(entries, labels, strict=True):
            entry.directory.mtime_ns = self._host.clock.wall_us() * 1000
            if entry.inode is not None:
                entry.inode.label = label
        self.descriptors.storage.apply_change(
            self._host, Relink(entries, " ".join([verb, *labels]))
        )

    def _create_entry(self, verb: str, path: Any, dir_fd: DirFd, inode: Inode) -> None:
        at = self._resolve_path(path, dir_fd, follow=False)
        if at.inode is not None:
            raise os_error(errno.EEXIST)
        self._change_directory_entries(verb, (at, inode))

    def open(self, path: Any, flags: int, mode: int = 0o777, *, dir_fd: DirFd = None) -> int:
        exclusive = flags & os.O_CREAT and flags & os.O_EXCL
        at = self._resolve_path(
            os.fspath(path), dir_fd, follow=not (exclusive or flags & _O_NOFOLLOW)
        )
        if not flags & (os.O_WRONLY | os.O_RDWR | os.O_TRUNC):
            # Record the read even if the file is missing, because a crash may have lost it.
            host = self._host
            host.machine.record_read(self._format_path_for_trace(at), host.cluster.now)
        if at.inode is None and flags & os.O_CREAT:
            at = at._replace(inode=self._new_inode(File, stat.S_IFREG | stat.S_IMODE(mode)))
            self._change_directory_entries("create", (at, at.inode))
        elif exclusive:
            raise os_error(errno.EEXIST)
        inode = at.require_inode()
        inode.label = self._format_path_for_trace(at)
        trail = at.directory_chain() if flags & _O_DIRECTORY or isinstance(inode, Directory) else ()
        if isinstance(inode, Symlink):
            raise os_error(errno.ELOOP)
        if isinstance(inode, File):
            if inode.data and flags & os.O_TRUNC:
                self.descriptors.write_or_truncate(inode, 0, None)
        elif trail:  # a directory
            if flags & (os.O_WRONLY | os.O_RDWR | os.O_CREAT):
                # A write with O_DIRECTORY is a request for O_TMPFILE. After EISDIR, tempfile would
                # stop using that flag for the rest of the real process.
                raise os_error(errno.EOPNOTSUPP if flags & _O_DIRECTORY else errno.EISDIR)
        elif inode.real.removeprefix("/dev/") not in DEVICES:
            self._host.raise_not_simulated(
                f"the device, pipe or socket {inode.label}", "use a regular file"
            )
        return self.descriptors.add(OpenFile(inode, flags, trail))

    def stat(
        self, path: Any, *, dir_fd: DirFd = None, follow_symlinks: bool = True
    ) -> os.stat_result:
        self._record_inspection(path, dir_fd)
        return self._lookup_inode(path, dir_fd=dir_fd, follow_symlinks=follow_symlinks).stat()

    def lstat(self, path: Any, *, dir_fd: DirFd = None) -> os.stat_result:
        return self._lookup_inode(path, dir_fd=dir_fd, follow_symlinks=False).stat()

    def _record_inspection(self, path: Any, dir_fd: DirFd) -> None:
        """Count a test of a log's existence or size as a read, since recovery begins with one."""
        machine = self._host.machine
        if machine.incomplete_logs and not isinstance(path, int):
            machine.record_log_read(self._format_path_for_trace(self._resolve_path(path, dir_fd)))

    def _lookup_inode(
        self, path: Any, *, dir_fd: DirFd = None, follow_symlinks: bool = True
    ) -> Inode:
        return self._resolve_path(path, dir_fd, follow_symlinks).require_inode()

    def access(self, path: Any, mode: int, *, effective_ids: bool = False, **lookup: Any) -> bool:
        """Allow reading and writing any file that exists. Only the execute bits are checked."""
        try:
            self._record_inspection(path, lookup.get("dir_fd"))
            return bool(self._lookup_inode(path, **lookup).mode & 0o111 or not mode & os.X_OK)
        except OSError:
            return False

    def listdir(self, path: Any = None) -> list[Any]:
        path = "." if path is None else path
        trail = self._resolve_path(path).directory_chain()
        names = trail[-1][1].entry_names()
        self._record_search_for_logs(trail, names)
        return list(map(os.fsencode, names)) if isinstance(path, bytes) else names

    def _record_search_for_logs(self, folder: Trail, names: list[str]) -> None:
        """Count a listing as a read of each log that it lacks, which the program may be seeking."""
        machine = self._host.machine
        for log in sorted(machine.incomplete_logs):
            name = os.path.basename(log)
            is_in_folder = self._format_path_for_trace(Location(folder, name, None)) == log
            if is_in_folder and name not in names and _is_listed_by_program():
                machine.record_log_read(log, verb="listed the folder of")

    def mkdir(self, path: Any, mode: int = 0o777, *, dir_fd: DirFd = None) -> None:
        self._create_entry("mkdir", path, dir_fd, self._new_inode(Directory, stat.S_IFDIR | mode))

    def rmdir(self, path: Any, *, dir_fd: DirFd = None) -> None:
        at = self._resolve_path(path, dir_fd, follow=False)
        _check_directory_empty(at)
        self._change_directory_entries("rmdir", (at, None))

    def unlink(self, path: Any, *, dir_fd: DirFd = None) -> None:
        at = self._resolve_path(path, dir_fd, follow=False)
        if isinstance(at.require_inode(), Directory):
            raise os_error(errno.EISDIR)
        self._change_directory_entries("unlink", (at, None))

    remove = unlink

    def rename(
        self, src: Any, dst: Any, *, src_dir_fd: DirFd = None, dst_dir_fd: DirFd = None
    ) -> None:
        old, new = (
            self._resolve_path(src, src_dir_fd, False),
            self._resolve_path(dst, dst_dir_fd, False),
        )
        inode = old.require_inode()
        if inode is new.inode:
            return
        if any(parent is inode for _, parent in new.parents):
            raise os_error(errno.EINVAL)
        if any(parent is new.inode for _, parent in old.parents):
            raise os_error(errno.ENOTEMPTY)
        if isinstance(inode, Directory) and new.inode is not None:
            _check_directory_empty(new)
        elif isinstance(new.inode, Directory):
            raise os_error(errno.EISDIR)
        self._change_directory_entries("rename", (old, None), (new, inode))

    replace = rename

    def link(
        self,
        src: Any,
        dst: Any,
        *,
        src_dir_fd: DirFd = None,
        dst_dir_fd: DirFd = None,
        follow_symlinks: bool = False,
    ) -> None:
        inode = self._resolve_path(src, src_dir_fd, follow_symlinks).require_inode()
        if (
            isinstance(inode, Directory)
            and self._resolve_path(dst, dst_dir_fd, False).inode is None
        ):
            raise os_error(errno.EPERM)
        self._create_entry("link", dst, dst_dir_fd, inode)

    def symlink(
        self, src: Any, dst: Any, target_is_directory: bool = False, *, dir_fd: DirFd = None
    ) -> None:
        link = self._new_inode(Symlink, 0)
        link.mode, link.target = stat.S_IFLNK | 0o777, os.fsdecode(src)
        self._create_entry("symlink", dst, dir_fd, link)

    def readlink(self, path: Any, *, dir_fd: DirFd = None) -> str | bytes:
        link = self._lookup_inode(path, dir_fd=dir_fd, follow_symlinks=False)
        if not isinstance(link, Symlink):
            raise os_error(errno.EINVAL)
        return os.fsencode(link.target) if isinstance(path, bytes) else link.target

    def truncate(self, path: Any, length: int) -> None:
        inode = self._lookup_inode(path)
        if not isinstance(inode, File):
            raise os_error(errno.EISDIR if isinstance(inode, Directory) else errno.EINVAL)
        self.descriptors.write_or_truncate(inode, length, None)

    def chmod(self, path: Any, mode: int, **lookup: Any) -> None:
        inode = self._lookup_inode(path, **lookup)
        inode.mode = stat.S_IFMT(inode.mode) | stat.S_IMODE(mode)

    def utime(self, path: Any, times: Any = None, *, ns: Any = None, **lookup: Any) -> None:
        inode = self._lookup_inode(path, **lookup)
        if times is not None:
            ns = [int(seconds * 10**9) for seconds in times]
        inode.atime_ns, inode.mtime_ns = ns or [self._host.clock.wall_us() * 1000] * 2

    def chown(self, path: Any, *ids: int, **lookup: Any) -> None:
        """Check only that the file exists: owners and flags are not stored."""
        self._lookup_inode(path, **lookup)

    lchown = chflags = chown

    def listxattr(self, path: Any = ".", *args: Any, **kwargs: Any) -> None:
        """Fail like a file system without extended attributes."""
        raise os_error(errno.ENOTSUP)

    getxattr = setxattr = removexattr = listxattr

    def mkfifo(self, path: Any, *args: Any, **kwargs: Any) -> None:
        self._host.raise_not_simulated("a named pipe or device", "use a socket or an asyncio.Queue")

    mknod = mkfifo

    def statvfs(self, path: Any) -> Any:
        """Report an empty 64 GiB disk, so that runs do not depend on the real one."""
        self._lookup_inode(path)
        counts = [1 << 24] * 6  # total, free and available, first of blocks and then of inodes
        space = self.descriptors.storage.space
        if space.is_full:
            counts[1] = counts[2] = space.count_free_pages()
        return os.statvfs_result((4096, 4096, *counts, 0, _MAX_NAME_BYTES))

    fstatvfs = statvfs

    def sync(self) -> None:
        self.descriptors.storage.sync(self._host, None)

    def chdir(self, path: Any) -> None:
        self._cwd = self._resolve_path(path).directory_chain()

    fchdir = chdir

    def getcwd(self) -> str:
        return _join_absolute_path(self._working_directory())

    def getcwdb(self) -> bytes:
        return os.fsencode(self.getcwd())

    def umask(self, mask: int) -> int:
        previous, self._umask = self._umask, mask & 0o777
        return previous


def format_path_for_trace(host: Host, path: str) -> str:
    """Return the name by which traces and `Machine.record_read` know a file, or raise OSError."""
    files = host.get_or_create_component(FileSystem)
    return files._format_path_for_trace(files._resolve_path(path))


def _is_listed_by_program() -> bool:
    """Return False if a library lists a folder, as ``importlib.metadata`` does for ``sys.path``."""
    for frame, _ in traceback.walk_stack(sys._getframe()):
        package = str(frame.f_globals.get("__name__")).partition(".")[0]
        if package not in _LISTING_PACKAGES:
            file = frame.f_code.co_filename
            return is_user_code(file) or file == "<watch>"
    return False


def _is_absolute(text: str) -> bool:
    return text.startswith("/") or os.path.isabs(text)


def _reversed_path_components(text: str) -> list[str]:
    return [name for name in reversed(text.replace(os.sep, "/").split("/")) if name]


def _join_absolute_path(trail: Trail, last: str = "") -> str:
    path = os.sep.join(filter(None, [*(name for name, _ in trail), last]))
    return path if os.path.splitdrive(path)[0] else os.sep + path  # a Windows drive needs no slash


def _check_directory_empty(at: Location) -> None:
    if at.directory_chain()[-1][1].entry_names():
        raise os_error(errno.ENOTEMPTY)
