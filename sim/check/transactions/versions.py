"""Determines the writer, readers and observed order of each key's versions.

A list reveals its version order: a read of [1 2] shows that 1 was appended before 2 (Kingsbury,
Alvaro, section 4.2.1). A register does not, so `version_order_search` has to find one.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from splitbrain.sim.check.transactions.anomalies import Anomaly
from splitbrain.sim.check.transactions.formatting import format_edn
from splitbrain.sim.check.transactions.read_write_sets import (
    InitialVersion,
    Read,
    ReadWriteSets,
    UncheckableHistory,
)

INITIAL_WRITER = -1
"""The number of the pseudo-transaction that wrote every initial version."""
_NO_WRITER = -2  # the version was never written, or only by an aborted transaction


@dataclass(slots=True)
class Key:
    """A key and the transactions that wrote and read its versions.

    Attributes:
        order: The writers whose order reads have revealed, oldest first.
        others: The remaining writers; for a list, they follow ``order``.
        readers: Writer → the transactions that read its version.
        elements: For a list, its longest observed value.
    """

    name: Any
    listed: bool
    order: list[int] = field(default_factory=list)
    others: list[int] = field(default_factory=list)
    readers: dict[int, list[int]] = field(default_factory=dict)
    elements: tuple[Any, ...] = ()


class Versions:
    """The versions of every key in a history, and anomalies such as aborted reads.

    ``happened[n]`` says whether transaction ``n`` took effect. A transaction with an unknown
    outcome counts as having taken effect if one of its writes was read; otherwise it is omitted,
    since no result depends on it.
    """

    def __init__(self, steps: ReadWriteSets) -> None:
        """Match reads to writes; raise `UncheckableHistory` if a value read was written twice."""
        self.transactions = steps.transactions
        self.anomalies: list[Anomaly] = []
        self._lists = steps.lists
        self.happened = [t.operation.kind == "ok" for t in self.transactions]
        # Each maps key → value → who wrote it: a transaction that may have committed, one that
        # aborted, or the two that wrote the same value.
        self._writers: dict[Any, dict[Any, int]] = {}
        self._aborted: dict[Any, dict[Any, int]] = {}
        self._twice: dict[Any, dict[Any, tuple[int, int]]] = {}
        self._index_writers()
        self.keys: dict[Any, Key] = {}
        self._index_readers(steps)
        for key, (reader, elements) in self._longest_list_reads(steps).items():
            self._order_list_writers(self._get_or_create_key_record(key, steps), reader, elements)
        self._record_unordered_writers(steps)

    # -- writers and readers -----------------------------------------------------------------

    def _index_writers(self) -> None:
        for number, transaction in enumerate(self.transactions):
            failed = transaction.operation.kind == "fail"
            for key, values in transaction.writes.items():
                writers = (self._aborted if failed else self._writers).setdefault(key, {})
                for value in values:
                    before = writers.setdefault(value, number)
                    if not failed and (before != number or values.count(value) > 1):
                        self._twice.setdefault(key, {})[value] = before, number

    def _writer_of_version(self, reader: int, key: Any, version: Any) -> int:
        """Return the transaction that wrote a version.

        Record an anomaly if that transaction aborted, or if no transaction wrote the version.
        """
        if isinstance(version, InitialVersion):
            first = self._writers.get(key, {}).get(version.value)
            if first is not None:
                self._raise_ambiguous_writer(key, version, (first,))
            return INITIAL_WRITER
        if version in self._twice.get(key, ()):
            self._raise_ambiguous_writer(key, version, self._twice[key][version])
        writer = self._writers.get(key, {}).get(version)
        if writer is not None:
            self.happened[writer] = True
            return writer
        read = f"T1 read {self._format_read(key, version)}"
        aborted = self._aborted.get(key, {}).get(version)
        if aborted is None:
            self.anomalies.append(
                Anomaly("unwritten-read", f"{read}, which no transaction wrote", (reader,))
            )
        else:
            why = f"{read}, which T2 wrote and then aborted"
            self.anomalies.append(Anomaly("G1a", why, (reader, aborted)))
        return _NO_WRITER

    def _format_read(self, key: Any, version: Any) -> str:
        """Format a read as ``x = 1`` for a register, or ``x with 1`` for a list that contains 1."""
        return f"{format_edn(key)} {'with' if key in self._lists else '='} {format_edn(version)}"

    def _raise_ambiguous_writer(self, key: Any, version: Any, writers: tuple[int, ...]) -> None:
        lines = [str(self.transactions[writer].operation.line) for writer in writers]
        # Line 0 means that the operation does not come from a file.
        where = f" (line {' and '.join(lines)})" if "0" not in lines else ""
        conflict = "twice" if len(writers) > 1 else "although it is the initial value"
        raise UncheckableHistory(
            f"{format_edn(version)} was written to "
            f"{format_edn(key)} {conflict}{where}, so reads of it are "
            "ambiguous; make every written value unique"
        )

    def _get_or_create_key_record(self, name: Any, steps: ReadWriteSets) -> Key:
        key = self.keys.get(name)
        if key is None:
            key = self.keys[name] = Key(name, name in steps.lists)
        return key

    def _index_readers(self, steps: ReadWriteSets) -> None:
        for number, transaction in enumerate(self.transactions):
            for read in dict.fromkeys(transaction.reads):
                key = self._get_or_create_key_record(read.key, steps)
                writer = self._writer_of_version(number, read.key, read.version)
                if writer == number:
                    why = f"T1 read {self._format_read(read.key, read.version)} before it wrote"
                    self.anomalies.append(Anomaly("G1c", f"{why} that itself", (number,)))
                elif writer != _NO_WRITER:
                    readers = key.readers.setdefault(writer, [])
                    if not readers or readers[-1] != number:
                        readers.append(number)
                    if writer != INITIAL_WRITER:
                        self._check_intermediate_read(number, writer, read)

    def _check_intermediate_read(self, reader: int, writer: int, read: Read) -> None:
        last = self.transactions[writer].writes[read.key][-1]
        if last != read.version:
            described = self._format_read(read.key, read.version)
            why = f"T1 read {described}, but T2 later wrote {format_edn(last)}"
            self.anomalies.append(Anomaly("G1b", why, (reader, writer)))

    # -- the order of a list -----------------------------------------------------------------

    def _longest_list_reads(self, steps: ReadWriteSets) -> dict[Any, tuple[int, tuple[Any, ...]]]:
        """Return, for each list key, the longest list read and the transaction that read it.

        Record an anomaly if another read of the key is not a prefix of that list.
        """
        longest: dict[Any, tuple[int, tuple[Any, ...]]] = {}
        for number, read in self._reads_of_lists(steps):
            _, longest_so_far = longest.get(read.key, (0, ()))
            if len(read.elements) > len(longest_so_far):
                longest[read.key] = number, read.elements
        for number, read in self._reads_of_lists(steps):
            if not read.elements:
                continue
            other, elements = longest[read.key]
            if elements[: len(read.elements)] != read.elements:
                key, mine = format_edn(read.key), format_edn(read.elements)
                why = (
                    f"T1 read {key} = {mine}, T2 read {format_edn(elements)}: neither is a "
                    "prefix of the other"
                )
                self.anomalies.append(Anomaly("incompatible-order", why, (number, other)))
        return longest

    def _reads_of_lists(self, steps: ReadWriteSets) -> Iterator[tuple[int, Read]]:
        for number, transaction in enumerate(self.transactions):
            for read in transaction.reads:
                if read.key in steps.lists:
                    yield number, read

    def _order_list_writers(self, key: Key, reader: int, elements: tuple[Any, ...]) -> None:
        """Derive the order of a list's writers from its elements, recording any anomalies."""
        name = format_edn(key.name)
        order = key.order
        key.elements = elements
        if len(frozenset(elements)) < len(elements):
            why = f"T1 read {name} = {format_edn(elements)}, with a duplicate element"
            self.anomalies.append(Anomaly("duplicate-elements", why, (reader,)))
        appended: dict[int, int] = {}  # writer → how many of its appends have been seen
        aborted: tuple[int, Any] | None = None  # an aborted (writer, element) not yet reported
        for element in elements:
            writer = self._writer_of_version(reader, key.name, element)
            if writer == _NO_WRITER:
                failed = self._aborted.get(key.name, {}).get(element)
                if failed is not None:
                    aborted = (failed, element)
                continue
            if aborted is not None:
                aborted_writer, aborted_element = aborted
                why = (
                    f"T1 appended {format_edn(element)} to {name} after "
                    f"{format_edn(aborted_element)}, which T2 appended and then aborted"
                )
                self.anomalies.append(Anomaly("dirty-update", why, (writer, aborted_writer)))
                aborted = None
            if not order or order[-1] != writer:
                order.append(writer)
            written = self.transactions[writer].writes[key.name]
            place = appended.get(writer, 0)
            if written[place : place + 1] != [element]:
                why = (
                    f"T1 appended {format_edn(tuple(written))} "
                    f"to {name}, in that order, but T2 read {format_edn(elements)}"
                )
                self.anomalies.append(Anomaly("incompatible-order", why, (writer, reader)))
            appended[writer] = place + 1
        # A writer whose later appends were not read also comes after the observed order.
        key.others = [
            writer
            for writer, place in appended.items()
            if writer != order[-1] and place < len(self.transactions[writer].writes[key.name])
        ]

    def _record_unordered_writers(self, steps: ReadWriteSets) -> None:
        """Record the committed writers whose position in the version order was not observed."""
        placed = {name: frozenset(key.order) for name, key in self.keys.items()}
        for number, transaction in enumerate(self.transactions):
            if self.happened[number]:
                for name in transaction.writes:
                    if number not in placed.get(name, ()):
                        self._get_or_create_key_record(name, steps).others.append(number)
