"""The persistent collections behave like their plain Python equivalents."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.sim.check.linearizable.persistent_collections import Items, Table, Text
from splitbrain.sim.check.linearizable.strict_booleans import to_plain_value, to_strict_booleans

small = st.integers(0, 2)


@pytest.mark.slow
@given(st.lists(st.one_of(small, st.none()), max_size=12), st.lists(small, max_size=6))
def test_items_behaves_like_a_list(changes: list[int | None], others: list[int]) -> None:
    """A change of None removes the first item."""
    state, held = Items(), []
    for change in changes:
        if change is not None:
            state, held = state.append(change), [*held, change]
        elif held:
            assert state.first() == held[0]
            state, held = state.without_first(), held[1:]
    other = Items.from_iterable(others)
    assert (state == other) == (held == others)
    assert hash(state) == hash(Items.from_iterable(held))
    assert state.matches_read_result(tuple(held)) and not state.matches_read_result((*held, 0))
    assert to_plain_value(state) == tuple(held)


@pytest.mark.slow
@given(st.lists(st.tuples(small, small, st.booleans())), st.dictionaries(small, small))
def test_table_behaves_like_a_dict(
    changes: list[tuple[int, int, bool]], others: dict[int, int]
) -> None:
    state, held = Table(), {}
    for key, value, keep in changes:
        state = state.set(key, value) if keep else state.delete(key)
        held = {**held, key: value} if keep else {k: v for k, v in held.items() if k != key}
    other = Table()
    for key, value in others.items():
        other = other.set(key, value)
    assert (state == other) == (held == others)
    assert dict(state.items()) == held
    assert (hash(state) == hash(other)) or held != others


@pytest.mark.slow
@given(st.lists(st.text("aé😀", max_size=2)), st.lists(st.text("aé😀", max_size=2)))
def test_text_behaves_like_a_str(pieces: list[str], others: list[str]) -> None:
    one, other = Text(""), Text("".join(others[:1]))
    for piece in pieces:
        one = one.append(piece)
    for piece in others[1:]:
        other = other.append(piece)
    assert (one == other) == ("".join(pieces) == "".join(others))
    assert one == "".join(pieces) and hash(one) == hash(Text("".join(pieces)))


def test_strict_true_differs_from_one() -> None:
    value = (True, (0, frozenset({False})), "x")
    assert to_strict_booleans(value) != (1, (0, frozenset({0})), "x")
    assert to_plain_value(to_strict_booleans(value)) == value
    assert type(to_plain_value(to_strict_booleans(True))) is bool
