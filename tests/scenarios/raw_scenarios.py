"""Scenarios as YAML or plain values, and ways to damage them."""

from __future__ import annotations

from functools import cache
from typing import Any

from hypothesis import strategies as st

from splitbrain.scenarios.loader import library, read_raw

SMALL = b"""\
name: small
title: Two nodes
protocol: rumor
nodes: 2
duration: 10s
"""


def small(**more: Any) -> dict[str, Any]:
    raw = {"name": "small", "title": "Two nodes", "protocol": "rumor", "nodes": 2}
    return {**raw, "duration": "10s", **more}


scenario_names = st.sampled_from(library())

odd_values = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(-3, 40),
    st.sampled_from([10**17, -(10**17), 0.5, -1.5, 1e300]),
    st.sampled_from(["", "n1", "all", "5s", "0", "-5ms", "50%", "1..3", "2s..1s", "rumor", "x:y"]),
    st.sampled_from(["leader", "ring", "fixed", "qos", "Publish", "{i}", "converged", "ä\n"]),
    st.recursive(
        st.none() | st.integers(0, 5) | st.sampled_from(["n1", "5s", "a"]),
        lambda inner: (
            st.lists(inner, max_size=3)
            | st.dictionaries(st.sampled_from(["n1", "at", "link", "use", "1"]), inner, max_size=3)
        ),
        max_leaves=6,
    ),
)


def places(value: Any, path: tuple[Any, ...] = ()) -> list[tuple[Any, ...]]:
    """The paths of all values of a tree but its root."""
    inner = (
        value.items()
        if isinstance(value, dict)
        else enumerate(value)
        if isinstance(value, list)
        else ()
    )
    return [p for key, one in inner for p in [(*path, key), *places(one, (*path, key))]]


@cache
def tree(name: str) -> dict[str, Any]:
    return read_raw(name)
