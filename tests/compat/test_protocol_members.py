"""Users subclass the bundled protocols, so their methods and properties stay reachable."""

from __future__ import annotations

from collections.abc import Iterator
from pkgutil import resolve_name

import pytest

from splitbrain.protocols.consensus.raft.server import RaftServer
from tests.compat.support import recorded, surface_since
from tests.compat.tools import introspection
from tests.compat.tools.signatures import broken_calls, with_current_keywords

pytestmark = [pytest.mark.moderate, surface_since("d67757be")]


def incompatibilities(cls: type, name: str, arguments: str | None) -> Iterator[str]:
    signature = introspection.method_signature(cls, name)
    if arguments is None:
        if signature is not None or not hasattr(cls, name):
            yield "not a property"
    elif signature is None:
        yield "not a method"
    else:
        current = with_current_keywords(arguments.split(), getattr(cls, name))
        yield from broken_calls(current, signature)


def test_methods_accept_the_same_calls_and_properties_exist(release: str) -> None:
    fixture = recorded(release, "methods")
    problems = []
    for path, members in fixture["members"].items():
        # Only the complete server runs, so a method may move between its base classes.
        cls = RaftServer if path in fixture["raft"] else resolve_name(path)
        for name, arguments in members.items():
            problems += [f"{path}.{name}: {why}" for why in incompatibilities(cls, name, arguments)]
    assert not problems, "\n".join(problems)


def test_raft_classes_keep_their_fields_in_order(release: str) -> None:
    """A torn write keeps a prefix of the durable fields, so their order matters for safety."""
    for path, fields in recorded(release, "methods")["raft"].items():
        assert introspection.field_names(resolve_name(path)) == fields.split(), path
