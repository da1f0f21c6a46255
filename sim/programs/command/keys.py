"""The scenario keys of a command, and their values for one node."""

from __future__ import annotations

import json
import os
import shlex
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Literal, TypeVar

from splitbrain.protocols.api import SECOND, Map, NodeId
from splitbrain.sim.programs.command.placeholders import (
    FIELDS,
    Scope,
    names_in_template,
    parse_template,
)
from splitbrain.sim.programs.command.words import split_command
from splitbrain.sim.programs.program_files import (
    TRUST_VARIABLE,
    is_command_trusted,
    mark_command_trusted,
)
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError

T = TypeVar("T")
_LOOPBACK = "127.0.0.1"
_is_remembering = ContextVar("is_remembering", default=False)


@dataclass(frozen=True, slots=True)
class Launch:
    """What one node starts, with all placeholders expanded.

    Attributes:
        stdin: The parts of its input in order, each with its time in µs after the start.
    """

    words: tuple[str, ...]
    directory: str
    env: Mapping[str, str]
    stdin: tuple[tuple[int, str], ...]


class CommandKeys:
    """The parameters of a process class that runs a command; see docs/programs-commands.md."""

    me: NodeId
    members: tuple[NodeId, ...]
    _kinds: Map[str, tuple[NodeId, ...]] = Map()
    command: str | tuple[str | int | float, ...]
    directory: str = "."
    env: Map[str, str | int | float] = Map()
    stdin: str | Map[str, str] = ""
    port: int | str | None = None
    start_delay_us: int = 0
    restart: Literal["never", "on-failure", "always"] = "never"
    restart_delay_us: int = 1 * SECOND
    localhost: Literal["node", "cluster"] = "node"


def launch_of(
    keys: CommandKeys, process_of: Callable[[str], object], ip_of: Callable[[str], object], me: str
) -> Launch:
    """Expand parameters for the node ``me``, given the process and the IP address of each node.

    Raises:
        FieldError: If a placeholder is invalid, or the command needs a shell.
    """
    scope = _Cluster(keys, process_of, ip_of, me).scope

    def expand(value: object) -> str:
        return scope.expand(str(value), me)

    def words_of(command: str | tuple[object, ...]) -> tuple[str, ...]:
        words = split_command(expand(command)) if isinstance(command, str) else map(expand, command)
        return tuple(words)

    if keys.port is not None:
        _read(lambda _: scope.field(me, "port"), keys.port, "port")
    if not (words := _read(words_of, keys.command, "command")):
        raise FieldError(keys.command, "a command such as python server.py", path=("command",))
    env = {name: _read(expand, value, "env", name) for name, value in sorted(keys.env.items())}
    stdin = sorted(
        (_read(parse_duration, time, "stdin"), _read(expand, text, "stdin"))
        for time, text in _timed_input(keys).items()
    )
    return Launch(words, os.path.abspath(keys.directory), env, tuple(stdin))


def _timed_input(keys: CommandKeys) -> dict[str, str]:
    return {"0s": keys.stdin} if isinstance(keys.stdin, str) else dict(keys.stdin.items())


def _read(parse: Callable[..., T], value: object, *path: str) -> T:
    try:
        return parse(value)
    except ValueError as error:
        raise FieldError(value, f"a valid {path[0]}", path=path, hint=str(error)) from None


class _Cluster:
    """The other nodes, as one node's placeholders describe them."""

    def __init__(
        self,
        keys: CommandKeys,
        process_of: Callable[[str], object],
        ip_of: Callable[[str], object],
        me: str,
    ) -> None:
        self._keys, self._process_of, self._ip_of = keys, process_of, ip_of
        self._groups = (keys.members, *keys._kinds.values())
        lists = {node: (node,) for group in self._groups for node in group}
        peers = tuple(node for node in keys.members if node != me)
        self.scope = Scope(
            {"peers": peers, "members": keys.members, **keys._kinds, **lists}, self._field
        )

    def _field(self, node: str, name: str) -> str | int:
        match name:
            case "index" | "number":
                kind = next(group for group in self._groups if node in group)
                return kind.index(node) + (name == "number")
            case "ip":
                return str(self._ip_of(node))
            case "host":
                return _LOOPBACK if self._keys.localhost == "cluster" else node
            case "port":
                return self._port(node)
            case "address":
                return f"{self._field(node, 'host')}:{self._port(node)}"
        return node

    def _port(self, node: str) -> int:
        port = getattr(self._process_of(node), "port", None)
        if port is None:
            raise ValueError(f"{{port}} and {{address}} of {node} need its parameter `port`")
        if {"port", "address"}.isdisjoint(names_in_template(parse_template(str(port)))):
            text = self.scope.expand(str(port), node)
            if text.isdecimal() and 0 < int(text) < 1 << 16:
                return int(text)
        raise ValueError(f'a port is from 1 to 65535, such as 5000 or "{{index+5001}}", not {port}')


def listed_nodes(keys: CommandKeys) -> set[str]:
    """Return the names of the lists of nodes in a command's placeholders, such as ``peers``."""
    words = (keys.command,) if isinstance(keys.command, str) else keys.command
    texts = map(str, (*words, *keys.env.values(), *_timed_input(keys).values()))
    return {name for text in texts for name in names_in_template(parse_template(text))} - {*FIELDS}


def _identity(keys: CommandKeys, program: str) -> tuple[str, str, str]:
    # The environment and the input can also decide which code runs.
    rest = json.dumps([keys.command, sorted(keys.env.items()), sorted(_timed_input(keys).items())])
    return os.path.realpath(keys.directory), rest, program


@contextmanager
def remembering_trust() -> Iterator[None]:
    """Trust, now and in later processes, the commands that are validated within this context."""
    before = _is_remembering.set(True)
    try:
        yield
    finally:
        _is_remembering.reset(before)


def check_directory(keys: CommandKeys) -> None:
    """Raise FieldError if the working directory is missing."""
    if not os.path.isdir(keys.directory):
        allowed = "an existing folder, relative to the scenario's file"
        raise FieldError(keys.directory, allowed, path=("directory",))


def check_trust(keys: CommandKeys, program: str) -> None:
    """Raise FieldError if the command may not be started.

    Args:
        keys: The node's parameters.
        program: The script or module that this node runs, which a placeholder may select.
    """
    if _is_remembering.get():
        mark_command_trusted(_identity(keys, program))
    elif not is_command_trusted(_identity(keys, program)):
        text = keys.command if isinstance(keys.command, str) else shlex.join(map(str, keys.command))
        hint = f"review `{text}` in {keys.directory}, then pass --trust or set {TRUST_VARIABLE}=1"
        raise FieldError(keys.command, "a trusted command", path=("command",), hint=hint)
