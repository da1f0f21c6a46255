"""Trace values encode to the same bytes as ``plain(value)`` does with the json module."""

from __future__ import annotations

import json
from math import inf, nan
from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.api import ProtocolError
from splitbrain.protocols.canonical import to_json_data
from splitbrain.sim.cluster.state_diff import compute_delta
from splitbrain.sim.cluster.trace_encoding import MESSAGE_CONVERTERS, VALUE_CONVERTERS
from tests.sim.cluster.state_values import VALUES, Point

TEXTS = st.text(st.characters(exclude_categories=["Cs"]))  # a lone surrogate has no UTF-8 form
ODD = st.one_of(VALUES, TEXTS, st.integers(), st.integers(-(2**200), 2**200), st.binary())


def written(data: Any) -> str:
    return msgspec.json.encode(data).decode()


@pytest.mark.slow
@given(ODD, ODD)
def test_converted_value_encodes_like_the_plain_value(value: object, other: object) -> None:
    deep = Point(Point(value, 'ü\u0000"\\\n\x7f'), other)
    for shown in (value, Point(value, other), deep):
        text = json.dumps(to_json_data(shown), ensure_ascii=False, separators=(",", ":"))
        assert written(VALUE_CONVERTERS[type(shown)](shown)) == text
    assert written(MESSAGE_CONVERTERS[Point](deep)) == text


@pytest.mark.moderate
@given(st.floats())
def test_a_number_looks_the_same_everywhere(value: float) -> None:
    assert written(VALUE_CONVERTERS[Point](Point(value))) == written(to_json_data(Point(value)))


def test_non_finite_floats_are_distinguishable() -> None:
    for value, text in ((inf, "inf"), (-inf, "-inf"), (nan, "nan")):
        for shown in (value, Point(value), Point((value,))):
            assert f'"{text}"' in written(VALUE_CONVERTERS[type(shown)](shown))
            assert f'"{text}"' in written(to_json_data(shown))
        assert written(compute_delta(Point(0.5), Point(value))) == f'{{"~fields":{{"x":"{text}"}}}}'


def test_sent_messages_are_validated() -> None:
    with pytest.raises(ProtocolError, match="cannot be sent: a list is mutable"):
        MESSAGE_CONVERTERS[Point](Point([1]))
    with pytest.raises(ProtocolError, match="declare its class with @message"):
        MESSAGE_CONVERTERS[int](1)
