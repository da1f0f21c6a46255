"""Describes one version of a page's data as the difference from a version that the page has.

The index and the trace are each a sequence of chunks, identified by checksum. A chunk may move,
so a longer header or one rewritten event costs only its own chunk.
"""

from __future__ import annotations

import base64
import gzip
import hashlib
import threading
from collections.abc import Mapping, Sequence
from itertools import accumulate
from typing import Any, NamedTuple

_NEW = -1  # the offset of a range of bytes that the page does not have yet
_NO_RANGE = -2  # equal to no offset, so that the first chunk starts a range


class Chunk(NamedTuple):
    """A range of the index or the trace."""

    checksum: bytes
    data: bytes

    @classmethod
    def of(cls, data: bytes) -> Chunk:
        """Compute the checksum of ``data``."""
        return cls(hashlib.sha256(data).digest()[:16], data)


class Layout(NamedTuple):
    """The checksums and sizes of a sequence of chunks, which is all that a difference needs."""

    checksums: list[bytes]
    sizes: list[int]


class PageVersion:
    """The viewer data of a run in progress. It is thread-safe.

    Attributes:
        about: As in `PageData`.
        layouts: The layouts of ``index`` and ``trace``.
        checksum: The name by which a page says that it has this version.
    """

    def __init__(
        self,
        about: dict[str, Any],
        parts: Mapping[str, Sequence[Chunk]],
        earlier: Mapping[str, Mapping[str, Layout]],
    ) -> None:
        self.about, self._parts, self._earlier = about, parts, earlier
        self.layouts = {
            name: Layout([one.checksum for one in chunks], [len(one.data) for one in chunks])
            for name, chunks in parts.items()
        }
        checksums = (b"".join(layout.checksums) for layout in self.layouts.values())
        self.checksum = Chunk.of(b"".join(checksums)).checksum.hex()
        self._answers: dict[str, dict[str, Any]] = {}
        self._lock = threading.Lock()

    def to_json(self, known: str = "") -> dict[str, Any]:
        """Return the data for ``sb.load`` in a page that has the version ``known``.

        If that version is unknown, ``index`` and ``trace`` are complete, as in `PageData`.
        Otherwise they hold only the new bytes, and ``patch`` has for each a list of ``[offset,
        size]``. These are ranges of the known bytes, or the next new bytes if the offset is -1.
        """
        layouts = self._earlier.get(known)
        key = known if layouts else ""
        with self._lock:
            if key not in self._answers:
                self._answers[key] = self._answer(layouts)
            return self._answers[key]

    def _answer(self, known: Mapping[str, Layout] | None) -> dict[str, Any]:
        answer: dict[str, Any] = {"checksum": self.checksum}
        for name, chunks in self._parts.items():
            ranges, new = _difference(known[name] if known else Layout([], []), chunks)
            answer[name] = base64.b64encode(gzip.compress(new, 1, mtime=0)).decode()
            if known:
                answer.setdefault("patch", {})[name] = ranges
        return answer


def _difference(known: Layout, chunks: Sequence[Chunk]) -> tuple[list[list[int]], bytes]:
    """Return the ``[offset, size]`` ranges that make up ``chunks``, and the new bytes in them."""
    starts = list(accumulate(known.sizes, initial=0))
    offset_of = dict(zip(known.checksums, starts, strict=False))
    checksum_at = dict(zip(starts, known.checksums, strict=False))
    ranges: list[list[int]] = []
    new = []
    following = _NO_RANGE  # the offset that would continue the last range
    for checksum, data in chunks:
        # The page may have several equal chunks. Prefer the one that continues the last range,
        # which keeps the list of ranges short.
        continues_range = checksum_at.get(following) == checksum
        offset = following if continues_range else offset_of.get(checksum, _NEW)
        if offset == following:
            ranges[-1][1] += len(data)
        else:
            ranges.append([offset, len(data)])
        if offset == _NEW:
            new.append(data)
            following = _NEW
        else:
            following = offset + len(data)
    return ranges, b"".join(new)
