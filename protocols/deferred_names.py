"""Finds what a module's name means, although the module has not imported it yet.

Suppose that a module says ``lazy import store``. Until its code first uses the name, the module's
globals hold a proxy, and whoever inspects them would miss ``store``. A name that is imported under
``if TYPE_CHECKING:`` is never bound at all, yet annotations may use it.
"""

from __future__ import annotations

import ast
import inspect
import types
from collections.abc import Iterator, Mapping
from typing import Any

_LAZY_IMPORT = getattr(types, "LazyImportType", None)  # since Python 3.15


def global_value(namespace: Mapping[str, Any], name: str) -> Any:
    """Return a global's value, and carry out its lazy import. Return None if it has no value."""
    value = namespace.get(name)
    if type(value) is not _LAZY_IMPORT:
        return value
    try:
        return value.resolve()  # type: ignore[union-attr]
    except Exception:  # the code that uses the name gets the same error, if it ever runs
        return None


def global_values(module: types.ModuleType) -> dict[str, Any]:
    """Return the `global_value` of each of a module's names."""
    return {name: global_value(vars(module), name) for name in [*vars(module)]}


def statements_of(module: types.ModuleType) -> list[ast.stmt] | None:
    """Return a module's top-level statements, or None if it has no source, as in a notebook."""
    try:
        return ast.parse(inspect.getsource(module)).body
    except OSError, TypeError, SyntaxError:
        return None


def checker_statements(statement: ast.stmt) -> list[ast.stmt]:
    """Return the body of ``if TYPE_CHECKING:``, and nothing for any other statement."""
    match statement:
        case ast.If(test=ast.Name(id="TYPE_CHECKING") | ast.Attribute(attr="TYPE_CHECKING")):
            return statement.body
    return []


def checker_definition(statements: list[ast.stmt], name: str) -> ast.stmt | None:
    """Return the statement under ``if TYPE_CHECKING:`` that defines a name, if there is one."""
    hidden = [one for statement in statements for one in checker_statements(statement)]
    return next((one for one in reversed(hidden) if name in _names_bound(one)), None)


def _names_bound(statement: ast.stmt) -> Iterator[str]:
    for node in ast.walk(statement):
        match node:
            case ast.alias():
                yield node.asname or node.name.partition(".")[0]
            case ast.Name(ctx=ast.Store()):
                yield node.id
            case ast.ClassDef():
                yield node.name
