"""`describe_difference` names a part in which two states differ, and its two true values."""

import ast
import re
from dataclasses import dataclass, field, replace
from typing import NamedTuple

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.protocols.differences import describe_difference
from splitbrain.protocols.values import Log, Map


@dataclass(frozen=True)
class Box:
    left: object
    right: object
    note: object = field(default=None, compare=False)


class Pair(NamedTuple):
    first: object
    second: object


LEAVES = st.none() | st.integers(-5, 5) | st.text("ab1", max_size=2)
KEYS = st.sampled_from(["j", "k", "l"])
VALUES = st.recursive(
    LEAVES | st.frozensets(KEYS),
    lambda inner: st.one_of(
        st.builds(Box, inner, inner),
        st.builds(Pair, inner, inner),
        st.lists(inner, max_size=3).map(tuple),
        st.builds(Log, st.lists(inner, max_size=3), first=st.integers(1, 4)),
        st.dictionaries(KEYS, inner).map(Map),
    ),
    max_leaves=12,
)


def plant(data, value):
    """Change one part of a value. Return two variants, the part's path, and its two texts.

    This is the oracle: it knows the answer because it made the difference.
    """
    if isinstance(value, Box | Pair):
        name = data.draw(
            st.sampled_from(["left", "right"] if isinstance(value, Box) else Pair._fields)
        )
        *parts, path, texts = plant(data, getattr(value, name))
        change = replace if isinstance(value, Box) else Pair._replace
        return *(change(value, **{name: part}) for part in parts), f".{name}{path}", texts
    if isinstance(value, Map):
        key = data.draw(KEYS)
        if key not in value:
            return value, value.set(key, None), f"[{key}]", ("absent", "None")
        *parts, path, texts = plant(data, value[key])
        return *(value.set(key, part) for part in parts), f"[{key}]{path}", texts
    if isinstance(value, frozenset):
        key = data.draw(KEYS)
        return value - {key}, value | {key}, f"[{key}]", ("absent", "present")
    if isinstance(value, tuple | Log):
        items = list(value)
        first = value.first if isinstance(value, Log) else 0
        build = (lambda new: Log(new, first=first)) if isinstance(value, Log) else tuple
        at = data.draw(st.integers(0, len(items)))
        if at == len(items):
            return value, build([*items, 7]), f"[{first + at}]", ("absent", "7")
        *parts, path, texts = plant(data, items[at])
        variants = (build([*items[:at], part, *items[at + 1 :]]) for part in parts)
        return *variants, f"[{first + at}]{path}", texts
    other = data.draw(LEAVES.filter(lambda leaf: leaf != value))
    return value, other, "", (repr(value), repr(other))


@settings(max_examples=150, deadline=None)
@given(st.data(), VALUES)
@pytest.mark.moderate
def test_one_planted_difference_is_found_from_either_side(data, value):
    one, two, path, (text, other_text) = plant(data, value)
    forwards = describe_difference("x", "n1", one, "n2", two)
    backwards = describe_difference("x", "n2", two, "n1", one)
    assert forwards == f"x{path} is {text} at n1, but {other_text} at n2"
    assert backwards == f"x{path} is {other_text} at n2, but {text} at n1"


def follow(value, path):
    """Evaluate a printed path. A part that is missing gives ``...``."""
    for name, key in re.findall(r"\.(\w+)|\[(\w+)\]", path):
        if name:
            value = getattr(value, name)
        elif isinstance(value, frozenset):
            value = key in value
        elif isinstance(value, Map):
            value = value.get(key, ...)
        else:
            first = value.first if isinstance(value, Log) else 0
            value = value[int(key)] if first <= int(key) < first + len(value) else ...
    return value


@settings(max_examples=150, deadline=None)
@given(st.lists(st.builds(Box, VALUES, VALUES), min_size=2, max_size=2, unique=True))
@pytest.mark.moderate
def test_unrelated_values_really_differ_at_the_path(values):
    sentence = describe_difference("x", "n1", Map({"k": values[0]}), "n2", Map({"k": values[1]}))
    path, *texts = re.fullmatch(r"x(\S+) is (.*) at n1, but (.*) at n2", sentence).groups()
    parts = [follow(Map({"k": value}), path) for value in values]
    assert parts[0] != parts[1]
    assert texts[0] != texts[1]
    for part, text in zip(parts, texts, strict=True):
        if part is None or type(part) in (int, str):
            assert "…" in text or ast.literal_eval(text) == part


@pytest.mark.parametrize(
    ("one", "two", "expected"),
    [
        ((3, "n1"), (4, "n2"), "x is [3, 'n1'] at n1, but [4, 'n2'] at n2"),
        (
            frozenset("cab"),
            frozenset("dea"),
            "x is {'a', 'b', 'c'} at n1, but {'a', 'd', 'e'} at n2",
        ),
        (Box(1, 2, note="a"), Box(1, 3, note="b"), "x.right is 2 at n1, but 3 at n2"),
        (Map({1: 0, 2: 0}), Map({1: 5, 2: 5}), "x[1] is 0 at n1, but 5 at n2"),
        (Box(1, "a" * 99), Box(2, "b" * 99), "x.left is 1 at n1, but 2 at n2"),
    ],
    ids=["short tuple", "short set", "uncompared field", "map", "long record"],
)
def test_only_short_records_are_shown_whole(one, two, expected):
    assert describe_difference("x", "n1", one, "n2", two) == expected


def test_long_texts_are_cut_around_their_difference():
    one, two = ("a" * 500 + middle + "z" * 500 for middle in ("LEFT", "RIGHT"))
    sentence = describe_difference("x", "n1", one, "n2", two)
    assert re.fullmatch(r"x is …a+LEFTz+… at n1, but …a+RIGHTz+… at n2", sentence)
    assert len(sentence) < 200


def test_a_node_is_compared_with_its_own_past():
    assert describe_difference("x", "n1", 1, "n1", 2) == "x is 1 at n1, but 2 earlier at n1"
