"""Track generated files so that splitbrain never overwrites or deletes a user's files or edits.

Each output directory has a manifest, ``.splitbrain``, with the SHA-256 of every generated file
(``sha256sum -c .splitbrain`` verifies it). Pages and plots written elsewhere are recognized by an
embedded checksum.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from hashlib import file_digest, sha256
from pathlib import Path, PurePosixPath

from splitbrain.scenarios.runs.checksums import CHECKSUM_SUFFIXES, has_valid_checksum, with_checksum
from splitbrain.scenarios.runs.run_directory import check_writable
from splitbrain.sim.cluster.recorder import write_bytes_atomically, write_chunks_atomically
from splitbrain.sim.validation import FieldError

MANIFEST_NAME = ".splitbrain"
FileManifest = Mapping[str, tuple[str, ...]]
"""The digests of a directory's generated files by name; a file being replaced has two."""


def known_files(folder: Path) -> FileManifest:
    """Read the manifest of generated files in ``folder``; return {} if there is none."""
    try:
        lines = (folder / MANIFEST_NAME).read_text(encoding="utf-8").splitlines()
    except (OSError, UnicodeError):
        return {}
    known: dict[str, tuple[str, ...]] = {}
    for line in lines:
        entry = re.fullmatch("([0-9a-f]{64})  (.+)", line)
        if entry is None:
            continue
        digest, name = entry.groups()
        if _is_inside(name):
            known[name] = (*known.get(name, ()), digest)
    return known


def _is_inside(name: str) -> bool:
    path = PurePosixPath(name)
    return not path.is_absolute() and ".." not in path.parts and "\\" not in name


def digest_of(data: bytes) -> str:
    """Return the hexadecimal SHA-256 of ``data``, as stored in manifests."""
    return sha256(data).hexdigest()


def is_generated(path: Path, known: FileManifest | None = None) -> bool:
    """Return whether splitbrain generated this file and it is unmodified.

    ``known`` is the manifest of the file's directory, if it has already been read.
    """
    if path.is_symlink() or not path.is_file():
        return False
    digests = (known_files(path.parent) if known is None else known).get(path.name, ())
    ending = path.suffix.lower()
    if not digests and ending not in CHECKSUM_SUFFIXES:
        return False
    data = path.read_bytes()
    return digest_of(data) in digests or has_valid_checksum(data, ending)


# -- single files ---------------------------------------------------------------------------------


def check_file(path: Path, begins: bytes | None = None) -> None:
    """Check that an output file can be written to ``path`` without destroying a user's file.

    An existing file may be overwritten only if splitbrain generated it. Such a file is recognized
    by its checksum, or because its content starts with the bytes given in ``begins``.

    Raises:
        FieldError: If the file cannot be created, or a user's file is already there.
    """
    target = path.resolve() if path.is_symlink() else path
    if not target.exists():
        check_writable(target.parent)
    if target.is_file() and not (is_generated(target) or _starts_with(target, begins)):
        raise _overwrite_error(path)


def _starts_with(path: Path, start: bytes | None) -> bool:
    with path.open("rb") as file:
        return start is not None and file.read(len(start)) == start


def write_file(path: Path, data: bytes, begins: bytes | None = None) -> None:
    """Write a file atomically; raise FieldError instead of overwriting a user's file."""
    data = with_checksum(data, path.suffix.lower())
    target = path.resolve() if path.is_symlink() else path
    if has_content(target, data):
        _add_to_manifest(target)
    else:
        write_long_file(path, [data], begins)


def write_long_file(path: Path, parts: Iterable[bytes], begins: bytes | None) -> None:
    """Stream ``parts`` to a file atomically, like `write_file` but with no embedded checksum."""
    if path.exists() and not path.is_file() and not path.is_dir():
        with path.open("wb") as file:  # a pipe, a terminal, /dev/null
            file.writelines(parts)
        return
    check_file(path, begins)
    target = path.resolve() if path.is_symlink() else path
    write_chunks_atomically(target, parts)
    _add_to_manifest(target)


def _add_to_manifest(path: Path) -> None:
    """Record a file's checksum in its directory's list of generated files, if that list exists."""
    if known := known_files(path.parent):
        with path.open("rb") as file:
            digest = file_digest(file, "sha256").hexdigest()
        write_manifest(path.parent, {**known, path.name: (digest,)})


def has_content(path: Path, data: bytes) -> bool:
    """Return whether ``path`` is a file whose content equals ``data``."""
    return path.is_file() and path.stat().st_size == len(data) and path.read_bytes() == data


def _overwrite_error(path: Path) -> FieldError:
    hint = "splitbrain did not write this file, or it was edited; move it or choose another name"
    return FieldError(str(path), "a new file, or one that splitbrain wrote", hint=hint)


# -- folders --------------------------------------------------------------------------------------


def write_manifest(folder: Path, known: FileManifest) -> None:
    """Write the manifest of generated files to ``folder``, in ``sha256sum`` format."""
    lines = [f"{digest}  {name}\n" for name in sorted(known) for digest in known[name]]
    write_bytes_atomically(folder / MANIFEST_NAME, "".join(lines).encode())


def write_files(folder: Path, contents: Mapping[str, bytes], known: FileManifest) -> None:
    """Write files into ``folder`` and record their checksums in the folder's manifest.

    ``contents`` maps file names to data. ``known`` is the manifest before this call.

    Raises:
        FieldError: If a user's file would be overwritten. Nothing is changed in that case.
    """
    for name, data in contents.items():
        if not has_content(folder / name, data):
            check_destination(folder, name, known)
    digests = {name: (digest_of(data),) for name, data in contents.items()}
    write_manifest(folder, _merge(known, digests))
    for name, data in contents.items():
        write_bytes_atomically(folder / name, data)
    write_manifest(folder, {**known, **digests})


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
    known_in: Callable[[Path], FileManifest] = known_files,
    keeps: Callable[[str], bool] = lambda name: False,
) -> None:
    """Move the files from the staging directory ``new`` into ``folder``.

    ``known_in`` lists the files that splitbrain generated in ``folder`` earlier. Each of those is
    overwritten if it has a new version. Otherwise it is deleted, unless ``keeps(name)`` is true.

    Raises:
        FieldError: If a user's file would be overwritten. Nothing is changed in that case.
    """
    names = [path.relative_to(new).as_posix() for path in _files(new)]
    digests = {name: (digest_of((new / name).read_bytes()),) for name in names}
    write_manifest(new, digests)
    if not folder.exists():
        with suppress(OSError):  # another process created it first
            new.rename(folder)
            return
    with lock_folder(folder):
        known = known_in(folder)
        for name in names:
            if not has_content(folder / name, (new / name).read_bytes()):
                check_destination(folder, name, known)
        write_manifest(folder, _merge(known, digests))
        for name in names:
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (new / name).replace(folder / name)
        old = {name: known[name] for name in known if name not in digests}
        obsolete = {name: old[name] for name in old if not keeps(name)}
        _remove(folder, obsolete)
        kept = {name: old[name] for name in old if keeps(name)}
        write_manifest(folder, {**kept, **digests})


def _files(folder: Path) -> list[Path]:
    return sorted(path for path in folder.rglob("*") if path.is_file())


def _merge(known: FileManifest, new: FileManifest) -> FileManifest:
    """Merge two manifests of file checksums, keeping each file's old and new checksums.

    While files are being replaced, either version is then recognized as generated by splitbrain.
    """
    names: Iterable[str] = dict.fromkeys((*known, *new))
    return {name: (*known.get(name, ()), *new.get(name, ())) for name in names}


def _remove(folder: Path, known: FileManifest) -> None:
    for name, digests in known.items():
        path = folder / name
        if is_generated(path, {path.name: digests}):
            path.unlink()
            for outer in path.parents[: name.count("/")]:
                with suppress(OSError):  # not empty
                    outer.rmdir()


@contextmanager
def lock_folder(folder: Path, *, waits: bool = True) -> Iterator[None]:
    """Hold an exclusive advisory lock on ``folder``, on platforms that have ``flock``.

    Raises:
        BlockingIOError: If another process holds the lock and ``waits`` is false.
    """
    try:
        from fcntl import LOCK_EX, LOCK_NB, flock
    except ImportError:
        yield
        return
    handle = os.open(folder, os.O_RDONLY)
    _lock_handles.add(handle)
    try:
        flock(handle, LOCK_EX if waits else LOCK_EX | LOCK_NB)
        yield
    finally:
        _lock_handles.discard(handle)
        os.close(handle)


def _close_inherited_locks() -> None:
    """Keep a forked worker from holding a folder's lock after its parent has been killed."""
    while _lock_handles:
        os.close(_lock_handles.pop())


_lock_handles: set[int] = set()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited_locks)
