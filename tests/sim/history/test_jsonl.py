"""Writing histories as JSON Lines."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.protocols.values import Map
from splitbrain.sim.history import (
    History,
    HistoryError,
    Operation,
    parse_history,
    read_history,
    serialize_history_lines,
    write_history,
)
from splitbrain.sim.history.operations import Kind

scalars = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(-(2**60), 2**60),
    st.text(max_size=5),
    st.floats(allow_nan=False, allow_infinity=False),
)
values = st.recursive(
    scalars,
    lambda inner: st.one_of(
        st.lists(inner, max_size=3).map(tuple),
        st.dictionaries(st.text(max_size=3), inner, max_size=3).map(Map),
    ),
    max_leaves=5,
)


@st.composite
def operation(draw: st.DrawFn) -> Operation:
    kinds: tuple[Kind, ...] = ("ok", "fail", "info")
    kind = draw(st.sampled_from(kinds))
    start = draw(st.integers(-(10**12), 10**12))
    never = kind == "info" and draw(st.booleans())
    end = None if never else start + draw(st.integers(0, 10**9))
    client, op = draw(st.text("abc1", min_size=1)), draw(st.sampled_from(["read", "put", "é"]))
    key, value, result = draw(values), draw(values), draw(values)
    return Operation(draw(st.integers(0, 99)), client, start, end, kind, op, key, value, result)


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(
    st.lists(operation(), min_size=1, max_size=5),
    st.sampled_from(["us", "event"]),
    st.sampled_from(["", "kv"]),
    st.one_of(st.just((False, None)), st.tuples(st.just(True), values)),
)
def test_history_round_trips(
    operations: list[Operation], unit: str, model: str, initial: tuple[bool, Any]
) -> None:
    history = History.of(operations, unit=unit, model=model, initial=initial)
    text = "".join(serialize_history_lines(history))
    again = parse_history(text.encode())
    assert again == history
    assert "".join(serialize_history_lines(again)) == text


def test_history_round_trips_through_a_file(tmp_path: Path) -> None:
    history = History((Operation(0, "c", 0, 1, "ok", "read", None, None, 3),), model="register")
    write_history(tmp_path / "h.jsonl", history)
    assert (tmp_path / "h.jsonl").read_text(encoding="utf-8") == (
        '{"splitbrain_history":1,"unit":"us","model":"register"}\n'
        '{"id":0,"client":"c","start":0,"end":1,"kind":"ok","op":"read","result":3}\n'
    )
    assert read_history(tmp_path / "h.jsonl").operations == history.operations


@pytest.mark.parametrize("value", [b"x", float("inf"), Map({1: 2}), frozenset([1])])
def test_value_without_a_json_form_is_rejected(value: Any) -> None:
    history = History((Operation(0, "c", 0, 1, "ok", "write", None, value),))
    with pytest.raises(HistoryError, match="field 'value': cannot write"):
        list(serialize_history_lines(history))
