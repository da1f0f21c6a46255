"""Finds code that takes English text apart, instead of using the data behind it.

Two signs give it away. Either the text is a field that holds a message, such as ``result.why`` or
``event["reason"]``, or the pattern contains words, such as ``r"(\\d+) messages out"``.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator

MESSAGE_FIELDS = {"why", "happened", "explanation", "reason", "text", "story"}
STRING_METHODS = {
    *("startswith", "endswith", "removeprefix", "removesuffix", "partition", "rpartition"),
    *("split", "rsplit", "find", "rfind", "replace"),
}
REGEX_METHODS = {"compile", "match", "fullmatch", "search", "sub", "findall", "finditer", "split"}
WORDS = re.compile(r"(?<![\\\w])[A-Za-z]{2,}:? | [A-Za-z]{2}")
LAYOUT = re.compile(r"\s*")

Assignments = dict[str, list[ast.expr]]


def text_matches(tree: ast.AST) -> list[ast.expr]:
    """Return the expressions that match a message's text, or match words in any text."""
    assigned: Assignments = {}
    for node in ast.walk(tree):
        match node:
            case ast.Assign([ast.Name(name)], value) | ast.NamedExpr(ast.Name(name), value):
                assigned.setdefault(name, []).append(value)
    found = []
    for node in ast.walk(tree):
        for texts, pattern in _operands(node):
            literals = [*_literals(pattern, assigned)]
            if literals and all(map(LAYOUT.fullmatch, literals)):
                continue  # splitting into lines or paragraphs does not depend on the wording
            if any(map(WORDS.search, literals)) or any(_is_message(t, assigned) for t in texts):
                found.append(node)
    return found


def _operands(node: ast.AST) -> Iterator[tuple[list[ast.expr], ast.expr]]:
    """Yield what an expression may search in, and what it searches for."""
    match node:
        case ast.Compare(left, [ast.In() | ast.NotIn()], [right]):
            yield [right], left
        case ast.Call(ast.Attribute(ast.Name("re"), name), [pattern, *texts]):
            if name in REGEX_METHODS:
                yield texts, pattern
        case ast.Call(ast.Attribute(owner, name), [first, *_]) if name in STRING_METHODS:
            yield [owner], first
        case ast.Call(ast.Attribute(_, name), texts) if name in REGEX_METHODS:
            yield texts, ast.Name("a compiled pattern, which is checked where it is compiled")


def _literals(node: ast.expr, assigned: Assignments) -> Iterator[str]:
    match node:
        case ast.Constant(str(text)):
            yield text
        case ast.Tuple(parts) | ast.JoinedStr(parts):
            for part in parts:
                yield from _literals(part, assigned)
        case ast.Name(name):
            for value in assigned.get(name, ()):
                yield from _literals(value, {})


def _is_message(node: ast.expr, assigned: Assignments) -> bool:
    match node:
        case ast.Attribute(_, name) | ast.Subscript(_, ast.Constant(name)):
            return name in MESSAGE_FIELDS
        case ast.Call(ast.Attribute(_, "get"), [ast.Constant(name), *_]):
            return name in MESSAGE_FIELDS
        case ast.Call(ast.Name("str"), [inner]) | ast.Call(ast.Attribute(inner, "lower")):
            return _is_message(inner, assigned)
        case ast.Call(ast.Name(name) | ast.Attribute(_, name)):
            return name.lstrip("_").startswith("describe")
        case ast.Name("why" | "reason" | "happened"):
            return True
        case ast.Name(name):
            return any(_is_message(value, {}) for value in assigned.get(name, ()))
    return False
