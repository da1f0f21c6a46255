"""Decides from a predicate's source whether the None that it returned can mean "it holds".

None is a documented pass: a predicate may return a message on failure, or use ``assert``. But it is
also what Python returns for a forgotten ``return``, and for ``leader and leader.term == 3`` while
there is no leader. The value cannot tell these apart, so the source has to.

None is an error if the function discards a comparison, returns an ``and`` chain that does not end
in a message, or cannot fail because it returns only True or None, asserts nothing and calls only
built-ins. It is accepted with a warning if the source is suspicious but may be intended: a function
that only calls code which might assert, or a search that returns a node's id or None. A function
without source, such as one made by ``exec``, is not inspected.
"""

from __future__ import annotations

import ast
import builtins
import inspect
import linecache
import logging
import warnings
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import lru_cache, partial
from types import FunctionType
from typing import Any, Literal, NamedTuple

_BUILT_IN_METHODS = {name for cls in (dict, list, set, str, tuple) for name in dir(cls)}
_BUILT_IN_MODULES = ("builtins", "collections", "itertools")
_TESTS = (all, any, bool, isinstance)
_MAX_DEPTH = 4  # how many levels of helper functions the analysis follows


class Doubt(NamedTuple):
    """Why a None may not mean a pass. It is an error if ``certain``, and otherwise a warning."""

    message: str
    certain: bool


def diagnose_none(predicate: Callable[..., Any]) -> Doubt | None:
    """Return the reason to doubt a None from ``predicate``, or None if it is a deliberate pass."""
    while isinstance(predicate, partial):
        predicate = predicate.func
    if type(predicate) is not FunctionType:
        predicate = getattr(predicate, "__func__", None) or type(predicate).__call__
    return _diagnose_function(predicate)


@lru_cache(maxsize=1024)
def can_fail(
    function: Callable[..., Any], harmless: frozenset[str] | None = None
) -> Literal["yes", "maybe", "no"]:
    """Return whether a function asserts or raises, or else calls something that might.

    A call that cannot be followed might, unless its name is in ``harmless`` or that is None.
    """
    source = _Source.of(inspect.unwrap(function), depth=0)
    return "maybe" if source is None else source.can_fail(harmless)


@lru_cache(maxsize=256)
def _diagnose_function(function: object) -> Doubt | None:
    source = _Source.of(function, depth=0)
    return None if source is None else source.doubt()


class _Source:
    """The syntax tree of one function, with the names that it can see."""

    def __init__(self, function: FunctionType, tree: ast.FunctionDef | ast.Lambda, depth: int):
        self.function, self.depth = function, depth
        lambda_body = isinstance(tree, ast.Lambda) and [ast.Return(tree.body, lineno=tree.lineno)]
        self.body: list[Any] = lambda_body or tree.body  # type: ignore[assignment]
        self.nodes = [node for statement in self.body for node in _walk_own_scope(statement)]
        returns = [node for node in self.nodes if isinstance(node, ast.Return)]
        self.answers = [one for node in returns for one in self._alternatives(node.value)]
        if _can_fall_through(self.body):
            self.answers.append(ast.Constant(None))

    @classmethod
    def of(cls, function: object, depth: int) -> _Source | None:
        """Parse a function; return None if it is not a Python function with source."""
        if type(function) is not FunctionType or depth > _MAX_DEPTH:
            return None
        code = function.__code__
        text = "".join(linecache.getlines(code.co_filename, function.__globals__))
        found = definitions_in(text).get((code.co_name, code.co_firstlineno), ())
        return cls(function, found[0], depth) if len(found) == 1 else None

    def doubt(self) -> Doubt | None:
        """Return the reason to doubt a None from this function, if any."""
        for value in self._discarded_values():
            if isinstance(value, ast.Name):
                return self._describe(
                    value, "this name is neither called nor returned", certain=True
                )
            if self._is_test(value):
                fix = "the result of this test is discarded; put `return` or `assert` before it"
                if any(isinstance(one, ast.Assert) and one.test is value for one in self.nodes):
                    fix = "this asserts a tuple, which is always true; remove the parentheses"
                return self._describe(value, fix, certain=True)
        deliberate = any(_is_constant(answer, None) for answer in self.answers)
        for answer in self.answers:
            if _is_and_chain(answer) and not self._is_message(answer):
                fix = "`and` yields None if an operand is None; test for that, and return a bool"
                return self._describe(answer, fix, certain=not deliberate)
            if self._is_found_node(answer):
                fix = (
                    "it found no node, and a node's id would count as a failure message; return "
                    "a bool, as in any(…), or a message such as f'{node} is wrong'"
                )
                return self._describe(answer, fix, certain=False)
            if (helper := self._callee(answer)) is not None and (doubt := helper.doubt()):
                return doubt._replace(certain=doubt.certain and not deliberate)
        if all(_is_constant(answer, None, True) for answer in self.answers) and not self._raises():
            fix = "it cannot fail; return False or a message for a violation, or use `assert`"
            return self._describe(None, fix, certain=self._calls_only_built_ins())
        match self.body[-1]:
            case ast.If(test, [*_, ast.Return(ast.Constant(True))], []):
                return self._describe(test, "add `return False` after this test", certain=False)
        return None

    def can_fail(self, harmless: frozenset[str] | None) -> Literal["yes", "maybe", "no"]:
        """Implement `can_fail`."""
        nodes = self._reachable_nodes()
        if any(isinstance(node, ast.Raise | ast.Assert) for node in nodes):
            return "yes"
        calls = (node for node in nodes if isinstance(node, ast.Call))
        return "maybe" if any(self._might_fail(call, harmless) for call in calls) else "no"

    def _might_fail(self, call: ast.Call, harmless: frozenset[str] | None) -> bool:
        target = self._resolve(call.func)
        if is_bundled(target):
            return False  # it only validates its arguments
        bodies = [target]
        if isinstance(target, type):
            bodies = [getattr(target, name, None) for name in ("__init__", "__post_init__")]
        helpers = [one for body in bodies if (one := _Source.of(body, self.depth + 1))]
        if helpers or isinstance(target, type):
            return any(helper.can_fail(harmless) != "no" for helper in helpers)
        name = getattr(call.func, "attr", None)
        return harmless is not None and name not in harmless and self._is_opaque_call(call)

    def _reachable_nodes(self) -> list[ast.AST]:
        """Return the nodes of the body, without those of inner functions that are never used."""
        nodes = [one for statement in self.body for one in ast.walk(statement)]
        used = {one.id for one in nodes if isinstance(one, ast.Name)}
        inner = (one for one in nodes if isinstance(one, ast.FunctionDef))
        unused = (one for one in inner if one.name not in used and not one.decorator_list)
        dead = {id(node) for one in unused for node in ast.walk(one)}
        return [one for one in nodes if id(one) not in dead]

    def _describe(self, node: ast.expr | None, problem: str, *, certain: bool) -> Doubt:
        code = self.function.__code__
        place = f"{code.co_filename}:{code.co_firstlineno if node is None else node.lineno}"
        meaning = "" if certain else ", which counts as a pass"
        return Doubt(f"{code.co_name} returned None{meaning} ({place}): {problem}", certain)

    def _discarded_values(self) -> Iterator[ast.expr]:
        """Yield the expression statements, and the values of variables that are never read."""
        names = (one for statement in self.body for one in ast.walk(statement))
        read = {one.id for one in names if isinstance(one, ast.Name) and type(one.ctx) is ast.Load}
        can_fail = self._raises() or not all(_is_constant(one, None, True) for one in self.answers)
        for node in self.nodes:
            match node:
                case ast.Expr(value) | ast.Assert(ast.Tuple() as value):  # a tuple is always true
                    yield value
                case ast.Assign([ast.Name(name)], value) if not (can_fail or name in read):
                    if name in self.function.__code__.co_varnames:
                        yield value

    def _alternatives(self, value: ast.expr | None, depth: int = 0) -> list[ast.expr]:
        """Split an expression into those whose None it could yield."""
        parts: list[ast.expr] = []
        match value:
            case None:
                return [ast.Constant(None)]
            case ast.IfExp(_, then, otherwise):
                parts = [then, otherwise]
            case ast.Call(ast.Name("next"), [ast.GeneratorExp(element), default]):
                parts = [element, default]
            case ast.BoolOp(ast.Or(), [*_, last]) if _is_and_chain(last):
                parts = [last]
            case ast.Name(name) if depth < _MAX_DEPTH:
                stores = [n for n in self.nodes if _is_store(n, name)]
                plain = [
                    n for n in self.nodes if isinstance(n, ast.Assign) and n.targets[0] in stores
                ]
                parts = [one.value for one in plain] if len(plain) == len(stores) else []
        return [one for part in parts for one in self._alternatives(part, depth + 1)] or [value]

    def _is_found_node(self, answer: ast.expr) -> bool:
        """Return whether an answer is the node of a loop like ``for node, p in state.items()``."""
        code = self.function.__code__
        for loop in self._reachable_nodes():
            if isinstance(loop, ast.For | ast.comprehension):
                node = loop.target.elts[0] if isinstance(loop.target, ast.Tuple) else loop.target
                if ast.unparse(node) == ast.unparse(answer) and ast.unparse(loop.iter) in [
                    f"{state}.{nodes}"
                    for state in code.co_varnames[: code.co_argcount]
                    for nodes in ("items()", "values()", "processes", "nodes")
                ]:
                    return not self.depth  # a helper's argument need not be the state
        return False

    def _is_test(self, node: ast.expr) -> bool:
        """Return whether an expression only computes an answer, so that discarding it is a bug."""
        if isinstance(node, ast.Tuple) and node.elts:  # `holds, "message"`
            return self._is_test(node.elts[0])
        if isinstance(node, ast.BoolOp):  # `holds or fail()` is a statement in disguise
            return self._is_test(node.values[-1]) or not isinstance(node.values[-1], ast.Call)
        if (helper := self._callee(node)) is not None:
            answers = any(helper._is_test(one) or helper._is_message(one) for one in helper.answers)
            return answers and not helper._raises() and helper._calls_only_built_ins()
        if isinstance(node, ast.Call):
            return any(self._resolve(node.func) is test for test in _TESTS) and not self._raises()
        return isinstance(node, ast.Compare | ast.UnaryOp | ast.JoinedStr)

    def _is_message(self, node: ast.expr) -> bool:
        """Return whether an expression can be a failure message, so that its None is a pass."""
        if (helper := self._callee(node)) is not None:
            asserts = helper._raises() and all(_is_constant(one, None) for one in helper.answers)
            return asserts or any(map(helper._is_message, helper.answers))
        match node:
            case ast.JoinedStr() | ast.Constant(value=str()):
                return True
            case ast.Tuple([ast.Constant(False), _]):
                return True
            case ast.BinOp(left=text) | ast.Call(func=ast.Attribute(value=text)):
                return self._is_message(text)
            case ast.BoolOp(_, [*_, last]):
                ends = self._alternatives(last)  # a variable may be defined in terms of itself
                return any(
                    not isinstance(one, ast.BoolOp) and self._is_message(one) for one in ends
                )
        return isinstance(node, ast.Call) and self._resolve(node.func) in (str, repr)

    def _raises(self) -> bool:
        """Return whether the function, or one that it calls, may raise an error on purpose."""
        for node in self._reachable_nodes():
            if isinstance(node, ast.Raise | ast.With):
                return True
            if isinstance(node, ast.Assert) and not isinstance(node.test, ast.Tuple):
                return True
            if (helper := self._callee(node)) is not None and helper._raises():
                return True
            if isinstance(node, ast.Expr) and any(map(self._is_opaque_call, ast.walk(node))):
                return True  # called for its effect, like `self.assertEqual(a, b)`
        return False

    def _calls_only_built_ins(self) -> bool:
        """Return whether the function evidently has no purpose but its answer."""
        for node in self.nodes:
            helper = self._callee(node)
            if self._is_opaque_call(node) or (helper and not helper._calls_only_built_ins()):
                return False
            if isinstance(node, ast.Global | ast.Nonlocal) or self._changes_outer_object(node):
                return False  # a probe that collects data for a test
        return True

    def _changes_outer_object(self, node: ast.AST) -> bool:
        match node:
            case ast.Expr(ast.Call(ast.Attribute(owner))):
                pass
            case ast.Attribute(owner, _, ast.Store()) | ast.Subscript(owner, _, ast.Store()):
                pass
            case _:
                return False
        while isinstance(owner, ast.Attribute | ast.Subscript | ast.Call):
            owner = owner.func if isinstance(owner, ast.Call) else owner.value
        stored = (one for one in self.nodes if isinstance(one, ast.Name))
        local = {one.id for one in stored if isinstance(one.ctx, ast.Store)}
        return not (isinstance(owner, ast.Name) and owner.id in local)

    def _is_opaque_call(self, node: ast.AST) -> bool:
        if not isinstance(node, ast.Call) or self._callee(node) is not None:
            return False
        if isinstance(node.func, ast.Attribute):
            owner = self._resolve(node.func.value)
            only_reports = (
                owner is logging or owner is warnings or isinstance(owner, logging.Logger)
            )
            return node.func.attr not in _BUILT_IN_METHODS and not only_reports
        return getattr(self._resolve(node.func), "__module__", "") not in _BUILT_IN_MODULES

    def _callee(self, node: ast.AST) -> _Source | None:
        if not isinstance(node, ast.Call):
            return None
        target = self._resolve(node.func)
        if getattr(target, "__module__", "") == "logging":
            return None
        return _Source.of(target, self.depth + 1)

    def _resolve(self, node: ast.expr) -> object:
        """Return the object that a name, or a name in a module, refers to; None if unknown."""
        if isinstance(node, ast.Attribute):
            owner = self._resolve(node.value)
            return vars(owner).get(node.attr) if inspect.ismodule(owner) else None
        function, code = self.function, self.function.__code__
        if not isinstance(node, ast.Name) or node.id in (*code.co_varnames, *code.co_cellvars):
            return None
        if node.id in code.co_freevars:
            with suppress(ValueError):  # not yet assigned
                return (function.__closure__ or ())[code.co_freevars.index(node.id)].cell_contents
            return None
        return function.__globals__.get(node.id, vars(builtins).get(node.id))


@lru_cache(maxsize=16)
def definitions_in(text: str) -> dict[tuple[str, int], list[ast.FunctionDef | ast.Lambda]]:
    """Index a file's functions by their name and first line, as code objects record them."""
    found: dict[tuple[str, int], list[ast.FunctionDef | ast.Lambda]] = {}
    try:
        tree = ast.parse(text)
    except SyntaxError:  # edited since it was imported
        return found
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef):
            first = min([node.lineno, *(one.lineno for one in node.decorator_list)])
            found.setdefault((node.name, first), []).append(node)
        elif isinstance(node, ast.Lambda):
            found.setdefault(("<lambda>", node.lineno), []).append(node)
    return found


def is_bundled(definition: object) -> bool:
    """Return whether a function or class belongs to splitbrain."""
    return str(getattr(definition, "__module__", "")).partition(".")[0] == "splitbrain"


def _walk_own_scope(node: ast.AST) -> Iterator[ast.AST]:
    yield node
    if not isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda | ast.ClassDef):
        for child in ast.iter_child_nodes(node):
            yield from _walk_own_scope(child)


def _can_fall_through(body: list[ast.stmt]) -> bool:
    match body[-1] if body else None:
        case ast.Return() | ast.Raise():
            return False
        case ast.If(_, then, otherwise):
            return _can_fall_through(then) or _can_fall_through(otherwise)
    return True


def _is_store(node: ast.AST, name: str) -> bool:
    return isinstance(node, ast.Name) and node.id == name and isinstance(node.ctx, ast.Store)


def _is_and_chain(node: ast.expr) -> bool:
    return isinstance(node, ast.BoolOp) and isinstance(node.op, ast.And)


def _is_constant(node: ast.expr, *values: object) -> bool:
    return isinstance(node, ast.Constant) and any(node.value is value for value in values)
