"""Random access to the lines of a trace. Large traces are spooled to a temporary file."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from io import BytesIO
from tempfile import SpooledTemporaryFile
from typing import IO
from weakref import finalize

IN_MEMORY = 32 * 2**20
"""Traces larger than this many bytes are spooled to a temporary file."""
_PIECE = 2**18


class TraceLines:
    """A trace that can be read line by line or by byte offset."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self.size = file.seek(0, 2)
        finalize(self, file.close)

    @classmethod
    def of(cls, trace: bytes | TraceLines) -> TraceLines:
        """Wrap trace bytes in a TraceLines, or return an existing instance unchanged."""
        return cls(BytesIO(trace)) if isinstance(trace, bytes) else trace

    @classmethod
    def joined(cls, parts: Iterable[bytes]) -> TraceLines:
        """Concatenate byte chunks, which need not end at line boundaries."""
        file = SpooledTemporaryFile(IN_MEMORY)  # noqa: SIM115 (closed by the finalizer)
        try:
            for part in parts:  # writelines() would buffer everything before spooling to disk
                file.write(part)
        except BaseException:
            file.close()
            raise
        return cls(file)

    def read(self, start: int, stop: int) -> bytes:
        """Return the bytes from offset ``start`` up to ``stop``."""
        self._file.seek(start)
        return self._file.read(max(0, stop - start))

    def parts(self, start: int, stop: int) -> Iterator[bytes]:
        """Yield the bytes from offset ``start`` up to ``stop`` in chunks."""
        for place in range(start, stop, _PIECE):
            yield self.read(place, min(stop, place + _PIECE))

    def line(self, place: int) -> tuple[int, bytes]:
        """Return the start offset and content (with newline) of the line at byte ``place``."""
        start = place = max(0, place)
        before = b""
        while start and b"\n" not in before:
            first = max(0, start - _PIECE // 64)
            before = self.read(first, start) + before
            start = first
        start = place - len(before) + before.rfind(b"\n") + 1
        self._file.seek(start)
        return start, self._file.readline()

    def last(self) -> tuple[int, bytes]:
        """Return the start offset and content of the last line."""
        return self.line(self.size - 1)

    def __iter__(self) -> Iterator[bytes]:
        """Yield all lines, including their newlines."""
        partial = b""
        for part in self.parts(0, self.size):
            lines = BytesIO(partial + part).readlines()
            partial = b"" if lines[-1].endswith(b"\n") else lines.pop()
            yield from lines
        if partial:
            yield partial
