"""Delta debugging: minimality of the result and the number of tests run."""

from __future__ import annotations

from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.sim.explore.shrink import ddmin, minimize_integer, thin_out


@pytest.mark.slow
@given(st.lists(st.integers(0, 30), unique=True, min_size=1), st.data())
def test_ddmin_returns_exactly_the_required_items(items: list[int], data: st.DataObject) -> None:
    needed = data.draw(st.sets(st.sampled_from(items)))
    assert ddmin(items, lambda some: needed <= set(some)) == [x for x in items if x in needed]


@pytest.mark.slow
@given(st.lists(st.sets(st.integers(0, 5), min_size=1), min_size=1, max_size=4))
def test_ddmin_result_is_1_minimal(causes: list[set[int]]) -> None:
    def fails(some: list[int]) -> bool:
        return any(cause <= set(some) for cause in causes)

    found = ddmin(range(6), fails)
    assert fails(found)
    assert not any(fails([x for x in found if x != gone]) for gone in found)


def test_failures_that_are_not_monotone_end_in_a_failing_list() -> None:
    def fails(some: list[int]) -> bool:
        return sum(some) % 3 == 0 and len(some) >= 2

    found = ddmin([1, 2, 3, 4, 5, 6], fails)
    smallest = min(n for n in range(7) for c in combinations(range(1, 7), n) if fails(list(c)))
    assert fails(found) and len(found) == smallest == 2


def test_ddmin_isolates_one_item_in_few_tests() -> None:
    asked = 0

    def fails(some: list[int]) -> bool:
        nonlocal asked
        asked += 1
        return 700 in some

    assert ddmin(range(1000), fails) == [700]
    assert asked <= 3 * 10 + 1  # two halves and a remainder for each of log2(1000) levels


def test_ddmin_may_return_an_empty_list() -> None:
    assert ddmin([1, 2, 3], lambda some: True) == []


@pytest.mark.slow
@given(st.integers(0, 1000), st.integers(0, 1000), st.integers(1, 50))
def test_least_finds_the_minimum_within_the_grain(low: int, more: int, grain: int) -> None:
    high = low + more
    for border in {low, (low + high) // 2, high}:
        found = minimize_integer(low, high, lambda n, border=border: n >= border, grain)
        assert border <= found <= min(high, border + grain)


@pytest.mark.parametrize("needed", [set(), {0}, {39}, {3, 4, 20}, set(range(0, 40, 2))])
def test_thin_out_keeps_the_required_items_with_few_tests(needed: set[int]) -> None:
    tested = []

    def fails(some: list[int]) -> bool:
        tested.append(some)
        return needed <= set(some)

    assert thin_out(range(40), fails) == sorted(needed)
    assert tested[0] == list(range(20))
    assert len(tested) <= 2 + 4 + 8 + 14 + 20 + 40  # the parts of 20, 10, 5, 3, 2 and 1 items
