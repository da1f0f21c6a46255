"""Evaluates expressions over a command's variables."""

from __future__ import annotations

import ast
import builtins
from collections.abc import Iterator, Mapping
from types import ModuleType
from typing import Any

from splitbrain.sim.programs.host.patching import ABSENT
from splitbrain.sim.programs.python.scripts.interpreter import Interpreter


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
        # Built-ins and the expression's own variables are not looked up in other modules.
        self._main_only = local.union(vars(builtins))
        self._owners = {owner.id for owner in owners if isinstance(owner, ast.Name)}
        # The variables of the last evaluation. Holding them keeps a watched instance alive, so that
        # its final state can be read even after the program's `main` has returned.
        self._scope: dict[str, Any] = {}
        self.crowded_class = ""

    def evaluate(self, given: Mapping[str, object] | None = None) -> Any:
        """Return the value, with the variables ``given``. Call this in the host's context."""
        main, scope = vars(self._overlay.modules["__main__"]), {}
        crowded = []
        for name in self._names:
            value = main.get(name, ABSENT)
            if value is ABSENT and name not in self._main_only:
                value = self._find_in_modules(name)
            if name in self._owners and (value is ABSENT or issubclass(type(value), type)):
                class_name = name if value is ABSENT else value.__name__
                if live := self._instances.live.get(class_name):
                    if len(live) > 1:
                        crowded.append(class_name)
                    value = self._instances.newest(class_name)
            if value is not ABSENT:
                scope[name] = value
        self._scope, self.crowded_class = scope, min(crowded, default="")
        return eval(self._code, {**scope, **given} if given else scope)

    def _find_in_modules(self, name: str) -> Any:
        modules = self._overlay.current_modules()
        found = (scope[name] for scope in _namespaces(modules) if name in scope)
        return next(found, modules.get(name, ABSENT))


def _namespaces(modules: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    return (vars(module) for module in modules.values() if type(module) is ModuleType)
