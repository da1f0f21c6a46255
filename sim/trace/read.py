"""Reads plain or gzipped JSON Lines traces, validating each line as it streams in.

Input is untrusted: any bytes yield either a :class:`Trace` or a
:class:`~splitbrain.sim.trace.validate.TraceError` that names the line.
"""

from __future__ import annotations

import gzip
import hashlib
import os
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from io import BufferedReader
from typing import Any

import msgspec

from splitbrain._runtime.text import printable_path
from splitbrain.sim.trace.compressed_events import PackedEvents
from splitbrain.sim.trace.validate import (
    KINDS,
    Event,
    EventChecker,
    TraceError,
    check_end_line,
    check_header,
    summarize_json,
)

__all__ = ["KINDS", "Event", "Trace", "TraceError", "iter_events", "parse_trace", "read_trace"]

MAX_LINE_BYTES = 64 * 2**20
"""Maximum length of a trace line, as a guard against decompression bombs."""
MAX_BYTES = 16 * 2**30
"""Maximum uncompressed size of a trace, about 25 million events."""
MAX_PACKED_BYTES = 2**30
"""Maximum size of a gzipped trace file, checked before reading it."""
MAX_DEPTH = 100
"""Maximum JSON nesting depth, so that consumers can safely recurse over values."""

LONG = 10_000
"""Traces with more events than this are kept compressed in memory."""

_GZIP_MAGIC = b"\x1f\x8b"
_TAIL_BYTES = 2**18  # far more than an end line has
_decode = msgspec.json.Decoder().decode
PathLike = str | os.PathLike[str]


@dataclass(frozen=True)
class Trace:
    """A recorded run: its ``header``, its ``events`` in id order, and a hex digest of both.

    ``end_us`` is the time at which the run ended, or None if the trace has no end line.
    """

    header: Mapping[str, Any]
    events: Sequence[Event]
    digest: str
    end_us: int | None = None

    def event(self, number: int) -> Event:
        """Return the event with this id, or raise ValueError giving the valid range."""
        if type(number) is int and 0 <= number < len(self.events):
            return self.events[number]
        id_range = (
            f"0 to {len(self.events) - 1}" if self.events else "none: the trace has no events"
        )
        raise ValueError(f"no event has the id {summarize_json(number)}; valid ids are {id_range}")

    @property
    def nodes(self) -> tuple[str, ...]:
        """All node ids: those in the trace header, then any others in order of first appearance."""
        seen = dict.fromkeys(self.header.get("nodes", ()))
        seen.update(dict.fromkeys(e["node"] for e in self.events if e["node"] is not None))
        return tuple(seen)


def read_trace(path: PathLike) -> Trace:
    """Read a ``.jsonl`` or ``.jsonl.gz`` trace. Compression is detected from the content.

    Raises:
        TraceError: For any failure to open, decompress, decode or validate the file.
    """
    with _open_trace_file(path) as file:
        return _Reader(_iter_file_lines(file), printable_path(path)).read_all()


def parse_trace(lines: Iterable[bytes], name: str = "") -> Trace:
    """Parse a trace from newline-terminated lines. ``name`` appears in error messages."""
    return _Reader(lines, name).read_all()


def iter_events(path: PathLike) -> Iterator[Event]:
    """Stream the validated events of a trace file without keeping them in memory.

    The digest is verified at the end, so TraceError may be raised after the last event.
    """
    with _open_trace_file(path) as file:
        yield from _Reader(_iter_file_lines(file), printable_path(path)).iter_events()


def read_header(path: PathLike) -> dict[str, Any]:
    """Read only the header of a trace file; raise TraceError if that is missing or invalid."""
    with _open_trace_file(path) as file:
        return _Reader(_iter_file_lines(file), printable_path(path)).read_header()


def iter_raw_lines(path: PathLike) -> Iterator[bytes]:
    """Stream the raw lines of a trace file; raise TraceError if it cannot be read."""
    with _open_trace_file(path) as file:
        yield from _iter_file_lines(file)


def has_end_line(path: PathLike) -> bool:
    """Return whether a trace file is complete, without the cost of parsing its events."""
    tail = b""
    try:
        with _open_trace_file(path) as file:
            stream = gzip.GzipFile(fileobj=file) if file.peek(2)[:2] == _GZIP_MAGIC else file
            while piece := stream.read(_TAIL_BYTES):
                tail = tail[-_TAIL_BYTES:] + piece
        _, _, last_line = tail.removesuffix(b"\n").rpartition(b"\n")
        return _is_end_line(_decode_line(last_line))
    except TraceError, OSError, EOFError, zlib.error:
        return False


# -- bytes ------------------------------------------------------------------------------------


def _open_trace_file(path: PathLike) -> BufferedReader:
    try:
        return open(path, "rb")
    except (OSError, ValueError) as why:
        hint = "give the path of a .jsonl or .jsonl.gz file"
        error = TraceError(f"cannot open the trace ({_error_reason(why)})", hint=hint)
        raise error.with_location(0, printable_path(path)) from None


def _iter_file_lines(file: BufferedReader) -> Iterator[bytes]:
    """Yield the lines of a trace file, with bounded memory use.

    An overlong line is cut one byte past the maximum line length, so that the caller can detect it.
    """
    try:
        is_gzipped = file.peek(2)[:2] == _GZIP_MAGIC
        limit = MAX_PACKED_BYTES if is_gzipped else MAX_BYTES
        size = os.fstat(file.fileno()).st_size
        if size > limit:
            raise _trace_too_long_error(f"{size:,} bytes", limit)
        yield from _iter_size_limited_lines(
            gzip.GzipFile(fileobj=file, mode="rb") if is_gzipped else file
        )
    except EOFError:
        raise TraceError("the gzip data is truncated", hint="copy or record it again") from None
    except (gzip.BadGzipFile, zlib.error) as why:
        raise TraceError(
            f"the gzip data is damaged ({why})", hint="copy the trace file again from its source"
        ) from None
    except OSError as why:
        raise TraceError(f"cannot read the trace ({_error_reason(why)})") from None


def _error_reason(why: Exception) -> str:
    return (why.strerror if isinstance(why, OSError) else None) or str(why)


def _iter_size_limited_lines(file: BufferedReader | gzip.GzipFile) -> Iterator[bytes]:
    bytes_left = MAX_BYTES
    while line := file.readline(MAX_LINE_BYTES + 1):
        yield line
        if len(line) > MAX_LINE_BYTES:
            return
        bytes_left -= len(line)
        if bytes_left < 0:
            raise _trace_too_long_error("more", MAX_BYTES)


def _trace_too_long_error(given: str, limit: int) -> TraceError:
    hint = "record a shorter run, or fewer clients"
    return TraceError("the trace is too long", "", given, f"at most {limit:,} bytes", hint)


# -- lines ------------------------------------------------------------------------------------


class _Reader:
    """Parses the lines of a trace into its header and events, computing the digest as it reads."""

    def __init__(self, lines: Iterable[bytes], path: str) -> None:
        self._lines = iter(lines)
        self._path = path
        self._hash = hashlib.blake2b(digest_size=16)
        self._line = 0
        self._last_event_line = b""
        self._is_real = False
        self.end_us: int | None = None

    def read_all(self) -> Trace:
        """Read the entire trace into memory."""
        # Keep the events and their lines until the trace proves long. Then move the lines into
        # `packed` and drop the events; every later line goes there at once.
        events: list[Event] = []
        lines: list[bytes] = []
        packed = PackedEvents()
        try:
            header = self.read_header()
            for event in self._read_events():
                lines.append(self._last_event_line)
                if not packed:
                    events.append(event)
                if packed or len(lines) > LONG:
                    for line in lines:
                        packed.append(line)
                    lines.clear()
                    events.clear()
        except TraceError as error:
            raise error.with_location(self._line, self._path) from None
        return Trace(header, packed or events, self._hash.hexdigest(), self.end_us)

    def iter_events(self) -> Iterator[Event]:
        """Validate the header, then yield each event as it is read."""
        try:
            self.read_header()
            yield from self._read_events()
        except TraceError as error:
            raise error.with_location(self._line, self._path) from None

    def _next_line(self) -> bytes | None:
        """Return the next raw line, or None at the end of the input."""
        self._line += 1
        line = next(self._lines, None)
        if line is None:
            self._line -= 1
        return line

    def read_header(self) -> dict[str, Any]:
        """Read and validate the first line."""
        line = self._next_line()
        if line is None:
            allowed = "a header, events and an end line"
            raise TraceError("the trace is empty", "", "no line", allowed)
        header = check_header(_decode_line(line))
        _check_ends_with_newline(line)
        self._hash.update(line)
        self._is_real = header.get("on") == "grpc"
        return header

    def _read_events(self) -> Iterator[Event]:
        checker = EventChecker()
        update, check = self._hash.update, checker.check
        while (line := self._next_line()) is not None:
            value = _decode_line(line)
            if _is_end_line(value):
                self._check_end_line(value["end"], checker)
                return
            _check_ends_with_newline(line)
            event = check(value)
            update(line)
            self._last_event_line = line
            yield event

    def _check_end_line(self, end: object, checker: EventChecker) -> None:
        digest = self._hash.hexdigest()
        # A real cluster logs a fault when it takes effect, so one that begins or ends at the run's
        # duration is logged just after it. The nodes' own steps are cut off at the duration.
        earliest_us = checker.process_t if self._is_real else checker.t
        end_us = check_end_line(end, events=checker.count, t=earliest_us, digest=digest)
        self.end_us = max(end_us, checker.t)
        if self._next_line() is not None:
            hint = "are these two traces in one file?"
            raise TraceError(
                "there is a line after the end line, which must be the last line of a trace",
                hint=hint,
            )


def _is_end_line(value: object) -> bool:
    return isinstance(value, dict) and "end" in value and "id" not in value


def _check_ends_with_newline(line: bytes) -> None:
    if not line.endswith(b"\n"):
        raise _truncation_error(line)


def _truncation_error(line: bytes) -> TraceError:
    hint = "the file is incomplete; copy or record it again"
    return TraceError("the last line is truncated", "", _describe_line_start(line), hint=hint)


def _describe_line_start(line: bytes) -> str:
    return f"{len(line)} bytes beginning with {ascii(line[:40])[1:]}"


def _decode_line(line: bytes) -> Any:
    if len(line) > MAX_LINE_BYTES:
        given = f"more than {MAX_LINE_BYTES} bytes"
        allowed = f"at most {MAX_LINE_BYTES} bytes"
        raise TraceError("the line is too long", "", given, allowed)
    try:
        value = _decode(line)
    except RecursionError:
        raise _nesting_too_deep_error() from None
    except (ValueError, msgspec.MsgspecError) as why:
        if line.startswith(b"{") and not line.endswith(b"\n"):
            raise _truncation_error(line) from None
        what = f"the line is not JSON ({why})"
        raise TraceError(
            what, "", _describe_line_start(line), "one UTF-8 JSON object per line"
        ) from None
    if line.count(b"[") + line.count(b"{") > MAX_DEPTH and _exceeds_depth(value, MAX_DEPTH):
        raise _nesting_too_deep_error()
    return value


def _nesting_too_deep_error() -> TraceError:
    allowed = f"at most {MAX_DEPTH} levels of lists and objects"
    return TraceError("the line is nested too deep", allowed=allowed)


def _exceeds_depth(value: object, limit: int) -> bool:
    """Return whether ``value`` is nested more than ``limit`` levels deep, without recursing."""
    level: list[Any] = [value]
    for _ in range(limit):
        level = [part for outer in level for part in _json_children(outer)]
        if not level:
            return False
    return any(isinstance(part, (dict, list)) for part in level)


def _json_children(value: object) -> Iterable[Any]:
    if isinstance(value, dict):
        return value.values()
    return value if isinstance(value, list) else ()
