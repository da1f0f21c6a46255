"""Find the user-written properties in the manual, the examples, the templates and the docstrings.

A *source* is a page, a file, or the docstring of a public name. Its code is parsed, and these count
as properties:

* the predicate of a check (``that``), of ``--invariant``, of ``invariants=`` or of a function such
  as ``sb.always``;
* a check that is the user's own function, and a model that ``SequentialSpec`` builds;
* a method with ``@invariant`` or ``@step_invariant``;
* a function whose only parameter is ``state``, even if its source does not use it.
"""

from __future__ import annotations

import ast
import doctest
import inspect
import re
import textwrap
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple

import splitbrain as sb
from docs.pictures import DOCS, pages
from splitbrain import testing
from splitbrain.scenarios.loader import LIBRARY
from splitbrain.scenarios.process.core_protocols import STARTER_PROTOCOLS
from splitbrain.scenarios.reading.yaml import read_yaml

ROOT = DOCS.parent
SKELETON = "src/splitbrain/cli/skeleton"
SITE_STARTER = "src/splitbrain/classroom/site/starter"
FENCE = re.compile(r"^( *)```([^\n]*)\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)
LITERAL_BLOCK = re.compile(r"::\n\n(( +).*\n(?:\2.*\n|\n)*)")
REFERENCE = re.compile(r"[\w.]+:([\w.]+)")
OPTION = re.compile(r"""(?:--invariant[ =]|\bthat[:=] *)["']?[\w.]+:([\w.]+)""")
PROPERTY_FUNCTIONS = {
    *("always", "at_end", "each", "eventually", "on_step", "sometimes", "witness", "invariant")
}
LANGUAGES = {"py": "python", "yml": "yaml", "sh": "console", "": "console"}


class Block(NamedTuple):
    language: str
    text: str
    file: str = ""  # the name under which the reader saves it


def markdown_blocks(text: str) -> list[Block]:
    blocks = []
    for _, info, code in FENCE.findall(text):
        language = info.partition(" ")[0]
        file = info.partition(" file=")[2]
        blocks.append(Block(LANGUAGES.get(language, language), textwrap.dedent(code), file))
    return blocks


def file_blocks(path: Path) -> list[Block]:
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".md":
        return markdown_blocks(text)
    if path.suffix == ".txt":  # a template
        language = "yaml" if path.stem.endswith("scenario") else "python"
        return [Block(language, re.sub(r"<<(\w+)>>", r"_\1", text))]
    return [Block(LANGUAGES.get(path.suffix[1:], path.suffix[1:]), text)]


def docstring_blocks(docstring: str) -> list[Block]:
    """Return the literal blocks, which docs/api.md omits. It does show the doctests."""
    codes = [textwrap.dedent(code) for code, _ in LITERAL_BLOCK.findall(f"{docstring}\n")]
    return [Block("yaml" if re.match(r"\w+:\n", code) else "python", code) for code in codes]


@cache
def sources() -> dict[str, list[Block]]:
    """Return the code of each source, by its path or by the name of the documented object."""
    suffixes = (".md", ".py", ".yaml", ".yml", ".sh")
    paths = [
        *pages(),
        *(path for path in (ROOT / "examples").rglob("*") if path.suffix in suffixes),
        *(ROOT / SKELETON).glob("*.txt"),
        *(ROOT / SITE_STARTER).glob("*.txt"),
    ]
    found = {path.relative_to(ROOT).as_posix(): file_blocks(path) for path in paths}
    for protocol in STARTER_PROTOCOLS:  # what `splitbrain new scenario` copies
        found[protocol.demo] = file_blocks(LIBRARY / f"{protocol.demo}.yaml")
    for prefix, module in (("sb", sb), ("testing", testing)):
        for name in module.__all__:
            docstring = inspect.getdoc(getattr(module, name)) or ""
            found[f"{prefix}.{name}"] = docstring_blocks(docstring)
    return found


def properties_in(blocks: list[Block]) -> set[str]:
    """Return the names of a source's properties. A second definition of f is named ``f#2``."""
    names: set[str] = set()
    definitions: Counter[str] = Counter()
    for block in blocks:
        if block.language == "yaml":
            names.update(_in_yaml(read_yaml(block.text.encode()).value))
        elif block.language == "console":
            names.update(OPTION.findall(block.text))
        elif block.language in ("python", "pycon"):
            for node in ast.walk(parse(block)):
                names.update(_in_python(node))
                if isinstance(node, ast.FunctionDef):
                    definitions[node.name] += 1
    return names | {f"{name}#{n}" for name in names for n in range(2, definitions[name] + 1)}


def parse(block: Block) -> ast.Module:
    if block.language == "pycon":
        examples = doctest.DocTestParser().get_examples(block.text)
        return ast.parse("".join(example.source for example in examples))
    try:
        return ast.parse(block.text)
    except SyntaxError:
        # The API reference has signatures, which are not statements. They define no property.
        if re.match(r"(async )?[\w.]+\(.*\)( -> .+)?\n\Z", block.text, re.DOTALL):
            return ast.parse("")
        raise


def _in_yaml(value: object, key: object = None) -> Iterator[str]:
    if isinstance(value, str):
        if key in ("that", "checks") and (reference := REFERENCE.fullmatch(value)):
            yield reference[1]
    elif isinstance(value, list):
        for item in value:
            yield from _in_yaml(item, key)
    elif isinstance(value, dict):
        for name, item in value.items():
            yield from _in_yaml(name, key)  # a check with options is a key
            yield from _in_yaml(item, name)


def _in_python(node: ast.AST) -> Iterator[str]:
    match node:
        case ast.FunctionDef(name=name, args=arguments, decorator_list=decorators):
            is_invariant = {"invariant", "step_invariant"} & set(map(_last_name, decorators))
            names = [one.arg for one in arguments.args]
            if is_invariant or names in (["state"], ["before", "after", "step"]):
                yield name
        case ast.Dict(keys=keys, values=values):
            for key, value in zip(keys, values, strict=True):
                if isinstance(key, ast.Constant):
                    yield from _in_argument(key.value, value)
        case ast.keyword(arg=key, value=value):
            yield from _in_argument(key, value)
        case ast.Call(args=[*_, predicate]) if _last_name(node) in PROPERTY_FUNCTIONS:
            yield _name_of(predicate)
        case ast.Assign(targets=[ast.Name(id=name)], value=ast.Call(func=function)):
            owner = function.value if isinstance(function, ast.Attribute) else function
            if "SequentialSpec" in (_last_name(function), _last_name(owner)):
                yield name


def _in_argument(key: object, value: ast.expr) -> Iterator[str]:
    items = value.elts if isinstance(value, ast.List | ast.Tuple) else []
    if key in ("that", "predicate"):
        yield _name_of(value)
    elif key == "invariants":
        yield from map(_name_of, items)
    elif key == "checks":
        for item in items:
            for check in item.keys if isinstance(item, ast.Dict) else [item]:
                is_bundled = isinstance(check, ast.Constant) and ":" not in check.value
                if check is not None and not is_bundled:
                    yield _name_of(check)


def _last_name(node: ast.expr) -> str:
    """Return ``f`` for each of ``f``, ``module.f`` and ``module.f(x)``."""
    match node.func if isinstance(node, ast.Call) else node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
    return ""


def _name_of(predicate: ast.expr) -> str:
    """Return the name of a function or of a ``module:function``, or else the expression's text."""
    if isinstance(predicate, ast.Constant):
        return str(predicate.value).rpartition(":")[2]
    return ast.unparse(predicate)
