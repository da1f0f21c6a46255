"""File cases that must end alike on Linux and in a simulated node.

Each runs in a directory that `populate` has filled on the real disk.
"""

import dbm.dumb
import errno
import fcntl
import glob
import gzip
import logging.handlers
import mmap
import os
import shutil
import tarfile
import tempfile
import zipfile
from os import fsync
from pathlib import Path
from random import Random

CASES = {}


def case(function):
    CASES[function.__name__] = function
    return function


def populate(root):
    (root / "a").mkdir()
    (root / "a/b").write_text("real\nlines\n")
    (root / "c").write_text("also real")
    (root / "link").symlink_to("a")


def tree(root="."):
    def content(path):
        if path.is_symlink():
            return os.readlink(path)
        return tree(path) if path.is_dir() else (path.read_bytes(), path.stat().st_nlink)

    return {path.name: content(path) for path in sorted(Path(root).iterdir())}


def attempt(function, *args, **kwargs):
    try:
        return function(*args, **kwargs)
    except OSError as error:
        return type(error).__name__, errno.errorcode.get(error.errno), error.filename
    except (ValueError, TypeError, IndexError) as error:
        return type(error).__name__


@case
def open_modes():
    def use(path, mode, buffering):
        with open(path, mode, buffering) as file:
            data = b"xy" if "b" in mode else "xy"
            seen = [file.mode, file.name, file.tell(), attempt(file.write, data), file.seek(0)]
            seen += [attempt(file.read), attempt(file.truncate, 3), file.isatty()]
        return seen, attempt(file.read), attempt(file.fileno)

    modes = ("r", "r+", "a", "a+b", "rb", "br+", "w", "w+b", "x", "xb", "rw", "rbt", "")
    return [
        attempt(use, path, mode, buffering)
        for mode in modes
        for buffering in (-1, 0)
        for path in ("c", f"new{mode}", "a", "c/d", "missing/d", "", "\0")
    ]


@case
def buffering_and_text():
    with open("f", "w", encoding="utf-16", newline="\r\n") as file, open("g", "w", 1) as lines:
        file.write("é\n")
        lines.write("line\n")
        sizes = [os.path.getsize(name) for name in "fg"]
        file.flush()
        fsync(file)
    return sizes, Path("f").read_text("utf-16"), Path("link/b").read_text()


@case
def descriptors():
    fd = os.open("c", os.O_RDWR)
    copy, reader = os.dup(fd), os.open(b"c", os.O_RDONLY)
    seen = [
        os.read(fd, 2),
        os.read(copy, 2),
        os.pwrite(fd, b"far", 12),
        os.writev(fd, [b"1", b"2"]),
    ]
    os.unlink("c")
    os.posix_fallocate(fd, 0, 20)
    seen += [os.fstat(fd).st_nlink, os.pread(reader, 99, 0), os.lseek(fd, -1, os.SEEK_END)]
    seen += [attempt(os.write, reader, b"x"), attempt(os.ftruncate, reader, 0)]
    seen += [attempt(os.lseek, fd, -1, 0), attempt(os.write, fd, "text")]
    with os.fdopen(reader, "rb") as file:
        seen.append(file.read(3))
    return seen, os.close(fd), os.close(copy)


@case
def locks():
    with open("c") as second:
        with open("c") as first:
            fcntl.flock(first, fcntl.LOCK_SH)
            kinds = (fcntl.LOCK_SH, fcntl.LOCK_EX)
            seen = [attempt(fcntl.flock, second, kind | fcntl.LOCK_NB) for kind in kinds]
        return seen, fcntl.flock(second, fcntl.LOCK_EX), fcntl.lockf(second, fcntl.LOCK_SH)


@case
def paths_and_globs():
    Path("a/x/y").mkdir(parents=True)
    Path("a/x/y/z.txt").touch()
    os.symlink("loop", "loop")
    seen = [sorted(map(str, Path("a").rglob("*"))), sorted(map(str, Path().glob("a/*/y")))]
    seen += [sorted(glob.glob("a/**/*.txt", recursive=True)), os.path.samefile("link/b", "a/b")]
    seen += [sorted((top, sorted(a), sorted(b)) for top, a, b in os.walk("a"))]
    seen += [attempt(os.stat, path) for path in ("loop", "c/", "x" * 300)]
    os.chdir("link/x")
    seen += [Path.cwd().parts[-2:], Path("../b").resolve().parts[-2:], os.listdir(b".")]
    os.chdir("../..")
    return seen


@case
def copies_and_attributes():
    os.chmod("c", 0o700)
    os.utime("c", (5, 7))
    shutil.copy2("c", "a/copy")
    shutil.copytree("a", "tree")
    shutil.move("tree", "moved")
    shutil.rmtree("a")
    os.mkdir("a")
    found = os.stat("moved/copy")
    return found.st_mode, found.st_mtime, found.st_mtime_ns, os.access("moved/b", os.X_OK)


@case
def temporary_files():
    with tempfile.TemporaryDirectory() as directory, tempfile.TemporaryFile() as anonymous:
        anonymous.write(b"abc")
        anonymous.seek(1)
        with tempfile.NamedTemporaryFile(dir=directory) as named:
            seen = [anonymous.read(), os.path.exists(named.name)]
        seen.append(os.listdir(directory))
        os.close(tempfile.mkstemp(dir=directory)[0])
    with tempfile.NamedTemporaryFile("w", dir=".", delete=False) as kept:
        kept.write("new")
    os.replace(kept.name, "c")
    return seen, os.path.exists(directory)


@case
def memory_maps():
    with open("a/b", "r+b") as file:
        mapped = mmap.mmap(file.fileno(), 0)
    with mapped:
        mapped[:2], mapped[3] = b"RE", 76
        seen = [mapped.readline(), mapped.write(b"L"), mapped.tell(), mapped.find(b"s"), mapped[-1]]
        seen += [attempt(mapped.__setitem__, slice(9, 20), b"long"), attempt(mapped.seek, 99)]
        mapped.resize(14)
        mapped.flush()
        seen += [mapped.size(), mapped[::-2], mapped.read(), attempt(mapped.write, b"x")]
    return seen, attempt(len, mapped)


@case
def libraries():
    with dbm.dumb.open("db") as database:
        database["k"] = "v"
    handler = logging.handlers.RotatingFileHandler("log", maxBytes=8, backupCount=2)
    for number in range(5):
        handler.emit(logging.makeLogRecord({"msg": f"line {number}"}))
    handler.close()
    with zipfile.ZipFile("archive", "w") as archive:
        archive.write("a/b")
    shutil.unpack_archive("archive", "out", "zip")
    with tarfile.open("archive", "w:gz") as archive:
        archive.add("c")
    with gzip.open("archive") as file, open(os.devnull, "r+") as null:
        return b"also real" in file.read(), os.remove("archive"), null.write("x"), null.read()


@case
def random_operations(seed=1, count=1500):
    rng = Random(seed)

    def append(path):
        with open(path, "ab") as file:
            return file.write(b"%d" % rng.randrange(10))

    def path():
        return "/".join(
            rng.choice(("a", "b", "c", "link")) for _ in range(rng.choice((1, 1, 2, 3)))
        )

    unary = (os.mkdir, os.rmdir, os.unlink, os.readlink, os.path.isdir, append, tree)
    unary += (lambda path: os.truncate(path, 2),)
    binary = (os.rename, os.rename, os.symlink, lambda a, b: os.link(a, b, follow_symlinks=False))
    return [
        attempt(rng.choice(unary), path())
        if rng.random() < 0.7
        else attempt(rng.choice(binary), path(), path())
        for _ in range(count)
    ]
