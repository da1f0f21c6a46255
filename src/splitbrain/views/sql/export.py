"""Exports a run to a SQLite database in one pass over its trace."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

import msgspec

from splitbrain.sim.check.stream import NODE_EVENTS
from splitbrain.sim.trace.query import value_type_name
from splitbrain.sim.trace.replay import UP_AFTER, OperationReplay, TraceOperation
from splitbrain.sim.trace.validate import ENVIRONMENT, WIRE, check_header
from splitbrain.views.sql.state_intervals import FieldTracker
from splitbrain.views.sql.tables import (
    APPLICATION,
    INDEXES,
    TABLES,
    VERSION,
    definition,
)
from splitbrain.views.sql.value_encoding import Cell, cell
from splitbrain.views.trace_lines import TraceLines
from splitbrain.views.viewer.event_columns import class_of
from splitbrain.views.viewer.initial_state import build_initial_states
from splitbrain.views.viewer.operations_and_faults import OperationAndFaultCollector
from splitbrain.views.viewer.run_loading import Source

Report = Callable[[int, int], None]
_BATCH_SIZE = 2_000
"""Number of events to buffer before their rows are inserted."""
_MICRO = 1e6


class Effect(msgspec.Struct, gc=False):
    """The fields of a step's effect (send, observation or reply) that the SQL export needs."""

    send: str | None = None
    observe: msgspec.Raw = msgspec.Raw()
    reply: int | None = None
    value: msgspec.Raw = msgspec.Raw()


class Line(msgspec.Struct, gc=False):
    """A trace event, with its payload left as raw JSON."""

    t: int
    kind: str
    node: str | None = None
    cause: int | None = None
    src: str | None = None
    index: int = -1
    reason: str | None = None
    value: msgspec.Raw = msgspec.Raw()
    delta: dict[str, Any] = {}
    effects: tuple[Effect, ...] = ()


def write(source: Source, path: Path, report: Report | None = None) -> None:
    """Export a run to a new SQLite database at ``path``, which must not exist.

    ``report`` is a progress callback that receives the processed and total simulated time in µs.
    """
    database = sqlite3.connect(path, isolation_level=None)
    try:
        for pragma in ("journal_mode = OFF", "synchronous = OFF"):
            database.execute(f"PRAGMA {pragma}")
        database.execute("BEGIN")  # one transaction, so the change counter reveals later edits
        database.execute(f"PRAGMA application_id = {APPLICATION}")
        database.execute(f"PRAGMA user_version = {VERSION}")
        for name in TABLES:
            database.execute(definition(name))
        _Exporter(source, database, report).write()
        for index in INDEXES:
            database.execute(index)
        database.execute("COMMIT")
    finally:
        database.close()


class _Table:
    """Buffers rows for batch insertion into one table."""

    def __init__(self, database: sqlite3.Connection, name: str) -> None:
        places = ", ".join("?" * len(TABLES[name].columns))
        self._insert = f"INSERT INTO {name} VALUES ({places})"
        self._database = database
        self.rows: list[tuple[Cell, ...]] = []

    def flush(self) -> None:
        self._database.executemany(self._insert, self.rows)
        self.rows.clear()


class _Exporter:
    def __init__(self, source: Source, database: sqlite3.Connection, report: Report | None) -> None:
        self._source, self._report = source, report
        self._tables = {name: _Table(database, name) for name in TABLES}
        self._header = check_header(source.header())
        self._initial_states = source.beginnings or build_initial_states(self._header)
        self._nodes: dict[str, FieldTracker] = {}
        self._collector = OperationAndFaultCollector(self._header, source.result)
        self._sent: dict[tuple[int | None, int], tuple[str | None, str, str]] = {}
        self._sent_s: dict[int | None, float] = {}  # by step; a replayed copy comes at any time
        self._operations = OperationReplay()
        self._copies: dict[tuple[int | None, int], int] = {}
        self._end_us = 0

    def write(self) -> None:
        """Read the trace and populate all tables."""
        events = self._tables["events"]
        end_us = self._last_us()
        for number, (line, event) in enumerate(self._events()):
            at_s = event.t / _MICRO
            kind = class_of(event.value)
            value = bytes(event.value).decode() if event.value else None
            events.rows.append((number, at_s, event.node, event.kind, kind, value, event.cause))
            if event.kind in NODE_EVENTS and event.node is not None:
                self._collector.node_event(event.t, event.node, event.kind, event.cause)
            if event.kind in ENVIRONMENT:
                self._collector.fault(line, number)
            elif event.kind in WIRE:
                self._network_event(event, number, at_s)
            else:
                self._step(event, line, number, at_s)
            if len(events.rows) >= _BATCH_SIZE:
                self._flush()
                if self._report is not None:
                    self._report(event.t, max(end_us, 1))
            self._end_us = event.t
        self._end_us = max(end_us, self._end_us)
        for node in self._nodes.values():
            node.end(self._end_us / _MICRO)
        self._finish()
        self._flush()

    def _events(self) -> Iterator[tuple[bytes, Line]]:
        decode = msgspec.json.Decoder(Line).decode
        lines = iter(TraceLines.of(self._source.trace))
        next(lines)
        for line in lines:
            if not line.startswith(b'{"end":'):
                yield line, decode(line)

    def _last_us(self) -> int:
        """Return the end time recorded in the trace's last line, or 0 if the trace is truncated."""
        last = msgspec.json.decode(TraceLines.of(self._source.trace).last()[1])
        return int(last["end"]["t"]) if "end" in last else 0

    def _flush(self) -> None:
        for table in self._tables.values():
            if table.rows:
                table.flush()

    # -- one event ------------------------------------------------------------------------------

    def _step(self, event: Line, line: bytes, number: int, at_s: float) -> None:
        concerns_operations = event.kind == "operation"
        if event.kind == "message":
            self._add_message(event, number, at_s, "arrived")
        self._change(event, number, at_s)
        for place, effect in enumerate(event.effects):
            if effect.send is not None:
                endpoints = (event.node or "", effect.send)
                self._sent[number, place] = (class_of(effect.value), *endpoints)
                self._sent_s[number] = at_s
            elif effect.observe:
                observation = (class_of(effect.observe), bytes(effect.observe).decode())
                self._tables["observations"].rows.append((at_s, event.node, *observation, number))
            elif effect.reply is not None:
                concerns_operations = True
        if concerns_operations:
            for one in self._operations.apply(msgspec.json.decode(line)):
                self._add_operation(one)

    def _add_operation(self, one: TraceOperation) -> None:
        """Add the row of a completed operation, or of one still pending at the end of the run."""
        del self._operations.operations[one.id]
        call = (value_type_name(one.call), msgspec.json.encode(one.call).decode())
        times = (one.start_us / _MICRO, None if one.end_us is None else one.end_us / _MICRO)
        row = (one.id, one.client, *call, *times, one.outcome, cell(one.value))
        self._tables["operations"].rows.append((*row, one.invoked, one.completed))

    def _change(self, event: Line, number: int, at_s: float) -> None:
        """Apply an event (start, crash or state delta) to the node's tracked state."""
        name = event.node or ""
        node = self._nodes.get(name)
        if node is None or event.kind == "join":
            rows: list[Any] = self._tables["states"].rows
            node = self._nodes[name] = FieldTracker(name, self._initial_states.get(name, {}), rows)
        up = UP_AFTER.get(event.kind)
        if up is False:
            node.stop(at_s)
        elif up:
            node.boot(at_s, number)
        for field, change in event.delta.items():
            node.change(field, change, at_s, number)

    def _network_event(self, event: Line, number: int, at_s: float) -> None:
        sending = event.cause, event.index
        if event.kind == "drop":
            self._add_message(event, number, at_s, "lost")
        elif event.kind == "duplicate" and sending in self._sent:
            self._copies[sending] = self._copies.get(sending, 0) + 1

    def _add_message(self, event: Line, number: int, at_s: float, fate: str) -> None:
        """Add the row for one delivered or dropped copy of a message."""
        sending = event.cause, event.index
        if left := self._copies.get(sending, 0):
            self._copies[sending] = left - 1
        else:
            self._sent.pop(sending, None)
        sent_s = self._sent_s.get(event.cause)
        row = (class_of(event.value), event.src, event.node, sent_s, at_s, fate, event.reason)
        self._tables["messages"].rows.append((*row, event.cause, number))

    # -- the end --------------------------------------------------------------------------------

    def _finish(self) -> None:
        """Add the final rows: messages in flight, pending operations, faults and verdicts."""
        tables = self._tables
        for (cause, _), sent in self._sent.items():
            row = (*sent, self._sent_s[cause], None, "on its way", None, cause, None)
            tables["messages"].rows.append(row)
        for pending in [*self._operations.operations.values()]:
            self._add_operation(pending)
        for one in self._collector.faults:
            until = one["until_us"]
            times = (one["from_us"] / _MICRO, None if until is None else until / _MICRO)
            what = (one["index"], one["kind"], one["text"])
            tables["faults"].rows.append((*what, *times, one["touched"], one["event"]))
        self._add_verdicts(self._source.result or {})

    def _add_verdicts(self, result: Mapping[str, Any]) -> None:
        for one in result.get("checks", ()):
            at_us = one.get("counterexample", {}).get("time_us")
            row = (
                one["check"],
                one["verdict"],
                one["why"],
                None if at_us is None else at_us / _MICRO,
            )
            self._tables["verdicts"].rows.append(row)
        facts = {
            "scenario": self._header["name"],
            "seed": self._header["seed"],
            "end_s": self._end_us / _MICRO,
            "splitbrain": self._header["version"],
            "nodes": self._header["nodes"],
            "parameters": self._header["parameters"],
            **{name: result[name] for name in ("digest", "verdict", "why") if name in result},
        }
        self._tables["run"].rows.extend((name, cell(value)) for name, value in facts.items())
