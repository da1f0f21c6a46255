"""The counter: the sum of what was added."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.machines.counter import Add, Counter, Read

pytestmark = pytest.mark.slow


@given(st.lists(st.integers()))
def test_the_count_is_the_sum_of_what_was_added(added: list[int]) -> None:
    counter = Counter()
    for number, by in enumerate(added):
        counter, count = counter.apply(Add(by))
        assert count == counter.apply(Read())[1] == sum(added[: number + 1])
