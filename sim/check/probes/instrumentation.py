"""Compiles a copy of a function, with a probe at each of its sites.

The copy evaluates the same expressions in the same order, at the same line numbers. It reaches its
probes through the free variable `PROBES`.
"""

from __future__ import annotations
import __future__

import ast
import linecache
import os
import warnings
from collections.abc import Iterator
from copy import deepcopy
from functools import lru_cache
from importlib import import_module
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from splitbrain._runtime.introspection.none_analysis import definitions_in
from splitbrain._runtime.text import truncate
from splitbrain.sim.check.probes.sites import Site, find_sites

PROBES = "_splitbrain_probes"
_PYTEST_MARK = "@pytest_ar"  # pytest imports this name into the modules that it rewrites
_MAX_QUOTED = 70


class Instrumented(NamedTuple):
    """A function's copy. ``labels`` gives the place and the text of each site, for messages."""

    code: CodeType
    tree: ast.FunctionDef | ast.Lambda
    sites: list[Site]
    labels: list[str]


def instrument(function: FunctionType) -> Instrumented | None:
    """Return None if the function has no source, or if that source is not what Python runs."""
    code = function.__code__
    if PROBES in code.co_freevars:  # a function nested in a copy already has probes
        return None
    text = "".join(linecache.getlines(code.co_filename, function.__globals__))
    return _instrument(code, code.co_filename, text, _PYTEST_MARK in function.__globals__)


@lru_cache(maxsize=256)
def _instrument(code: CodeType, path: str, text: str, is_rewritten: bool) -> Instrumented | None:
    with warnings.catch_warnings(action="ignore"):  # the import has shown the compiler's warnings
        found = definitions_in(text).get((code.co_name, code.co_firstlineno), ())
        if len(found) != 1:
            return None
        # The copy is compiled outside any class, so `__name` would not become `_Class__name`.
        if any(name.startswith("_") and "__" in name.strip("_") for name in _all_names(code)):
            return None
        # In a copy, `locals()` would include `PROBES`. Search the source, and not the code, because
        # pytest's rewritten `assert` calls it too.
        if any(isinstance(node, ast.Name) and node.id == "locals" for node in ast.walk(found[0])):
            return None
        try:
            # A file may have been edited since its import. A notebook's cell cannot.
            if os.path.isfile(path) and code not in _compile_file(path, text, is_rewritten):
                return None
            copy = _compile_copy(found[0], code, text, is_rewritten)
        except (ImportError, AttributeError, TypeError, SyntaxError):  # run without probes
            return None
    sites = find_sites(found[0], text.split("\n"))
    return Instrumented(copy, found[0], sites, [_label(one.node, path, text) for one in sites])


def _label(node: ast.AST, path: str, text: str) -> str:
    shown: Any = node.test if isinstance(node, ast.Assert) else node
    source = " ".join((ast.get_source_segment(text, shown) or "").split())
    return f"{os.path.basename(path)}:{shown.lineno}: `{truncate(source, _MAX_QUOTED)}`"


def _nested_code(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _nested_code(constant)


def _all_names(code: CodeType) -> Iterator[str]:
    return (name for one in _nested_code(code) for name in (*one.co_names, *one.co_freevars))


@lru_cache(maxsize=16)
def _compile_file(path: str, text: str, is_rewritten: bool) -> list[CodeType]:
    module = ast.parse(text)
    if is_rewritten:
        _rewrite_asserts(module, text)
    return [*_nested_code(compile(module, path, "exec", dont_inherit=True))]


def _rewrite_asserts(module: ast.Module, text: str) -> None:
    """Let a failing ``assert`` show its values. pytest has no public function for this."""
    import_module("_pytest.assertion.rewrite").rewrite_asserts(module, text.encode())


def _compile_copy(
    original: ast.FunctionDef | ast.Lambda, code: CodeType, text: str, is_rewritten: bool
) -> CodeType:
    tree = deepcopy(original)
    probing = _Probing(find_sites(tree, text.split("\n")))
    module: Any = ast.parse(f"def outer({', '.join((PROBES, *code.co_freevars))}): pass")
    outer = module.body[0]
    outer.body = [ast.Expr(tree) if isinstance(tree, ast.Lambda) else tree]
    if isinstance(tree, ast.FunctionDef) and tree.name not in code.co_freevars:
        outer.body.insert(0, ast.Global([tree.name]))  # in case the function calls itself
    _AssertProbing(probing.tests).visit(module)
    if is_rewritten:
        _rewrite_asserts(ast.fix_missing_locations(module), text)
    probing.visit(module)
    flags = code.co_flags & __future__.annotations.compiler_flag
    compiled: CodeType = compile(
        ast.fix_missing_locations(module), code.co_filename, "exec", flags, True
    )
    for name in ("outer", code.co_name):
        *_, compiled = (one for one in compiled.co_consts if getattr(one, "co_name", "") == name)
    return compiled


def _expression(source: str, place: ast.AST) -> Any:
    tree = ast.parse(source, mode="eval").body
    for node in ast.walk(tree):
        ast.copy_location(node, place)
    return tree


def _reach_probe(site: int, place: ast.AST) -> Any:
    """Build an expression that marks a site as reached, and always evaluates to False."""
    return _expression(f"{PROBES}.is_open[{site}] and {PROBES}.close({site})", place)


class _AssertProbing(ast.NodeTransformer):
    """Puts a probe before each ``assert``. Inside it, pytest would show the probe on failure."""

    def __init__(self, tests: dict[ast.AST, int]) -> None:
        self._tests = tests

    def visit_Assert(self, node: ast.Assert) -> list[ast.AST]:
        if node not in self._tests:
            return [node]
        probe = ast.Expr(_reach_probe(self._tests.pop(node), node))
        return [ast.copy_location(probe, node), node]


class _Probing(ast.NodeTransformer):
    """Inserts the other probes, after pytest has rewritten the assertions.

    pytest builds new comparisons and calls, but reuses their operators and function names. So those
    identify the sites.
    """

    def __init__(self, sites: list[Site]) -> None:
        self.tests: dict[ast.AST, int] = {}
        self._marks: dict[ast.AST, int] = {}
        for number, (kind, node) in enumerate(sites):
            if kind == "comparison":
                node.ops = [type(node.ops[0])()]  # the parser shares one instance per operator
                self._marks[node.ops[0]] = number
            elif kind == "call":
                self._marks[node.func] = number
            else:
                self.tests[node] = number

    def visit(self, node: Any) -> Any:
        probed: Any = self.generic_visit(node)
        if isinstance(node, ast.Call) and node.func in self._marks:
            helper = _expression(f"{PROBES}.helper({self._marks[node.func]})", node.func)
            helper.args.append(node.func)
            node.func = helper
        elif isinstance(node, ast.Compare) and node.ops[0] in self._marks:
            probed = _expression(f"{PROBES}.compare[{self._marks[node.ops[0]]}]()", node)
            probed.args = [node.left, *node.comparators]
        if node in self.tests:
            either = ast.BoolOp(ast.Or(), [_reach_probe(self.tests[node], node), probed])
            return ast.copy_location(either, node)
        return probed
