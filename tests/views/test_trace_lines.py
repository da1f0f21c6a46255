"""Large traces are spooled to disk and read correctly across chunk boundaries."""

from __future__ import annotations

import tracemalloc

import pytest

from splitbrain.views import trace_lines
from splitbrain.views.trace_lines import TraceLines

pytestmark = pytest.mark.moderate


TEXT = b"".join(b"%d %s\n" % (n, b"x" * (n * 37 % 500)) for n in range(300))


@pytest.mark.slow
@pytest.mark.parametrize("piece", [64, 1000, 2**18])
@pytest.mark.parametrize("end", [b"", b"cut off"])
def test_lines_are_independent_of_storage_and_chunk_size(
    monkeypatch: pytest.MonkeyPatch, piece: int, end: bytes
) -> None:
    monkeypatch.setattr(trace_lines, "_PIECE", piece)
    monkeypatch.setattr(trace_lines, "IN_MEMORY", 1000)
    wanted = (TEXT + end).splitlines(keepends=True)
    for text in (TraceLines.of(TEXT + end), TraceLines.joined([TEXT[:5000], TEXT[5000:], end])):
        assert list(text) == wanted
        assert text.last()[1] == wanted[-1]
        start = 0
        for line in wanted:
            for place in (start, start + len(line) - 1):
                assert text.line(place) == (start, line)
            start += len(line)
        assert b"".join(text.parts(10, 9000)) == (TEXT + end)[10:9000]


def test_a_long_trace_is_never_whole_in_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trace_lines, "IN_MEMORY", 1000)
    tracemalloc.start()
    try:
        assert TraceLines.joined(bytes(2**20) for _ in range(20)).size == 20 * 2**20
        assert tracemalloc.get_traced_memory()[1] < 5 * 2**20
    finally:
        tracemalloc.stop()
