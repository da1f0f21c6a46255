"""Compressed in-memory storage for long traces: tens of bytes per event instead of thousands.

It behaves like a list. Sequential access is cheap; random access decompresses a block (about 1 ms)
unless that block is cached.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterator, Sequence
from typing import overload

import msgspec

from splitbrain.sim.trace.validate import Event

BLOCK = 1024
"""Number of events per compressed block."""
CACHED_BLOCKS = 8
"""Number of decompressed blocks in the LRU cache."""

_decode = msgspec.json.Decoder().decode


class PackedEvents(Sequence[Event]):
    """A sequence of trace events, stored in compressed blocks of `BLOCK` JSON lines.

    Events are decoded on every access, so each access returns new objects.
    """

    def __init__(self) -> None:
        self.blocks: list[bytes] = []
        self._rest: list[bytes] = []  # the lines that do not fill a block yet
        self._count = 0
        # The cache of decompressed blocks by number, least recently used first.
        self._read: dict[int, list[bytes]] = {}

    def append(self, line: bytes) -> None:
        """Append an event as an encoded JSON line."""
        self._rest.append(line)
        self._count += 1
        if len(self._rest) == BLOCK:
            self.blocks.append(zlib.compress(b"".join(self._rest), 1))
            self._rest = []

    def __len__(self) -> int:
        return self._count

    @overload
    def __getitem__(self, index: int) -> Event: ...
    @overload
    def __getitem__(self, index: slice) -> list[Event]: ...
    def __getitem__(self, index: int | slice) -> Event | list[Event]:
        selected = range(self._count)[index]  # resolves negative indexes, and checks the bounds
        if isinstance(selected, range):
            return [self[event_id] for event_id in selected]
        block, offset = divmod(selected, BLOCK)
        event: Event = _decode(self._decompress_block(block)[offset])
        return event

    def __iter__(self) -> Iterator[Event]:
        return self.iter_from(0)

    def iter_from(self, first: int) -> Iterator[Event]:
        """Iterate over the events starting at id ``first``."""
        start = first % BLOCK
        block_count = len(self.blocks) + (1 if self._rest else 0)
        for number in range(first // BLOCK, block_count):
            yield from map(_decode, self._decompress_block(number)[start:])
            start = 0

    def iter_lines(self) -> Iterator[bytes]:
        """Iterate over the events' JSON without decoding it. The lines have no newline."""
        for number in range(len(self.blocks)):
            yield from self._decompress_block(number)
        for line in self._rest:
            yield line.removesuffix(b"\n")

    def _decompress_block(self, number: int) -> list[bytes]:
        """Return the lines of a block, decompressing it unless it is cached."""
        if number == len(self.blocks):
            return self._rest
        lines = self._read.pop(number, None)
        if lines is None:
            lines = zlib.decompress(self.blocks[number]).split(b"\n")[:-1]
            if len(self._read) >= CACHED_BLOCKS:
                del self._read[next(iter(self._read))]
        self._read[number] = lines
        return lines

    def common_prefix_lower_bound(self, other: PackedEvents) -> int:
        """Return a lower bound on how many leading events two traces share.

        Only whole compressed blocks are compared.
        """
        equal_blocks = 0
        for own_block, other_block in zip(self.blocks, other.blocks, strict=False):
            if own_block != other_block:
                break
            equal_blocks += 1
        return BLOCK * equal_blocks


def iter_events_from(events: Sequence[Event], first: int) -> Iterator[Event]:
    """Iterate over ``events`` starting at id ``first``."""
    if isinstance(events, PackedEvents):
        return events.iter_from(first)
    return (events[number] for number in range(first, len(events)))
