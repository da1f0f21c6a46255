"""The key ``watch``: Python expressions for the variables that hold a command's state.

This module validates the key, and evaluates nothing. `splitbrain.scenarios.process.watch` does.
"""

from __future__ import annotations

import ast
from functools import lru_cache

from splitbrain.protocols.api import Log, message, volatile
from splitbrain.protocols.spec import spec_of
from splitbrain.sim.programs.command.keys import CommandKeys, Launch
from splitbrain.sim.validation import FieldError, unknown_name_error

WATCH_KEYS = ("role", "term", "log", "commit", "alive", "decisions")
GUIDE = "docs/test-your-raft.md"
ROLES_EXAMPLE = "roles: {leader: became leader, follower: became follower}"


@message
class LogEntry:
    """An entry of a watched log. ``command`` is "" unless it holds commands from ``submit``."""

    term: int
    command: str


# For each key of `watch`, the name, annotation and default of its field. The log's field is named
# `raft_log`, because a command already has a parameter `log`.
_FIELDS: dict[str, tuple[str, object, object]] = {
    "role": ("role", str | None, None),
    "term": ("term", int, 0),
    "log": ("raft_log", Log[LogEntry], Log()),
    "commit": ("commit_index", int, 0),
}


@lru_cache(maxsize=64)
def with_watched_fields(cls: type, keys: tuple[str, ...]) -> type:
    """Return a subclass with the fields that show these keys of ``watch``, such as ``role``."""
    taken = {*spec_of(cls).declared, *dir(cls)}
    fields = {key: _FIELDS[key] for key in keys if key in _FIELDS and _FIELDS[key][0] not in taken}
    namespace = {
        "__module__": cls.__module__,
        "__qualname__": cls.__qualname__,
        "__doc__": cls.__doc__,
        "__annotations__": {name: annotation for name, annotation, _ in fields.values()},
        **{name: volatile(default) for name, _, default in fields.values()},
        "_watched": tuple(key for key in keys if key in fields or key not in _FIELDS),
    }
    return type(cls.__name__, (cls,), namespace)


def check_watch(keys: CommandKeys, launch: Launch) -> None:
    """Raise FieldError if ``watch`` or ``submit`` is invalid."""
    watch = keys.command_watch
    if watch and launch.is_traced:
        hint = "a traced command has no variables"
        if "role" in watch:
            hint += f"; read its role from its log: {ROLES_EXAMPLE}"
        raise FieldError(dict(watch), "no `watch`", path=("watch",), hint=hint)
    for key, text in watch.items():
        path = "watch", key
        if key == "submit":
            hint = "`submit` changes the program's state, so it is a parameter beside `watch`"
            raise FieldError(key, "a key of watch", path=path, hint=hint)
        if key not in WATCH_KEYS:
            raise unknown_name_error(key, WATCH_KEYS, "a key of watch", path)
        if key not in keys._watched:
            hint = f"remove `roles` or the driver's own `{key}`; a restart cannot add a key either"
            raise FieldError(text, f"one source of the node's {key}", path=path, hint=hint)
        _parse_expression(text, path)
    if "term" in watch and "role" not in watch:
        hint = "a term says nothing without the role; write {role: EXPRESSION, term: EXPRESSION}"
        raise FieldError(dict(watch), "`term` only with `role`", path=("watch",), hint=hint)
    needed = ("role", "term", "log")
    if ("log" in watch or "commit" in watch or keys.command_submit) and {*needed} - {*watch}:
        missing = " and ".join(f"`{key}`" for key in needed if key not in watch)
        hint = f"`log`, `commit` and `submit` need `role`, `term` and `log`; see {GUIDE}"
        raise FieldError(dict(watch), f"{missing} too", path=("watch",), hint=hint)
    if text := keys.command_submit:
        tree = _parse_expression(text, ("submit",))
        if not any(isinstance(n, ast.Name) and n.id in ("value", "number") for n in ast.walk(tree)):
            hint = "put `value`, a unique string, into the command, or `number` for an integer"
            raise FieldError(text, "an expression that uses `value`", path=("submit",), hint=hint)


def _parse_expression(text: str, path: tuple[str, ...]) -> ast.Expression:
    try:
        tree = ast.parse(text.strip(), mode="eval")
        compile(tree, path[-1], "eval")
    except (SyntaxError, ValueError) as error:
        hint = f"{error.args[0]}; in YAML, quote an expression that has a comma or a bracket"
        raise FieldError(text, "a Python expression", path=path, hint=hint) from None
    return tree
