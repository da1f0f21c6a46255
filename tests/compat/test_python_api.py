"""The modules, names and signatures of every release are still available."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from importlib import import_module
from importlib.util import find_spec
from inspect import Signature
from pathlib import Path
from typing import Any

import pytest

from tests.compat.support import (
    ALL_RELEASES,
    every_surface,
    missing,
    recorded,
    surface_since,
)
from tests.compat.tools import introspection
from tests.compat.tools.introspection import Json
from tests.compat.tools.signatures import broken_calls, with_current_keywords


def incompatibilities(entry: Json, value: Any) -> Iterator[str]:
    if "arguments" in entry:
        signature = introspection.signature_of(value)
        arguments = with_current_keywords(entry["arguments"], value)
        yield from broken_calls(arguments, signature) if signature else ["no constructor"]
    if entry.get("process") and introspection.process_spec(value) is None:
        yield "not a process class"
    if "attributes" in entry:
        for name in missing(entry["attributes"], introspection.attributes(value)):
            yield f"no attribute {name}"
    methods = introspection.methods(value) if "methods" in entry else {}
    for name, method in entry.get("methods", {}).items():
        if name in methods:
            arguments = with_current_keywords(method["arguments"], getattr(value, name))
            yield from (f"{name}: {why}" for why in broken_calls(arguments, methods[name]))
        else:
            yield f"no method {name}"


@pytest.mark.slow
@pytest.mark.every_release
@every_surface
def test_public_names_accept_the_same_uses(release: str) -> None:
    problems = []
    for path, entries in recorded(release, "names").items():
        module = import_module(path)
        for name, entry in entries.items():
            if hasattr(module, name):
                reasons = incompatibilities(entry, getattr(module, name))
                problems += [f"{path}.{name}: {reason}" for reason in reasons]
            elif name != "(module)":
                problems.append(f"{path}.{name}: missing")
    assert not problems, "\n".join(problems)


@surface_since("4b29ed2")
def test_every_module_path_resolves(release: str) -> None:
    assert [path for path in recorded(release, "modules") if find_spec(path) is None] == []


@pytest.mark.slow
def test_every_module_path_imports(workdir: Path) -> None:
    modules = dict.fromkeys(
        path for release in ALL_RELEASES[1:] for path in recorded(release, "modules")
    )
    paths = [path for path in modules if not path.endswith(".__main__")]
    subprocess.run([sys.executable, "-c", f"import {', '.join(paths)}"], check=True)


@pytest.mark.parametrize(
    ("parameters", "breaks"),
    [
        ("a, b, *, c=0", False),
        ("a, b=1, *, c=0, d=0", False),
        ("*args, **kwargs", False),
        ("b, a, *, c=0", True),
        ("a, b, *, c", True),
        ("a, b, d, *, c=0", True),
        ("a, *, b, c=0", True),
        ("a, b", True),
        ("x, b, *, c=0", True),
    ],
)
def test_signature_check_detects_breaking_changes(parameters: str, breaks: bool) -> None:
    signature = Signature.from_callable(eval(f"lambda {parameters}: 0"))
    assert any(broken_calls(["a", "b", "*", "c="], signature)) == breaks
