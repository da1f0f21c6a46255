"""Resolves the paths in a traced program's system calls, in the program's own file tree."""

from __future__ import annotations

import ctypes
import errno
import os
import re

from splitbrain.sim.programs.linux.tracer.abi import OpenHow
from splitbrain.sim.programs.linux.tracer.bindings import libc, signed
from splitbrain.sim.programs.linux.tracer.call_names import NUMBERS

AT_FDCWD = -100
_RESOLVE_IN_ROOT = 0x10
_OWN_DESCRIPTOR = re.compile(r"/(?:proc/self|proc/thread-self|dev)/fd/(\d+)(.*)", re.DOTALL)


def absolute_path(thread_id: int, directory_fd: int, path: bytes) -> str:
    """Make a path absolute, without resolving it. An empty path names ``directory_fd`` itself."""
    text, fd = os.fsdecode(path), signed(directory_fd)
    if own := _OWN_DESCRIPTOR.fullmatch(text):
        fd, text = int(own[1]), own[2].lstrip("/")
    if text.startswith("/"):
        return text
    start = os.readlink(f"/proc/{thread_id}/{'cwd' if fd == AT_FDCWD else f'fd/{fd}'}")
    return os.path.join(start, text) if text else start


def stat_in_root(root_fd: int, path: str, *, follow: bool = True) -> os.stat_result | None:
    """Return the status of an absolute path, or None if it cannot be resolved.

    A plain lookup below ``/proc/PID/root`` would follow absolute symbolic links into our own tree.
    """
    flags = os.O_PATH | os.O_CLOEXEC | (0 if follow else os.O_NOFOLLOW)
    how, long = bytes(OpenHow(flags, resolve=_RESOLVE_IN_ROOT)), ctypes.c_long
    arguments = long(NUMBERS["openat2"]), long(root_fd), os.fsencode(path), how, long(len(how))
    # EAGAIN: a rename anywhere on this machine has raced with the lookup of a "..".
    while (fd := libc().syscall(*arguments)) < 0:
        if ctypes.get_errno() != errno.EAGAIN:
            return None
    try:
        return os.fstat(fd)
    finally:
        os.close(fd)
