"""Build ``methods.json``: what a user's subclass of a bundled protocol can call or override.

* ``members``: class → the public methods that it defines, with arguments; null for a property.
* ``raft``: the fields, in order, of `RaftServer` and of each class that it inherits from.
"""

from __future__ import annotations

from functools import cached_property
from inspect import get_annotations

from splitbrain.protocols.consensus.raft.server import RaftServer
from tests.compat.tools import introspection
from tests.compat.tools.introspection import Json
from tests.compat.tools.record_classes import protocol_classes


def record_methods() -> Json:
    classes = dict(protocol_classes())
    return {
        "members": {path: found for path, cls in classes.items() if (found := _members(cls))},
        "raft": {
            path: " ".join(introspection.field_names(cls))
            for path, cls in classes.items()
            if cls in RaftServer.__mro__
        },
    }


def _members(cls: type) -> dict[str, str | None]:
    members: dict[str, str | None] = {}
    for name, value in [*vars(cls).items()]:
        if name.startswith("_"):
            continue
        if isinstance(value, property | cached_property):
            members[name] = None
        elif isinstance(value, introspection.METHOD_TYPES) and name not in get_annotations(cls):
            signature = introspection.method_signature(cls, name)
            assert signature is not None
            members[name] = " ".join(introspection.arguments(signature))
    return members
