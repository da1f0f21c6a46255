"""Extracts each transaction's writes, and its reads of data that it did not write itself."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from splitbrain.sim.check.linearizable import Call, Model
from splitbrain.sim.check.linearizable.search_input import Task, operations_to_linearize
from splitbrain.sim.check.linearizable.strict_booleans import to_strict_booleans
from splitbrain.sim.check.transactions.anomalies import Anomaly
from splitbrain.sim.check.transactions.formatting import format_edn
from splitbrain.sim.history.operations import (
    TRANSACTION,
    History,
    Operation,
    is_micro_operation,
    step_function,
)


class InitialVersion:
    """The version of a key before its first write; it reads as ``value``."""

    __slots__ = ("value",)

    def __init__(self, value: Any) -> None:
        self.value = value

    def __repr__(self) -> str:
        return format_edn(self.value)


class UncheckableHistory(Exception):
    """The history is too ambiguous for its isolation level to be checked."""


class Read(NamedTuple):
    """A transaction's read of data that it did not write itself (an external read).

    The version read is a register's value, or the last list element that another transaction
    appended.

    ``elements`` is the whole list, or () for a register.
    """

    key: Any
    version: Any
    elements: tuple[Any, ...] = ()


@dataclass(slots=True)
class Transaction:
    """A transaction with its external ``reads`` and its ``writes`` (key → values, in order).

    ``client`` is None if the client has overlapping transactions.
    """

    operation: Operation
    steps: tuple[tuple[str, Any, Any], ...]
    client: str | None
    reads: list[Read] = field(default_factory=list)
    writes: dict[Any, list[Any]] = field(default_factory=dict)


class ReadWriteSets:
    """The read and write sets of all transactions in a history.

    It also records anomalies within a single transaction, such as a read that misses the
    transaction's own write. ``lists`` holds the keys whose values are append-only lists rather than
    registers.
    """

    def __init__(self, history: History, model: Model, tasks: list[Task] | None = None) -> None:
        """Extract the read and write sets. ``tasks`` are the operations to linearize, if known.

        Raises:
            UncheckableHistory: If a key is both written and appended to.
            ModelError: If an operation is not a transaction.
        """
        tasks = operations_to_linearize(history.operations, model) if tasks is None else tasks
        self.transactions = list(_parse_transactions(history, tasks))
        self.lists: dict[Any, None] = {}
        self.anomalies: list[Anomaly] = []
        assert model.answer is not None
        # Ask the model what a key that was never written reads as.
        single_read = Call(TRANSACTION, None, ((":r", 0, None),))
        ((_, _, absent),) = model.answer(model.initial, single_read)
        self.nothing = InitialVersion(absent)
        # The elements with which every list begins, if the initial value is a list.
        self._begins = absent if isinstance(absent, tuple) else ()
        self._identify_list_keys()
        for number, transaction in enumerate(self.transactions):
            self._scan_transaction(number, transaction)

    def _identify_list_keys(self) -> None:
        written: dict[Any, Operation] = {}
        read: dict[Any, None] = {}
        for transaction in self.transactions:
            for name, key, value in transaction.steps:
                if step_function(name) == "append":
                    self.lists[key] = None
                elif step_function(name) == "w":
                    written[key] = transaction.operation
                elif isinstance(value, tuple):
                    read[key] = None
        for key, operation in written.items():
            if key in self.lists:
                raise UncheckableHistory(
                    f"{format_edn(key)} is both written and appended to"
                    f"{_format_line_suffix(operation)}; "
                    f"a key must be either a register or a list"
                )
        self.lists |= {key: None for key in read if key not in written}

    def _scan_transaction(self, number: int, transaction: Transaction) -> None:
        """Collect a transaction's writes and external reads, and check its internal consistency."""
        writes = transaction.writes
        is_committed = transaction.operation.kind == "ok"
        first_versions_read: dict[Any, Any] = {}
        for name, key, value in transaction.steps:
            if step_function(name) != "r":
                writes.setdefault(key, []).append(value)
            elif is_committed:
                own = writes.get(key, ())
                if key in self.lists:
                    read = self._parse_list_read(number, key, value, tuple(own))
                elif own:
                    if value != own[-1]:
                        wrong = f"T1 wrote {format_edn(key)} = {format_edn(own[-1])}, then read "
                        self._record_internal_anomaly(number, wrong + format_edn(value))
                    continue
                else:
                    read = Read(key, self.nothing if value == self.nothing.value else value)
                before = first_versions_read.setdefault(key, read.version)
                if before is not read.version and before != read.version:
                    upto = " up to" if key in self.lists else " ="
                    wrong = f"T1 read {format_edn(key)}{upto} {format_edn(before)}, then{upto} "
                    self._record_internal_anomaly(number, wrong + format_edn(read.version))
                transaction.reads.append(read)

    def _parse_list_read(self, number: int, key: Any, value: Any, own: tuple[Any, ...]) -> Read:
        if value is not None and not isinstance(value, tuple):
            line = _format_line_suffix(self.transactions[number].operation)
            raise UncheckableHistory(
                f"{format_edn(key)} is a list, but a read returned {format_edn(value)}{line}"
            )
        elements = tuple(value or ())
        if self._begins and elements[: len(self._begins)] == self._begins:
            elements = elements[len(self._begins) :]
        elif self._begins:
            why = f"T1 read {format_edn(key)} = {format_edn(value)}, which does not start with "
            why += f"the initial value {format_edn(self._begins)}"
            self.anomalies.append(Anomaly("incompatible-order", why, (number,)))
        others = elements
        if own:
            others = elements[: -len(own)]
            if elements[-len(own) :] != own:
                wrong = f"T1 appended {format_edn(own[-1])} to {format_edn(key)}, then read "
                self._record_internal_anomaly(number, wrong + format_edn(value))
                others = tuple(element for element in elements if element not in own)
        return Read(key, others[-1] if others else self.nothing, elements)

    def _record_internal_anomaly(self, number: int, text: str) -> None:
        self.anomalies.append(Anomaly("internal", text, (number,)))


def _format_line_suffix(operation: Operation) -> str:
    return f" (line {operation.line})" if operation.line else ""


def _parse_transactions(history: History, applied: list[Task]) -> Iterator[Transaction]:
    tasks = {task.operation.id: task for task in applied}
    for operation in history:
        task = tasks.get(operation.id)
        if task is None:
            asked = to_strict_booleans(operation.value)
            known = isinstance(asked, tuple) and all(map(is_micro_operation, asked))
            yield Transaction(operation, asked if known else (), None)
        else:
            steps = task.result if operation.kind == "ok" else task.call.value
            yield Transaction(operation, steps, task.client)
