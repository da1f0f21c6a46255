"""Finds the places in a predicate's source that are worth a probe.

In a correct protocol, a test for a violation is never true, so its outcome does not show whether
the test works. The probes check instead that it is evaluated, and that it compares values that
could be equal. Code that only reports a failure gets no probes, because a passing run skips it.
"""

from __future__ import annotations

import ast
import builtins
import re
from typing import Any, Literal, NamedTuple

_SILENCER = re.compile(r"#\s*splitbrain:\s*ignore\b")
_OPERATORS = (ast.Eq, ast.NotEq, ast.In, ast.NotIn, ast.Is, ast.IsNot)
COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.GeneratorExp, ast.DictComp)


class Site(NamedTuple):
    """A ``comparison``, a ``test`` that must be evaluated, or a ``call`` of a possible helper."""

    kind: Literal["comparison", "test", "call"]
    node: Any


def parents_in(tree: ast.AST) -> dict[ast.AST, ast.AST]:
    """Map each node of a tree to its parent."""
    return {child: node for node in ast.walk(tree) for child in ast.iter_child_nodes(node)}


def called_name(node: ast.AST | None) -> str:
    """Return the name of the function or method that a node calls, or ""."""
    called = getattr(node, "func", None)
    return str(getattr(called, "id", getattr(called, "attr", "")))


def find_sites(function: ast.FunctionDef | ast.Lambda, lines: list[str]) -> list[Site]:
    """Return the sites of a function in source order. ``lines`` are those of its file."""
    parents, wording = parents_in(function), _failure_wording(function)
    body = function.body if isinstance(function.body, list) else [function.body]
    sites: list[Site] = []
    for node in (one for statement in body for one in ast.walk(statement)):
        if node in wording or not isinstance(node, ast.expr | ast.Assert):
            continue
        if _calls_helper(node):
            sites.append(Site("call", node))
        if any(map(_SILENCER.search, _lines_around(node, parents, lines))):
            continue
        if _is_comparison(node):
            sites.append(Site("comparison", node))
        if _is_test(node, parents):
            sites.append(Site("test", node))
    return sorted(sites, key=lambda site: (site.node.lineno, site.node.col_offset))


def _lines_around(node: Any, parents: dict[ast.AST, ast.AST], lines: list[str]) -> list[str]:
    """Return a node's lines, and the first and last line of a statement that is wrapped."""
    own = lines[node.lineno - 1 : node.end_lineno]
    while node in parents and not isinstance(node, ast.stmt):
        node = parents[node]
    is_simple = isinstance(node, ast.Return | ast.Assert | ast.Assign | ast.Expr)
    return [*own, lines[node.lineno - 1], lines[node.end_lineno - 1]] if is_simple else own


def _calls_helper(node: ast.AST) -> bool:
    is_plain_call = isinstance(node, ast.Call) and isinstance(node.func, ast.Name)
    return is_plain_call and not hasattr(builtins, called_name(node))


def _is_comparison(node: ast.AST) -> bool:
    match node:
        case ast.Compare(_, _, [ast.Constant(None)]):
            return False
        case ast.Compare(_, [operator], _):
            return isinstance(operator, _OPERATORS)
    return False


def _is_test(node: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
    parent = parents[node]
    if isinstance(node, ast.Assert) or (isinstance(parent, ast.Expr) and _calls_helper(node)):
        return True
    if isinstance(node, ast.BoolOp | ast.UnaryOp | ast.Constant) or _is_in_assert(node, parents):
        return False
    if isinstance(node, ast.Compare) or called_name(node) in ("all", "any"):
        return True
    if isinstance(parent, ast.BoolOp):  # the last operand may be a message or a default
        return node is not parent.values[-1]
    if isinstance(parent, COMPREHENSIONS):
        return called_name(parents[parent]) in ("all", "any")
    is_negated = isinstance(parent, ast.UnaryOp) and isinstance(parent.op, ast.Not)
    return is_negated or node in (getattr(parent, "test", None), *getattr(parent, "ifs", ()))


def _is_in_assert(node: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
    """Return whether pytest shows an expression's value, and so would show a probe around it."""
    while isinstance(node, ast.expr):
        if isinstance(node := parents[node], (*COMPREHENSIONS, ast.Lambda)):
            return False
    return isinstance(node, ast.Assert)


def _failure_wording(function: ast.AST) -> set[ast.AST]:
    """Return the code that runs only after a violation has been found."""
    roots: list[ast.AST] = []
    for node in ast.walk(function):
        if _is_failure(node):
            roots.append(node)
        elif isinstance(node, ast.Assert) and node.msg:
            roots.append(node.msg)
        elif isinstance(node, ast.If):
            for block in (node.body, node.orelse):
                roots += block if block and _is_failure(block[-1]) else ()
    return {node for root in roots for node in ast.walk(root)}


def _is_failure(node: ast.AST | None) -> bool:
    """Return whether a node appears to report a violation, or to build the message for one."""
    match node:
        case ast.Raise() | ast.JoinedStr() | ast.Return(ast.Constant(False)):
            return True
        case ast.Assert(ast.Constant(False)) | ast.Return(ast.Tuple([ast.Constant(False), _])):
            return True
        case ast.Return(ast.Constant(str(message))) | ast.BinOp(ast.Constant(str(message))):
            return bool(message)
        case ast.Return(value) | ast.Expr(value) | ast.BinOp(value):
            return _is_failure(value)
    return called_name(node) in ("fail", "format")
