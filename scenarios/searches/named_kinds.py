"""The name of a protocol with several kinds of node: ``client=mine:Client server=mine:Server``.

It is one string, so it can stand wherever ``module:Class`` does. A command joins its arguments to
get it, and the Python functions format a dict of classes.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from splitbrain._runtime import shell
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.reading.errors import Problem, ScenarioError
from splitbrain.scenarios.reading.scenario import KEYS
from splitbrain.sim.validation import FieldError

_EXPECTED = "KIND=module:Class for each kind of node"
_FIRST_KIND = re.compile(r"[\w-]*=")
_FILE_SUFFIXES = (".yaml", ".yml", ".json")


def names_kinds(name: str) -> bool:
    """Return whether ``name`` is meant as kinds of node, even if it has a mistake."""
    return bool(_FIRST_KIND.match(name)) and not name.endswith(_FILE_SUFFIXES)


def format_kinds(classes: Mapping[str, str]) -> str:
    """Return the name of the protocol that has these classes, by kind."""
    return " ".join(f"{kind}={protocol}" for kind, protocol in classes.items())


def classes_named(name: str) -> dict[str, str]:
    """Import the classes of a name that `names_kinds`, and return their references by kind.

    Raises:
        ScenarioError: If the name is malformed, or a kind or a class is invalid.
    """
    try:
        classes = _split(name)
        parse_kinds(classes)
    except FieldError as error:
        raise ScenarioError(Problem.of(one, name) for one in error.errors) from None
    return classes


def _split(name: str) -> dict[str, str]:
    classes: dict[str, str] = {}
    for word in name.split():
        kind, equals, protocol = word.partition("=")
        if not equals:
            raise FieldError(word, _EXPECTED, hint=f"name its kind too, as in KIND={word}")
        if not (kind and protocol):
            raise FieldError(word, _EXPECTED, hint="for example: server=mine:Server")
        if "." in kind or (kind in KEYS and ":" not in protocol):
            hint = f"to change the scenario, write --set {shell.quote(word)}"
            raise FieldError(word, _EXPECTED, hint=hint)
        if kind in classes:
            hint = f"{kind} already runs {classes[kind]}; give each kind a name of its own"
            raise FieldError(word, _EXPECTED, hint=hint)
        classes[kind] = protocol
    return classes
