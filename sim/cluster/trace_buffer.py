"""In-memory storage for a trace being recorded, compressed once it grows large.

It uses the gzip format of the trace file, so nothing is compressed twice.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterator
from threading import Thread

LONG_BYTES = 16 * 2**20
"""Trace size at which compression starts. A million uncompressed events take about 500 MB."""
TOGETHER_BYTES = 2**20
"""Batch size for compression on a background thread (zlib releases the GIL)."""
_GZIP = 16 + zlib.MAX_WBITS  # the `wbits` that select the gzip format
_PIECE = 2**20  # the maximum size of a decompressed chunk, in bytes


class TraceBuffer:
    """An append-only buffer of trace lines that compresses them once it grows large."""

    def __init__(self) -> None:
        self._blocks: list[bytes] = []  # the uncompressed tail
        self._bytes = 0  # the size of that tail
        self._packed: list[bytes] = []  # the compressed data that precedes it
        self._packer: zlib._Compress | None = None
        self._thread: Thread | None = None
        self._error: BaseException | None = None  # raised in the compression thread

    def append_lines(self, block: bytes) -> None:
        """Append a block of complete lines."""
        self._bytes += len(block)
        self._blocks.append(block)
        # Once compression has begun, an idle compressor gets small batches. A busy one is
        # waited for only when the tail has grown long again.
        is_idle = self._packer is not None and not (self._thread and self._thread.is_alive())
        threshold_bytes = TOGETHER_BYTES if is_idle else LONG_BYTES
        if self._bytes > threshold_bytes:
            self._wait_for_compression()
            self._packer = self._packer or _new_compressor()
            blocks = self._blocks
            self._blocks = []
            self._bytes = 0
            self._thread = Thread(target=self._compress, args=(self._packer, blocks))
            try:
                self._thread.start()
            except RuntimeError:  # there are no threads, as in a browser
                self._thread = None
                self._compress(self._packer, blocks)

    def _compress(self, packer: zlib._Compress, blocks: list[bytes]) -> None:
        try:
            self._packed += map(packer.compress, blocks)
        except BaseException as error:  # no memory
            self._error = error

    def _wait_for_compression(self) -> None:
        """Wait for background compression to finish, and re-raise its error if it failed."""
        if self._thread is not None:
            self._thread.join()
            self._thread = None
        if self._error is not None:
            raise self._error

    def __iter__(self) -> Iterator[bytes]:
        """Yield the uncompressed content in chunks, which may end in the middle of a line."""
        self._wait_for_compression()
        if self._packer is not None:
            unpacker = zlib.decompressobj(_GZIP)
            for packed in (*self._packed, self._packer.copy().flush()):
                while packed:
                    yield unpacker.decompress(packed, _PIECE)
                    packed = unpacker.unconsumed_tail
        yield from self._blocks

    def lines(self) -> Iterator[bytes]:
        """Yield the lines, including their line endings."""
        partial_line = b""
        for block in self:
            *lines, partial_line = (partial_line + block).splitlines(keepends=True) or [b""]
            if partial_line.endswith(b"\n"):
                lines.append(partial_line)
                partial_line = b""
            yield from lines

    def gzip_chunks(self, more: bytes) -> Iterator[bytes]:
        """Yield a gzip stream of the buffer's content followed by ``more``."""
        self._wait_for_compression()
        packer = _new_compressor() if self._packer is None else self._packer.copy()
        yield from self._packed
        yield from map(packer.compress, (*self._blocks, more))
        yield packer.flush()


def _new_compressor() -> zlib._Compress:
    return zlib.compressobj(6, wbits=_GZIP)
