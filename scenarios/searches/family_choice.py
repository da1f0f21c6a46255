"""Chooses the one family of a protocol written from scratch, or says what the user must write."""

from __future__ import annotations

import re
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from splitbrain._runtime import shell
from splitbrain._runtime.parameters import written_name
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.spec import _MISSING, spec_of
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.process.parameters import AUTOMATIC
from splitbrain.scenarios.reading.overrides import format_assignment
from splitbrain.scenarios.runs.family_notes import Family
from splitbrain.scenarios.searches import general
from splitbrain.scenarios.searches.families import infer_families
from splitbrain.scenarios.searches.named_kinds import format_kinds
from splitbrain.scenarios.searches.table import FAMILY_SEARCHES
from splitbrain.sim.validation import FieldError, Path, format_flow


class NoFamilyError(FieldError):
    """No search fits a protocol as it is given."""


def choose_family(changes: Mapping[str, Any], path: Path = ()) -> Family:
    """Return the family of the overrides' ``protocol``. ``path`` says where an error belongs.

    Raises:
        FieldError: If several families fit, there is nothing to check, or the protocol cannot run.
    """
    protocol = changes["protocol"]
    try:
        found = infer_families(changes)
    except FieldError:
        if isinstance(protocol, str) and (hint := _what_is_missing(protocol, changes)):
            raise FieldError(protocol, "a protocol that can run", path=path, hint=hint) from None
        raise
    if len(found.calls) == 1:
        return next(iter(found.calls))
    if found.calls:
        commands = "".join(f"\n  {_command(family, protocol)}" for family in found.calls)
        fitting = join_with_and([family.noun for family in found.calls])
        hint = f"in a trial run, it behaves as {fitting}, so choose one:{commands}"
        raise FieldError(protocol, "a protocol of one family", path=path, hint=hint)
    if isinstance(protocol, str) and (hint := _command_with_kinds(protocol)):
        raise NoFamilyError(protocol, "a whole protocol", path=path, hint=hint)
    if general.has_checks(changes):  # its seeds report any exception, with the steps that led to it
        return Family.ANY
    if found.errors:
        hint = f"a trial run ended with {found.errors[0]}"
        raise FieldError(protocol, "a protocol that can run", path=path, hint=hint)
    raise NoFamilyError(protocol, general.EXPECTED, path=path, hint=general.HOW_TO_DECLARE)


def _command(family: Family, protocol: object) -> str:
    written = protocol if isinstance(protocol, str) else format_flow(protocol)
    options = shell.set_options([f"protocol={written}"])
    return shell.join(["splitbrain", "fuzz", FAMILY_SEARCHES[family].scenario, *options])


def _what_is_missing(name: str, changes: Mapping[str, Any]) -> str:
    """Say how to give a class its required parameters; "" if it has all that it needs."""
    (cls,) = parse_kinds(name).classes
    section = changes.get("parameters")
    listed = section if isinstance(section, Mapping) else ()
    given = {*listed, *(path.rpartition(".")[2] for path in changes)}
    missing = [one for one in map(written_name, _required(cls)) if one not in given]
    if not missing:
        return ""
    if hint := _command_with_kinds(name):
        return hint
    settings = (format_assignment(f"parameters.{one}", "VALUE") for one in missing)
    command = shell.join(["splitbrain", "fuzz", name, *shell.set_options(settings)])
    kinds = format_kinds({"KIND": name, missing[0]: "MODULE:CLASS"})
    return (
        f"it needs {join_with_and(missing)}. If that is another kind of node, name each "
        f"kind: splitbrain fuzz {kinds}. "
        f"Otherwise give it a default, or replace each VALUE:\n  {command}"
    )


def _required(cls: type) -> list[str]:
    parameters = spec_of(cls).params.items()
    return [name for name, default in parameters if default is _MISSING and name not in AUTOMATIC]


def _command_with_kinds(name: str) -> str:
    """Show the command for a class that seems to be one of several kinds of node; otherwise ""."""
    protocols = _kinds_in_module(name)
    if len(protocols) < 2:
        return ""
    try:
        infer_families({"protocol": protocols})
    except FieldError:
        return ""
    command = f"splitbrain fuzz {format_kinds(protocols)}"
    return f"this protocol has several kinds of node, so name each:\n  {command}"


def _kinds_in_module(name: str) -> dict[str, str]:
    """Guess a protocol's kinds of node, for a hint: ``participant`` may need `Participant`."""
    (cls,) = parse_kinds(name).classes
    modules = (sys.modules[base.__module__] for base in cls.__mro__[:-1])
    found = [one for module in modules for one in vars(module).values()]
    processes = [one for one in found if isinstance(one, type) and hasattr(one, "__splitbrain__")]
    kinds: dict[type, str] = {}
    members = [cls]
    for member in members:  # a worklist: the loop appends to it
        for kind in _required(member):
            other = _namesake([*members, *processes], kind)
            if other is None:
                return {}
            kinds[other] = kind
            if other not in members:
                members.append(other)
        # A server that only answers does not name its clients, but they name it.
        for other in processes:
            is_new = _original(other) not in map(_original, members)
            if is_new and any(_namesake([member], kind) for kind in _required(other)):
                members.append(other)
    paths = {one: name if one is cls else f"{one.__module__}:{one.__name__}" for one in members}
    return dict(
        sorted((kinds.get(one) or _kind_name(_original(one)), paths[one]) for one in members)
    )


def _original(cls: type) -> type:
    """Return the class of which this is a variant: its oldest base that has handlers."""
    bases = (base for base in reversed(cls.__mro__) if hasattr(base, "__splitbrain__"))
    return next((base for base in bases if spec_of(base).handlers), cls)


def _namesake(classes: Sequence[type], kind: str) -> type | None:
    """Return the first that is or extends a `Server` for ``servers``, or else a `LockServer`."""
    words = (kind, kind.removesuffix("s"))
    names = [(cls, _kind_name(base)) for cls in classes for base in cls.__mro__]
    exact = [cls for cls, name in names if name in words]
    similar = [cls for cls, name in names if name.rpartition("_")[2] in words]
    return next(iter(exact or similar), None)


def _kind_name(cls: type) -> str:
    return re.sub("(?<=[a-z])(?=[A-Z])", "_", cls.__name__).lower()
