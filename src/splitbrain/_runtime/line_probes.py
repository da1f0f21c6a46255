"""Records which lines of a function run, without a trace function.

Suppose that a user's override runs in every seed, but its new ``if`` branch in none. To notice that
with ``sys.settrace`` would slow every function, and displace a debugger or coverage.py. So we
compile the function again with a *probe* before each statement, and that code stands in for the
function's own while it is watched.

A probe is the statement ``FLAG[None] = None``, where ``FLAG`` is a constant of the code. It calls
no function, uses no name and adds no line. So tracers and profilers see the same calls and lines
as without it, and our own scans of bytecode find the same names and assignments.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import pairwise
from types import CodeType, FunctionType
from weakref import WeakKeyDictionary, WeakSet

from splitbrain._runtime.recompilation import recompile

# A syntax tree can hold only literals. So this prefix and a line number stand in for each flag.
_PLACEHOLDER = "\0probe of line "
_NOWHERE = -1
_ENTRY = 0  # the "line" of a probe that only shows that its function was called
_DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)


@contextmanager
def watch_lines(
    function: FunctionType, unreached: set[int], called: set[FunctionType] | None = None
) -> Iterator[None]:
    """Add to ``unreached`` the lines of ``function`` that do not run inside the block.

    Nothing is added if the function has no source. If it `has_probes` and runs, it is added to
    ``called``. Blocks may overlap.
    """
    probes = _probes_of(function)
    probes.collect()  # what has run so far counts only for the blocks that were open
    token = object()
    reached = set[int]()
    probes.watchers[token] = reached
    try:
        if function.__code__ is probes.original:
            function.__code__ = probes.code
        yield
    finally:
        probes.collect()
        del probes.watchers[token]
        if not probes.watchers and function.__code__ is probes.code:
            function.__code__ = probes.original
    unreached.update(probes.lines_outside(reached))
    if reached and called is not None:
        called.add(function)


def has_probes(function: FunctionType) -> bool:
    """Return whether `watch_lines` notices every call of a function."""
    return bool(_probes_of(function).flags)


def assertion_lines(function: FunctionType) -> list[int]:
    """Return the watched lines that assert something, with ``assert`` or as ``if …: raise``."""
    return _probes_of(function).assertions


def allow_local(function: FunctionType) -> None:
    """Let a function's lines be watched even if it is defined inside another function."""
    _LOCAL_BUT_WATCHED.add(function)
    if (probes := _PROBES.get(function)) and not (probes.flags or probes.watchers):
        del _PROBES[function]


def _probes_of(function: FunctionType) -> _Probes:
    probes = _PROBES.get(function)
    is_reloaded = probes and not probes.watchers and probes.original is not function.__code__
    if probes is None or is_reloaded:
        probes = _PROBES[function] = _Probes(function)
    return probes


def without_probes(function: FunctionType, code: CodeType) -> CodeType:
    """Return a function's own code if ``code`` is its version with probes, or else ``code``."""
    probes = _PROBES.get(function)
    return probes.original if probes is not None and code is probes.code else code


class _Flag(dict[None, None]):
    """Is empty until its line runs. As a constant of code, it must be hashable."""

    __hash__ = object.__hash__  # type: ignore[assignment]
    __eq__ = object.__eq__


class _Probes:
    """A function's code with probes, and for each open watch, the lines that it has seen run."""

    def __init__(self, function: FunctionType) -> None:
        self.original = self.code = function.__code__
        self.watchers: dict[object, set[int]] = {}
        self.flags: dict[int, _Flag] = {}
        self.assertions: list[int] = []
        self._statements: list[int] = []  # their first lines, in order
        self._expected: set[int] = set()  # those that can run in a run that passes
        # A local function, such as a decorator's wrapper, shares its lines with other functions
        # that nobody watches.
        is_local = self.original.co_qualname.endswith(f"<locals>.{self.original.co_name}")
        if is_local and function not in _LOCAL_BUT_WATCHED:
            return
        if recompiled := recompile(function, _insert_probes):
            self.code = self._with_flags(recompiled.code)
            # These come from the source, because Pythons differ in the dead code that they remove.
            statements = _statements_in(recompiled.definition)
            self._statements = sorted({one.lineno for one in statements})
            self._expected = {one.lineno for one in statements if not _always_raises(one)}
            self.assertions = sorted({one.lineno for one in statements if _is_assertion(one)})

    def _with_flags(self, code: CodeType) -> CodeType:
        constants = list(code.co_consts)
        for index, constant in enumerate(constants):
            if isinstance(constant, CodeType):
                constants[index] = self._with_flags(constant)
            elif isinstance(constant, str) and constant.startswith(_PLACEHOLDER):
                line = int(constant.removeprefix(_PLACEHOLDER))
                constants[index] = self.flags.setdefault(line, _Flag())
        return code.replace(co_consts=tuple(constants))

    def collect(self) -> None:
        """Report the lines that have run to all watchers, and clear their flags."""
        for line, flag in self.flags.items():
            if flag:
                flag.clear()
                for reached in list(self.watchers.values()):
                    reached.add(line)

    def lines_outside(self, reached: set[int]) -> Iterator[int]:
        """Yield the lines of the other statements, and those between two of them in a row."""
        if not (missed := self._expected - reached):
            return
        yield from (line for line in self._statements if line in missed)
        for line, following in pairwise(self._statements):
            if line in missed and following in missed:
                yield from range(line + 1, following)


_PROBES: WeakKeyDictionary[FunctionType, _Probes] = WeakKeyDictionary()
_LOCAL_BUT_WATCHED: WeakSet[FunctionType] = WeakSet()


def _statements_in(definition: ast.AST) -> list[ast.stmt]:
    """Return the statements inside a definition, without docstrings and declarations."""
    docstrings = [
        node.body[0]
        for node in ast.walk(definition)
        if isinstance(node, _DEFINITIONS) and ast.get_docstring(node, clean=False) is not None
    ]
    skipped = {definition, *docstrings}
    statements = (node for node in ast.walk(definition) if isinstance(node, ast.stmt))
    return [node for node in statements if node not in skipped and not _is_declaration(node)]


def _is_declaration(statement: ast.stmt) -> bool:
    is_annotation = isinstance(statement, ast.AnnAssign) and statement.value is None
    return is_annotation or isinstance(statement, ast.Global | ast.Nonlocal)


def _always_raises(statement: ast.stmt) -> bool:
    """Return whether a statement only reports an error, and so is not meant to run."""
    if isinstance(statement, ast.Assert):
        return isinstance(statement.test, ast.Constant) and not statement.test.value
    return isinstance(statement, ast.Raise)


def _is_assertion(statement: ast.stmt) -> bool:
    if isinstance(statement, ast.If):
        return any(map(_always_raises, (*statement.body, *statement.orelse)))
    return isinstance(statement, ast.Assert) and not _always_raises(statement)


def _insert_probes(module: ast.Module) -> None:
    """Put a probe on each line of each function.

    In ``if stale: return``, the probe goes before ``return``, which is the part that may never run.
    """
    functions = (node for node in ast.walk(module) if isinstance(node, ast.FunctionDef))
    statements = [one for function in functions for one in _statements_in(function)]
    statements.sort(key=lambda one: one.col_offset)
    probed = {one.lineno: one for one in statements if not _always_raises(one)}
    for node in list(ast.walk(module)):
        for field in ("body", "orelse", "finalbody"):
            block = getattr(node, field, None)
            if isinstance(block, list):  # the body of a lambda is an expression
                is_function = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
                setattr(node, field, list(_with_probes(block, probed, is_function=is_function)))


def _with_probes(
    block: list[ast.stmt], probed: dict[int, ast.stmt], *, is_function: bool
) -> Iterator[ast.stmt]:
    # The compiler gives a probe the line that has just run. A function's first probe would thus
    # make a debugger stop at `def`, so it gets the line of its statement instead.
    is_first = is_function
    for index, statement in enumerate(block):
        if probed.get(statement.lineno) is statement:
            yield _probe(statement.lineno, shown_line=statement.lineno if is_first else _NOWHERE)
            is_first = False
        elif is_first and not (_is_declaration(statement) or (index == 0 and _is_text(statement))):
            yield _probe(_ENTRY, shown_line=statement.lineno)
            is_first = False
        yield statement


def _is_text(statement: ast.stmt) -> bool:
    match statement:
        case ast.Expr(ast.Constant(str())):
            return True
    return False


def _probe(line: int, shown_line: int) -> ast.stmt:
    flag = ast.Constant(f"{_PLACEHOLDER}{line}")
    probe = ast.Assign([ast.Subscript(flag, ast.Constant(None), ast.Store())], ast.Constant(None))
    for node in ast.walk(probe):
        if isinstance(node, ast.expr | ast.stmt):
            node.lineno = node.end_lineno = shown_line
            node.col_offset = node.end_col_offset = _NOWHERE
    return probe
