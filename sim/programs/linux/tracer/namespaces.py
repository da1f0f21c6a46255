"""The machine that a traced program sees: namespaces of its own, and a root directory to match.

The namespaces need no privileges. With them the kernel numbers processes the same way in every run,
has no network to offer, and frees all files and shared memory when the last process has died.
"""

from __future__ import annotations

import ctypes
import os
import resource
import signal
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import PurePosixPath

from splitbrain.sim.programs.command.keys import DATA
from splitbrain.sim.programs.linux.tracer.abi import MountAttr
from splitbrain.sim.programs.linux.tracer.bindings import libc
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS
from splitbrain.sim.programs.linux.tracer.executable import PROJECT

WRITABLE = (DATA, "/tmp", "/run", "/dev/shm")
"""The directories that a node has to itself. Each is a tmpfs mount."""
USER_ID = 1000  # not 0, as which many servers refuse to run
CPUS, MEMORY_BYTES = 4, 8 << 30
OUTSIDE = "/.outside"
"""Where the real root directory is."""

_NEW_NAMESPACES = 0x10000000 | 0x20000 | 0x20000000 | 0x40000000 | 0x8000000  # user mnt pid net ipc
_BIND, _RECURSIVE, _PRIVATE = 0x1000, 0x4000, 0x40000
_AT_FDCWD, _AT_RECURSIVE, _READ_ONLY = -100, 0x8000, 1
_CLOSE_RANGE_CLOEXEC, _OPEN_TREE_CLONE = 4, 1
_OWN = {"/dev", "/etc", "/proc", "/sys", PROJECT, *WRITABLE}  # not mounted from the real root
_MAX_OPEN_FILES = 16384
_LINKS = {
    **{
        f"/proc/self/{name}": f"{OUTSIDE}/proc/self/{name}" for name in ("cwd", "exe", "fd", "maps")
    },
    **{
        f"/dev/{name}": f"/proc/self/fd/{n}" for n, name in enumerate(("stdin", "stdout", "stderr"))
    },
    "/dev/fd": "/proc/self/fd",
    "/etc/localtime": "/usr/share/zoneinfo/UTC",
}


def hidden_entries(paths: Iterable[str]) -> list[str]:
    """Return the real entries of `WRITABLE` directories that lead to ``paths``.

    The node's own mounts would hide them. For ``/run/build/server``, the entry is ``/run/build``.
    """
    entries = set()
    for path in (form for one in paths for form in (os.path.normpath(one), os.path.realpath(one))):
        for folder in WRITABLE:
            if path.startswith(f"{folder}/") and os.path.exists(path):
                entries.add(f"{folder}/{PurePosixPath(path).relative_to(folder).parts[0]}")
    return sorted(entries)


def enter_namespaces(directory: str, files: Mapping[str, str], mounted: Iterable[str]) -> int:
    """Move this process, which has just been forked, to a machine of its own.

    Args:
        directory: The real folder to show as `PROJECT`, without symbolic links.
        files: The read-only files, by their path.
        mounted: Real entries of the `WRITABLE` directories that stay visible, read-only.

    Returns:
        A descriptor of its ``/proc``, through which that can still be changed.

    Raises:
        OSError: If the system does not allow it. Its ``filename`` names the step.
    """
    user, group = os.geteuid(), os.getegid()
    _call("unshare", _NEW_NAMESPACES)
    _write("/proc/self/setgroups", "deny")
    _write("/proc/self/uid_map", f"{USER_ID} {user} 1")
    _write("/proc/self/gid_map", f"{USER_ID} {group} 1")
    os.umask(0o022)
    _call("mount", None, "/", None, _RECURSIVE | _PRIVATE, None)
    # This mount becomes the new root. pivot_root moves it away, which uncovers the real /tmp again.
    _mount_tmpfs("/tmp", "mode=755")
    os.mkdir(f"/tmp{OUTSIDE}")
    _call("pivot_root", "/tmp", f"/tmp{OUTSIDE}")
    _build_root(directory, files)
    proc = _call("open_tree", _AT_FDCWD, "/proc", _OPEN_TREE_CLONE)
    read_only = bytes(MountAttr(attr_set=_READ_ONLY))
    _call("mount_setattr", _AT_FDCWD, "/", _AT_RECURSIVE, read_only, len(read_only))
    for folder in WRITABLE:
        _mount_tmpfs(folder, "mode=700" if folder == DATA else "mode=1777")
    for entry in mounted:
        _show(entry)
    os.chdir(DATA)
    return proc


def _build_root(directory: str, files: Mapping[str, str]) -> None:
    for path in (*WRITABLE, *map(os.path.dirname, (*files, *_LINKS))):
        os.makedirs(path, exist_ok=True)
    for path, text in files.items():
        _write(path, text)
    for path, target in _LINKS.items():
        os.symlink(target, path)
    for name in ("null", "zero", "full", "random", "urandom"):
        _show(f"/dev/{name}")
    for name in sorted(os.listdir(OUTSIDE)):
        if f"/{name}" not in _OWN:
            with suppress(OSError):  # such as a stale network mount
                _show(f"/{name}")
    for name in sorted(os.listdir(f"{OUTSIDE}/etc")):
        with suppress(FileExistsError):
            os.symlink(f"{OUTSIDE}/etc/{name}", f"/etc/{name}")
    _show(directory, PROJECT)


def _show(real: str, path: str = "") -> None:
    """Make a real file or directory visible, by default under its own name."""
    source, path = OUTSIDE + real, path or real
    if os.path.islink(source):
        os.symlink(os.readlink(source), path)
        return
    if os.path.isdir(source):
        os.mkdir(path)
    else:
        _write(path, "")
    _call("mount", source, path, None, _BIND | _RECURSIVE, None)


def reset_process_settings() -> None:
    """Replace what a forked process inherits from whoever started splitbrain."""
    for number in signal.valid_signals():
        libc().signal(int(number), None)
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    for kind, wanted in (
        (resource.RLIMIT_CORE, 0),
        (resource.RLIMIT_NOFILE, _MAX_OPEN_FILES),
        (resource.RLIMIT_STACK, 8 << 20),  # the addresses of all other mappings depend on it
    ):
        hard = resource.getrlimit(kind)[1]
        limit = wanted if hard == resource.RLIM_INFINITY else min(wanted, hard)
        resource.setrlimit(kind, (limit, hard if kind == resource.RLIMIT_STACK else limit))
    _call("close_range", 3, 0xFFFFFFFF, _CLOSE_RANGE_CLOEXEC)


def _mount_tmpfs(path: str, options: str) -> None:
    _call("mount", "tmpfs", path, "tmpfs", 0, options)


def _write(path: str, text: str) -> None:
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT, 0o644)
    try:
        os.write(descriptor, text.encode())
    finally:
        os.close(descriptor)


def _call(name: str, *arguments: str | bytes | int | None) -> int:
    converted = (
        os.fsencode(one) if isinstance(one, str | bytes) else ctypes.c_long(one or 0)
        for one in arguments
    )
    result: int = libc().syscall(NUMBERS[name], *converted)
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), name)
    return result
