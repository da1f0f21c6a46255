"""The generated parts of programs-host.md: keys, libraries and gRPC options."""

from __future__ import annotations

import ast
import json
import sys
from collections.abc import Callable, Iterator
from functools import partial
from importlib.util import find_spec
from inspect import getdoc
from pathlib import Path

from docs.api_reference import markdown
from docs.markup import code_list, described_names, inline, table
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.process.client_program import Client
from splitbrain.scenarios.process.command_program import Command
from splitbrain.sim.programs.command.keys import CommandKeys
from splitbrain.sim.programs.python.extensions import EXTENSIONS
from splitbrain.sim.programs.python.grpc import options
from splitbrain.sim.programs.python.patches import libraries
from splitbrain.sim.programs.python.process import AsyncioProcess
from splitbrain.sim.units import format_duration

_SET_BY_SPLITBRAIN = {"me", "members", "_kinds"}


def _default(field: str, value: object) -> str:
    if isinstance(value, int) and field.endswith("_us"):
        value = format_duration(value)
    return f"`{value}`" if isinstance(value, str | float) and value != "" else ""


def key_table(documented: type, process: type, without: type | None = None) -> str:
    """Describe the parameters of ``process`` by the ``Attributes`` of ``documented``.

    Raises:
        ValueError: If those differ from the parameters that it adds to ``without``.
    """
    texts = described_names(documented)
    spec = spec_of(process)
    inherited = spec_of(without).params if without else {}
    if unmatched := (spec.params.keys() - inherited - _SET_BY_SPLITBRAIN) ^ texts.keys():
        raise ValueError(f"{documented.__name__}: the docstring and the fields differ: {unmatched}")
    rows = (
        (
            f"`{spec.documented_parameter_name(field).removesuffix('_us')}`",
            _default(field, spec.params[field]),
            text,
        )
        for field, text in texts.items()
    )
    return table(("key", "default", "meaning"), rows)


def client_details() -> str:
    return markdown((getdoc(Client) or "").partition("\n\n")[2])


def _patched_libraries() -> Iterator[tuple[str, str]]:
    """Yield each library with the docstring of its patches."""
    for module, patches in libraries.LIBRARY_PATCHES:
        if module not in libraries._REFUSALS:
            yield module, getdoc(getattr(patches, "func", patches)) or ""
    ours = sys.stdlib_module_names | {"splitbrain"}
    for module, path in EXTENSIONS:
        if module.partition(".")[0] not in ours:
            spec = find_spec(path)  # importing it would need the library
            assert spec and spec.origin
            yield module, ast.get_docstring(ast.parse(Path(spec.origin).read_bytes())) or ""


def library_tables() -> str:
    refused: dict[str, dict[str, None]] = {}
    for _, name, advice in libraries._REFUSALS.values():
        refused.setdefault(advice, {})[name] = None
    patched: dict[str, dict[str, None]] = {}
    for module, docstring in _patched_libraries():
        summary = inline(docstring.partition("\n")[0])
        patched.setdefault(summary, {})[module.partition(".")[0]] = None
    return "\n\n".join(
        table(header, ((code_list(names), text) for text, names in groups.items()))
        for header, groups in ((("refused", "advice"), refused), (("patched", "how"), patched))
    )


def grpc_option_table() -> str:
    rows = [(f"`{name}`", f"`{json.dumps(value)}`") for name, value in options._DEFAULTS.items()]
    rows += [(f"`{name}`", f"always `{json.dumps(one)}`") for name, one in options._FIXED.items()]
    return table(("option", "default"), rows)


BLOCKS: dict[str, Callable[[], str]] = {
    "generated gRPC options": grpc_option_table,
    "generated libraries": library_tables,
    "generated program keys": partial(key_table, AsyncioProcess, AsyncioProcess),
    "generated command keys": partial(key_table, CommandKeys, Command, AsyncioProcess),
    "generated clients": client_details,
}
