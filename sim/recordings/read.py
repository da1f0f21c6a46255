"""Reads a recording as a stream, detecting its encoding and format."""

from __future__ import annotations

import re
from collections.abc import Iterator
from io import TextIOWrapper
from itertools import chain, islice
from pathlib import Path

from splitbrain.sim.history.text_encoding import detect_encoding
from splitbrain.sim.recordings.builder import RecordingBuilder
from splitbrain.sim.recordings.options import ReadOptions, contains_any
from splitbrain.sim.recordings.ping import WINDOWS_LOSS_US, PingParser, is_ping_output
from splitbrain.sim.recordings.recording import LineError, Recording, RecordingError
from splitbrain.sim.recordings.table import TableParser

_MAX_LINE = 2000
_HEAD_LINES = 200
_COLOUR = re.compile(r"\x1b\[[\d;]*[mK]")


def read_recording(
    path: Path,
    interval_us: int | None = None,
    loss_us: int = WINDOWS_LOSS_US,
    options: ReadOptions | None = None,
) -> Recording:
    """Read ping output or a CSV file.

    Args:
        path: The file.
        interval_us: The time between probes. By default it is measured, or else one second.
        loss_us: The time that one "Request timed out" of Windows stands for.
        options: The host, columns, date order and texts that resolve an ambiguous file.

    Raises:
        RecordingError: If the file is malformed or ambiguous.
        OSError: If it cannot be opened.
    """
    builder = RecordingBuilder(interval_us, options)
    with path.open("rb") as file:
        encoding, _ = detect_encoding(file.peek(4))
        # Windows translates its messages in an OEM code page; the parts that matter are ASCII.
        with TextIOWrapper(file, encoding, errors="replace") as text:
            return _parse_recording(_numbered_nonempty_lines(text, path), builder, loss_us, path)


def _numbered_nonempty_lines(text: TextIOWrapper, path: Path) -> Iterator[tuple[int, str, bool]]:
    """Yield (number, text, whether it has a line end) for each non-empty line."""
    for number, line in enumerate(iter(lambda: text.readline(_MAX_LINE), ""), 1):
        if len(line) == _MAX_LINE:
            error = LineError(line, f"a line of fewer than {_MAX_LINE} characters")
            raise RecordingError(f"{path}:{number}: {error}")
        # PowerShell's >> appends UTF-16 to a file in any encoding.
        stripped = line.replace("\0", "").lstrip("\ufeff").rstrip(" \n")
        if "\x1b" in stripped:
            stripped = _COLOUR.sub("", stripped)
        if stripped.strip():
            yield number, stripped, line.endswith("\n")


def _parse_recording(
    lines: Iterator[tuple[int, str, bool]], builder: RecordingBuilder, loss_us: int, path: Path
) -> Recording:
    head = list(islice(lines, _HEAD_LINES))
    ignored = builder.options.ignore_texts
    head_texts = [line for _, line, _ in head if not contains_any(line.lower(), ignored)] or [""]
    position = 1  # the line that an error names
    if head:
        position, _, _ = head[0]
    line_count = 0
    try:
        is_ping = any(map(is_ping_output, head_texts))
        parser = (
            PingParser(builder, loss_us, head_texts)
            if is_ping
            else TableParser(builder, head_texts, loss_us)
        )
        for position, line, has_line_end in chain(head, lines):
            line_count += 1
            builder.line = position
            try:
                if not (ignored and contains_any(line.lower(), ignored)):
                    parser.feed(line)
            except LineError:
                if has_line_end or not is_ping:
                    raise
                builder.notes.append(f"line {position} is cut off, and was ignored")
        if isinstance(parser, TableParser):
            parser.check_unused_columns()
        return builder.build(line_count)
    except LineError as error:
        raise RecordingError(f"{path}:{position}: {error}") from None
