"""Compressed in-memory traces behave like uncompressed ones."""

from __future__ import annotations

import pytest

from splitbrain.sim.trace import read
from splitbrain.sim.trace.compressed_events import BLOCK, PackedEvents, iter_events_from
from splitbrain.sim.trace.diff import diff
from splitbrain.sim.trace.read import Trace, parse_trace

pytestmark = pytest.mark.moderate


HEADER = (
    b'{"splitbrain_trace":1,"version":"1","name":"a","scenario":null,"seed":1,"nodes":["n1"],'
    b'"parameters":{},"plan":[],"code":""}\n'
)
COUNT = 2 * BLOCK + 7


def lines(changed: int = -1) -> list[bytes]:
    """A trace of timers; one may differ."""
    event = b'{"id":%d,"t":%d,"node":"n1","kind":"timer","cause":null,"value":{"$":"%s"}}\n'
    return [HEADER, *(event % (n, n, b"Tock" if n == changed else b"Tick") for n in range(COUNT))]


@pytest.fixture
def long(monkeypatch: pytest.MonkeyPatch) -> Trace:
    whole = parse_trace(lines())
    monkeypatch.setattr(read, "LONG", 100)
    packed = parse_trace(lines())
    assert isinstance(packed.events, PackedEvents) and isinstance(whole.events, list)
    assert (packed.digest, list(packed.events)) == (whole.digest, whole.events)
    return packed


def test_packed_events_are_a_sequence(long: Trace) -> None:
    events = list(long.events)
    assert len(long.events) == COUNT
    for at in (0, BLOCK - 1, BLOCK, COUNT - 1, -1):
        assert long.events[at] == events[at]
    assert long.events[BLOCK - 2 : BLOCK + 2] == events[BLOCK - 2 : BLOCK + 2]
    assert list(iter_events_from(long.events, BLOCK + 3)) == events[BLOCK + 3 :]
    with pytest.raises(IndexError):
        long.events[COUNT]


def test_packed_events_yield_their_lines_undecoded(long: Trace) -> None:
    assert [line + b"\n" for line in long.events.iter_lines()] == lines()[1:]


@pytest.mark.parametrize("at", [5, BLOCK + 10, COUNT - 1])
def test_packed_traces_diverge_at_the_same_event(long: Trace, at: int) -> None:
    found = diff(long, parse_trace(lines(at)))
    assert found is not None and found.at == at
    assert diff(long, parse_trace(lines())) is None
