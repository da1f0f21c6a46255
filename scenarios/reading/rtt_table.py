"""Reading a matrix of round-trip times from the CSV file that a scenario names."""

from __future__ import annotations

import csv
import re
from io import StringIO
from pathlib import Path
from typing import Any

from splitbrain.scenarios.reading.yaml import MAX_BYTES
from splitbrain.scenarios.reading.yaml_events import UnreadableError, text_of
from splitbrain.sim.topology.presets import NOT_MEASURED
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError

Row = tuple[int, list[str]]
"""A line number and the cells on that line."""


def inline_rtt_table(raw: dict[str, Any], source: Path | None) -> dict[str, Any]:
    """Replace a file name in ``topology.regions.matrix`` with the table in that file.

    A stored run then replays without the file. The name is relative to ``source``, the scenario's
    file, if there is one.
    """
    match raw:
        case {"topology": {"regions": {"matrix": str(name)} as regions} as topology}:
            if name.lower().endswith((".csv", ".tsv")):
                matrix = _read(Path(name) if source is None else source.parent / name)
                return {**raw, "topology": {**topology, "regions": {**regions, "matrix": matrix}}}
    return raw


def _read(path: Path) -> dict[str, Any]:
    try:
        if not path.is_file() or path.stat().st_size > MAX_BYTES:
            raise FieldError(str(path), "an existing file of at most 1 MiB")
        return parse_rtt_table(path.read_bytes())
    except OSError as error:
        problem = FieldError(str(path), "a readable file", hint=error.strerror or "")
    except FieldError as error:
        problem = error
    raise problem.with_path_prefix("topology", "regions", "matrix")


def parse_rtt_table(data: bytes) -> dict[str, Any]:
    """Convert a table with a row and a column per region to ``{names, rtt}``.

    A time that the table does not give is None, which matters only if a link needs it.

    Raises:
        FieldError: If the table is malformed, or a cell is not a duration.
    """
    try:
        text = text_of(data)
        # The right separator gives the most rows. Commas come last: they may be decimal marks.
        rows = max((table_rows(text, separator, trim=False) for separator in "\t;,"), key=len)
    except UnreadableError as stop:
        raise stop.error from None
    except csv.Error as error:
        raise FieldError(str(error), "a CSV table") from None
    if len(rows) < 2:
        raise FieldError(text, "a table with a header such as from,east,west and a row per region")
    _, header = rows[0]
    body = rows[1:]
    columns = _trimmed(header[1:])
    labels = [cells[0] for _, cells in body]
    names: dict[str, str] = {}  # each region's first spelling, by its case-folded name
    for name in (*columns, *labels):
        names.setdefault(name.casefold(), name)
    if all(len(cells) > 2 and _is_region_name(cells[1]) for _, cells in body):
        allowed = "a square table, with a row and a column for each region"
        hint = "this one seems to list pairs; begin with a header such as from,east,west"
        raise FieldError(",".join(header), allowed, hint=hint)
    has_duplicates = _has_duplicates(columns) or _has_duplicates(labels)
    if has_duplicates or "" in names or len(names) ** 2 > MAX_BYTES:
        allowed = f"at most one row for each column of the table: {', '.join(columns[:20])}"
        raise FieldError(labels, allowed)
    # A table is a lower triangle if each row is named like the column of its last cell. Pad such
    # rows, which would otherwise be refused as too short.
    if all(cells[0] in columns[len(cells) - 2 :][:1] for _, cells in body):
        body = [(line, cells + [""] * len(columns)) for line, cells in body]
    times = {cells[0].casefold(): _durations(line, cells[1:], columns) for line, cells in body}
    rtt = [[times.get(src, {}).get(dst) for dst in names] for src in names]
    return {"names": [*names.values()], "rtt": rtt}


def _has_duplicates(names: list[str]) -> bool:
    return len({name.casefold() for name in names}) < len(names)


def _is_region_name(cell: str) -> bool:
    return cell[:1].isalpha() and cell.casefold() not in NOT_MEASURED


def table_rows(text: str, separator: str, *, min_cells: int = 2, trim: bool = True) -> list[Row]:
    """Split a table into cells, without titles and empty rows. ``trim`` drops empty last cells."""
    reader = csv.reader(StringIO(text, newline=None), delimiter=separator)
    rows = []
    for row in reader:
        cells = [cell.strip() for cell in row]
        if len(trimmed := _trimmed(cells)) >= min_cells:
            rows.append((reader.line_num, trimmed if trim else cells))
    return rows


def _trimmed(cells: list[str]) -> list[str]:
    """Drop the empty cells at the end of a row."""
    end = len(cells)
    while end and not cells[end - 1]:
        end -= 1
    return cells[:end]


def _durations(line: int, cells: list[str], names: list[str]) -> dict[str, str]:
    # In a short row, it is unknown which cell was left out.
    if not len(_trimmed(cells)) <= len(names) <= len(cells):
        allowed = f"{len(names)} round-trip times in line {line} of the table"
        raise FieldError(cells, allowed, hint="write - for a time that was not measured")
    durations = {}
    for name, cell in zip(names, cells, strict=False):
        if cell.casefold() in NOT_MEASURED:
            continue
        # Accept a decimal comma, but not before exactly three digits: it may separate thousands.
        text = re.sub(r",(?!\d{3}(?!\d))", ".", cell).replace(" ", "")
        if text[-1:].isdigit():
            text += "ms"
        durations[name.casefold()] = text
        try:
            parse_duration(text)
        except FieldError:
            allowed = "milliseconds such as 1.5, or a duration such as 900us"
            hint = f"see line {line}, column {name}; write - for a time that was not measured"
            raise FieldError(cell, allowed, hint=hint) from None
    return durations
