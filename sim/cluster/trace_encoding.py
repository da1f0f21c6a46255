"""Fast conversion of protocol values to the trace's JSON format.

The output is the same as that of the slower, generic function ``plain``. Value classes become
msgspec structs, which take half as long as dicts to build and encode.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from math import isfinite
from typing import Any

from msgspec import defstruct

from splitbrain.protocols.canonical import JSON_SCALARS, is_value_class, to_json_data
from splitbrain.protocols.step import validate_message


class ConverterCache(dict[type, Callable[[Any], Any]]):
    """Maps each type to a lazily generated function that converts its values for the trace.

    The function ``check`` validates each value before conversion, unless all the value's fields are
    primitives.
    """

    def __init__(self, check: Callable[[Any], object]) -> None:
        self._check = check

    def __missing__(self, cls: type) -> Callable[[Any], Any]:
        function = self[cls] = (
            self._compile_converter(cls) if is_value_class(cls) else self._convert_generic
        )
        return function

    def _convert_generic(self, value: object) -> Any:
        self._check(value)
        return to_json_data(value)

    def _compile_converter(self, cls: Any) -> Callable[[Any], Any]:
        names = [field.name for field in dataclasses.fields(cls)]
        number = "type(v.{0}) is float and finite(v.{0})"
        test = f"(type(v.{{0}}) is int or type(v.{{0}}) in leaves or {number})"
        tests = [test.format(name) for name in names]
        simple = " and ".join([str(cls.__hash__ is not None), *tests])
        quick = ", ".join(f"v.{n}" for n in names)
        parts = ", ".join(f"v.{n} if type(v.{n}) in leaves else plain(v.{n})" for n in names)
        scope = {
            "made": defstruct(cls.__name__, names, tag_field="$", tag=cls.__name__, gc=False),
            "leaves": JSON_SCALARS,
            "finite": isfinite,
            "check": self._check,
            "plain": to_json_data,
        }
        code = f"lambda v: made({quick}) if {simple} else (check(v), made({parts}))[1]"
        function: Callable[[Any], Any] = eval(code, scope)
        return function


MESSAGE_CONVERTERS = ConverterCache(validate_message)
"""Per-type functions that validate a message and convert it to the trace format."""
VALUE_CONVERTERS = ConverterCache(lambda value: value)
"""Per-type functions that convert a value to the trace format without validating it."""
