"""Evaluates expressions over a command's variables, and suggests variables for ``watch``."""

from __future__ import annotations

import ast
import builtins
import re
from collections.abc import Collection, Iterator, Mapping
from enum import Enum
from types import ModuleType
from typing import Any

from splitbrain.sim.programs.host.patching import ABSENT
from splitbrain.sim.programs.python.scripts.interpreter import Interpreter

_MAX_SUGGESTIONS = 5
# For each key of `watch`, the types of a likely variable and patterns for its name, best first.
_LIKELY: Mapping[str, tuple[tuple[type, ...], tuple[str, ...]]] = {
    "role": ((str, Enum, int), ("role|is_?leader", "state", "status|leader|mode|type")),
    "term": ((int,), ("cur.*term|^_*term", "epoch|ballot|view|round", "term")),
    "alive": ((Mapping, set, list), ("live|active", "member", "peer|node|neighbo")),
    "decisions": ((Mapping,), ("decision|outcome", "tx|trans", "state|status|log")),
}


class Expression:
    """An expression in one incarnation of a command.

    A name is a global of ``__main__``, or else of another of the program's modules. In
    ``Node.role``, a class stands for its newest instance, if it has any.

    Attributes:
        crowded_class: Such a class that had several instances at the last evaluation, or "".
    """

    def __init__(self, interpreter: Interpreter, text: str) -> None:
        self._overlay, self._instances = interpreter.overlay, interpreter.instances
        tree = ast.parse(text.strip(), mode="eval")
        self._code = compile(tree, "<watch>", "eval")
        names = [node for node in ast.walk(tree) if isinstance(node, ast.Name)]
        owners = [node.value for node in ast.walk(tree) if isinstance(node, ast.Attribute)]
        local = {name.id for name in names if isinstance(name.ctx, ast.Store)}
        self._names = {name.id for name in names}
        self._main_only = local.union(vars(builtins))
        self._owners = {owner.id for owner in owners if isinstance(owner, ast.Name)}
        # This keeps an instance alive, so that its last state is read even if `main` has returned.
        self._scope: dict[str, Any] = {}
        self.crowded_class = ""

    def evaluate(self) -> Any:
        """Return the value. Call this in the host's context."""
        main, scope = vars(self._overlay.modules["__main__"]), {}
        for name in self._names:
            value = main.get(name, ABSENT)
            if value is ABSENT and name not in self._main_only:
                value = self._find_in_modules(name)
            if name in self._owners and (value is ABSENT or issubclass(type(value), type)):
                class_name = name if value is ABSENT else value.__name__
                if live := self._instances.live.get(class_name):
                    self.crowded_class = class_name if len(live) > 1 else ""
                    value = self._instances.newest(class_name)
            if value is not ABSENT:
                scope[name] = value
        self._scope = scope
        return eval(self._code, scope)

    def _find_in_modules(self, name: str) -> Any:
        modules = self._overlay.current_modules()
        found = (scope[name] for scope in _namespaces(modules) if name in scope)
        return next(found, modules.get(name, ABSENT))


def _namespaces(modules: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    return (vars(module) for module in modules.values() if type(module) is ModuleType)


def likely_variables(interpreter: Interpreter, key: str) -> list[str]:
    """Return expressions that may suit a key of ``watch``, best first. No program code runs."""
    types, patterns = _LIKELY[key]
    ranks: dict[str, int] = {}
    for expression, name, value in _variables(interpreter):
        if issubclass(type(value), types):
            matches = (rank for rank, one in enumerate(patterns) if re.search(one, name.lower()))
            ranks.setdefault(expression, next(matches, len(patterns)))
    named = [expression for expression, rank in ranks.items() if rank < len(patterns)]
    return sorted(named or ranks, key=ranks.__getitem__)[:_MAX_SUGGESTIONS]


def _variables(interpreter: Interpreter) -> Iterator[tuple[str, str, object]]:
    """Yield the expression, name and value of each global and attribute, and of their entries."""
    scopes = [("", scope) for scope in _namespaces(interpreter.overlay.current_modules())]
    for name in interpreter.instances.live:
        scopes.append((f"{name}.", getattr(interpreter.instances.newest(name), "__dict__", {})))
    for prefix, scope in scopes:
        for name, value in _named_items(scope):
            yield prefix + name, name, value
            for key, item in _named_items(value) if type(value) is dict else ():
                yield f"{prefix}{name}[{key!r}]", key, item


def _named_items(scope: dict[Any, Any]) -> Collection[tuple[str, Any]]:
    """Return the items whose keys look like the names of variables, and not of constants."""
    return [
        (name, value)
        for name, value in scope.items()
        if type(name) is str and name.isidentifier() and name[:2] != "__"
        if not name.isupper() or issubclass(type(value), Mapping)
    ]
