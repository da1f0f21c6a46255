"""Parses CSV files of arrival times or round-trip times."""

from __future__ import annotations

import csv
import re
from collections.abc import Sequence
from datetime import UTC, datetime

from splitbrain.protocols.values import MS, SECOND
from splitbrain.sim.recordings.builder import RecordingBuilder
from splitbrain.sim.recordings.recording import LOST, LineError

_ROLES = {
    "sequence": r"(icmp )?seq(uence)?",
    "rtt": r"(rtt|round ?trip|latency|ping|response)( time)?",
    "sent": r"sen[dt]( time| at)?",
    "arrival": r"(arrival|received)( time| at)?|time( ?stamp)?|date ?time|ts?|epoch",
}
_UNITS = {"s": SECOND, "sec": SECOND, "seconds": SECOND, "ms": MS, "us": 1, "µs": 1, "ns": 0.001}
_NUMBER = re.compile(r"(\d+(?:[.,]\d*)?(?:e[-+]?\d{1,2})?) ?(s|ms|us|µs|ns)?")
_NO_REPLY = ("", "-", "-1", "*", "lost", "timeout", "nan", "na", "n/a", "null", "none")
_YEAR_3000_US = 32_503_680_000 * SECOND
Columns = dict[str, tuple[int, float]]
"""The index and the µs per unit of each column, by role."""


def _split_cells(line: str, separator: str) -> list[str]:
    return [cell.strip() for cell in next(csv.reader([line.lower()], delimiter=separator))]


def _identify_columns(cells: Sequence[str]) -> Columns:
    columns: Columns = {}
    for at, cell in enumerate(cells):
        words = re.findall(r"[a-zµ]+|\d+", cell)
        unit = _UNITS[words.pop()] if words and words[-1] in _UNITS else None
        for role, pattern in _ROLES.items():
            if re.fullmatch(pattern, " ".join(words)):
                columns.setdefault(role, (at, unit or (MS if role == "rtt" else SECOND)))
    return columns


class TableParser:
    """Reads rows by line. ``head``, the start of the file, must contain the header."""

    def __init__(self, builder: RecordingBuilder, head: Sequence[str]) -> None:
        # Commas come last: in a single column they are decimal marks.
        headers = [
            (_identify_columns(_split_cells(line, s)), s, line) for line in head for s in "\t;,"
        ]
        self._columns, self._separator, self._header = max(headers, key=lambda one: len(one[0]))
        if not self._columns.keys() & {"rtt", "arrival"}:
            raise LineError(head[0], "ping output, or a CSV header with arrival_s or rtt_ms")
        self._builder, self._started = builder, False
        self._width = len(_split_cells(self._header, self._separator))
        timed = bool(self._columns.keys() & {"sent", "arrival"})
        builder.rows_omit_losses = timed and "sequence" not in self._columns
        if "rtt" not in self._columns and "sent" not in self._columns:
            builder.notes.append("arrival times only: round trips count as 0")

    def feed(self, text: str) -> None:
        """Parse a non-empty line, or raise LineError."""
        if text == self._header:
            self._started = True
            self._builder.start_segment()
        elif self._started and not text.startswith("#"):
            cells = _split_cells(text, self._separator)
            if any(cells[self._width :]):
                raise LineError(text, f"{self._width} columns, as in the header")
            if any(cells) or text == '""':
                self._parse_row(text, cells + [""] * self._width)

    def _parse_row(self, text: str, cells: list[str]) -> None:
        values = {
            role: _parse_cell(cells[at], role, unit)
            for role, (at, unit) in self._columns.items()
            if cells[at] not in _NO_REPLY
        }
        sent, arrival, rtt = values.get("sent"), values.get("arrival"), values.get("rtt", LOST)
        if arrival is not None:
            if "rtt" not in self._columns:
                rtt = 0 if sent is None else 2 * (arrival - sent)
                if rtt < 0:
                    raise LineError(text, "an arrival that is not before its send time")
            sent = arrival - max(rtt, 0) if sent is None else sent
        if sent is not None or not self._builder.rows_omit_losses:
            self._builder.add_probe(rtt, values.get("sequence"), sent)
        elif rtt != LOST:
            raise LineError(text, "a time for every reply")


def _parse_cell(cell: str, role: str, unit: float) -> int:
    if number := _NUMBER.fullmatch(cell):
        scale = 1 if role == "sequence" else _UNITS.get(number[2], unit)
        value = float(number[1].replace(",", ".")) * scale
        if value > _YEAR_3000_US:
            raise LineError(cell, f"a smaller number; name the unit in the header, as in {role}_ms")
        return round(value)
    if role in ("rtt", "sequence"):
        raise LineError(cell, f"a number in the {role} column, or 'lost'")
    try:
        time = datetime.fromisoformat(cell.upper())
    except ValueError:
        raise LineError(cell, "seconds, or a time such as 2025-01-31T12:00:00.250") from None
    return round(time.replace(tzinfo=time.tzinfo or UTC).timestamp() * SECOND)
