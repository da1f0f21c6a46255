"""Finds the parameters of a bundled protocol to which a user's subclass gives its own default.

A subclass sets a default by assigning the name in its body, as in ``k = 1``, even if that is the
bundled value. Raft's options are the fields of one value, so an option counts only if it differs
from the bundled default, or if the user's own class of options declares it again.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from splitbrain._runtime.bundled_classes import is_bundled_protocol
from splitbrain._runtime.parameters import option_annotations, written_name
from splitbrain.protocols.hints import own_annotations
from splitbrain.protocols.spec import _MISSING, spec_of
from splitbrain.scenarios.process.class_loading import hints_of
from splitbrain.scenarios.process.parameters import AUTOMATIC


@dataclass(frozen=True, slots=True)
class ClassDefault:
    """A default that a subclass sets, by its name in Python, such as ``interval_us``."""

    name: str
    value: Any

    @property
    def key(self) -> str:
        """Its name in a scenario's ``parameters``."""
        return "machine" if self.name == "initial" else written_name(self.name)


def class_defaults(cls: type, base: type) -> list[ClassDefault]:
    """Return the defaults that a user's class sets, in the order of its bundled ``base``."""
    own = spec_of(cls).params
    bundled = spec_of(base).params
    assigned = {name for user in _user_classes(cls) for name in vars(user)}
    defaults: list[ClassDefault] = []
    for name in bundled:
        if name in AUTOMATIC or name not in assigned or own.get(name, _MISSING) is _MISSING:
            continue
        if name == "options" and option_annotations(base, hints_of):
            defaults += _own_options(cls, base)
        else:
            defaults.append(ClassDefault(name, own[name]))
    return defaults


def bundled_value(base: type, default: ClassDefault) -> Any:
    """Return the value that a subclass's default replaces in its bundled ``base``."""
    parameters = spec_of(base).params
    if default.name in parameters:
        return parameters[default.name]
    return getattr(parameters["options"], default.name)


def _user_classes(cls: type) -> Iterator[type]:
    return (base for base in cls.__mro__ if not is_bundled_protocol(base))


def _own_options(cls: type, base: type) -> Iterator[ClassDefault]:
    own = spec_of(cls).params["options"]
    bundled = spec_of(base).params["options"]
    declared = {name for user in _user_classes(type(own)) for name in own_annotations(user)}
    in_effect = option_annotations(cls, hints_of)
    for name in option_annotations(base, hints_of):
        if name not in in_effect:  # the subclass uses this name for something else
            continue
        value = getattr(own, name)
        if name in declared or value != getattr(bundled, name):
            yield ClassDefault(name, value)
