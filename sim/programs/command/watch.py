"""The key ``watch``: Python expressions for the variables that hold a command's state.

This module validates the key, and evaluates nothing. `splitbrain.scenarios.process.watch` does.
"""

from __future__ import annotations

import ast
from functools import lru_cache

from splitbrain.protocols.api import volatile
from splitbrain.protocols.spec import spec_of
from splitbrain.sim.programs.command.keys import CommandKeys, Launch
from splitbrain.sim.validation import FieldError, unknown_name_error

WATCH_KEYS = ("role", "term", "alive", "decisions")
GUIDE = "docs/test-your-raft.md"
ROLES_EXAMPLE = "roles: {leader: became leader, follower: became follower}"
_FIELDS = {"role": (str | None, None), "term": (int, 0)}  # the annotation and the default


@lru_cache(maxsize=64)
def with_watched_fields(cls: type, keys: tuple[str, ...]) -> type:
    """Return a subclass that has the fields ``role`` and ``term``, if they are among ``keys``."""
    taken = {*spec_of(cls).declared, *dir(cls)}
    fields = [key for key in keys if key in _FIELDS and key not in taken]
    namespace = {
        "__module__": cls.__module__,
        "__qualname__": cls.__qualname__,
        "__doc__": cls.__doc__,
        "__annotations__": {name: _FIELDS[name][0] for name in fields},
        **{name: volatile(_FIELDS[name][1]) for name in fields},
        "_watched": tuple(key for key in keys if key in fields or key not in _FIELDS),
    }
    return type(cls.__name__, (cls,), namespace)


def check_watch(keys: CommandKeys, launch: Launch) -> None:
    """Raise FieldError if ``watch`` is invalid."""
    watch = keys.command_watch
    if watch and launch.is_traced:
        hint = "a traced command has no variables"
        if "role" in watch:
            hint += f"; read its role from its log: {ROLES_EXAMPLE}"
        raise FieldError(dict(watch), "no `watch`", path=("watch",), hint=hint)
    for key, text in watch.items():
        path = "watch", key
        if key not in WATCH_KEYS:
            raise unknown_name_error(key, WATCH_KEYS, "a key of watch", path)
        if key not in keys._watched:
            hint = f"remove `roles` or the driver's own `{key}`; a restart cannot add a key either"
            raise FieldError(text, f"one source of the node's {key}", path=path, hint=hint)
        try:
            compile(ast.parse(text.strip(), mode="eval"), key, "eval")
        except (SyntaxError, ValueError) as error:
            hint = f"{error.args[0]}; in YAML, quote an expression that has a comma or a bracket"
            raise FieldError(text, "a Python expression", path=path, hint=hint) from None
    if "term" in watch and "role" not in watch:
        hint = "a term says nothing without the role; write {role: EXPRESSION, term: EXPRESSION}"
        raise FieldError(dict(watch), "`term` only with `role`", path=("watch",), hint=hint)
