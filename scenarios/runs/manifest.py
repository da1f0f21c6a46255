"""The rule for every output: a command loses neither a user's edit nor an earlier result.

Suppose that ``run --out keep`` finds the folder ``keep``. If it holds an unchanged run of the same
scenario and seed, the new run replaces that. Any other run is moved aside, to ``keep_old1``. If the
user has edited one of its files, the command refuses. Files are written atomically, under a lock
on the output itself. The folder around it is never locked, because other commands may share it.

Checksums show that a file is unchanged. A result's folder lists them in its manifest,
``.splitbrain``, which ``sha256sum -c`` verifies. A single page or plot embeds its own. A single
file of another type, such as ``runs.csv``, gets a manifest to itself, ``.runs.csv.splitbrain``.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from errno import EAGAIN
from functools import partial
from hashlib import file_digest, sha256
from pathlib import Path, PurePosixPath

from splitbrain._runtime.output_files import move_aside, naming, replacing
from splitbrain.scenarios.runs.checksums import (
    CHECKSUM_SUFFIXES,
    has_origin,
    has_valid_checksum,
    with_checksum,
)
from splitbrain.scenarios.runs.run_directory import check_writable
from splitbrain.sim.cluster.recorder import write_bytes_atomically
from splitbrain.sim.validation import FieldError

MANIFEST_NAME = ".splitbrain"
_BUSY = "another command is writing there; wait for it, or choose another folder with --out"
FileManifest = Mapping[str, tuple[str, ...]]
"""The digests of a directory's generated files by name; a file being replaced has two."""


def known_files(folder: Path, manifest: str = MANIFEST_NAME) -> FileManifest:
    """Read the manifest of generated files in ``folder``; return {} if there is none."""
    try:
        text = (folder / manifest).read_text(encoding="utf-8", errors="surrogateescape")
    except OSError:
        return {}
    known: dict[str, tuple[str, ...]] = {}
    for digest, name in re.findall("^([0-9a-f]{64})  (.+)", text, re.MULTILINE):
        if _is_inside(name):
            known[name] = (*known.get(name, ()), digest)
    return known


def _is_inside(name: str) -> bool:
    path = PurePosixPath(name)
    return not path.is_absolute() and ".." not in path.parts and "\\" not in name


def digest_of(data: bytes) -> str:
    """Return the hexadecimal SHA-256 of ``data``, as stored in manifests."""
    return sha256(data).hexdigest()


def _digest_of_file(path: Path) -> str:
    with path.open("rb") as file:
        return file_digest(file, "sha256").hexdigest()


def is_generated(path: Path, known: FileManifest | None = None) -> bool:
    """Return whether splitbrain generated this file and it is unmodified.

    ``known`` is the manifest of the file's directory, if it has already been read.
    """
    if path.is_symlink() or not path.is_file():
        return False
    if known is None:
        known = _merge(known_files(path.parent), known_files(path.parent, _own_manifest(path)))
    if path.name in known and _digest_of_file(path) in known[path.name]:
        return True
    ending = path.suffix.lower()
    return ending in CHECKSUM_SUFFIXES and has_valid_checksum(path.read_bytes(), ending)


# -- single files ---------------------------------------------------------------------------------


def _own_manifest(path: Path) -> str:
    return f".{path.name}{MANIFEST_NAME}"


def check_file(path: Path, is_ours: Callable[[Path], bool] = is_generated) -> None:
    """Raise FieldError if the output file ``path`` cannot be created, or a user's file is there."""
    target = path.resolve() if path.is_symlink() else path
    if not target.exists():
        check_writable(target.parent)
    if target.is_file() and not is_ours(target):
        raise _overwrite_error(path)


def write_file(path: Path, data: bytes, origin: str = "") -> None:
    """Write ``data`` as a `new_file`, with a checksum if its type can hold one."""
    with new_file(path, origin) as temporary:
        temporary.write_bytes(with_checksum(data, path.suffix.lower(), origin))


@contextmanager
def new_file(
    path: Path, origin: str = "", is_ours: Callable[[Path], bool] = is_generated
) -> Iterator[Path]:
    """Yield a temporary path to write to, and then put that file at ``path``.

    Args:
        path: The output. An earlier file there is moved aside, unless it has the same bytes or the
            same ``origin``.
        origin: What the file shows, such as the digest of a run.
        is_ours: Tells an unchanged file of ours from a user's.

    Raises:
        FieldError: If a user's file is at ``path``.
    """
    if path.exists() and not path.is_file():  # a pipe, a terminal, /dev/null
        with naming(path):
            yield path
        return
    target = path.resolve() if path.is_symlink() else path
    check_writable(target.parent)
    with lock_file(target):
        with replacing(target) as temporary:
            yield temporary
            digest = _digest_of_file(temporary)
            if target.exists() and _digest_of_file(target) != digest:
                check_file(path, is_ours)
                if not has_origin(target, origin):
                    move_aside(target)
        if known := known_files(target.parent):
            write_manifest(target.parent, {**known, target.name: (digest,)})
        if not is_ours(target):
            write_manifest(target.parent, {target.name: (digest,)}, _own_manifest(target))


def has_content(path: Path, data: bytes) -> bool:
    """Return whether ``path`` is a file whose content equals ``data``."""
    return path.is_file() and path.stat().st_size == len(data) and path.read_bytes() == data


def _overwrite_error(path: Path) -> FieldError:
    allowed = "a new file, or one that matches splitbrain's checksum"
    return FieldError(str(path), allowed, hint="it may hold your work, so move it and try again")


# -- folders --------------------------------------------------------------------------------------


def write_manifest(folder: Path, known: FileManifest, manifest: str = MANIFEST_NAME) -> None:
    """Write the manifest of generated files to ``folder``, in ``sha256sum`` format."""
    lines = [f"{digest}  {name}\n" for name in sorted(known) for digest in known[name]]
    write_bytes_atomically(folder / manifest, "".join(lines).encode(errors="surrogateescape"))


def write_files(
    folder: Path, contents: Mapping[str, bytes], known: FileManifest, obsolete: Iterable[str] = ()
) -> None:
    """Write files into ``folder`` and record their checksums in the folder's manifest.

    ``contents`` maps file names to data. ``known`` is the manifest before this call. Those of its
    files that are ``obsolete`` are deleted, unless they were edited.

    Raises:
        FieldError: If a user's file would be overwritten. Nothing is changed in that case.
    """
    changed = [name for name, data in contents.items() if not has_content(folder / name, data)]
    for name in changed:
        check_destination(folder, name, known)
    digests = {name: (digest_of(data),) for name, data in contents.items()}
    write_manifest(folder, _merge(known, digests))
    for name in changed:
        write_bytes_atomically(folder / name, contents[name])
    write_manifest(folder, {**_without(folder, known, obsolete), **digests})


def check_destination(folder: Path, name: str, known: FileManifest) -> None:
    """Raise FieldError if writing ``name`` in ``folder`` would replace a user's file or symlink."""
    path = folder / name
    subfolders = path.parents[: name.count("/")]  # those between `folder` and the file
    for outer in (*subfolders, path):
        if outer.is_symlink() or (outer != path and outer.exists() and not outer.is_dir()):
            raise _overwrite_error(outer)
    listed = {path.name: known.get(name, ())}
    if path.exists() and not is_generated(path, listed):
        raise _overwrite_error(path)


def move_staged_files(
    folder: Path,
    new: Path,
    is_other: Callable[[], bool] = lambda: False,
    keeps: Callable[[str], bool] = lambda name: False,
) -> None:
    """Move the files from the staging directory ``new`` into ``folder``.

    If ``is_other()`` says that ``folder`` holds another result, the whole folder is moved aside.
    Otherwise each file that splitbrain generated there earlier is overwritten if it has a new
    version, and else deleted, unless ``keeps(name)`` is true.

    Raises:
        FieldError: If a user's file would be overwritten. Nothing is changed in that case.
    """
    files = {path.relative_to(new).as_posix(): path for path in new.rglob("*") if path.is_file()}
    write_manifest(new, {name: (_digest_of_file(path),) for name, path in files.items()})
    if not folder.exists():
        with suppress(OSError):  # another process created it first
            new.rename(folder)
            return
    with lock_result(folder, is_other):
        known = known_files(folder)
        obsolete = [name for name in known if name not in files and not keeps(name)]
        contents = {name: path.read_bytes() for name, path in sorted(files.items())}
        write_files(folder, contents, known, obsolete)


def _merge(known: FileManifest, new: FileManifest) -> FileManifest:
    """Merge two manifests of file checksums, keeping each file's old and new checksums.

    While files are being replaced, either version is then recognized as generated by splitbrain.
    """
    names: Iterable[str] = dict.fromkeys((*known, *new))
    return {name: (*known.get(name, ()), *new.get(name, ())) for name in names}


def _without(folder: Path, known: FileManifest, obsolete: Iterable[str]) -> FileManifest:
    """Delete the ``obsolete`` files that are unchanged, and return the rest of the manifest."""
    rest = dict(known)
    for name in obsolete:
        path = folder / name
        if is_generated(path, {path.name: rest.pop(name)}):
            path.unlink()
            for outer in path.parents[: name.count("/")]:
                with suppress(OSError):  # not empty
                    outer.rmdir()
    return rest


# -- locks ----------------------------------------------------------------------------------------


@contextmanager
def lock_result(
    folder: Path, is_other: Callable[[], bool], *, waits: bool = True
) -> Iterator[None]:
    """Lock ``folder`` for a new result, and first move it aside if it holds another one.

    Raises:
        FieldError: If it holds another one, but cannot be moved.
    """
    while True:
        with lock_folder(folder, waits=waits):
            if not is_other():
                yield
                return
            _require_movable(folder)
            move_aside(folder)


def _require_movable(folder: Path) -> None:
    if folder.is_symlink():  # only the link is renamed
        return
    # A rename by its full path would succeed, and take the user's shell along.
    if Path.cwd().is_relative_to(folder.resolve()):
        reason = "you are working in it"
    elif folder.is_mount():
        reason = "it is a mount point"
    else:
        return
    raise FieldError(
        str(folder),
        "a folder that can be moved aside",
        hint=f"it holds an earlier result, and cannot be moved aside because {reason}; "
        f"name a subfolder, such as {folder / 'next'}",
    )


def lock_folder(folder: Path, *, waits: bool = True) -> AbstractContextManager[None]:
    """Create ``folder`` and hold an exclusive advisory lock on it, where there is ``flock``.

    Raises:
        BlockingIOError: If another process holds the lock and ``waits`` is false.
    """
    return _lock(folder, partial(folder.mkdir, parents=True, exist_ok=True), waits=waits)


@contextmanager
def lock_file(path: Path) -> Iterator[None]:
    """Wait until no other command writes ``path``. The lock is a file beside it, for that time."""
    lock = path.with_name(f".{path.name}.lock")
    path.parent.mkdir(parents=True, exist_ok=True)
    with _lock(lock, lock.touch, waits=True):
        try:
            yield
        finally:
            lock.unlink(missing_ok=True)


@contextmanager
def _lock(path: Path, create: Callable[[], None], *, waits: bool) -> Iterator[None]:
    if sys.platform in ("win32", "emscripten"):
        create()
        yield
        return
    from fcntl import LOCK_EX, LOCK_NB, flock

    with ExitStack() as held:
        # While we wait, the holder may move or delete the path. Our lock then guards nothing.
        while True:
            create()
            with suppress(FileNotFoundError):
                handle = os.open(path, os.O_RDONLY)
                _lock_handles.add(handle)
                held.callback(os.close, handle)
                held.callback(_lock_handles.discard, handle)
                try:
                    flock(handle, LOCK_EX if waits else LOCK_EX | LOCK_NB)
                except BlockingIOError:
                    raise BlockingIOError(EAGAIN, _BUSY, str(path)) from None
                except OSError:  # the file system has no locks
                    break
                if os.path.samestat(os.fstat(handle), path.stat()):
                    break
            held.close()
        yield


def _close_inherited_locks() -> None:
    """Keep a forked worker from holding a folder's lock after its parent has been killed."""
    while _lock_handles:
        os.close(_lock_handles.pop())


_lock_handles: set[int] = set()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited_locks)
