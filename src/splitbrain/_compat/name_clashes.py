"""Distinguishes an override of a renamed method from an older member of the same name.

Before ``lead`` became ``become_leader``, a subclass was free to have its own ``become_leader``,
which the base class never called. It must not become an override now. Code does not say which
release it was written for, so this module looks for uses that can work with only one of them.

Ignoring a real override could turn a violation into a pass. A member is therefore set aside
silently only if it cannot work as an override.
"""

from __future__ import annotations

import inspect
from collections.abc import Collection, Sequence
from types import FunctionType
from typing import Any

from splitbrain._compat.inspection import (
    annotated_names,
    attributes_of_self,
    base_methods_called,
    function_of,
    inherited_names_read,
    names_used,
)
from splitbrain._user_warnings import warn_user

_GUESSES = "__override_guesses__"  # on a user's class: the warnings about it
# Up to release 0.6, these classes defined the methods that they now inherit, and so do old copies.
_SPLIT_CLASSES = ("Pbft",)


def is_own_member(
    name: str,
    renames: Collection[tuple[str, str]],
    user_classes: Sequence[type],
    bundled_classes: Sequence[type],
) -> bool:
    """Return whether the user's member ``name`` is unrelated to the bundled method of that name.

    Warn if the code does not settle the question.

    Args:
        name: The current name of a bundled method, which one of ``user_classes`` also declares.
        renames: The former and current names of all renamed methods of ``bundled_classes``.
        user_classes: The user's classes in one method resolution order.
        bundled_classes: The others.
    """
    owner = next(cls for cls in reversed(user_classes) if name in declared_names(cls))
    # The base-most definition, which is the one that is marked as a handler.
    definer = next(cls for cls in reversed(bundled_classes) if name in own_members(cls))
    bundled = getattr(definer, name)
    if name not in own_members(owner):  # a state field, or a parameter without a default
        return True
    member = vars(owner)[name]
    if _is_marked_override(member) or name in base_methods_called(member):
        return False
    # Release 0.3 had no such method, so code that reaches it knows the current name. In a class
    # that comes before `owner`, `super()` reaches the user's own member instead.
    for cls in user_classes[user_classes.index(owner) :]:
        if any(name in inherited_names_read(one, bundled_classes) for one in vars(cls).values()):
            return False

    members = [item for cls in user_classes for item in own_members(cls).items()]
    callers = [other for other, one in members if other != name and name in names_used(one)]
    fits = accepts_calls_of(member, bundled)
    former = {old for old, new in renames if new == name}
    # The member cannot be an override if it handles other events, if its class has a different
    # member under the former name, if it calls that name, or if it is in use and does not fit.
    if (
        (_events(member) and _events(member) != _events(bundled))
        or any(own_members(owner).get(old, member) is not member for old in former)
        or former & attributes_of_self(member)  # as an override, it would call itself forever
        or (not fits and (callers or name in annotated_names(owner)))
    ):
        return True

    namesakes = (cls for cls in bundled_classes if cls.__name__ == owner.__name__)
    if any(name in vars(cls) or cls.__name__ in _SPLIT_CLASSES for cls in namesakes):
        return False  # a copy of the bundled class, as the browser lab makes
    declared = {one for cls in user_classes for one in declared_names(cls)}
    inherited = {used for _, one in members for used in _methods_used(one)} - declared
    if any(new in inherited for _, new in renames):
        return False  # the code works only with the current names
    former_names = {old for old, _ in renames}
    # The user's code never calls the member, so it is useful only as an override. But if it calls
    # other bundled methods by their former names, it may predate the rename.
    if fits and not callers and not former_names & _methods_used(member) - declared - former:
        return False
    # Guess that it is an override if the user's code has no former names, and calls it from a
    # method whose bundled version does too: that call was probably copied from the current release.
    overrides = former_names.isdisjoint(declared | inherited) and any(
        name in names_used(vars(cls).get(caller)) for caller in callers for cls in bundled_classes
    )
    guess = (
        f"{owner.__name__}.{name} is {'treated' if overrides else 'not treated'} as an override of "
        f"{bundled_classes[0].__name__}.{name}. This is a guess, because release 0.3 had no such "
        f"method. If it is an override, call super().{name} in it or mark it with "
        "@typing.override; otherwise rename it"
    )
    warn_user(guess)
    setattr(user_classes[0], _GUESSES, (*vars(user_classes[0]).get(_GUESSES, ()), guess))
    return not overrides


def is_own_handler(
    old: str, new: str, user_classes: Sequence[type], bundled_classes: Sequence[type]
) -> bool:
    """Return whether the user's method ``old`` is unrelated to ``new``, which once had that name.

    It is if the class that introduces it registers it only for events that ``new`` does not handle,
    and never uses the inherited ``old``.
    """
    owners = [cls for cls in user_classes if _is_defined(old, cls)]
    if not owners:
        return False
    members = own_members(owners[-1])
    events = _events(members[old])
    if not events or any(events & _events(vars(cls).get(new)) for cls in bundled_classes):
        return False
    if _is_marked_override(members[old]) or new in base_methods_called(members[old]):
        return False
    return not any(old in inherited_names_read(one, bundled_classes) for one in members.values())


def is_own_helper(
    old: str, new: str, user_classes: Sequence[type], bundled_classes: Sequence[type]
) -> bool:
    """Return whether a user's class overrides ``new``, and has a helper with its former name.

    An older class with both names overrides ``old``, and has a use of its own for ``new``. So this
    holds only if the user's code calls ``old``, and ``new`` is useless unless it is an override.
    """
    owner = next((cls for cls in reversed(user_classes) if _is_defined(old, cls)), None)
    if owner is None or not _is_defined(new, owner):
        return False
    helper = vars(owner)[old]
    override = vars(owner)[new]
    bundled = next((vars(cls)[new] for cls in bundled_classes[::-1] if new in vars(cls)), None)
    if _events(helper) or _is_marked_override(helper) or _events(override) - _events(bundled):
        return False
    members = [item for cls in user_classes for item in own_members(cls).items()]
    return (
        inspect.isfunction(override)
        and accepts_calls_of(override, bundled)
        and any(name != old and old in attributes_of_self(one) for name, one in members)
        and not any(name != new and new in names_used(one) for name, one in members)
        and not any(old in inherited_names_read(one, bundled_classes) for _, one in members)
    )


def _is_defined(name: str, cls: type) -> bool:
    return name in vars(cls) and name in own_members(cls)  # the first test is only a shortcut


def guesses_of(cls: type) -> list[str]:
    """Return the warnings that `is_own_member` gave when ``cls`` and its bases were defined."""
    return [guess for base in cls.__mro__ for guess in vars(base).get(_GUESSES, ())]


def declared_names(cls: type) -> set[str]:
    """Return the names that the body of ``cls`` defines or annotates."""
    return {*own_members(cls), *annotated_names(cls)}


def own_members(cls: type) -> dict[str, Any]:
    """Return the members of ``cls`` without the aliases that this package added."""
    return {n: m for n, m in vars(cls).items() if type(m).__module__ != f"{__package__}.members"}


def _methods_used(member: object) -> set[str]:
    return attributes_of_self(member) | base_methods_called(member)


def _is_marked_override(member: object) -> bool:
    return any(getattr(one, "__override__", False) for one in (member, function_of(member)))


def _events(member: object) -> set[object]:
    return {*getattr(member, "__handles__", ())}


def accepts_calls_of(member: Any, bundled: object) -> bool:
    """Return whether ``member`` could stand in for ``bundled``, by its number of arguments."""
    original, function = function_of(bundled), function_of(member)
    if isinstance(bundled, property) or original is None:
        return not inspect.isfunction(member)
    if not inspect.isfunction(member) or function is None:  # a classmethod or partialmethod, say
        return callable(member) or (hasattr(member, "__get__") and not isinstance(member, property))
    return _required_arguments(function) <= original.__code__.co_argcount and (
        _required_arguments(original) <= function.__code__.co_argcount
        or bool(function.__code__.co_flags & inspect.CO_VARARGS)
    )


def _required_arguments(function: FunctionType) -> int:
    return function.__code__.co_argcount - len(function.__defaults__ or ())
