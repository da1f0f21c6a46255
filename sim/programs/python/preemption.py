"""Inserts a preemption point before each statement of the user's code.

Rewriting the syntax tree gives the same points on every Python version, which tracing would not,
and leaves the trace function to debuggers and coverage tools.

If the node is a function, its modules have already been imported when the points are added. Their
lambdas, and the closures that they created at import, then get none.

Threads may switch between two statements even where today's CPython would not release the GIL. A
race that this exposes is still a bug, because it can occur on other versions of Python and in the
free-threaded build.
"""

from __future__ import annotations

import ast
import builtins
import linecache
import sys
import warnings
from collections.abc import Iterator
from functools import lru_cache
from types import CodeType, FunctionType, ModuleType
from typing import Any

from splitbrain.sim.programs.host.host import running
from splitbrain.sim.programs.host.members import iter_decorator_chain, iter_owner_and_nested_classes
from splitbrain.sim.programs.host.patching import Patcher

# The names of the built-in functions that the rewritten code calls.
_STATEMENT, _ITERATION = "__splitbrain_statement__", "__splitbrain_iteration__"
_FUNCTIONS = ast.FunctionDef | ast.AsyncFunctionDef


def _before_statement() -> None:
    """Count a statement against the thread's budget, and preempt the thread once that is spent."""
    if (host := running.host) is not None:
        threads = host.threads
        threads.budget -= 1
        if threads.budget < 0:
            frame = sys._getframe(1)
            threads.preempt((frame.f_code, frame.f_lasti))
        if host.thread_reports is not None and threads.preempted:
            host.thread_reports.record_statement(host, sys._getframe(1))


def _before_iteration() -> None:
    """Count an iteration of a ``while`` loop, so that a busy loop lets simulated time pass."""
    if (host := running.host) is not None:
        host.threads.busy_loops.count_iteration()


def compile_preemptible(source: str | bytes | ast.Module, filename: str) -> CodeType:
    """Compile a module with preemption points. They do nothing outside a simulated thread."""
    vars(builtins).update({_STATEMENT: _before_statement, _ITERATION: _before_iteration})
    tree = source if isinstance(source, ast.Module) else ast.parse(source, filename)
    for node in list(ast.walk(tree)):
        if isinstance(node, ast.Module | ast.ClassDef):  # they only define names, as a rule
            continue
        for field in ("body", "orelse", "finalbody"):
            if isinstance(block := getattr(node, field, None), list):
                has_docstring = isinstance(node, _FUNCTIONS) and ast.get_docstring(node) is not None
                start = 1 if has_docstring else 0  # a docstring must stay the first statement
                block[start:] = [
                    new for old in block[start:] for new in (_call_at(_STATEMENT, old), old)
                ]
        if isinstance(node, ast.While):
            node.body.insert(0, _call_at(_ITERATION, node))
    return compile(ast.fix_missing_locations(tree), filename, "exec", dont_inherit=True)


def _call_at(function: str, statement: ast.stmt) -> ast.stmt:
    call = ast.Expr(ast.Call(ast.Name(function, ast.Load()), [], []))
    call.lineno = call.end_lineno = statement.lineno
    call.col_offset = call.end_col_offset = statement.col_offset
    return call


def make_module_preemptible(module: ModuleType, patcher: Patcher) -> list[str]:
    """Replace the code of an imported module's functions until the run ends.

    Importing it again would break the identity of its classes. Returns the names of the functions
    that stay atomic, because their source is missing or has changed since the import.
    """
    atomic = []
    for function in _functions_of(module):
        code = function.__code__
        if _STATEMENT in code.co_names or code.co_filename == "<string>":
            continue  # it is already preemptible, or generated, like a dataclass's __init__
        linecache.checkcache(code.co_filename)
        source = "".join(linecache.getlines(code.co_filename, vars(module)))
        plain, new = _code_pairs(source, code.co_filename).get(_key(code), (None, None))
        # If the source compiles to other bytecode than the function has, the file has changed.
        # That test does not apply to a module whose assertions pytest has rewritten.
        has_rewritten_asserts = "@pytest_ar" in vars(module)
        if plain is None or (plain.co_code != code.co_code and not has_rewritten_asserts):
            atomic.append(f"{module.__name__}.{code.co_qualname}")
        else:
            patcher.override_attribute(function, "__code__", new)
    return atomic


def _functions_of(module: ModuleType) -> Iterator[FunctionType]:
    for owner in iter_owner_and_nested_classes(module, module.__name__):
        for value in list(vars(owner).values()):
            parts: Any = (value.fget, value.fset) if type(value) is property else (value,)
            for function in (one for part in parts for one in iter_decorator_chain(part)):
                if function.__globals__ is vars(module) and function.__name__ != "<lambda>":
                    yield function


def _key(code: CodeType) -> tuple[object, ...]:
    """Identify a function across compilations of its file."""
    return code.co_qualname, code.co_firstlineno, code.co_freevars


@lru_cache(maxsize=256)
def _code_pairs(source: str, filename: str) -> dict[object, tuple[CodeType, CodeType]]:
    """Compile each function of a file without and with preemption points."""
    try:
        with warnings.catch_warnings(action="ignore"):
            plain = _by_key(compile(source, filename, "exec", dont_inherit=True))
            new = _by_key(compile_preemptible(source, filename))
    except SyntaxError:
        return {}
    return {key: (code, new[key]) for key, code in plain.items() if key in new}


def _by_key(code: CodeType) -> dict[object, CodeType]:
    """Index a code object and all those nested in it by `_key`."""
    found: dict[object, CodeType] = {_key(code): code}
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            found |= _by_key(constant)
    return found
