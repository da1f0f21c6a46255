"""Reads a process's *standing*: its role, its term, and the leader that it knows of.

Fault targets, checks, a real node's status, the timeline and the viewer all read them here, so they
agree on the names and the types. A property counts as a field does. The term is the first of
`TERM_FIELDS` that holds an integer or a ballot, such as ``(5, "n2")``.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from enum import Enum
from functools import cached_property, partial
from typing import NamedTuple

from splitbrain.protocols.contract import declaration_of, field_of
from splitbrain.protocols.spec import spec_of

TERM_FIELDS = ("current_term", "term", "ballot", "view")
STANDING_FIELDS = ("role", "leader", *TERM_FIELDS)

FieldReader = Callable[[str], object]
"""Returns a field of a process or of its state in a trace, or None if it has no such field."""


class Standing(NamedTuple):
    """A node's role in lower case, its term's number and its leader. Each is None if unknown."""

    role: str | None = None
    term: int | None = None
    leader: str | None = None


class Term(NamedTuple):
    """A term, ballot or view: the field that holds it, its number, and a ballot's owner."""

    field: str
    number: int
    owner: object = None


def read_term(read: FieldReader) -> Term | None:
    """Find the term among a state's fields. A trace has a ballot as a list."""
    for field in TERM_FIELDS:
        value = read(field)
        if type(value) is int:
            return Term(field, value)
        if isinstance(value, tuple | list) and value and type(value[0]) is int:
            return Term(field, value[0], value[1] if len(value) == 2 else None)
    return None


def read_standing(read: FieldReader) -> Standing:
    """Read a state's standing. Without a field ``leader``, the owner of its ballot leads."""
    term = read_term(read)
    leader = read("leader")
    if not leader:
        leader = None if term is None else term.owner
    return Standing(
        role=_role_name(read("role")),
        term=None if term is None else term.number,
        leader=leader if isinstance(leader, str) and leader else None,
    )


def find_term(holder: object) -> Term | None:
    """Return the term of a process or an observation."""
    return read_term(partial(field_of, holder))


def role_of(process: object) -> str | None:
    """Return the field ``role`` in lower case, or None unless it is an enum member or a string."""
    return _role_name(getattr(process, "role", None))


def _role_name(role: object) -> str | None:
    name = role.name if isinstance(role, Enum) else role
    return name.lower() if isinstance(name, str) else None


def term_word(cls: type, term: Term) -> str:
    """Return a process class's word for its term, such as ``view``, from the field's name."""
    declared = declaration_of(cls).fields.get(term.field) or term.field
    return declared.rpartition(".")[2].removeprefix("current_").replace("_", " ").strip()


def computed_fields(cls: type) -> list[str]:
    """Return those of `STANDING_FIELDS` that a process class has, but not in its state."""
    state = spec_of(cls).fields
    return [name for name in STANDING_FIELDS if name not in state and hasattr(cls, name)]


def peek(process: object, field: str) -> object:
    """Read a field for display, which must not disturb the run. Return None if it would.

    A property may raise in some states, and a ``cached_property`` would store its value.
    """
    if not isinstance(getattr(type(process), field, None), cached_property):
        with suppress(Exception):
            return field_of(process, field)
    return None
