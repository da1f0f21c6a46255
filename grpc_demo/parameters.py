"""Parses the JSON process parameters given to a node.

The syntax is that of scenario files (:mod:`splitbrain._runtime.parameters`). A node also accepts
Python names, as in ``{"heartbeat_us": 50000}``, and parameters that a cluster normally supplies.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from difflib import get_close_matches
from typing import Any, Literal

from splitbrain._runtime.parameters import (
    ValueParser,
    constructor_arguments,
    field_name,
    option_annotations,
    parameter_annotations,
    written_name,
)
from splitbrain.grpc_demo.codec.field_types import matches_type
from splitbrain.protocols.hints import own_annotations, type_hints
from splitbrain.protocols.machines import MACHINES
from splitbrain.protocols.spec import spec_of

_PARSER = ValueParser()


def read_parameters(cls: type, written: Mapping[str, Any]) -> dict[str, Any]:
    """Convert JSON parameters to constructor arguments of the process class ``cls``.

    Raises:
        ValueError: If a parameter is unknown or invalid.
    """
    spec, options = spec_of(cls), option_annotations(cls, _type_hints)
    params = spec.params
    known = parameter_annotations(cls, _type_hints)
    if "initial" in params:  # also when it has no default machine
        known["machine"] = Literal.__getitem__(tuple(MACHINES))
        known["initial"] = _type_hints(cls).get("initial", Any)
    parsed: dict[str, Any] = {}
    keys: dict[str, str] = {}
    for key, value in written.items():
        spelled = field_name(key, {**known, **spec.aliases}) or key
        name = spec.aliases.get(spelled, spelled)
        if name not in known:
            names = [written_name(spec.documented_parameter_name(one)) for one in known]
            advice = f"expected one of: {', '.join(names)}"
            if close := get_close_matches(key, names, n=1, cutoff=0.8):
                advice = f"did you mean {close[0]!r}?"
            raise ValueError(f"unknown parameter {key!r}; {advice}")
        if written_name(keys.setdefault(name, key)) != written_name(key):
            raise ValueError(f"{keys[name]} and {key} are two names of one parameter; give one")
        default = getattr(params["options"], name) if name in options else params.get(name)
        try:
            parsed[name] = _parse(value, known[name], default, duration=spelled != key)
        except ValueError as error:
            raise ValueError(f"parameter {key}: {error}") from None
    return constructor_arguments(cls, parsed, options)


def _type_hints(cls: type) -> dict[str, Any]:
    try:
        return type_hints(cls)
    except NameError, TypeError:  # as for a function's local class, named in quotes
        return {name: Any for base in cls.__mro__ for name in own_annotations(base)}


def _parse(value: object, annotation: Any, default: object, *, duration: bool) -> Any:
    """Convert a JSON parameter value to the type of the parameter's annotation.

    A value that already has that type is accepted as is, even if scenario files cannot express the
    type. Any other value is parsed with the syntax of scenario files.
    """
    with suppress(ValueError):
        direct = _durations(value, default) if duration else _lists_to_tuples(value)
        if matches_type(direct, annotation):
            return direct
    if duration and annotation in (Any, object):
        annotation = int
    return _PARSER.syntax(annotation, duration).read(value)


def _durations(value: object, default: object) -> int | tuple[int, ...]:
    """Parse a duration, or several durations, into µs.

    If the parameter's ``default`` is a range, a single duration is used as both bounds.
    """
    parts = value.split("..") if isinstance(value, str) else value
    if isinstance(parts, list) and len(parts) > 1:
        return tuple(map(_PARSER.duration, parts))
    time_us = _PARSER.duration(value)
    return (time_us, time_us) if isinstance(default, tuple) else time_us


def _lists_to_tuples(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _lists_to_tuples(part) for name, part in value.items()}
    return tuple(map(_lists_to_tuples, value)) if isinstance(value, list) else value
