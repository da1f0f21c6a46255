"""Chooses the one family of a protocol written from scratch, or says what the user must write."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from splitbrain._runtime import shell
from splitbrain._runtime.parameters import written_name
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.spec import _MISSING, spec_of
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.process.parameters import AUTOMATIC
from splitbrain.scenarios.reading.overrides import format_assignment
from splitbrain.scenarios.runs.family_notes import Family
from splitbrain.scenarios.searches.families import infer_families
from splitbrain.scenarios.searches.table import FAMILY_SEARCHES
from splitbrain.sim.validation import FieldError, Path, format_flow

_ONE_FAMILY = "a store, a failure detector, gossip or atomic commit"
_NEEDED = (
    "a store handles sb.Request; a detector emits Suspect after a crash; gossip emits Learned, and "
    "atomic commit Voted and Decided, after an operation that takes a string, such as "
    "Publish(rumor) or Begin(tx). To call another operation, set `workload`"
)
_KINDS = (
    "If it is one of several kinds of node, name a search such as fuzz-2pc, with --set "
    "'protocol={coordinator: MODULE:CLASS, participant: MODULE:CLASS}'. `peers` then has only a "
    "node's own kind, and a parameter `participant: tuple[NodeId, ...]` or `coordinator: NodeId` "
    "gets the other"
)


class NoFamilyError(FieldError):
    """No family fits a protocol, which therefore needs a workload and checks of the user's."""


def choose_family(changes: Mapping[str, Any], path: Path = ()) -> Family:
    """Return the family of the overrides' ``protocol``. ``path`` says where an error belongs.

    Raises:
        FieldError: If no family or several fit, or the protocol cannot run by itself.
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
        hint = f"in a pilot, it behaves as {fitting}, so choose one:{commands}"
        raise FieldError(protocol, "a protocol of one family", path=path, hint=hint)
    if found.errors:
        hint = f"its family is unknown, because a pilot ended with {found.errors[0]}\n{_KINDS}"
        raise FieldError(protocol, _ONE_FAMILY, path=path, hint=hint)
    hint = f"in a pilot, it is none of these: {_NEEDED}.\n{_KINDS}"
    raise NoFamilyError(protocol, _ONE_FAMILY, path=path, hint=hint)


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
    if protocols := _kinds_in_module(name, cls):
        with suppress(FieldError):
            for family in infer_families({"protocol": protocols}).calls:
                command = _command(family, protocols)
                return f"this protocol has several kinds of node, so name each:\n  {command}"
    settings = (format_assignment(f"parameters.{one}", "VALUE") for one in missing)
    command = shell.join(["splitbrain", "fuzz", name, *shell.set_options(settings)])
    kinds = format_flow({"KIND": name, missing[0]: "MODULE:CLASS"})
    return (
        f"it needs {join_with_and(missing)}. If that is another kind of node, name a family's "
        f"search, such as fuzz-store or fuzz-2pc, with --set 'protocol={kinds}'. Otherwise give it "
        f"a default, or replace each VALUE:\n  {command}"
    )


def _required(cls: type) -> list[str]:
    parameters = spec_of(cls).params.items()
    return [name for name, default in parameters if default is _MISSING and name not in AUTOMATIC]


def _kinds_in_module(name: str, cls: type) -> dict[str, str]:
    """Guess a protocol's kinds of node, for a hint: ``participant`` may need `Participant`."""
    kinds: dict[str, type] = {}
    pending = [cls]
    while pending:
        for kind in _required(pending.pop()):
            if kind in kinds:
                continue
            is_own = any(_is_called(base, kind) for base in cls.__mro__)
            other = cls if is_own else next(_namesakes(cls, kind), None)
            if other is None:
                return {}
            kinds[kind] = other
            pending.append(other)
    if cls not in kinds.values():
        kinds[_kind_name(cls)] = cls
    paths = {kind: f"{one.__module__}:{one.__name__}" for kind, one in sorted(kinds.items())}
    return {kind: name if kinds[kind] is cls else path for kind, path in paths.items()}


def _namesakes(cls: type, kind: str) -> Iterator[type]:
    for base in cls.__mro__[:-1]:
        for value in vars(sys.modules[base.__module__]).values():
            if hasattr(value, "__splitbrain__") and _is_called(value, kind):
                yield value


def _is_called(cls: type, kind: str) -> bool:
    return _kind_name(cls) in (kind, kind.removesuffix("s"))


def _kind_name(cls: type) -> str:
    return re.sub("(?<=[a-z])(?=[A-Z])", "_", cls.__name__).lower()
