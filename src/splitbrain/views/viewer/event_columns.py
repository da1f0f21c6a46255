"""Builds a columnar index of a trace's events in one pass.

The viewer draws and searches these numeric columns, and parses an event's JSON only on demand.
"""

from __future__ import annotations

import re
import sys
from array import array
from collections.abc import Iterable

import msgspec

from splitbrain.sim.cluster.twins import SUFFIX
from splitbrain.sim.trace.validate import KINDS
from splitbrain.views.diagram_labels import DETAIL_FIELDS, message_detail

CHANGES, REPLIES, OBSERVES, TIMERS = 1, 2, 4, 8
"""Per-event flags: changed state, completed an operation, emitted an observation, used a timer."""
_EFFECT_FLAGS = {b"reply": REPLIES, b"observe": OBSERVES, b"set": TIMERS, b"cancel": TIMERS}
_EFFECT = re.compile(rb'\{"(reply|observe|set|cancel)":')
_DETAIL = re.compile("|".join(f'"{name}":' for name in DETAIL_FIELDS).encode())
_COLUMNS = ("t", "node", "src", "kind", "type", "cause", "marks", "detail")


class LeaderDelta(msgspec.Struct, gc=False):
    """The fields of a state delta that identify the leader, role and term."""

    role: msgspec.Raw = msgspec.Raw()
    leader: msgspec.Raw = msgspec.Raw()
    current_term: msgspec.Raw = msgspec.Raw()
    term: msgspec.Raw = msgspec.Raw()
    ballot: msgspec.Raw = msgspec.Raw()
    view: msgspec.Raw = msgspec.Raw()


class Line(msgspec.Struct, gc=False):
    """The fields of a trace event that the columnar index needs."""

    t: int
    kind: str
    node: str | None = None
    cause: int | None = None
    src: str | None = None
    index: int = -1
    value: msgspec.Raw = msgspec.Raw()
    delta: LeaderDelta | None = None


class NameTable(dict[str | None, int]):
    """Assigns consecutive ids to names in order of first lookup. None maps to -1."""

    def __init__(self, names: Iterable[str] = ()) -> None:
        super().__init__({None: -1})
        for name in names:
            self[name]

    def __missing__(self, name: str | None) -> int:
        number = self[name] = len(self) - 1
        return number

    @property
    def listed(self) -> list[str]:
        """All names, ordered by id."""
        return [name for name in self if name is not None]


class Columns:
    """A columnar index of trace events, with one array element per event.

    ``t`` is the time in µs since the previous event. ``node``, ``src``, ``kind`` and ``type`` are
    name ids (-1 for none). ``cause`` is the distance back to the causing event (0 for none).
    ``marks`` holds the flags computed by `event_flags`, and ``detail`` the name id of a
    message's `message_detail`.
    """

    def __init__(self, nodes: Iterable[str]) -> None:
        self.nodes = NameTable(nodes)
        self.kinds = NameTable(KINDS)
        self.types = NameTable()
        self.details = NameTable()
        self.t, self.detail = array("d"), array("i")
        self.node, self.src, self.kind = array("i"), array("i"), array("i")
        self.type, self.cause, self.marks = array("i"), array("i"), array("i")
        self._last = 0
        self._twins = any(name.endswith(SUFFIX) for name in self.nodes.listed)

    def add(self, event: Line, number: int, line: bytes) -> int:
        """Add the trace event with id ``number`` to the index; return its `event_flags` bits."""
        self.t.append(event.t - self._last)
        self._last = event.t
        self.node.append(self.nodes[event.node])
        src, cause = self.nodes[event.src], event.cause
        if self._twins and src >= 0 and cause is not None and len(self.node) > number - cause:
            src = self.node[cause - number - 1]  # a twin sends under its original's name
        self.src.append(src)
        self.kind.append(self.kinds[event.kind])
        self.type.append(self.types[class_of(event.value)])
        self.cause.append(0 if cause is None else number - cause)
        marks = event_flags(event, line)
        self.marks.append(marks)
        self.detail.append(self.details[_detail_of(event.value) if src >= 0 else None])
        return marks

    @property
    def sizes(self) -> tuple[int, ...]:
        """A checkpoint of the index, to which `truncate` can roll back."""
        return len(self.t), self._last, *map(len, self._tables)

    @property
    def _tables(self) -> tuple[NameTable, ...]:
        return self.nodes, self.kinds, self.types, self.details

    def truncate(self, sizes: tuple[int, ...]) -> None:
        """Remove the events and names that were added since the index had these `sizes`."""
        count, self._last, *names = sizes
        for name in _COLUMNS:
            del getattr(self, name)[count:]
        for table, size in zip(self._tables, names, strict=True):
            while len(table) > size:
                table.popitem()

    @property
    def layout(self) -> list[tuple[str, str]]:
        """Each column's name and element type."""
        return [(name, "f8" if getattr(self, name).typecode == "d" else "i4") for name in _COLUMNS]

    def packed(self, first: int, count: int) -> list[bytes]:
        """Return each column of at most ``count`` events from ``first``, in little-endian order."""
        columns = [getattr(self, name)[first : first + count] for name in _COLUMNS]
        if sys.byteorder == "big":
            for column in columns:
                column.byteswap()
        return [column.tobytes() for column in columns]


def event_flags(event: Line, line: bytes) -> int:
    """Return bit flags that say what an event did, such as changing state or using a timer.

    The flags come from a substring search in the event's JSON, so false positives are possible.
    """
    marks = 0 if event.delta is None else CHANGES
    if (effects := line.find(b'"effects"')) >= 0:
        for effect in _EFFECT.findall(line, effects):
            marks |= _EFFECT_FLAGS[effect]
    return marks


def _detail_of(value: msgspec.Raw) -> str | None:
    if not _DETAIL.search(value):  # most messages are never decoded
        return None
    return message_detail(msgspec.json.decode(value)) or None


def class_of(value: msgspec.Raw) -> str | None:
    """Return the class name of a raw JSON value, looking inside ``Inner`` envelopes, or None."""
    text = bytes(value)
    while text.startswith(b'{"$":"Inner","part":'):
        text = text.partition(b'"value":')[2]
    if not text.startswith(b'{"$":"'):
        return None
    return text[6 : text.index(b'"', 6)].decode()
