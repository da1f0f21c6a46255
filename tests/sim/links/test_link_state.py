"""Link state: the bandwidth queue against an exact reference, and FIFO ordering."""

from __future__ import annotations

from fractions import Fraction
from math import ceil

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.sim.links.link_state import BandwidthQueue, FifoClock


def test_serialisation_is_rounded_up_and_does_not_accumulate() -> None:
    queue = BandwidthQueue(3)
    # 8 bits at 3 bit/s: 8/3 s = 2,666,667 µs rounded up; three in a row take 8 s exactly.
    assert [queue.enqueue(0, 1) for _ in range(3)] == [2_666_667, 5_333_334, 8_000_000]
    assert BandwidthQueue(8_000_000).enqueue(5, 1_000) == 1_000
    assert BandwidthQueue(10**10).enqueue(0, 100) == 1  # 0.08 µs


def test_a_full_queue_drops_the_newcomer() -> None:
    queue = BandwidthQueue(8_000_000, queue_bytes=1_500)  # one byte per µs
    assert queue.enqueue(0, 1_000) == 1_000  # being sent, waits for nobody
    assert queue.enqueue(0, 1_000) == 2_000
    assert queue.enqueue(0, 1_000) is None  # 1,000 of 1,500 bytes wait already
    assert queue.enqueue(0, 500) == 2_500
    assert queue.enqueue(999, 1) is None  # 1,500 bytes wait
    assert queue.enqueue(1_000, 1_000) == 2_500  # the second is being sent: 500 wait
    none = BandwidthQueue(8_000_000, queue_bytes=0)
    assert (none.enqueue(0, 10), none.enqueue(9, 10), none.enqueue(10, 10)) == (10, None, 10)


class ExactQueue:
    """A reference queue that uses exact fractions and keeps every accepted message."""

    def __init__(self, bps: int, limit: int | None) -> None:
        self.bps, self.limit = bps, limit
        self.taken: list[tuple[Fraction, Fraction, int]] = []

    def enqueue(self, now: int, size: int) -> int | None:
        start = max([Fraction(now), *(end for _, end, _ in self.taken)])
        waiting = sum(s for begin, _, s in self.taken if begin > now)
        if self.limit is not None and start > now and waiting + size > self.limit:
            return None
        end = start + Fraction(size * 8 * 10**6, self.bps)
        self.taken.append((start, end, size))
        return ceil(end - now)


@pytest.mark.slow
@given(
    st.integers(1, 10**8),
    st.none() | st.integers(0, 5_000),
    st.lists(st.tuples(st.integers(0, 2_000), st.integers(0, 2_000)), max_size=40),
)
def test_queue_agrees_with_exact_fractions(
    bps: int, limit: int | None, sends: list[tuple[int, int]]
) -> None:
    ours, exact, now = BandwidthQueue(bps, limit), ExactQueue(bps, limit), 0
    for gap, size in sends:
        now += gap
        assert ours.enqueue(now, size) == exact.enqueue(now, size)


@pytest.mark.slow
@given(st.lists(st.tuples(st.integers(0, 100), st.integers(0, 1_000)), max_size=60))
def test_fifo_preserves_order_and_never_shortens_a_delay(sends: list[tuple[int, int]]) -> None:
    clock, now, last = FifoClock(), 0, 0
    for gap, delay in sends:
        now += gap
        due = now + clock.extend_delay_for_fifo(now, delay)
        assert due == max(now + delay, last)
        last = due
