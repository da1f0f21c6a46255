"""The EDN parser, including Clojure output that is not valid EDN."""

from __future__ import annotations

from fractions import Fraction
from typing import Any

import pytest

from splitbrain.protocols.values import Map
from splitbrain.sim.history import HistoryError
from splitbrain.sim.history.edn import OpaqueValue, parse_first_value, parse_top_level_forms


def forms(text: str) -> list[Any]:
    return [value for value, _ in parse_top_level_forms(text)]


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("0x1F", 31),
        ("-0xff", -255),
        ("12N", 12),
        ("3.50M", 3.5),
        ("1e3", 1000.0),
        ("2/4", Fraction(1, 2)),
        ("-", "-"),
        ("+x", "+x"),
        ("\\newline", "\n"),
        ("\\u0041", "A"),
        ('"a\\u0042\\n"', "aB\n"),
        ('"\\ud83d\\ude00"', "\U0001f600"),
        ('#inst "2020-01-01"', "2020-01-01"),
        ("#some.Record{:a 1}", Map({":a": 1})),
        ("#:ns{:a 1}", Map({":a": 1})),
        ("#'some.ns/name", "some.ns/name"),
        ("#{1 2}", frozenset({1, 2})),
        ("nil and more }", None),
    ],
)
def test_values_are_parsed(text: str, value: Any) -> None:
    assert parse_first_value(text) == value


@pytest.mark.parametrize(
    "text",
    [
        '#object[java.util.Date 0x1a2b "Thu, 1 Jan"]',
        "#<Timeout java.net.Timeout: a -> b>",
        '#"a (pattern\\" of"',
        "##NaN",
        "5th",
        "1/0",
        "#{1 true}",
        '"\\101"',
        "9" * 2000,
    ],
)
def test_opaque_values_do_not_break_parsing(text: str) -> None:
    (entry,) = forms(f"{{:before 1, :here {text}, :after 2}}")
    assert isinstance(entry[":here"], OpaqueValue)
    assert (entry[":before"], entry[":after"]) == (1, 2)


def test_enclosing_list_is_unwrapped_with_line_numbers() -> None:
    assert [
        tuple(form) for form in parse_top_level_forms("; first\n[1\n\n {:a\n 2} #_{:gone 3}]\n")
    ] == [
        (1, 2),
        (Map({":a": 2}), 4),
    ]
    assert forms("{:a 1}\n[2 3]") == [Map({":a": 1}), (2, 3)]
    with pytest.raises(HistoryError, match="line 2: unexpected data after the top-level list"):
        forms("[1]\n[2]")


def test_malformed_map_is_reported_at_its_first_line() -> None:
    with pytest.raises(HistoryError, match="line 2: a map needs a value for every key"):
        forms("[{:a 1}\n{:b\n\n}]")


def test_long_whitespace_is_parsed_quickly() -> None:
    assert forms(" \n" * 200_000 + "1") == [1]
    with pytest.raises(HistoryError, match="never closed"):
        forms(" ," * 200_000 + '"')
