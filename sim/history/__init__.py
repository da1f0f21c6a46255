"""Histories of client operations: invocations, results and their times.

A history comes from a simulated cluster (`from_simulation`) or a file (`read`). The native format
is `jsonl`. `jepsen` histories are parsed with `edn`, and `event_pairing` pairs invocations with
completions.
"""

from __future__ import annotations

from splitbrain.sim.history.csv_format import parse_literal
from splitbrain.sim.history.errors import HistoryError
from splitbrain.sim.history.from_simulation import history_from_records
from splitbrain.sim.history.jsonl import serialize_history_lines, write_history
from splitbrain.sim.history.operations import History, Operation
from splitbrain.sim.history.read import FORMATS, UNSAID, parse_history, read_history

__all__ = [
    "FORMATS",
    "UNSAID",
    "History",
    "HistoryError",
    "Operation",
    "history_from_records",
    "parse_history",
    "parse_literal",
    "read_history",
    "serialize_history_lines",
    "write_history",
]
