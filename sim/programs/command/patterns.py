"""The keys ``ready`` and ``roles``: regular expressions over the lines that a command prints.

A pattern is matched against each line of stdout and stderr, without its colour codes, and against
the records of Python's ``logging`` that reach the level ``log``. Placeholders are not expanded in
it, so ``{4}`` means four repetitions. A node's ``role`` is None before the first match and after a
crash. A driver that declares its own field ``role`` cannot have ``roles``.

A log can be out of date. The check ``eventual-leader`` is therefore unknown if several nodes claim
to lead, or unless the logs have matched both ``leader`` and some other role. An invariant sees each
node's own last claim, so two leaders do not prove a split brain.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Literal

from splitbrain._user_warnings import warn_user
from splitbrain.protocols.api import volatile
from splitbrain.sim.programs.command.keys import CommandKeys, driver_default
from splitbrain.sim.validation import FieldError

_ROLE_NAME = re.compile(r"[a-z][a-z0-9_-]*")
_OTHER_TARGETS = ("all", "random", "trigger")  # a fault can target these words, as it can a role


def match_role(patterns: Mapping[str, str], line: str) -> str | None:
    """Return the role that a line announces. In "from leader to follower", the last match wins."""
    matches = [
        (match.end(), -match.start(), role)
        for role, pattern in patterns.items()
        for match in re.finditer(pattern, line)
    ]
    return max(matches)[2] if matches else None


@lru_cache(maxsize=64)
def with_role_field(cls: type, roles: tuple[str, ...]) -> type:
    """Return a subclass with the field ``role``. Only a command that has ``roles`` gets one."""
    namespace = {
        "__module__": cls.__module__,
        "__qualname__": cls.__qualname__,
        "__doc__": cls.__doc__,
        "__annotations__": {"role": Literal[roles] | None},
        "role": volatile(None),
        "_has_logged_role": True,
    }
    return type(cls.__name__, (cls,), namespace)


def check_patterns(keys: CommandKeys) -> None:
    """Raise FieldError if ``ready`` or ``roles`` is invalid."""
    if isinstance(keys.ready_pattern, str):
        _check_pattern(keys.ready_pattern, "ready")
    for key, kind, field in (("ready", str, "ready_pattern"), ("roles", Mapping, "role_patterns")):
        if driver_default(keys, key, kind) and not getattr(keys, field):
            text = f"{type(keys).__name__}.{key} is the driver's own attribute; to give the "
            warn_user(f"{text}command's `{key}` a default, name it `{field}`")
    targets = {*_OTHER_TARGETS, *keys.members, *keys._kinds}
    for role, pattern in sorted(keys.role_patterns.items()):
        if not _ROLE_NAME.fullmatch(role) or role in targets:
            allowed = "a lowercase word that is no node, node kind, all, random or trigger"
            raise FieldError(role, f"a role name: {allowed}", path=("roles", role))
        _check_pattern(pattern, "roles", role)
    if keys.role_patterns and not keys._has_logged_role:
        hint = "remove `roles`, or the driver's own `role`; a restart cannot introduce `roles`"
        allowed = "one source of the node's role"
        raise FieldError(dict(keys.role_patterns), allowed, path=("roles",), hint=hint)


def _check_pattern(pattern: str, *path: str) -> None:
    try:
        matches_everything = re.search(pattern, "") and re.search(pattern, "\0")
    except (re.error, OverflowError) as error:
        hint = f"{error}; write a backslash before a literal ( ) [ ] * + ? or |"
        raise FieldError(pattern, "a regular expression", path=path, hint=hint) from None
    if matches_everything:
        hint = "this one matches every line; write . if you mean that"
        raise FieldError(pattern, "a regular expression for some text", path=path, hint=hint)
