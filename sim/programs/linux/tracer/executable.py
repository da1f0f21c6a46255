"""Finds the executable of a traced command, and builds its arguments and environment."""

from __future__ import annotations

import os
import re
import shutil
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from splitbrain._runtime import hash_seed
from splitbrain.sim.programs.command.keys import DATA, Launch
from splitbrain.sim.programs.command.python_entry import install_advice
from splitbrain.sim.programs.lifecycle import why_no_tracer
from splitbrain.sim.programs.linux.tracer.abi import ElfHeader, ElfSection

PROJECT = "/project"
"""Where a traced program sees the scenario's ``directory``."""

_STANDARD_PATH = ("/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin")
_ENVIRONMENT = {
    "HOME": DATA,
    "USER": "node",
    "TZ": "UTC",
    "LANG": "C.UTF-8",
    "GOMAXPROCS": "1",
    "GODEBUG": "asyncpreemptoff=1",  # Go would preempt with signals
    "PYTHONDONTWRITEBYTECODE": "1",
    "PYTHONUNBUFFERED": "1",
    "PYTHONHASHSEED": str(hash_seed.DEFAULT),
}
_PACKAGES = {
    "etcd": "conda-forge's package etcd, or Debian's etcd-server",
    "redis-server": "the package redis-server of conda-forge or Debian",
    "redis-sentinel": "conda-forge's package redis-server, or Debian's redis-sentinel",
    "postgres": "the package postgresql of conda-forge or Debian",
    "initdb": "the package postgresql of conda-forge or Debian",
    **{
        name: f"Debian's package {name}"
        for name in ("memcached", "mosquitto", "nats-server", "nginx", "serf")
    },
}
_ELF_X86_64 = b"\x3e\0"  # e_machine
_MAX_SECTION_NAMES = 1 << 16  # bytes


@dataclass(frozen=True, slots=True)
class Executable:
    """What the tracer starts. ``path`` and ``argv`` name files as the program sees them.

    Attributes:
        env: The complete environment.
        directory: The folder of this machine that the program sees as `PROJECT`.
    """

    path: str
    argv: tuple[str, ...]
    env: Mapping[str, str]
    directory: str

    def outside_path(self, path: str) -> str:
        """Return the name that one of the program's read-only files has on this machine."""
        return (
            self.directory + path.removeprefix(PROJECT) if path.startswith(f"{PROJECT}/") else path
        )


def find_executable(launch: Launch, words: Sequence[str] | None = None) -> Executable:
    """Resolve a node's command, or other ``words`` such as one of its ``setup`` commands.

    Raises:
        ValueError: If the executable is missing or cannot be traced.
    """
    name, *arguments = launch.words if words is None else words
    if why := why_no_tracer():
        raise ValueError(f"{name} would run under ptrace, which {why}")
    if _is_python_script(name, launch.directory):
        name, arguments = "python", [os.path.join(launch.directory, name), *arguments]
    # `outside` is the executable's path on this machine, and `inside` the one that the node sees.
    if name in ("python", "python3"):
        outside = inside = name = sys.executable  # Python finds its virtual environment by argv[0]
    else:
        outside = _locate(name, launch)
        _check_format(outside)
        inside = _inside_path(outside, launch.directory)
    folder = os.path.dirname(inside)
    env = {"PATH": ":".join(dict.fromkeys((folder, *_STANDARD_PATH))), **_ENVIRONMENT, **launch.env}
    if python_path := _python_path(outside, arguments, launch):
        env["PYTHONPATH"] = python_path
    # Some programs locate their own files through argv[0], so it may stay a bare name only if a
    # search of PATH would find it.
    is_on_path = "/" not in name and folder in env["PATH"].split(":")
    argv = (name if is_on_path else inside, *(_argument(word, launch) for word in arguments))
    return Executable(inside, argv, env, launch.directory)


def is_built_by_go(path: str | Path) -> bool:
    """Return whether a file is a 64-bit executable that Go's linker has marked as its own."""
    header, names = ElfHeader(), ElfSection()
    with suppress(OSError, ValueError), open(path, "rb") as file:  # its offsets may be invalid
        file.readinto(header)
        if bytes(header).startswith(b"\x7fELF\2"):
            file.seek(header.shoff + header.shentsize * header.shstrndx)
            file.readinto(names)
            file.seek(names.offset)
            return b".go.buildinfo" in file.read(min(names.size, _MAX_SECTION_NAMES))
    return False


def _is_python_script(name: str, directory: str) -> bool:
    """Return whether a file is a Python script that names no particular interpreter.

    Such a script runs with splitbrain's Python, as it does under ``runtime: python``.
    """
    file = os.path.join(directory, name)
    if not os.path.isfile(file) or not ("/" in name or name.endswith(".py")):
        return False
    head = _head(file)
    if not head.startswith(b"#!"):
        return name.endswith(".py")
    return re.match(rb"#!\s*\S*/env\s+python3?(\s|$)", head) is not None


def _locate(name: str, launch: Launch) -> str:
    """Return an absolute path, keeping symbolic links: some programs choose a mode by name."""
    local = os.path.normpath(os.path.join(launch.directory, name))
    if "/" in name:
        if not os.path.isfile(local):
            advice = "a relative path starts at the parameter `directory`"
            raise ValueError(f"{local} was not found; {advice}")
        return local
    if "PATH" in launch.env:
        folders = [os.path.join(launch.directory, one) for one in launch.env["PATH"].split(":")]
    else:
        folders = [*os.get_exec_path(), os.path.dirname(sys.executable), *_STANDARD_PATH]
    if found := shutil.which(name, path=":".join(folders)):
        return os.path.abspath(found)
    if os.path.isfile(local):
        advice = f"write ./{name} for the file in {launch.directory}"
    elif name in _PACKAGES:
        advice = (
            f"install {_PACKAGES[name]}. `apt-get download` and `dpkg -x` unpack a Debian package "
            "without starting its service"
        )
    else:
        advice = f"install it, or give its path. If it is a Python program, {install_advice(name)}"
    where = "the PATH in `env`" if "PATH" in launch.env else "PATH"
    raise ValueError(f"{name} was not found on {where}; {advice}")


def _head(file: str) -> bytes:
    try:
        with open(file, "rb") as stream:
            return stream.read(256)  # as much as Linux reads of a #! line
    except OSError as error:
        raise ValueError(f"{file} cannot be read: {error.strerror}") from None


def _check_format(file: str) -> None:
    head = _head(file)
    if file.endswith(".jar"):
        raise ValueError(f"{file} is a Java archive; write `java -jar {file}`")
    if head.startswith(b"#!"):
        line = head[2:].partition(b"\n")[0]
        if line.endswith(b"\r"):
            raise ValueError(f"the #! line of {file} ends in CRLF; save it with Unix line endings")
        interpreter = os.fsdecode(b"".join(line.split()[:1]))
        if not os.path.isfile(interpreter):
            raise ValueError(f"the #! line of {file} names {interpreter!r}, which does not exist")
    elif not head.startswith(b"\x7fELF"):
        raise ValueError(f"{file} is neither a Linux executable (ELF) nor a script with a #! line")
    elif head[4:5] != b"\2":
        raise ValueError(f"{file} is a 32-bit executable, and the tracer needs one for x86-64")
    elif head[18:20] != _ELF_X86_64:
        raise ValueError(f"{file} is built for another processor, and the tracer needs x86-64")
    if not os.access(file, os.X_OK):
        raise ValueError(f"{file} is not executable; run chmod +x on it")


def _inside_path(file: str, directory: str) -> str:
    """Return the path at which the node sees a file of this machine.

    A file in ``directory`` appears under `PROJECT`, so that a run is the same in every checkout.
    """
    path = Path(file)
    if not path.is_relative_to(directory):
        return file
    # A virtual or conda environment has its location written into its files, so it keeps its path.
    prefixes = (one for one in path.parents if one.is_relative_to(directory))
    if any((one / "pyvenv.cfg").exists() or (one / "conda-meta").exists() for one in prefixes):
        return file
    return str(PROJECT / path.relative_to(directory))


def _argument(word: str, launch: Launch) -> str:
    """Make an argument absolute if it names a file in ``directory``.

    The program would not find that file otherwise, because its working directory is `DATA`. An
    argument stays as it is if the parameter ``files`` gives the node its own file of that name.
    """
    file = os.path.normpath(os.path.join(launch.directory, word))
    has_own_file = os.path.normpath(os.path.join(DATA, word)) in launch.files
    if ("." in word or "/" in word) and not has_own_file and os.path.isfile(file):
        return _inside_path(file, launch.directory)
    return word


def _python_path(file: str, arguments: Sequence[str], launch: Launch) -> str:
    """Return a PYTHONPATH with which a Python program finds what it would from ``directory``."""
    folders = [one for one in launch.env.get("PYTHONPATH", "").split(":") if one]
    runs_module = os.path.basename(file).startswith("python") and "-m" in arguments
    if runs_module or re.match(rb"#!.*\bpython", _head(file)):  # as in `gunicorn app:app`
        folders.insert(0, ".")
    absolute = (os.path.normpath(os.path.join(launch.directory, one)) for one in folders)
    return ":".join(dict.fromkeys(_inside_path(one, launch.directory) for one in absolute))
