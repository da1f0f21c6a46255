r"""The format of a write-ahead log segment: a header followed by checksummed records.

    segment  "SBLOG\x00\x00\x01"  first sequence number, u64  CRC-32C of both, u32
    record   length, u32  sequence number, u64  CRC-32C of the payload, u32
             CRC-32C of these three, u32  payload  eight bytes 0xA5

The top bit of the length marks the first record of each fsync batch, which distinguishes a torn
write from corruption. A write is torn if the file ends inside a record or contains zeroed pages,
and *no later batch follows*. It was never acknowledged, so it is truncated. Any other checksum
mismatch is corruption that may have lost acknowledged state, so the log is rejected. Segments from
version 0.1 have no batch marks; in them, only trailing zeros count as a torn write.
"""

from __future__ import annotations

import re
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from google_crc32c import value as crc32c

_MAGIC = b"SBLOG\x00\x00\x01"
_START = struct.Struct(">8sQI")
_RECORD = struct.Struct(">IQII")
_LENGTH_AND_SEQUENCE_BYTES = 12
_TRAILER = b"\xa5" * 8
HEADER_BYTES = _START.size
MAX_BYTES = 1 << 30
_BEGINS_SYNC = 1 << 31
_MAY_BEGIN_SYNC = re.compile(rb"[\x80-\xff](?=.{3}\0{3}.{13})", re.DOTALL)
_SECTOR = 512
"""Sector size: the smallest unit that a disk writes atomically."""


class StoreError(Exception):
    """Raised when a node's data directory cannot be used."""


class CorruptStore(StoreError):
    """Raised when stored data is corrupt; the node must stop, as acknowledged state may be lost."""


class StrayFile(CorruptStore):
    """Raised for a file that is named like one of the store's, but is not. No data is lost."""


@dataclass(frozen=True, slots=True)
class TornTail:
    """An incomplete final write: the log segment is valid up to byte ``offset``."""

    offset: int
    why: str


def segment_header(first: int) -> bytes:
    """Return the header of a log segment whose first record has sequence number ``first``."""
    head = _MAGIC + struct.pack(">Q", first)
    return head + struct.pack(">I", crc32c(head))


def pack(sequence: int, payload: bytes, *, begins_sync: bool) -> bytes:
    """Serialize a log record; ``begins_sync`` marks the first record of an fsync batch."""
    length = len(payload) | (_BEGINS_SYNC if begins_sync else 0)
    head = struct.pack(">IQI", length, sequence, crc32c(payload))
    return b"".join((head, struct.pack(">I", crc32c(head)), payload, _TRAILER))


def read_segment(path: Path, first: int, *, last: bool) -> Iterator[tuple[int, bytes] | TornTail]:
    """Yield a segment's (sequence number, payload) records, then a `TornTail` if there is one.

    ``first`` is the expected first sequence number. ``last`` marks the newest segment, the only one
    that may be torn.

    Raises:
        CorruptStore: For any other damage.
    """
    data = path.read_bytes()
    torn = _check_header(path, data, first)
    at, expected = _START.size, first
    marked = False
    while torn is None and at < len(data):
        marked = marked or data[at] >= 0x80
        try:
            record = _read_record(path, data, at, expected)
        except CorruptStore:
            if not (marked and _is_unfinished(data, at, expected)):
                raise
            record = TornTail(at, "zeros inside the last write")
        if isinstance(record, TornTail):
            torn = record
        else:
            yield expected, record
            at += _RECORD.size + len(record) + len(_TRAILER)
            expected += 1
    if torn is not None:
        if not last:
            raise CorruptStore(
                f"{path}: {torn.why} at byte {torn.offset}, but newer files follow; the log is "
                "corrupt, because only its newest segment can end in a torn write"
            )
        yield torn


def numbered_files(directory: Path, prefix: str) -> list[tuple[int, Path]]:
    """List the segments or snapshots in a data directory, in the order of their numbers."""
    files = []
    for path in directory.glob(prefix + "*"):
        digits = path.name.removeprefix(prefix)
        if not (digits.isdecimal() and path.is_file()):
            raise StrayFile(f"{path}: this file does not belong to the store; move it away")
        files.append((int(digits), path))
    return sorted(files)


def last_record(directory: Path) -> int:
    """Return the sequence number of the last complete record in a data directory, or 0."""
    if not (segments := numbered_files(directory, "log-")):
        return 0
    first, path = segments[-1]
    whole = [record for record in read_segment(path, first, last=True) if type(record) is tuple]
    return first - 1 + len(whole)


def _check_header(path: Path, data: bytes, first: int) -> TornTail | None:
    if len(data) < _START.size or not any(data[: _START.size]):
        if any(data) and not segment_header(first).startswith(data):
            raise CorruptStore(f"{path}: the segment header is damaged; {ADVICE}")
        return TornTail(0, "the file ends inside the segment header")
    magic, number, crc = _START.unpack_from(data)
    if magic[:5] == _MAGIC[:5] and magic != _MAGIC and crc == crc32c(data[:16]):
        raise StoreError(
            f"{path}: the log segment has the unsupported format {magic[5:].hex()}, expected "
            f"{_MAGIC[5:].hex()}"
        )
    if data[: _START.size] != segment_header(first):
        raise CorruptStore(
            f"{path}: the segment header is damaged (first record: {number}); {ADVICE}"
        )
    return None


def _read_record(path: Path, data: bytes, at: int, expected: int) -> bytes | TornTail:
    rest = len(data) - at
    if not any(data[at : at + _RECORD.size]) and not any(data[at:]):
        return TornTail(at, "zeros instead of a record")
    if rest < _RECORD.size:
        return TornTail(at, "the file ends inside a record")
    length, sequence, payload_crc, head_crc = _RECORD.unpack_from(data, at)
    length &= ~_BEGINS_SYNC
    if crc32c(data[at : at + 16]) != head_crc or length > MAX_BYTES:
        raise CorruptStore(f"{path}: record {expected} at byte {at} is damaged; {ADVICE}")
    if sequence != expected:
        raise CorruptStore(f"{path}: expected record {expected}, found {sequence}; {ADVICE}")
    end = at + _RECORD.size + length
    if len(data) < end + len(_TRAILER):
        return TornTail(at, "the file ends inside a record")
    payload, trailer = data[at + _RECORD.size : end], data[end : end + len(_TRAILER)]
    if crc32c(payload) == payload_crc and trailer == _TRAILER:
        return payload
    if not any(trailer) and len(data) == end + len(_TRAILER):
        return TornTail(at, "zeros instead of the end of a record")
    raise CorruptStore(f"{path}: record {expected} at byte {at} is damaged; {ADVICE}")


def _is_unfinished(data: bytes, at: int, expected: int) -> bool:
    """Return whether the damaged record at byte ``at`` is a torn write rather than corruption.

    The write counts as torn if it lost a disk sector, which then reads as zeros, and the rest of
    the file contains no record that was written for a later fsync.
    """
    first = -(-at // _SECTOR) * _SECTOR
    sectors = (data[start : start + _SECTOR] for start in range(first, len(data), _SECTOR))
    # A write usually begins in a sector that holds synced records. If that sector keeps its former
    # contents, only its end is zeros. They must cover both the length and the sequence number,
    # because one flipped bit could turn a shorter part of an acknowledged record into zeros.
    lost_start = first - at >= _LENGTH_AND_SEQUENCE_BYTES and not any(data[at:first])
    if not lost_start and all(map(any, sectors)):
        return False
    for found in _MAY_BEGIN_SYNC.finditer(data, at + 1):
        head = data[found.start() : found.start() + _RECORD.size]
        _, sequence, _, head_crc = _RECORD.unpack(head)
        if sequence > expected and crc32c(head[:16]) == head_crc:
            return False
    return True


ADVICE = "replace this node with one that has a new name and an empty data directory"
