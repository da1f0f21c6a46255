"""Finds the local variables of a function whose value is known from where they are bound."""

from __future__ import annotations

import ast
from collections.abc import Iterator

from splitbrain.sim.check.probes.sites import called_name, parents_in

PURE_FUNCTIONS = {
    function.__name__: function
    for function in (all, any, bool, dict, frozenset, len, list, max, min, set, sorted, sum, tuple)
}
VIEWS = ("items", "keys", "values")
# The syntax that only reads a variable directly under it.
_READERS = (ast.Compare, ast.comprehension, ast.For, ast.If, ast.Assert, ast.Return, ast.UnaryOp)


class LocalNames:
    """The variables of a function and of its inner scopes, treated as one scope."""

    def __init__(self, function: ast.AST) -> None:
        self.parents = parents_in(function)
        self._bindings: dict[str, list[ast.AST]] = {}
        self._changeable: set[str] = set()
        for node in self.parents:
            for name in _bound_names(node):
                self._bindings.setdefault(name, []).append(node)
            match node:
                case ast.Name(name, ast.Load()) if not self._is_only_read(node):
                    self._changeable.add(name)

    def bindings(self, name: str) -> list[ast.AST]:
        """Return the nodes that bind a name; none if it is global."""
        return self._bindings.get(name, [])

    def may_be_changed(self, name: str) -> bool:
        """Return whether a container in this variable may be changed in place, or get an alias."""
        return name in self._changeable

    def _is_only_read(self, node: ast.AST) -> bool:
        match parent := self.parents[node]:
            case ast.Call():
                return called_name(parent) in PURE_FUNCTIONS
            case ast.Attribute(_, method):
                return method in (*VIEWS, "count", "get")
            case ast.Subscript(_, _, context):
                return isinstance(context, ast.Load)
            case ast.BoolOp():
                return self._is_only_read(parent)
        return isinstance(parent, (*_READERS, ast.BinOp, ast.FormattedValue))


def _bound_names(node: ast.AST) -> Iterator[str]:
    match node:
        case ast.Name(name, ast.Store() | ast.Del()) | ast.arg(name):
            yield name
        case ast.Global(names) | ast.Nonlocal(names):
            yield from names
        case ast.alias(name, alias):
            yield alias or name.partition(".")[0]
        case ast.MatchMapping(rest=str(name)):
            yield name
        case _ if isinstance(getattr(node, "name", None), str):  # as in `def` or `except … as`
            yield vars(node)["name"]
