"""Finds the commands in a scenario that is still plain data.

A stored run records the absolute path of the program's folder (the parameter ``directory``), so
``replay`` and ``shrink`` work from anywhere. If the run comes from another machine, such as a CI
runner, that path may not exist. splitbrain then looks for the last components of the path in the
current folder and its parent: for the runner's ``/home/runner/myapp/sim``, it finds your
``myapp/sim``. If that fails for a campaign, ``shrink`` uses your copy of the folder in which the
campaign was started.

The files that ``shrink`` writes refer to ``directory`` by a relative path, so you can commit them.
A campaign does not send the program to workers on other machines, so they need their own copy.

Shrinking tries smaller clusters only if the command gets its peers from a placeholder such as
``{peers}``. A program that reads its peers from a file would still expect the removed node, and
might then fail merely because it lacks a quorum.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.class_loading import protocols_named
from splitbrain.scenarios.process.client_settings import COMMAND_PROTOCOLS
from splitbrain.scenarios.process.node_kinds import Kind, parse_kinds
from splitbrain.sim.programs.command.keys import CommandKeys
from splitbrain.sim.programs.program_files import python_command_digest
from splitbrain.sim.validation import FieldError

Raw = Mapping[str, Any]
ADMIN_KEYS = ("bootstrap", "run_at", "command_bootstrap", "command_run_at")


def _kinds(raw: Raw) -> tuple[list[Kind], list[Kind]]:
    """Return the node kinds that run commands, and the others."""
    names = protocols_named(raw.get("protocol"))
    if not any(name in COMMAND_PROTOCOLS or ":" in name for name in names):
        return [], []
    try:
        kinds = list(parse_kinds(raw["protocol"]))
        commands = [kind for kind in kinds if issubclass(kind.protocol.cls, CommandKeys)]
    except FieldError:  # the scenario's reader reports it
        return [], []
    return commands, [kind for kind in kinds if kind not in commands]


def command_kinds(raw: Raw) -> list[Kind]:
    """Return the node kinds that run commands."""
    return _kinds(raw)[0]


def has_commands(raw: Raw) -> bool:
    """Return whether some nodes run a command."""
    return bool(command_kinds(raw))


def with_directories(raw: Raw, convert: Callable[[str], str]) -> Raw:
    """Apply ``convert`` to every ``directory`` of a command, and write out the default ones."""
    commands, others = _kinds(raw)
    parameters = raw.get("parameters") or {}
    if not commands or not isinstance(parameters, Mapping):
        return raw
    is_ambiguous = any("directory" in spec_of(kind.protocol.cls).params for kind in others)
    defaults = {kind.name: spec_of(kind.protocol.cls).params["directory"] for kind in commands}
    # A `directory` below one of these keys is not that of a command.
    opaque = {"env", "files"} - {kind.name for kind in commands}
    opaque |= {kind.name for kind in others}

    def visit(value: Any) -> Any:
        if isinstance(value, list):
            return list(map(visit, value))
        if not isinstance(value, Mapping):
            return value
        converted = {}
        for key, child in value.items():
            if key == "directory" and isinstance(child, str):
                converted[key] = convert(child)
            else:
                converted[key] = visit(child)
        untouched = {key: value[key] for key in value if key in opaque}
        return converted | untouched

    # If another kind has a parameter of that name, or the defaults differ, a `directory` for all
    # kinds would be wrong. Each kind of command then gets its own.
    if is_ambiguous or len({*defaults.values()}) > 1:
        parameters = dict(parameters)
        for name, default in defaults.items():
            if isinstance(own := parameters.get(name) or {}, Mapping):
                parameters[name] = visit({"directory": parameters.get("directory", default), **own})
    else:
        default = next(iter(defaults.values()))
        parameters = visit({**parameters, "directory": parameters.get("directory", default)})
    overrides = {key: visit(raw[key]) for key in ("node_parameters", "faults") if key in raw}
    return {**raw, "parameters": parameters, **overrides}


def with_absolute_directories(raw: Raw, source: Path | None) -> Raw:
    """Resolve directories against the scenario's file, which workers and stored runs lack."""
    folder = "" if source is None else source.parent
    return with_directories(raw, lambda path: os.path.realpath(os.path.join(folder, _moved(path))))


def with_relocated_directories(raw: Raw, root: Path) -> Raw:
    """Point the directories of a stored scenario at the checkout ``root``.

    A directory inside the original checkout is found by the end of its path. That fails for the
    checkout itself if the copy has another name, so a directory that is not found becomes ``root``.
    """
    return with_directories(raw, lambda path: _moved(path, default=root))


def _moved(directory: str, default: Path | None = None) -> str:
    """Find the directory of a run that was stored in another checkout, by the end of its path."""
    path = Path(directory)
    if not path.is_absolute() or os.path.isdir(path):
        return directory
    for start in range(1, len(path.parts)):  # the longest end first
        for root in (Path.cwd(), Path.cwd().parent):
            candidate = root.joinpath(*path.parts[start:])
            if os.path.isdir(candidate):
                return str(candidate)
    return str(default or path)


def command_digests(raw: Raw) -> Iterator[str]:
    """Yield a hash of the files of each node kind that runs a command."""
    parameters = raw.get("parameters") or {}
    overrides = [raw.get(key) for key in ("node_parameters", "faults", "draw")]
    for kind in command_kinds(raw):
        own = {
            **spec_of(kind.protocol.cls).params,
            **parameters,
            **(parameters.get(kind.name) or {}),
        }
        directories = [own["directory"], *values_under(overrides, ("directory",))]
        texts = values_under([own, overrides], ("command", "env", *ADMIN_KEYS))
        yield python_command_digest(" ".join(texts), directories)


def values_under(value: object, keys: tuple[str, ...], inside: bool = False) -> Iterator[str]:
    """Yield all values below the given keys, which may also end a dotted path."""
    if isinstance(value, Mapping):
        for key in sorted(value):
            yield from values_under(value[key], keys, inside or key.split(".")[-1] in keys)
    elif isinstance(value, list | tuple):
        for item in value:
            yield from values_under(item, keys, inside)
    elif inside:
        yield str(value)
