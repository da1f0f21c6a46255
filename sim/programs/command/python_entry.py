"""Recognizes the Python program that a command starts, without running or importing any of it."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from typing import Literal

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


def is_python_program(name: str, directory: str) -> bool:
    """Return whether a command's first word is Python, a Python script or a console script."""
    return _is_interpreter(name) or _is_script(name, directory) or name in _console_scripts()


def _is_interpreter(name: str) -> bool:
    return _PYTHON.fullmatch(os.path.basename(name)) is not None


def _is_script(name: str, directory: str) -> bool:
    return name.endswith(".py") or (
        "/" in name and _has_python_shebang(os.path.join(directory, name))
    )


def find_entry(words: Sequence[str], directory: str) -> Entry:
    """Return the program of a command; raise ValueError if it is missing or not Python."""
    first, *rest = words
    if _is_interpreter(first):
        return _parse_interpreter_arguments(rest, directory)
    if _is_script(first, directory):
        return Entry("script", _script_path(first, directory), tuple(words))
    if target := _console_scripts().get(first):
        return Entry("function", target, tuple(words))
    supported = "`python script.py`, `python -m module` or a console script of an installed package"
    raise ValueError(
        f"{first} is not a Python program of this environment. `runtime: python` runs {supported}, "
        "and `runtime: ptrace` runs any executable"
    )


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
    raise ValueError(
        f"python takes -u, -B or -O, and then a script or -m MODULE{given}; "
        "with `runtime: ptrace`, it takes any option"
    )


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
    from importlib.metadata import entry_points  # slow to import

    return {one.name: f"{one.module}:{one.attr}" for one in entry_points(group="console_scripts")}
