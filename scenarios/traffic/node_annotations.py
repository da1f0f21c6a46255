"""Finds the node ids in a class's annotations.

Suppose that an operation has ``to: Peer``, and its module ``Peer = sb.NodeId``. At run time both
are only other names for ``str``. So we read the source, follow each alias to its definition, and
evaluate the annotation again with `Node` in the place of `NodeId`.
"""

from __future__ import annotations

import ast
import builtins
import inspect
import re
import sys
from contextlib import suppress
from functools import cache
from importlib.util import resolve_name
from textwrap import dedent
from types import ModuleType, SimpleNamespace
from typing import Any, NewType

from splitbrain.protocols.deferred_names import checker_statements, global_value, statements_of
from splitbrain.protocols.hints import own_annotations, type_hints
from splitbrain.scenarios.process.class_loading import hints_of

_NAME = re.compile(r"\bLiteral\[.*?\]|[\w.]+")  # the strings of a literal are no names
_MAX_ALIASES = 8  # in one chain, since an alias may refer to itself
_NO_SOURCE = (OSError, TypeError, SyntaxError)  # as in a notebook


class Node(str):
    """Stands for `NodeId` in an annotation."""

    __slots__ = ()


@cache
def hints_with_nodes(cls: type) -> dict[str, Any]:
    """Return a class's type hints, with `Node` in the place of `NodeId`, and with `Annotated`."""
    hints_of(cls)  # explains an annotation that cannot be evaluated
    hints = type_hints(cls, include_extras=True)
    for base in reversed(cls.__mro__[:-1]):
        module = sys.modules.get(base.__module__)
        for name, written in _written_annotations(base).items():
            if module and (marked := _evaluate(written, module, depth=0)):
                hints[name] = marked
    return hints


def _evaluate(written: str, module: ModuleType, depth: int) -> Any:
    """Return the type that a module means by ``written``, or None if it has no node id."""
    marked: dict[str, Any] = {}

    def mark(name: re.Match[str]) -> str:
        if (found := _resolve(name[0], module, depth)) is None:
            return name[0]
        placeholder = f"_with_nodes_{len(marked)}"
        marked[placeholder] = found
        return placeholder

    annotations = {"value": _NAME.sub(mark, written)}
    holder = SimpleNamespace(__annotations__=annotations, __module__=module.__name__)
    if marked:
        with suppress(NameError, TypeError, SyntaxError):  # it uses a local variable, or is no type
            return type_hints(holder, marked, include_extras=True)["value"]
    return None


def _resolve(dotted: str, module: ModuleType, depth: int) -> Any:
    """Like `_evaluate`, for one name, which may be an alias in this module or in another."""
    *path, name = dotted.split(".")
    if name == "NodeId":
        return Node
    owner: Any = module
    for part in path:
        owner = getattr(owner, part, None)
    if not isinstance(owner, ModuleType) or depth > _MAX_ALIASES:
        return None
    value = global_value(vars(owner), name)  # None for a name under TYPE_CHECKING, too
    is_class = isinstance(value, type) and value is not str
    is_builtin = value is None and hasattr(builtins, name)
    if is_class or is_builtin or owner.__name__ in ("typing", "collections.abc"):
        return None
    for statement in reversed(_statements(owner)):
        if isinstance(statement, ast.ImportFrom):
            for one in statement.names:
                if (one.asname or one.name) == name:
                    written = "." * statement.level + (statement.module or "")
                    source = sys.modules.get(resolve_name(written, owner.__package__))
                    return source and _resolve(one.name, source, depth + 1)
        elif definition := _assigned(statement, name):
            if isinstance(value, NewType) and isinstance(definition, ast.Call):
                definition = definition.args[-1] if definition.args else definition
            return _evaluate(ast.unparse(definition), owner, depth + 1)
    return None


def _assigned(statement: ast.stmt, name: str) -> ast.expr | None:
    """Return the value of ``name = …``, ``name: TypeAlias = …`` or ``type name = …``."""
    parts = vars(statement)
    targets = [*parts.get("targets", ()), parts.get("target"), parts.get("name")]
    is_defined = any(isinstance(target, ast.Name) and target.id == name for target in targets)
    return parts.get("value") if is_defined else None


def _statements(module: ModuleType) -> list[ast.stmt]:
    statements = statements_of(module) or []
    return [one for statement in statements for one in checker_statements(statement) or [statement]]


def _written_annotations(cls: type) -> dict[str, str]:
    try:
        (definition,) = ast.parse(dedent(inspect.getsource(cls))).body
    except _NO_SOURCE:
        return {name: str(one) for name, one in own_annotations(cls).items()}
    return {
        ast.unparse(line.target): ast.unparse(line.annotation)
        for line in ast.iter_child_nodes(definition)
        if isinstance(line, ast.AnnAssign)
    }
