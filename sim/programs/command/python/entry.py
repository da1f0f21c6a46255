"""Recognizes the Python program that a command starts, without running or importing any of it."""

from __future__ import annotations

import os
import re
import shutil
import sys
from dataclasses import dataclass
from functools import cache
from importlib.metadata import entry_points
from typing import Literal

from splitbrain.sim.programs.command.keys import Launch
from splitbrain.sim.validation import did_you_mean

_PYTHON = re.compile(r"python(3(\.\d+)?)?(\.exe)?")
_FLAGS = re.compile(r"-[uOBqs]+")  # only -O makes a difference in the simulator


@dataclass(frozen=True, slots=True)
class Entry:
    """A Python program and its ``sys.argv``.

    Attributes:
        kind: Whether ``target`` is an absolute path, a module's name, or ``module:function``.
        optimize: Whether ``-O`` removes the assertions.
    """

    kind: Literal["script", "module", "function"]
    target: str
    argv: tuple[str, ...]
    optimize: bool = False


def find_entry(launch: Launch) -> Entry:
    """Return the program of a command; raise ValueError if it is missing or not Python."""
    first, *rest = launch.words
    path = os.path.join(launch.directory, first)
    if _PYTHON.fullmatch(os.path.basename(first)):
        return _parse_interpreter_arguments(rest, launch.directory)
    if first.endswith(".py") or ("/" in first and _has_python_shebang(path)):
        return Entry("script", _script_path(first, launch.directory), launch.words)
    if target := _console_scripts().get(first):
        return Entry("function", target, launch.words)
    supported = "`python script.py`, `python -m module` or a console script of an installed package"
    if os.path.isfile(path) or shutil.which(first):
        raise ValueError(
            f"{first} is not a Python program of this environment; a node can run {supported}"
        )
    raise ValueError(f"{first} was not found. A node can run {supported}; {install_advice(first)}")


def install_advice(name: str) -> str:
    """Say where a missing package belongs."""
    return (
        f"install the package that provides {name} into splitbrain's environment, in which nodes "
        f"run: {sys.executable} -m pip install PACKAGE"
    )


def _parse_interpreter_arguments(words: list[str], directory: str) -> Entry:
    optimize = False
    while words and _FLAGS.fullmatch(words[0]):
        optimize |= "O" in words.pop(0)
    match words:
        case ["-m", module, *arguments]:
            return Entry("module", module, ("-m", *arguments), optimize)
        case [script, *_] if not script.startswith("-"):
            return Entry("script", _script_path(script, directory), tuple(words), optimize)
    given = f", not {words[0]}" if words else ""
    raise ValueError(f"python takes -u, -B or -O, and then a script or -m MODULE{given}")


def _script_path(script: str, directory: str) -> str:
    path = os.path.normpath(os.path.join(directory, script))
    if os.path.isdir(path):
        path = os.path.join(path, "__main__.py")
    if os.path.isfile(path):
        return path
    folder, name = os.path.split(path)
    close = did_you_mean(name, sorted(os.listdir(folder))) if os.path.isdir(folder) else ""
    advice = close or "the parameter `directory` sets the working directory"
    raise ValueError(f"{path} does not exist; {advice}")


def _has_python_shebang(path: str) -> bool:
    try:
        with open(path, "rb") as file:
            return re.match(rb"#!.*\bpython", file.readline(200)) is not None
    except OSError:
        return False


@cache
def _console_scripts() -> dict[str, str]:
    return {one.name: f"{one.module}:{one.attr}" for one in entry_points(group="console_scripts")}
