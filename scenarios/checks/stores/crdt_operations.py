"""Checks each operation on a bundled CRDT against the states of the replica that answered it.

Suppose that n1 adds milk to a set, and n2 later removes it. The history cannot say whether the set
must end without milk, because it does not show whether the addition had reached n2. The state of
n2 shows that. So `OperationMonitor` keeps the states that a replica goes through between a call
and its answer. An update must have had its effect in one of them, by the rule of its data type,
and a read must return the value of one of them.

A subclass may instead queue updates in a field of its own, and apply several at once. Its ``data``
then shows neither when an update took effect nor what it had seen, so the comparison ends there.

A counter's amounts are left to `final_values`, which knows their exact sum.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.replication.commutative import Commutative, Erase, Insert
from splitbrain.protocols.replication.convergent import Add, Convergent, Read, Remove
from splitbrain.protocols.replication.crdts import AddWinsSet, Counter, Dot, LastWrite, Siblings
from splitbrain.protocols.replication.text import Text
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import Log, Map, NodeId
from splitbrain.sim.check.step_watchers import add_after_step_callback

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster, OperationRecord
    from splitbrain.sim.cluster.node import Node

_DATA_TYPES: dict[str, Any] = {
    "counter": Counter | int,
    "set": AddWinsSet,
    "last-write": LastWrite,
    "siblings": Siblings,
    "text": Text,
}
_OPERATIONS = (Add, Remove, Read, Insert, Erase)


class Tag(NamedTuple):
    """One addition of an item to a set, or one write of it to a multi-value register."""

    item: Any
    dot: Dot


class WrongOperation(NamedTuple):
    """An acknowledged operation, what is wrong with it, and when that became certain."""

    record: OperationRecord
    problem: str
    at_us: int


@dataclass(slots=True)
class _OpenCall:
    """A call that is yet to be compared.

    Attributes:
        clock_us: The lowest reading of the replica's clock since the call.
        states: The replica's state at the call, and each different one since.
        steps: How many steps the replica has taken since.
    """

    record: OperationRecord
    clock_us: int
    states: list[Any]
    steps: int = 0


class OperationMonitor:
    """Compares the operations on `Convergent` and `Commutative` replicas with their ``data``.

    Attributes:
        compared: The number of acknowledged operations that were compared.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.compared = 0
        self._wrong: WrongOperation | None = None
        self._cluster = cluster
        self._replicas = {
            name: node
            for name, node in cluster.nodes.items()
            if isinstance(node.process, Convergent | Commutative)
        }
        self._latest_data = {name: node.process.data for name, node in self._replicas.items()}
        self._latest_queues = {name: _queues(node.process) for name, node in self._replicas.items()}
        self._has_queued_update = False
        self._has_own_write = False
        self._open_calls: defaultdict[NodeId, list[_OpenCall]] = defaultdict(list)
        self._next_id = 0
        # What acknowledged updates did, which later merges must not undo.
        self._added: dict[Tag, OperationRecord] = {}
        self._removed: dict[Tag, OperationRecord] = {}
        self._written: list[tuple[LastWrite, OperationRecord]] = []
        self._maybe_removed: set[Tag] = set()  # also by updates whose outcome is unknown
        for node in self._replicas.values():
            add_after_step_callback(node, self._after_step)
        if self._replicas:
            cluster.on_complete.append(self._after_answer)
            cluster.lifecycle_observers.append(lambda node, *_: self._sample(node))

    def find_wrong_operation(self, *, have_converged: bool) -> WrongOperation | None:
        """Return the first wrong operation, or an update that the replicas have since undone."""
        for name in self._replicas:
            self._close_answered_calls(name)  # those answered since the replica's last step
            for call in self._open_calls[name]:
                self._note_removals(call)
        live = [name for name, node in self._replicas.items() if node.up]
        if self._wrong is None and have_converged and live and self._are_all_changes_known():
            for record, problem in self._undone_updates(self._replicas[live[0]].process.data, live):
                return WrongOperation(record, problem, self._cluster.now)
        return self._wrong

    def _are_all_changes_known(self) -> bool:
        """Return False if a subclass's own update, or a disk fault, may have undone updates."""
        if self._has_queued_update or self._has_own_write:
            return False
        disks = (node.disk for node in self._replicas.values() if node.disk is not None)
        has_lost_data = any("data" in lost for disk in disks for lost in disk.lost_by_restart)
        return not has_lost_data and all(map(self._is_monitored, self._cluster.history))

    def _is_monitored(self, record: OperationRecord) -> bool:
        return record.node in self._replicas and isinstance(record.call, _OPERATIONS)

    def _undone_updates(
        self, data: Any, live: list[NodeId]
    ) -> Iterator[tuple[OperationRecord, str]]:
        """Yield the updates of ``live`` replicas that the final state ``data`` contradicts."""
        for state, record in self._written:
            if record.node in live and _timestamp(data) < _timestamp(state):
                problem = f"the register ends as {data.value!r}, which has an earlier timestamp"
                yield record, problem
        if not isinstance(data, AddWinsSet | Siblings):
            return
        dots = data.written.dots if isinstance(data, Siblings) else data.dots
        for (item, _), record in self._removed.items():
            tags = [Tag(item, dot) for dot in dots.get(item, ())]
            removals = [self._removed.get(tag) for tag in tags]
            if removals and all(one is not None and one.node in live for one in removals):
                yield record, f"{item!r} came back without being added again"
        for tag, record in self._added.items():
            if record.node in live and tag.item not in dots and tag not in self._maybe_removed:
                problem = f"{tag.item!r} is lost, although no update that had seen it removed it"
                yield record, problem

    def _after_step(self, node: Node) -> None:
        self._sample(node.id)
        self._close_answered_calls(node.id)

    def _after_answer(self, record: OperationRecord) -> None:
        # A step may answer and then end in a crash, which comes before `_after_step`.
        node = self._replicas.get(record.node)
        if node is not None and node.crash_fault is not None:
            self._sample(node.id)

    def _sample(self, name: NodeId) -> None:
        """Add a replica's present state to those of its open calls."""
        if name not in self._replicas:
            return
        self._open_new_calls()
        node = self._replicas[name]
        data = node.process.data
        queues = _queues(node.process)
        updates = []
        for call in self._open_calls[name]:
            if call.record.completed_us in (None, self._cluster.now):
                call.steps += 1
                call.clock_us = min(call.clock_us, node.local_time())
                if data is not call.states[-1]:
                    call.states.append(data)
                if not isinstance(call.record.call, Read):
                    updates.append(call)
        if queues != self._latest_queues[name] and any(len(call.states) == 1 for call in updates):
            self._has_queued_update = True
        if not updates and _has_written(name, self._latest_data[name], data):
            self._has_own_write = True  # as when a replica resolves a conflict between siblings
        self._latest_data[name] = data
        self._latest_queues[name] = queues

    def _open_new_calls(self) -> None:
        history = self._cluster.history
        for record in history[self._next_id :]:
            if self._is_monitored(record):
                clock_us = self._replicas[record.node].local_time()
                call = _OpenCall(record, clock_us, [self._latest_data[record.node]])
                self._open_calls[record.node].append(call)
        self._next_id = len(history)

    def _close_answered_calls(self, name: NodeId) -> None:
        calls = self._open_calls[name]
        self._open_calls[name] = [call for call in calls if call.record.outcome is None]
        for call in calls:
            outcome = call.record.outcome
            if outcome is not None and outcome.kind != "fail":
                self._note_removals(call)
                if outcome.kind == "ok":
                    self._compare(call, outcome.value)

    def _note_removals(self, call: _OpenCall) -> None:
        for before, after in pairwise(call.states):
            operation = call.record.call
            self._maybe_removed |= _tags_under(operation, before) - _tags_under(operation, after)

    def _compare(self, call: _OpenCall, answer: object) -> None:
        kind = self._replicas[call.record.node].process.kind
        states = [state for state in call.states if state is not None]  # None: before the boot
        data_type = _DATA_TYPES.get(kind, ())
        if not states or not all(isinstance(state, data_type) for state in states):
            return  # a subclass has a data type of its own
        if self._has_queued_update:
            return
        self.compared += 1
        has_waited = call.steps > 1
        match call.record.call, states[0]:
            case Read(), _:
                problem = _wrong_read(answer, states)
            case Remove(item), AddWinsSet():
                # A subclass may return whether there was anything to remove. While a call waits,
                # another update may remove the item first.
                may_be_absent = has_waited or item not in states[0].dots
                is_right = answer is True or (answer is False and may_be_absent)
                if is_right:
                    problem = self._wrong_tags(call.record, states)
                else:
                    problem = _wrong_result(answer, True)
            case Remove(), _:
                problem = "" if answer is False else _wrong_result(answer, False)
            case Add(), AddWinsSet() | Siblings():
                problem = self._wrong_tags(call.record, states)
            case Add(item), LastWrite():
                problem = self._wrong_write(call, item, states)
            case Add(amount), Counter() | int():
                is_unchanged = amount and all(state == states[0] for state in states)
                problem = "the counter did not change" if is_unchanged else ""
            case Insert() | Erase() as edit, Text():
                problem = _wrong_edit(edit, [state.value for state in states], has_waited)
            case _:
                problem = ""
        if problem and self._wrong is None:
            self._wrong = WrongOperation(call.record, problem, call.record.completed_us or 0)

    def _wrong_tags(self, record: OperationRecord, states: list[Any]) -> str:
        """Check that an update removed the additions that it had seen, and that an Add made one."""
        operation: Any = record.call
        seen = _tags_under(operation, states[0])
        is_add = isinstance(operation, Add)
        item = operation.item
        # Adding an item again need not remove its earlier tags, which has no effect on the value.
        replaced = {tag for tag in seen if not (is_add and tag.item == item)}
        for state in states:
            tags = _tags_under(operation, state)
            own = [tag for tag in tags - seen if tag.item == item and tag.dot[0] == record.node]
            if replaced.isdisjoint(tags) and (own or not is_add):
                self._removed |= dict.fromkeys(sorted(replaced, key=repr), record)
                if is_add:
                    self._added[max(own)] = record
                return ""
        if kept := replaced & tags:
            return f"it still holds {min(kept, key=repr).item!r}, which it had seen before the call"
        return f"it recorded no new addition of {item!r}"

    def _wrong_write(self, call: _OpenCall, value: object, states: list[LastWrite]) -> str:
        """Check that a write replaced the register's value, unless that has a later timestamp."""
        node = call.record.node
        for state in states:
            has_won = state.value == value and _timestamp(state) > _timestamp(states[0])
            # A replica's own timestamps always increase, so it can lose only to another's write.
            has_lost = state.by != node and _timestamp(state) > (call.clock_us, node)
            if has_won or has_lost:
                self._written.append((state, call.record))
                return ""
        return f"the register holds {states[-1].value!r}, which has no later timestamp"


def _queues(process: Any) -> list[object]:
    """Return the collections in the fields that a subclass has added."""
    inherited = spec_of(Convergent if isinstance(process, Convergent) else Commutative).fields
    added = (name for name in spec_of(type(process)).fields if name not in inherited)
    values = (getattr(process, name) for name in added)
    return [value for value in values if isinstance(value, tuple | frozenset | Log | Map)]


def _has_written(node: NodeId, before: object, after: object) -> bool:
    """Return whether a replica's step has written to a multi-value register."""
    if not (isinstance(before, Siblings) and isinstance(after, Siblings)):
        return False
    return before.written.seen.next_dot(node) != after.written.seen.next_dot(node)


def _timestamp(register: LastWrite) -> tuple[int, NodeId]:
    return register.time_us, register.by


def _tags_under(operation: object, data: object) -> set[Tag]:
    """Return the tags in ``data`` that an update replaces: those of its item, or every sibling."""
    match operation, data:
        case Add(), Siblings() as register:
            return {Tag(item, dot) for item, dots in register.written.dots.items() for dot in dots}
        case Add(item) | Remove(item), AddWinsSet(dots=dots_by_item):
            return {Tag(item, dot) for dot in dots_by_item.get(item, ())}
    return set()


def _wrong_result(answer: object, expected: object) -> str:
    return f"it returned {answer!r} instead of {expected!r}"


def _wrong_read(answer: object, states: list[Any]) -> str:
    for state in states:
        value = state if isinstance(state, int) else state.value
        if isinstance(value, frozenset) and isinstance(answer, tuple):  # in any order
            if len(answer) == len(value) and frozenset(answer) == value:
                return ""
        elif answer == value:
            return ""
    expected = tuple(sorted(value, key=repr)) if isinstance(value, frozenset) else value
    return _wrong_result(answer, expected)


def _wrong_edit(edit: Insert | Erase, texts: list[str], has_waited: bool) -> str:
    def edited(text: str) -> str:
        at = len(text) if edit.at is None else max(edit.at, 0)
        if isinstance(edit, Insert):
            return text[:at] + edit.text + text[at:]
        return text[:at] + text[at + max(edit.count, 0) :]

    # An erasure beyond the end changes nothing. A call that has waited may have met any text.
    if any(edited(text) == text for text in (texts if has_waited else texts[:1])):
        return ""
    if any(edited(before) == after for before, after in pairwise(texts)):
        return ""
    return f"the text went from {texts[0]!r} to {texts[-1]!r}, instead of {edited(texts[0])!r}"
