"""A Hypothesis strategy for the values in a process's state."""

from __future__ import annotations

from typing import Any

from hypothesis import strategies as st

from splitbrain.protocols.api import message
from splitbrain.protocols.values import Log, Map


@message
class Point:
    x: Any
    name: Any = ""


SMALL = st.one_of(st.none(), st.booleans(), st.integers(-3, 3), st.text(max_size=2))

VALUES = st.recursive(
    SMALL,
    lambda inner: st.one_of(
        st.lists(inner, max_size=3).map(tuple),
        st.builds(Point, inner, inner),
        st.lists(inner, max_size=40).map(Log),
        st.dictionaries(st.sampled_from("abcd"), inner, max_size=4).map(Map),
    ),
    max_leaves=8,
)
