"""Fast conversion of protocol values to the trace's JSON format.

The output is the same as that of the slower, generic function ``to_json_data``. Value classes
become msgspec structs, which take half as long as dicts to build and encode.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from math import isfinite
from typing import Any

from msgspec import defstruct

from splitbrain.protocols.canonical import JSON_SCALARS, is_value_class, to_json_data
from splitbrain.protocols.step import validate_message, validate_value


class ConverterCache(dict[type, Callable[[Any], Any]]):
    """Maps each type to a lazily generated function that converts its values for the trace.

    The function ``check`` validates each value before conversion, unless all the value's fields are
    primitives.
    """

    def __init__(self, check: Callable[[Any], object]) -> None:
        self._check = check

    def __missing__(self, cls: type) -> Callable[[Any], Any]:
        converter = self._compile_converter(cls) if is_value_class(cls) else self._convert_generic
        self[cls] = converter
        return converter

    def _convert_generic(self, value: object) -> Any:
        self._check(value)
        return to_json_data(value)

    def _compile_converter(self, cls: Any) -> Callable[[Any], Any]:
        """Generate a converter without loops, because it runs for every traced message.

        For a hashable class with the single field ``term``, the code is equivalent to::

            def convert(v):
                if <v.term is an int, another JSON scalar or a finite float>:
                    return Struct(v.term)
                check(v)
                return Struct(v.term if type(v.term) in SCALARS else to_json_data(v.term))
        """
        names = [field.name for field in dataclasses.fields(cls)]
        fields = [f"v.{name}" for name in names]
        is_hashable = cls.__hash__ is not None
        conditions = [str(is_hashable), *(_primitive_test_code(field) for field in fields)]
        converted_fields = [
            f"{field} if type({field}) in SCALARS else to_json_data({field})" for field in fields
        ]
        lines = [
            "def convert(v):",
            f"    if {' and '.join(conditions)}:",
            f"        return Struct({', '.join(fields)})",
            "    check(v)",
            f"    return Struct({', '.join(converted_fields)})",
        ]
        scope: dict[str, Any] = {
            "Struct": defstruct(cls.__name__, names, tag_field="$", tag=cls.__name__, gc=False),
            "SCALARS": JSON_SCALARS,
            "isfinite": isfinite,
            "check": self._check,
            "to_json_data": to_json_data,
        }
        exec("\n".join(lines), scope)
        converter: Callable[[Any], Any] = scope["convert"]
        return converter


def _primitive_test_code(field: str) -> str:
    """Return code that tests whether the expression ``field`` needs no validation."""
    is_finite_float = f"type({field}) is float and isfinite({field})"
    return f"(type({field}) is int or type({field}) in SCALARS or {is_finite_float})"


MESSAGE_CONVERTERS = ConverterCache(validate_message)
"""Per-type functions that validate a message and convert it to the trace format."""
VALUE_CONVERTERS = ConverterCache(validate_value)
"""Per-type functions that do the same for any other value."""
