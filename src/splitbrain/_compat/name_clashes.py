"""Distinguishes an override of a renamed method from an older member of the same name.

Before ``lead`` became ``become_leader``, a subclass was free to have its own ``become_leader``,
which the base class never called. It must not become an override now. Code does not say which
release it was written for, so this module looks for uses that can work with only one of them.
"""

from __future__ import annotations

import inspect
import warnings
from collections.abc import Collection, Iterator, Sequence
from dis import get_instructions
from types import CodeType
from typing import Any

_ABSENT = object()


def is_own_member(
    name: str,
    renames: Collection[tuple[str, str]],
    user_classes: Sequence[type],
    bundled_classes: Sequence[type],
) -> bool:
    """Return whether the user's member ``name`` is unrelated to the bundled method of that name.

    Warn if it is treated as unrelated although it may be meant as an override.

    Args:
        name: The current name of a bundled method, which one of ``user_classes`` also declares.
        renames: The former and current names of all renamed methods of ``bundled_classes``.
        user_classes: The user's classes in one method resolution order.
        bundled_classes: The others.
    """
    owner = next(cls for cls in reversed(user_classes) if declares(cls, name))
    member = vars(owner).get(name, _ABSENT)
    # The base-most definition, which is the one that is marked as a handler.
    bundled = next(getattr(cls, name) for cls in reversed(bundled_classes) if name in vars(cls))
    if name in inspect.get_annotations(owner):  # a field or parameter
        return True
    if _is_marked_override(member) or name in _attributes(member, of_self=False):
        return False
    if (events := _events(member)) and events != _events(bundled):
        return True

    members = [item for cls in user_classes for item in _members(cls).items()]
    defined = {one for one, _ in members}
    former = {old for old, new in renames if new == name}
    if former & (defined | _attributes(member)):  # it coexists with the former name
        return True
    is_called = any(name in code.co_names for _, one in members for code in _codes(one))
    fits = _accepts_calls_of(member, bundled)
    if is_called != fits:  # uncalled, only an override has a purpose; called, it cannot be one
        return is_called
    if any(cls.__name__ == owner.__name__ and name in vars(cls) for cls in bundled_classes):
        return False  # a copy of the bundled class, as the browser lab makes
    inherited = {used for _, one in members for used in _attributes(one)} - defined
    if fits and any(old in defined | inherited for old, _ in renames):
        return True
    if any(new in inherited for _, new in renames):
        return False
    warnings.warn(
        f"{owner.__name__}.{name} has the name of a method that {bundled_classes[0].__name__} "
        f"gained in release 0.4, and is not treated as its override. To override the method, call "
        f"super().{name} or add @typing.override; otherwise rename yours",
        stacklevel=1,
    )
    return True


def declares(cls: type, name: str) -> bool:
    """Return whether the body of ``cls`` defines or annotates ``name``."""
    return name in _members(cls) or name in inspect.get_annotations(cls)


def _members(cls: type) -> dict[str, Any]:
    """Return the members of ``cls`` without the aliases that this package added."""
    return {n: m for n, m in vars(cls).items() if type(m).__module__ != f"{__package__}.members"}


def _function(member: Any) -> Any:
    member = getattr(member, "fget", getattr(member, "__func__", member))
    return inspect.unwrap(member) if inspect.isfunction(member) else member


def _codes(member: object) -> Iterator[CodeType]:
    function = _function(member)
    codes = [function.__code__] if inspect.isfunction(function) else []
    for code in codes:  # a worklist: the loop appends nested functions to it
        yield code
        codes += (one for one in code.co_consts if isinstance(one, CodeType))


def _is_marked_override(member: object) -> bool:
    return any(getattr(one, "__override__", False) for one in (member, _function(member)))


def _attributes(member: object, *, of_self: bool = True) -> set[str]:
    """Return the attributes that a method reads from ``super()``, from a class or from ``self``."""
    found = set()
    namespace = getattr(_function(member), "__globals__", {})
    for code in _codes(member):
        from_class = from_self = False
        for instruction in get_instructions(code):
            operation, name = instruction.opname, instruction.argval
            if operation in ("LOAD_ATTR", "LOAD_METHOD", "LOAD_SUPER_ATTR"):
                if from_class or (from_self and of_self):
                    found.add(name)
                from_class = False
            elif operation == "LOAD_GLOBAL" and name == "super":
                from_class = True
            elif operation == "LOAD_GLOBAL" and not from_class:
                from_class = hasattr(namespace.get(name), "__former_names__")
            # Python 3.13 loads two variables with one instruction.
            loaded = name[-1] if isinstance(name, tuple) and name else name
            from_self = loaded == "self" and operation != "LOAD_CONST"
    return found


def _events(member: object) -> set[object]:
    return {*getattr(member, "__handles__", ())}


def _accepts_calls_of(member: Any, bundled: object) -> bool:
    if not inspect.isfunction(bundled):
        return not inspect.isfunction(member)
    if not inspect.isfunction(member):
        return callable(member)
    try:
        inspect.signature(member).bind(*range(_function(bundled).__code__.co_argcount))
    except TypeError:
        return False
    return True
