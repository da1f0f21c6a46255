"""Compares a scenario with a campaign's, and separates fixes of a server from edits of the test.

After an edit of the test, passing seeds are no evidence of a fix: ``splitbrain fixed`` warns, and
`splitbrain.fixed` is inconclusive. An edit of an invariant's own function counts as an edit of the
test; an edit of a function that it calls is not noticed.
"""

from __future__ import annotations

import ast
import hashlib
import json
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from splitbrain.scenarios.model import Scenario, without_description
from splitbrain.scenarios.process.node_kinds import Kind
from splitbrain.sim.programs.command.keys import CommandKeys

_CONFIGURATION = ("command", "files", "env", "setup")
_ABSENT = object()


@dataclass(frozen=True, slots=True)
class ScenarioEdits:
    """The dotted paths of the settings that differ.

    Attributes:
        configuration: Those that configure a server, which is the system under test.
        test: All others, such as the faults, the load and the checks.
    """

    configuration: tuple[str, ...] = ()
    test: tuple[str, ...] = ()


def scenario_edits(stored: Mapping[str, Any], scenario: Scenario) -> ScenarioEdits:
    """Compare ``scenario`` with the plain data that a campaign stored."""
    current = json.loads(json.dumps(without_description(scenario.raw)))
    sections = [*_server_sections(scenario)]
    configuration, test = [], []
    for path in _differences(without_description(stored), current, ()):
        if any(path[: len(at) + 1] == (*at, key) for at in sections for key in _CONFIGURATION):
            configuration.append(".".join(path))
        else:
            test.append(".".join(path))
    return ScenarioEdits(tuple(configuration), tuple(test))


def _server_sections(scenario: Scenario) -> Iterator[tuple[str, ...]]:
    """Yield the paths of the parameter mappings that apply to servers only."""
    for kind in scenario.kinds:
        if _is_server(kind, scenario):
            if kind.name:
                yield "parameters", kind.name
            if len(scenario.kinds.each) == 1:
                yield ("parameters",)
            yield from (("node_parameters", node) for node in kind.nodes)


def _is_server(kind: Kind, scenario: Scenario) -> bool:
    # Among several kinds, a command may be the client, whose command line sets the load. Only a
    # `ready` pattern of its own shows that it is a server.
    if not issubclass(kind.protocol.cls, CommandKeys):
        return False
    own = (scenario.raw.get("parameters") or {}).get(kind.name) or {}
    return len(scenario.kinds.each) == 1 or bool(own.get("ready"))


def _differences(old: object, new: object, path: tuple[str, ...]) -> list[tuple[str, ...]]:
    if old == new:
        return []
    before, after = ({} if one is _ABSENT else one for one in (old, new))
    if not (isinstance(before, Mapping) and isinstance(after, Mapping)):
        return [path]
    return [
        found
        for key in {**before, **after}
        for found in _differences(before.get(key, _ABSENT), after.get(key, _ABSENT), (*path, key))
    ] or [path]


def predicate_digests(scenario: Scenario) -> dict[str, str]:
    """Hash the code of each ``that`` function of the checks, apart from comments and layout."""
    digests = {}
    for path in (
        str(one.parameters["that"]) for one in scenario.checks if "that" in one.parameters
    ):
        module, _, name = path.partition(":")
        with suppress(OSError, SyntaxError):  # a notebook's functions have no file
            source = Path(getattr(sys.modules.get(module), "__file__", None) or "").read_bytes()
            for node in ast.parse(source).body:
                if isinstance(node, ast.FunctionDef) and node.name == name:
                    body = node.body if ast.get_docstring(node) is None else node.body[1:]
                    words = [_word(part) for statement in body for part in ast.walk(statement)]
                    digests[path] = hashlib.sha256(repr(words).encode()).hexdigest()[:16]
    return digests


def _word(node: ast.AST) -> object:
    """Describe a syntax node. Unlike ``ast.dump``, this does not list a version's empty fields."""
    if isinstance(node, ast.Constant):
        return node.value
    return type(node).__name__, getattr(node, "id", ""), getattr(node, "attr", "")
