"""Find the modules and names that a release's documentation mentions.

Only the generators use this module. The working directory must be a checkout of the release.
"""

from __future__ import annotations

import ast
import json
import re
import tomllib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any

SOURCE_FOLDERS = ("protocols", "sim", "scenarios", "grpc_demo")
PACKAGE = Path("src/splitbrain")
CONTRIBUTOR_PAGES = ("CONTRIBUTING.md", "docs/architecture.md")


@dataclass(frozen=True)
class Document:
    """A user-facing text and the code that it contains."""

    name: str
    text: str
    code: str


def read_documents() -> Iterator[Document]:
    """Yield the README, the manual, notebooks, skeletons, and the strings in the source code."""
    pages = [Path("README.md"), *sorted(Path("docs").rglob("*.md")), Path("CONTRIBUTING.md")]
    for path in pages:
        text = path.read_text(encoding="utf-8")
        yield Document(str(path), text, _markdown_code(text))
    for path in sorted(Path("docs").rglob("*.ipynb")):
        cells = json.loads(path.read_text(encoding="utf-8"))["cells"]
        code = "\n".join("".join(c["source"]) for c in cells if c["cell_type"] == "code")
        yield Document(str(path), code, code)
    templates = [*Path("scenarios").glob("skeleton/*"), *PACKAGE.glob("cli/skeleton/*")]
    for path in sorted([*templates, *PACKAGE.glob("classroom/grading/assignments/**/*.*")]):
        text = path.read_text(encoding="utf-8")
        yield Document(str(path), text, text)
    folders = [
        *SOURCE_FOLDERS,
        *(f for f in PACKAGE.glob("[a-z]*/") if f.name not in SOURCE_FOLDERS),
    ]
    for path in sorted(p for folder in folders for p in Path(folder).rglob("*.py")):
        if "_pb2" not in path.name:
            text = "\n".join(_visible_strings(ast.parse(path.read_text(encoding="utf-8"))))
            yield Document(str(path), text, text)


def _markdown_code(text: str) -> str:
    block = re.compile(r"^```.*?\n(.*?)^```", re.MULTILINE | re.DOTALL)
    return "\n".join([*block.findall(text), *re.findall(r"`([^`]+)`", block.sub("", text))])


def _visible_strings(tree: ast.Module) -> Iterator[str]:
    """Yield a module's messages, templates and help texts. One-word strings are identifiers."""
    docstrings = {node.value for node in ast.walk(tree) if isinstance(node, ast.Expr)}
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant) and node not in docstrings and " " in str(node.value):
            yield str(node.value)
        decorators = " ".join(map(ast.unparse, getattr(node, "decorator_list", ())))
        if isinstance(node, ast.FunctionDef) and re.search("command|group|fixture", decorators):
            yield ast.get_docstring(node) or ""


@dataclass
class Mention:
    """The documented uses of one module."""

    source: str  # the first document that mentions the module
    names: set[str] = field(default_factory=set)
    imported: bool = False  # users import from it
    run: bool = False  # users run it with ``python -m``


class Mentions(dict[str, Mention]):
    """Mentions by module path."""

    def add(self, module: str, source: str, names: Iterable[str] = (), **flags: bool) -> None:
        mention = self.setdefault(module, Mention(source))
        if mention.source in CONTRIBUTOR_PAGES:
            mention.source = source
        mention.names.update(names)
        for flag, value in flags.items():
            setattr(mention, flag, getattr(mention, flag) or value)

    def add_references(self, references: Iterable[str]) -> None:
        """Add ``module:name`` references, as used in scenario files and entry points."""
        for reference in references:
            module, _, name = reference.partition(":")
            self.add(module, "module:name", {name} - {""})

    def scan(self, document: Document, prefix: str = "") -> None:
        """Add the imports, dotted names and file paths in a document.

        Args:
            document: The text to scan.
            prefix: The prefix of the release's module paths, such as ``"splitbrain."``.
        """
        source, text, folders = document.name, document.text, "|".join(SOURCE_FOLDERS)
        path = rf"(?:{prefix.rstrip('.') or folders})(?:\.[a-z]\w*)+"
        for module, names in re.findall(rf"(?m)^\s*from ({path}) import (\([^)]*\)|[^\n]+)", text):
            self.add(module, source, re.findall(r"\w+", names), imported=True)
        dotted_names = re.findall(rf"(python -m )?(?<![\w/.])({path})(?:([.:])(\w+))?", text)
        for run, dotted, separator, last in dotted_names:
            module, name = _split_module(dotted)
            if "." in module or run:
                imported = source not in CONTRIBUTOR_PAGES and not run and separator != ":"
                self.add(module, source, {name or last} - {""}, imported=imported, run=bool(run))
        for module in re.findall(r"python -m ((?:benchmarks|tests)(?:\.\w+)?)", text):
            self.add(module, source, run=True)
        for file in re.findall(rf"(?<![\w/])((?:{folders})/[\w/]+)\.py", text):
            if is_module(module := prefix + file.replace("/", ".")):
                self.add(module, source)


@cache
def is_module(name: str) -> bool:
    """Return whether ``name`` is a module or a regular package."""
    try:
        spec = find_spec(name)
    except ModuleNotFoundError:
        return False
    return spec is not None and spec.origin is not None


def _split_module(dotted: str) -> tuple[str, str]:
    """Split ``sim.plan.describe`` into ``sim.plan`` and ``describe``."""
    module, name = dotted, ""
    while not is_module(module):
        module, _, name = module.rpartition(".")
    return module, name


def project_metadata() -> Any:
    return tomllib.loads(Path("pyproject.toml").read_text(encoding="utf-8"))["project"]


def entry_points() -> dict[str, str]:
    project = project_metadata()
    groups = {"command": project["scripts"], "pytest11": project["entry-points"]["pytest11"]}
    return {f"{group} {name}": path for group in groups for name, path in groups[group].items()}
