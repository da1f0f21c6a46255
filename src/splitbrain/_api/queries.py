"""Querying a run with SQL."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain._api.argument_validation import output_folder
from splitbrain._api.errors import ArgumentError
from splitbrain.sim.notebook_html import render_table
from splitbrain.views.sql import query
from splitbrain.views.sql.cache import tables_of

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_ROWS_IN_NOTEBOOK = 100


@dataclass(frozen=True, slots=True)
class QueryResult:
    """The result of `ask`. Iterating over it yields the rows.

    Attributes:
        columns: The column names.
        rows: One tuple of values per row.
    """

    columns: tuple[str, ...]
    rows: tuple[tuple[Any, ...], ...]

    def dicts(self) -> list[dict[str, Any]]:
        """Return the rows as dicts keyed by column name."""
        return [dict(zip(self.columns, row, strict=True)) for row in self.rows]

    def __iter__(self) -> Iterator[tuple[Any, ...]]:
        return iter(self.rows)

    def __len__(self) -> int:
        return len(self.rows)

    def _repr_html_(self) -> str:
        rows = [[*map(str, row)] for row in self.rows[:_ROWS_IN_NOTEBOOK]]
        return f"{render_table(self.columns, rows)}<p>{len(rows):,} of {len(self):,} rows</p>"


def ask(run: RunResult | str | Path, sql: str) -> QueryResult:
    """Query the events, messages, states and operations of a run with read-only SQL (SQLite).

    ``splitbrain ask --schema`` describes the tables. For a stored run, the tables are built once
    and kept in your cache folder, so later queries are fast. A query never imports the run's
    protocol or any other code of its scenario.

    Args:
        run: A run with a trace, a run folder or a trace file.
        sql: One SELECT statement.

    Returns:
        The column names and all rows.

    Raises:
        ArgumentError: If the run was made with ``trace=False``.
        FieldError: If the query is invalid, or the folder has no trace.
        TraceError: If the trace file is corrupt.

    Example:
        >>> run = sb.run("two-phase-participant-crash")
        >>> sb.ask(run, "SELECT type, count(*) AS sent FROM messages GROUP BY type").columns
        ('type', 'sent')
    """
    with _database(run) as file:
        [result] = [
            QueryResult(tuple(one.columns), tuple(one.rows)) for one in query.ask(file, sql)
        ]
    return result


@contextmanager
def _database(run: RunResult | str | Path) -> Iterator[Path]:
    if isinstance(run, str | Path):
        yield tables_of(Path(run), lambda: None)
        return
    if run.digest is None:
        raise ArgumentError(f"the run of {run.scenario.name} has no trace; run it with trace=True")
    from splitbrain.views.sql.export import write
    from splitbrain.views.viewer.run_loading import source_of

    with output_folder(None) as folder:
        write(source_of(run), folder / "run.sqlite", None)
        yield folder / "run.sqlite"
