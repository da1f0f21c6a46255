"""Compiles a function again from its source, with changes to its syntax tree.

The text in a file need not be what a function was compiled from: the user may have edited the file
since the import, pytest rewrites ``assert`` statements, and IPython compiles a cell one statement
at a time. So we first compile the source without changes, in each of these ways, and continue only
with a way that gives the very code that the function has.
"""

from __future__ import annotations
import __future__

import ast
import linecache
import sys
import warnings
from collections.abc import Callable, Iterator
from functools import lru_cache
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from splitbrain._runtime.introspection.code_names import nested_code
from splitbrain._runtime.introspection.none_analysis import definitions_in

Edit = Callable[[ast.Module], None]
"""Changes a syntax tree in place, and leaves each function's name and first line as they are."""

_PYTEST_REWRITER = "_pytest.assertion.rewrite"


class _Source(NamedTuple):
    """A text, and a way to compile it.

    Attributes:
        flags: The features of ``__future__``, which a cell inherits from earlier cells.
        pytest_config: The configuration with which pytest rewrote the assertions, if it did.
        only_line: If given, only the top-level statement with this line is compiled.
    """

    file: str
    text: str
    flags: int
    pytest_config: Any
    only_line: int | None


class Recompiled(NamedTuple):
    """A function's changed code, and its unchanged definition."""

    code: CodeType
    definition: ast.FunctionDef


def recompile(function: FunctionType, edit: Edit) -> Recompiled | None:
    """Compile a function with ``edit``. Return None unless its ``def`` statement is available."""
    code = function.__code__
    for source in _possible_sources(function):
        plain = _counterpart(code, _compile(source, None))
        if plain is not None and plain == code and plain.co_linetable == code.co_linetable:
            edited = _counterpart(code, _compile(source, edit))
            with warnings.catch_warnings(action="ignore"):
                found = definitions_in(source.text).get((code.co_name, code.co_firstlineno), [])
            if edited is not None and found and isinstance(found[0], ast.FunctionDef):
                return Recompiled(edited, found[0])
    return None


def _possible_sources(function: FunctionType) -> Iterator[_Source]:
    code = function.__code__
    file = code.co_filename
    flags = code.co_flags & __future__.annotations.compiler_flag
    loader = function.__globals__.get("__loader__")
    is_rewritten = type(loader).__module__ == _PYTEST_REWRITER
    config = getattr(loader, "config", None) if is_rewritten else None
    linecache.checkcache(file)  # the module may have been edited and then reloaded
    text = "".join(linecache.getlines(file, function.__globals__))
    yield _Source(file, text, flags, config, only_line=None)
    # A call such as `math.floor(x)` has other instructions if the import is compiled with it.
    yield _Source(file, text, flags, config, only_line=code.co_firstlineno)


@lru_cache(maxsize=16)  # the methods of a class share their file
def _compile(source: _Source, edit: Edit | None) -> CodeType | None:
    try:
        with warnings.catch_warnings(action="ignore"):  # the import has issued them already
            tree = ast.parse(source.text)
            if source.only_line is not None:
                remaining = [one for one in tree.body if (one.end_lineno or 0) >= source.only_line]
                tree.body = remaining[:1]
            if edit is not None:
                edit(tree)
            if source.pytest_config is not None:
                rewrite_asserts = sys.modules[_PYTEST_REWRITER].rewrite_asserts
                rewrite_asserts(tree, source.text.encode(), source.file, source.pytest_config)
            module: CodeType = compile(tree, source.file, "exec", source.flags, dont_inherit=True)
            return module
    except Exception:  # the text may be anything by now, and pytest's function is not public
        return None


def _counterpart(code: CodeType, module: CodeType | None) -> CodeType | None:
    """Return the code in ``module`` that has the same name and first line as ``code``."""
    if module is None:
        return None
    wanted = (code.co_qualname, code.co_firstlineno)
    same = (one for one in nested_code(module) if (one.co_qualname, one.co_firstlineno) == wanted)
    return next(same, None)
