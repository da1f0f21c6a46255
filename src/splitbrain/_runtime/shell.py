"""Quoting of the commands that splitbrain prints for users to paste into their shell."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterable, Sequence

from splitbrain._runtime.platforms import WINDOWS

TRUST_VARIABLE = "SPLITBRAIN_TRUST"
"""Allows all of a scenario's programs if it is 1. ``--trust`` sets it."""


def quote(word: str) -> str:
    """Quote one argument for a POSIX shell, or on Windows for cmd.exe."""
    if not WINDOWS:
        return shlex.quote(word)
    if re.fullmatch(r"[\w+=:./\\-]+", word):
        return word
    # The C runtime halves the backslashes before a quote. It reads both \" and "" as a quote, but
    # only the latter keeps cmd.exe inside the string, where & | < > are literal.
    escaped = re.sub(r'(\\+)(?="|\Z)', r"\1\1", word).replace('"', '""')
    return f'"{escaped}"'


def set_options(assignments: Iterable[str]) -> list[str]:
    """Return the arguments that pass each ``PATH=VALUE`` with ``--set``."""
    return [word for assignment in assignments for word in ("--set", assignment)]


def with_mistake_option(command: Sequence[str]) -> Sequence[str]:
    """Write a final ``--set mistake=NAME`` as ``--mistake NAME``, which is how users type it."""
    key, _, name = command[-1].partition("=")
    if len(command) > 2 and command[-2] == "--set" and key == "mistake":
        return [*command[:-2], "--mistake", name]
    return command


def join(words: Iterable[str]) -> str:
    """Build a command line from its arguments."""
    return " ".join(map(quote, words))


def with_trust(command: str) -> str:
    """Add ``--trust`` to a command line of splitbrain if the running command has it."""
    return f"{command} --trust" if os.environ.get(TRUST_VARIABLE) == "1" else command


def with_variable(name: str, value: str, command: str) -> str:
    """Build a command line that runs ``command`` with an environment variable set."""
    return f'set "{name}={value}" && {command}' if WINDOWS else f"{name}={quote(value)} {command}"
