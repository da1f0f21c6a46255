"""Finds the places in a predicate's source that a note can name, and those that are silenced."""

from __future__ import annotations

import ast
import linecache
import os
import re
import warnings
from collections.abc import Iterator
from types import FunctionType
from typing import Self

from splitbrain._runtime.introspection.none_analysis import definitions_in
from splitbrain._runtime.text import truncate

_SILENCER = re.compile(r"#\s*splitbrain:\s*ignore\b")
_OPERATORS = (ast.Eq, ast.NotEq, ast.In, ast.NotIn, ast.Is, ast.IsNot)
_MAX_QUOTED = 70
COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.GeneratorExp, ast.DictComp)

Exit = ast.Assert | ast.Return
"""A statement by which a predicate can report a violation."""


def parents_in(tree: ast.AST) -> dict[ast.AST, ast.AST]:
    """Map each node of a tree to its parent."""
    return {child: node for node in ast.walk(tree) for child in ast.iter_child_nodes(node)}


def called_name(node: ast.AST | None) -> str:
    """Return the name of the function or method that a node calls, or ""."""
    called = getattr(node, "func", None)
    return str(getattr(called, "id", getattr(called, "attr", "")))


def lines_of(node: ast.stmt | ast.expr) -> range:
    """Return the numbers of a node's lines."""
    return range(node.lineno, (node.end_lineno or node.lineno) + 1)


class FunctionSource:
    """The source of a function.

    Attributes:
        tree: The function's definition.
        silenced_lines: The numbers of its lines that have the comment ``# splitbrain: ignore``.
    """

    def __init__(self, tree: ast.FunctionDef | ast.Lambda, path: str, text: str) -> None:
        self.tree = tree
        self._file = os.path.basename(path)
        self._text = text
        self._parents = parents_in(tree)
        lines = text.split("\n")
        self.silenced_lines = {n for n in lines_of(tree) if _SILENCER.search(lines[n - 1])}

    @classmethod
    def of(cls, function: FunctionType) -> Self | None:
        """Return None if the function has no source, or if several lambdas share its line."""
        code = function.__code__
        text = "".join(linecache.getlines(code.co_filename, function.__globals__))
        with warnings.catch_warnings(action="ignore"):  # the import has shown the parser's warnings
            definitions = definitions_in(text).get((code.co_name, code.co_firstlineno), ())
        return cls(definitions[0], code.co_filename, text) if len(definitions) == 1 else None

    def key_of(self, node: ast.expr) -> str:
        """Identify an expression in the same way in every run, and on every machine."""
        return f"{self._file}:{node.lineno}:{node.col_offset}"

    def quote(self, node: ast.stmt | ast.expr) -> str:
        """Return the place and the text of a node, for a message."""
        source = " ".join((ast.get_source_segment(self._text, node) or "").split())
        return f"{self._file}:{node.lineno}: `{truncate(source, _MAX_QUOTED)}`"

    def comparisons(self) -> list[ast.Compare]:
        """Return the tests of equality, identity and membership that are not silenced.

        Those that only word a failure are left out, since they do not decide the answer.
        """
        if not self.silenced_lines.isdisjoint(self._signature_lines()):
            return []
        wording = _failure_wording(self.tree)
        comparisons = [
            node
            for node in ast.walk(self.tree)
            if isinstance(node, ast.Compare)
            and _tests_equality(node)
            and node not in wording
            and self.silenced_lines.isdisjoint(self._lines_around(node))
        ]
        return sorted(comparisons, key=lambda node: (node.lineno, node.col_offset))

    def exits(self) -> list[Exit]:
        """Return each ``assert`` and failing ``return`` that is not silenced.

        A comment on an exit, or on the condition of an ``if`` around it, silences that exit. A
        comment anywhere else cannot be attributed to one, and so silences them all.
        """
        lines_by_exit = {node: self._deciding_lines(node) for node in _exits_in(self.tree)}
        if self.silenced_lines.difference(*lines_by_exit.values()):
            return []
        return [
            node for node, lines in lines_by_exit.items() if self.silenced_lines.isdisjoint(lines)
        ]

    def _signature_lines(self) -> range:
        if isinstance(self.tree, ast.Lambda):
            return range(0)
        first_line = self.tree.lineno
        return range(first_line, max(first_line + 1, self.tree.body[0].lineno))

    def _lines_around(self, expression: ast.expr) -> list[int]:
        """Return an expression's lines, and the first and last of a statement that is wrapped."""
        lines = list(lines_of(expression))
        node: ast.AST = expression
        while node in self._parents and not isinstance(node, ast.stmt):
            node = self._parents[node]
        if isinstance(node, ast.Return | ast.Assert | ast.Assign | ast.Expr):
            lines += (node.lineno, lines_of(node)[-1])
        return lines

    def _deciding_lines(self, statement: Exit) -> list[int]:
        """Return the lines of an exit, and of the condition of each ``if`` around it."""
        lines = list(lines_of(statement))
        node: ast.AST = statement
        while node in self._parents:
            node = self._parents[node]
            if isinstance(node, ast.If):
                lines += range(node.lineno, lines_of(node.test).stop)
        return lines


def _tests_equality(node: ast.Compare) -> bool:
    match node:
        case ast.Compare(_, _, [ast.Constant(None)]):
            return False
        case ast.Compare(_, [operator], _):
            return isinstance(operator, _OPERATORS)
    return False


def _exits_in(parent: ast.AST) -> Iterator[Exit]:
    """Yield the exits that can be recognized by the last line that the function executes.

    That excludes those in a ``try`` or ``with`` block, which may run more code on its way out.
    """
    for node in ast.iter_child_nodes(parent):
        match node:
            case ast.Assert(test) if not _narrows_type(test):
                yield node
            case ast.Return(value) if not _is_pass(value):
                yield node
            case ast.If() | ast.For() | ast.While() | ast.Match() | ast.match_case():
                yield from _exits_in(node)


def _narrows_type(test: ast.expr) -> bool:
    """Return whether an assertion may be meant for a type checker, and so is expected to hold."""
    match test:
        case ast.Compare(_, [ast.IsNot()], [ast.Constant(None)]):
            return True
    return called_name(test) == "isinstance"


def _is_pass(answer: ast.expr | None) -> bool:
    match answer:
        case None | ast.Constant(True | None | "") | ast.Tuple([ast.Constant(True), _]):
            return True
    return called_name(answer) == "ok"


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
                if block and _is_failure(block[-1]):
                    roots += block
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
