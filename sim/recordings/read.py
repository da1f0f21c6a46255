"""Reads a recording as a stream, detecting its encoding and format."""

from __future__ import annotations

from collections.abc import Iterator
from io import TextIOWrapper
from itertools import chain, islice
from pathlib import Path

from splitbrain.sim.history.text_encoding import detect_encoding
from splitbrain.sim.recordings.builder import RecordingBuilder
from splitbrain.sim.recordings.ping import WINDOWS_LOSS_US, PingParser, is_ping_output
from splitbrain.sim.recordings.recording import LineError, Recording, RecordingError
from splitbrain.sim.recordings.table import TableParser

_MAX_LINE = 2000
_HEAD_LINES = 200


def read_recording(
    path: Path, interval_us: int | None = None, loss_us: int = WINDOWS_LOSS_US
) -> Recording:
    """Read ping output or a CSV file.

    Args:
        path: The file.
        interval_us: The time between probes. By default it is measured, or else one second.
        loss_us: The time that one "Request timed out" of Windows stands for.

    Raises:
        RecordingError: If the file is malformed.
        OSError: If it cannot be opened.
    """
    builder = RecordingBuilder(interval_us)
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
        if line.strip():
            yield number, line.strip("\ufeff \n"), line.endswith("\n")


def _parse_recording(
    lines: Iterator[tuple[int, str, bool]], builder: RecordingBuilder, loss_us: int, path: Path
) -> Recording:
    head = list(islice(lines, _HEAD_LINES))
    texts = [line for _, line, _ in head] or [""]
    position = head[0][0] if head else 1
    try:
        ping = any(map(is_ping_output, texts))
        parser = PingParser(builder, loss_us) if ping else TableParser(builder, texts)
        for position, line, complete in chain(head, lines):
            try:
                parser.feed(line)
            except LineError:
                if complete or not ping:
                    raise
                builder.notes.append(f"line {position} is cut off, and was ignored")
        return builder.build()
    except LineError as error:
        raise RecordingError(f"{path}:{position}: {error}") from None
