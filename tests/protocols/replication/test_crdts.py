"""The CRDTs' merge laws and their semantics under concurrent updates."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.replication.crdts import (
    AddWinsSet,
    Counter,
    GrowingCounter,
    LastWrite,
    MergingMap,
    Siblings,
)

NODES, ITEMS = ("n1", "n2", "n3"), ("a", "b")

CHANGES = {
    GrowingCounter: lambda one, me, item, n: one.add(me, n),
    Counter: lambda one, me, item, n: one.add(me, n - 2),
    LastWrite: lambda one, me, item, n: one.write(me, f"{me}{n}", 10 * n + NODES.index(me)),
    AddWinsSet: lambda one, me, item, n: one.add(me, item) if n else one.remove(item),
    Siblings: lambda one, me, item, n: one.write(me, f"{item}{n}"),
    MergingMap: lambda one, me, item, n: (
        one.set(me, item, one.values.get(item, Counter()).add(me, n)) if n else one.remove(item)
    ),
}
STEPS = st.lists(
    st.tuples(
        st.sampled_from(range(3)), st.sampled_from(ITEMS), st.integers(0, 3), st.integers(0, 5)
    ),
    max_size=12,
)
every_type = pytest.mark.parametrize("cls", CHANGES, ids=lambda cls: cls.__name__)


def replicas(cls, steps):
    """Return three replicas after a sequence of updates and merges."""
    copies = [cls(), cls(), cls()]
    for at, item, number, other in steps:
        copies[at] = CHANGES[cls](copies[at], NODES[at], item, number)
        if other < 3:
            copies[other] = copies[other].merge(copies[at])
    return copies


@pytest.mark.slow
@every_type
@given(steps=STEPS)
def test_merge_is_commutative_associative_and_idempotent(cls, steps) -> None:
    one, two, three = replicas(cls, steps)
    assert one.merge(two) == two.merge(one)
    assert one.merge(two).merge(three) == one.merge(two.merge(three))
    assert one.merge(one) == one
    assert one.merge(two).merge(two) == one.merge(two)


@pytest.mark.slow
@every_type
@given(steps=STEPS, item=st.sampled_from(ITEMS), number=st.integers(0, 3))
def test_updates_are_inflationary(cls, steps, item, number) -> None:
    one, two, _ = replicas(cls, steps)
    changed = CHANGES[cls](one, "n1", item, number)
    assert one.merge(changed) == changed
    assert two.merge(one).merge(changed) == two.merge(changed)


@pytest.mark.slow
@given(steps=STEPS)
def test_no_increment_is_lost_or_doubled(steps) -> None:
    copies = replicas(Counter, steps)
    together = copies[0].merge(copies[1]).merge(copies[2]).merge(copies[1])
    assert together.value == sum(number - 2 for _, _, number, _ in steps)


@pytest.mark.slow
@given(steps=STEPS)
def test_deltas_do_what_whole_states_do(steps) -> None:
    whole = delta = AddWinsSet()
    for at, item, number, _ in steps:
        change = whole.added(NODES[at], item) if number else whole.removed(item)
        whole = whole.add(NODES[at], item) if number else whole.remove(item)
        delta = delta.merge(change).merge(change)
    assert delta == whole


def test_add_wins_over_a_concurrent_remove() -> None:
    both = AddWinsSet().add("n1", "a")
    assert both.remove("a").merge(both.add("n2", "a")).value == {"a"}
    assert both.remove("a").merge(both).value == set()


def test_concurrent_writes_are_kept_as_siblings_or_lost_by_lww() -> None:
    first = Siblings().write("n1", "old")
    crossed = first.write("n1", "x").merge(first.write("n2", "y"))
    assert crossed.value == {"x", "y"}
    assert crossed.write("n3", "z").value == {"z"}
    slow, fast = LastWrite().write("n1", "x", 5), LastWrite().write("n2", "y", 9)
    assert slow.merge(fast).value == "y"  # although x may have been written later


def test_a_growing_counter_does_not_shrink() -> None:
    with pytest.raises(ValueError, match="only grows"):
        GrowingCounter().add("n1", -1)
