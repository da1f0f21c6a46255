"""Declarations of the roles that a protocol's fields and observations play for the checks."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from operator import attrgetter
from typing import Any, Literal, NamedTuple, TypeVar

C = TypeVar("C", bound=type)
Membership = Literal["fixed", "changing"]


class Declaration(NamedTuple):
    """What `contract` declared about a class. A subclass inherits it."""

    kind: str = ""
    membership: Membership | None = None
    fields: Mapping[str, str | None] = {}


_UNDECLARED = Declaration()


def contract(
    kind: str = "", /, *, membership: Membership | None = None, **fields: str | None
) -> Callable[[C], C]:
    """Declare which roles a class and its fields play for the built-in checks.

    Without a declaration, checks look for the documented names. Put this decorator above
    ``@process`` or ``@observation``.

    Args:
        kind: For an observation class, the documented observation that it stands for.
        membership: For a process class, whether the set of voting servers is ``"fixed"`` or
            ``"changing"``.
        **fields: For each documented field, the name of the field that plays its role; or None if
            the class has a field of that name that means something else.

    Raises:
        TypeError: If a field does not exist, or the documented name is already in use.

    Example:
        ::

            @sb.contract(current_term="term", machine="store", membership="fixed")
            @sb.process
            class MyRaft: ...

            @sb.contract("Suspect", peer="node")
            @sb.observation
            class Down:
                node: sb.NodeId
    """
    if not isinstance(kind, str):
        raise TypeError("contract needs arguments, such as @sb.contract(membership='fixed')")
    if membership not in (None, "fixed", "changing"):
        raise TypeError(f"contract: expected membership 'fixed' or 'changing', got {membership!r}")

    def declare(cls: C) -> C:
        inherited = declaration_of(cls)
        own = {name for base in cls.__mro__ for name in getattr(base, "__annotations__", ())}
        for role, name in fields.items():
            if name is None or name == role:
                continue
            if name.partition(".")[0] not in {*own, *dir(cls)}:
                raise TypeError(f"contract: {cls.__name__} has no field {name!r} for {role}")
            if role in own or (hasattr(cls, role) and role not in inherited.fields):
                raise TypeError(
                    f"contract: {cls.__name__} already has `{role}`, so `{name}` cannot take that "
                    f"role; rename `{role}`"
                )
            setattr(cls, role, property(attrgetter(name)))
        declared = Declaration(
            kind or inherited.kind,
            membership or inherited.membership,
            {**inherited.fields, **fields},
        )
        setattr(cls, "__contract__", declared)  # noqa: B010
        _KINDS.clear()
        return cls

    return declare


def declaration_of(cls: type) -> Declaration:
    """Return what was declared about a process or observation class."""
    return getattr(cls, "__contract__", _UNDECLARED)


def has_role(instance: Any, role: str) -> bool:
    """Return whether a process or observation has a field that plays a documented role."""
    disowned = declaration_of(type(instance)).fields.get(role, role) is None
    return not disowned and hasattr(instance, role)


class _Kinds(dict[type, str]):
    def __missing__(self, cls: type) -> str:
        kind = self[cls] = declaration_of(cls).kind or cls.__name__
        return kind


_KINDS = _Kinds()


def kind_of(observation: object) -> str:
    """Return the documented observation that a value stands for: by default, its class name."""
    return _KINDS[type(observation)]
