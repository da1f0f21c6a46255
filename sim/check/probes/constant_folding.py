"""Decides whether a predicate can fail, once its impossible comparisons are taken as constants.

The answer is "no" only if that follows from the source. It follows if, say, the only ``assert`` is
behind an impossible condition, or the only test is about a list whose filter is impossible.
"""

from __future__ import annotations

import ast
from collections.abc import Container
from contextlib import suppress
from copy import copy
from typing import Any

from splitbrain.sim.check.probes.equality import UNKNOWN
from splitbrain.sim.check.probes.local_names import PURE_FUNCTIONS, VIEWS, LocalNames
from splitbrain.sim.check.probes.sites import COMPREHENSIONS, called_name

# Any other function might contain an `assert`.
_HARMLESS_CALLS = {
    *(*PURE_FUNCTIONS, "enumerate", "isinstance", "range", "str", "zip"),
    *("durable", "local_time", "of_kind", "stored"),
    *(name for cls in (dict, list, set, str) for name in dir(cls)),
}
# The class of the empty value that each kind of display or comprehension can produce.
_EMPTY: dict[type, Any] = {ast.List: list, ast.Tuple: tuple, ast.Set: set, ast.Dict: dict}
_EMPTY |= {ast.ListComp: list, ast.GeneratorExp: list, ast.SetComp: set, ast.DictComp: dict}


def can_fail(function: ast.FunctionDef | ast.Lambda, impossible: Container[ast.AST]) -> bool:
    """Return False if the predicate must hold when no ``impossible`` comparison finds a match."""
    if any(
        isinstance(node, ast.Call) and called_name(node) not in _HARMLESS_CALLS
        for node in ast.walk(function)
    ):
        return True
    body = function.body
    # A copy of the function that keeps only the statements that can run. A lambda gets a `return`.
    live: Any = ast.FunctionDef("", function.args, [], [])
    live.body = body if isinstance(body, list) else [ast.Return(body)]
    for _ in range(2):  # a list is known to stay empty only once its `append` has been removed
        live.body = _Folder(live, impossible).reachable(live.body)
    return any(map(_Folder(live, impossible).may_report_failure, ast.walk(live)))


class _Folder:
    """Evaluates expressions as far as they are constant; the rest are `UNKNOWN`."""

    def __init__(self, function: ast.AST, impossible: Container[ast.AST]) -> None:
        self._names, self._impossible = LocalNames(function), impossible
        self._resolving: set[str] = set()

    def reachable(self, block: list[ast.stmt]) -> list[ast.stmt]:
        """Return a copy of a block without the statements that cannot run."""
        kept: list[ast.stmt] = []
        for node in block:
            if isinstance(node, ast.If) and (truth := self._truth(node.test)) is not None:
                kept += [ast.Expr(node.test), *self.reachable(node.body if truth else node.orelse)]
            elif isinstance(node, ast.For) and self._truth(node.iter) is False:
                kept += [ast.Expr(node.iter), *self.reachable(node.orelse)]
            elif isinstance(node, ast.If | ast.For):
                pruned = copy(node)
                pruned.body = self.reachable(node.body)
                pruned.orelse = self.reachable(node.orelse)
                kept.append(pruned)
            else:
                kept.append(node)
            if isinstance(kept[-1], ast.Return | ast.Continue | ast.Break | ast.Raise):
                break
        return kept

    def may_report_failure(self, node: ast.AST) -> bool:
        """Return whether a statement may end the function with a violation."""
        match node:
            case ast.Assert(test):
                return self._truth(test) is not True
            case ast.Return(ast.expr() as answer):
                value = self._value(answer)
                return not (value is True or value is None or value == "")
        return isinstance(node, ast.Raise)

    def _truth(self, node: ast.expr) -> bool | None:
        if isinstance(node, ast.BoolOp):
            truths = set(map(self._truth, node.values))
            decisive = isinstance(node.op, ast.Or)  # the operand value that decides the result
            if decisive in truths:
                return decisive
            return None if None in truths else not decisive
        value = self._value(node)
        return None if value is UNKNOWN else bool(value)

    def _value(self, node: ast.expr) -> Any:
        match node:
            case ast.Compare(_, [operator]) if node in self._impossible:
                return isinstance(operator, ast.NotEq | ast.NotIn | ast.IsNot)
            case ast.Constant(value):
                return value
            case ast.List([]) | ast.Tuple([]) | ast.Dict([]):
                return _EMPTY[type(node)]()
            case ast.Name(name):
                return self._variable(name)
            case ast.UnaryOp(ast.Not(), operand) if (truth := self._truth(operand)) is not None:
                return not truth
            case ast.BoolOp():
                return self._chain(node)
            case ast.IfExp(test, then, otherwise) if (truth := self._truth(test)) is not None:
                return self._value(then if truth else otherwise)
            case ast.Compare(left, [_], [right]) | ast.BinOp(left, _, right):
                return self._operation(node, self._value(left), self._value(right))
            case ast.Call(keywords=[]):
                return self._call(node)
            case _ if isinstance(node, COMPREHENSIONS):
                conditions = (part for loop in node.generators for part in (loop.iter, *loop.ifs))
                if False in map(self._truth, conditions):
                    return _EMPTY[type(node)]()
        return UNKNOWN

    def _variable(self, name: str) -> Any:
        bindings = self._names.bindings(name)
        if len(bindings) != 1 or self._names.may_be_changed(name) or name in self._resolving:
            return UNKNOWN
        assignment = self._names.parents[bindings[0]]
        if not isinstance(assignment, ast.Assign) or len(assignment.targets) > 1:
            return UNKNOWN
        self._resolving.add(name)
        value = self._value(assignment.value)
        self._resolving.remove(name)
        return value

    def _chain(self, node: ast.BoolOp) -> Any:
        """Evaluate ``and`` or ``or``. Its operands may be messages as well as booleans."""
        decisive = isinstance(node.op, ast.Or)
        for index, operand in enumerate(node.values):
            value = self._value(operand)
            if value is UNKNOWN:
                # An unknown boolean does not matter if the rest decides: `a < b or True` is True.
                is_boolean = isinstance(operand, ast.Compare | ast.UnaryOp)
                rest = ast.BoolOp(node.op, node.values[index + 1 :])
                is_decided = is_boolean and rest.values and self._chain(rest) is decisive
                return decisive if is_decided else UNKNOWN
            if bool(value) is decisive:
                break
        return value

    def _operation(self, node: ast.expr, left: Any, right: Any) -> Any:
        if left is UNKNOWN or right is UNKNOWN:
            return UNKNOWN
        # Let Python apply the operator: put it into a template expression, and evaluate that.
        source = "a < b" if isinstance(node, ast.Compare) else "a + b"
        template: Any = ast.parse(source, mode="eval")
        operator = "ops" if isinstance(node, ast.Compare) else "op"
        setattr(template.body, operator, getattr(node, operator))
        with suppress(Exception):
            return eval(compile(template, "", "eval"), {"a": left, "b": right})
        return UNKNOWN

    def _call(self, node: ast.Call) -> Any:
        name = called_name(node)
        arguments = [self._value(argument) for argument in node.args]
        if isinstance(node.func, ast.Attribute):
            return [] if name in VIEWS and self._value(node.func.value) == {} else UNKNOWN
        match name, node.args:
            case "all", [ast.GeneratorExp(test) | ast.ListComp(test)] if self._truth(test):
                return True
            case "any", [ast.GeneratorExp(test) | ast.ListComp(test)] if self._truth(test) is False:
                return False
            case "sum", [ast.GeneratorExp(test) | ast.ListComp(test)] if self._value(test) is False:
                return 0
        if name in PURE_FUNCTIONS and UNKNOWN not in arguments:
            with suppress(Exception):
                return PURE_FUNCTIONS[name](*arguments)
        return UNKNOWN
