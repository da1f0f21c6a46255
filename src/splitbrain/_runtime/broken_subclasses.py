"""Attributes an exception in a check to a user's subclass of a bundled protocol.

Suppose that a subclass of ``RaftServer`` sets ``self.log = None``. The checks read the inherited
fields without validating them, because that would slow every step, so one of them raises
AttributeError. Only then do we compare each field with its annotation in the bundled class, and
report the one that has another type.

If all types are right, the subclass may still have reached a state that the bundled class never
does, or the check may have a bug. The exception then stays what it is, with a note that names both.
"""

from __future__ import annotations

import traceback
from collections.abc import Iterator, Mapping
from dataclasses import is_dataclass
from enum import EnumType
from types import NoneType, UnionType
from typing import Any, NamedTuple, Union, get_args, get_origin

from splitbrain._runtime.bundled_classes import bundled_base
from splitbrain._runtime.error_attribution import definition, find_assignment, is_user_code
from splitbrain.protocols.hints import own_annotations, type_hints
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import Log, Map

# What an unexpected value raises. Our own subclasses of these have a message for the user already.
_SYMPTOMS = (AttributeError, TypeError, ValueError, IndexError, KeyError, AssertionError)
_CONCRETE = (NoneType, str, bytes, tuple, frozenset, Log, Map)
_CHECKS = ("splitbrain.sim.check.", "splitbrain.scenarios.checks.")
_SUSPECT = "_splitbrain_suspect"


class MistypedField(NamedTuple):
    """A field whose value contradicts the bundled class, and the line or class that is to blame."""

    node: str
    message: str
    place: str


def diagnose(error: Exception, processes: Mapping[str, Any]) -> MistypedField | None:
    """Return the field that explains an error in our code, or else note a suspect in the error.

    Args:
        error: An exception that no handler has raised.
        processes: The processes by node.
    """
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    modules = [str(frame.f_globals.get("__name__")) for frame in frames]
    has_user_frame = any(
        is_user_code(frame.f_code.co_filename) and not module.startswith("splitbrain.")
        for frame, module in zip(frames, modules, strict=True)
    )
    if type(error) not in _SYMPTOMS or has_user_frame:
        return None
    suspect = ""
    for node, process in processes.items():
        cls = type(process)
        base = bundled_base(cls)
        if base is None or base is cls:
            continue
        for name, misfit in _find_misfits(process, base):
            if isinstance(error, AttributeError) and type(error.obj) is not type(misfit):
                continue
            message = (
                f"{cls.__name__}.{name} {_describe(getattr(process, name), misfit)}, but the "
                f"checks expect {_annotation(base, name)}, as {base.__name__} declares"
            )
            return MistypedField(node, message, _find_place(cls, base, name))
        suspect = suspect or (
            f"  A check could not read the state of {cls.__name__}. Check that it uses the fields "
            f"of {base.__name__} as that class does. If it does, please report this error."
        )
    if suspect and not has_suspect(error) and any(one.startswith(_CHECKS) for one in modules):
        error.add_note(suspect)
        vars(error)[_SUSPECT] = True
    return None


def has_suspect(error: BaseException) -> bool:
    """Return whether `diagnose` has noted that a subclass may have caused an error."""
    return _SUSPECT in vars(error)


def _find_misfits(process: Any, base: type) -> Iterator[tuple[str, object]]:
    """Yield each inherited field with its value, or an item of that, which has the wrong type."""
    hints = type_hints(base)
    for name in spec_of(base).fields:
        if hasattr(process, name):
            for misfit in _misfits_in(getattr(process, name), hints[name]):
                yield name, misfit


def _misfits_in(value: Any, hint: Any) -> list[object]:
    """Return the parts of a value that certainly contradict a type hint."""
    cls = get_origin(hint) or hint
    arguments = get_args(hint)
    if cls in (Union, UnionType):
        misfits = [_misfits_in(value, alternative) for alternative in arguments]
        return misfits[0] if all(misfits) else []
    if cls in (bool, int, float):
        return [] if isinstance(value, int | float) else [value]
    if not (cls in _CONCRETE or isinstance(cls, EnumType) or is_dataclass(cls)):
        return []
    if not isinstance(value, cls):
        return [value]
    if cls is Map and arguments:
        return [misfit for item in value.values() for misfit in _misfits_in(item, arguments[1])]
    if (cls in (Log, frozenset) and arguments) or arguments[1:] == (...,):
        return [misfit for item in value for misfit in _misfits_in(item, arguments[0])]
    return []


def _find_place(cls: type, base: type, name: str) -> str:
    """Return a line of the subclass that assigns a field, or else the subclass itself."""
    assignment = find_assignment(cls.__mro__[: cls.__mro__.index(base)], name)
    return assignment or definition(cls) or f"{cls.__module__}:{cls.__qualname__}"


def _describe(value: object, misfit: object) -> str:
    verb = "is" if misfit is value else "contains"
    return f"{verb} None" if misfit is None else f"{verb} a value of type {type(misfit).__name__}"


def _annotation(base: type, name: str) -> str:
    written = (own_annotations(owner) for owner in base.__mro__)
    return str(next(annotations[name] for annotations in written if name in annotations))
