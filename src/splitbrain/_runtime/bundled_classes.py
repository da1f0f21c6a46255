"""Tells bundled code from the user's, and finds the bundled process class that a class extends.

The simulator needs no more than that. All else asks the record in
:mod:`splitbrain.scenarios.process.class_under_test`.
"""

from __future__ import annotations

_PROTOCOLS = "splitbrain.protocols."
_SEEDED_BUGS = "splitbrain.protocols.seeded_bugs"


def bundled_base(cls: type) -> type | None:
    """Return the nearest correct bundled process among a class and its bases, if there is one."""
    for base in cls.__mro__:
        module = base.__module__
        is_correct = module.startswith(_PROTOCOLS) and not module.startswith(_SEEDED_BUGS)
        if is_correct and "__splitbrain__" in vars(base):  # an interface is no process
            return base
    return None


def is_bundled_protocol(definition: object) -> bool:
    """Return whether a class or function is part of a bundled protocol or of its seeded bugs."""
    return str(getattr(definition, "__module__", "")).startswith(_PROTOCOLS)
