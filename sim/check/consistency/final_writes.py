"""Finds the updates that may have produced a final value, and whether they were overwritten.

Suppose that a client writes 1 and then 2, and all replicas end with 1. If the second write came
right after the first, it may have gone to a replica that had not seen the first, and a correct
store may order the two either way. If it came after the replicas had had time to converge, it is
the last updated value, which the store has lost. Time spent in a partition, say, does not count.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from splitbrain.sim.check.linearizable.builtin_models import builtin_model_name
from splitbrain.sim.check.linearizable.model import Model
from splitbrain.sim.check.linearizable.search_input import Task


class Conditions(NamedTuple):
    """The circumstances in which a correct store may reorder a client's updates.

    Attributes:
        has_clock_skew: Whether a clock was wrong, so that a later write may lose to an earlier one.
        faults: When each fault began and was over, in the history's time unit, by beginning.
    """

    has_clock_skew: bool = False
    faults: Sequence[tuple[int, int]] = ()

    def converged_by(self, update_end: int, deadline: Callable[[int], int]) -> int:
        """Return when the replicas have first had time to converge after an update, undisturbed."""
        converged = deadline(update_end)
        for began, over in self.faults:
            if began > converged:
                break
            converged = max(converged, deadline(over))
        return converged


NO_FAULTS = Conditions()


class Origin(NamedTuple):
    """The updates that may have produced what ``read`` returned, and those that would undo that."""

    read: Task
    sources: list[Task]
    rivals: list[Task]


class Overwrite(NamedTuple):
    """An update, and a later one by the same client that should have replaced it.

    It is ``certain`` if both were acknowledged, with time for the replicas to converge in between.
    """

    source: Task
    rival: Task
    certain: bool


def is_never_written(model: Model, updates: Sequence[Task], read: Task) -> bool:
    """Return whether a read of a register returned a value that the updates cannot produce."""
    if not _is_register_read(model, updates, read) or _sources(model, updates, read.result):
        return False
    has_acknowledged_update = any(task.end is not None for task in _applied(model, updates))
    return has_acknowledged_update or read.result != model.initial


def origins(model: Model, updates: Sequence[Task], reads: Sequence[Task]) -> Iterator[Origin]:
    """Yield the origin of a register's value, or that of each element's presence or absence."""
    if builtin_model_name(model) == "set":
        yield from _origins_of_elements(updates, reads)
        return
    for read in reads:
        if _is_register_read(model, updates, read):
            sources = _sources(model, updates, read.result)
            yield Origin(read, sources, _rivals(model, updates, sources, read.result))


def _origins_of_elements(updates: Sequence[Task], reads: Sequence[Task]) -> Iterator[Origin]:
    by_element: defaultdict[Any, list[Task]] = defaultdict(list)
    for task in updates:
        by_element[task.call.value].append(task)
    for read in reads:
        if read.call.op == "read":
            present = frozenset(read.result or ())
            is_present = {element: element in present for element in by_element}
        else:
            is_present = {read.call.value: bool(read.result)}
        for element in is_present:
            op = "add" if is_present[element] else "remove"
            tasks = by_element[element]
            rivals = [task for task in tasks if task.call.op != op and task.result is not False]
            yield Origin(read, [task for task in tasks if task.call.op == op], rivals)


def _rivals(
    model: Model, updates: Sequence[Task], sources: Sequence[Task], value: object
) -> list[Task]:
    """Return the updates of a register that would have replaced ``value``."""
    rivals = []
    appends = []
    for task in _applied(model, updates):
        if task.call.op == "append":
            if task.call.value:
                appends.append(task)
        # A cas without a result may have found another value than it expected.
        elif task.call.op != "cas" or task.result is not None or task.call.value[0] == value:
            rivals.append(task)
    if isinstance(value, str) and any(task.call.op == "append" for task in sources):
        # Appends may be merged in any order, so only a missing one counts. To save time, we search
        # the text only for the last acknowledged append of each source's client.
        clients = {task.operation.client for task in sources}
        acknowledged = (task for task in appends if task.end is not None)
        last = {task.operation.client: task for task in sorted(acknowledged, key=_start_of)}
        candidates = (task for client, task in last.items() if client in clients)
        return rivals + [task for task in candidates if str(task.call.value) not in value]
    # An append to a number, say, has no effect.
    return rivals + appends if isinstance(value, str) or value == model.initial else rivals


def _start_of(task: Task) -> int:
    return task.start


def find_overwrite(origin: Origin, deadline: Callable[[int], int]) -> Overwrite | None:
    """Return an overwrite if every source has one, and a certain one only if all are certain.

    ``deadline`` gives the time by which the replicas have converged after an update.
    """
    # A client's last rival is the likeliest to be late enough, so the others need no test.
    last: dict[str, Task] = {}
    last_acknowledged: dict[str, Task] = {}
    for rival in sorted(origin.rivals, key=_start_of):
        last[rival.operation.client] = rival
        if rival.end is not None:
            last_acknowledged[rival.operation.client] = rival
    overwrites = []
    for source in origin.sources:
        client = source.operation.client
        late = last_acknowledged.get(client)
        if late is not None and source.end is not None and late.start > deadline(source.end):
            overwrites.append(Overwrite(source, late, certain=True))
        elif client in last and last[client].start > source.start:
            overwrites.append(Overwrite(source, last[client], certain=False))
        else:
            return None
    return min(reversed(overwrites), key=lambda overwrite: overwrite.certain, default=None)


def _is_register_read(model: Model, updates: Sequence[Task], read: Task) -> bool:
    if model.register is None or read.call.op != model.register[0]:
        return False
    # A user's model may define these operations differently.
    others = () if model.succeeds is None else ("cas", "delete", "append")
    return all(task.call.op in (model.register[1], *others) for task in updates)


def _applied(model: Model, updates: Sequence[Task]) -> list[Task]:
    """Return the updates of a register, except those that reported having no effect."""
    assert model.register is not None
    write = model.register[1]
    return [task for task in updates if task.call.op == write or task.result is not False]


def _sources(model: Model, updates: Sequence[Task], value: object) -> list[Task]:
    """Return the updates of a register after which it may hold ``value``."""
    sources = [task for task in updates if task.call.op == "delete" and value == model.initial]
    appends = []
    beginnings = ["", model.initial]
    for task in _applied(model, updates):
        if task.call.op == "append":
            appends.append(task)
        elif task.call.op != "delete":
            written = task.call.value[1] if task.call.op == "cas" else task.call.value
            beginnings.append(written)
            if written == value:
                sources.append(task)
    suffixes = Counter(task.call.value for task in appends if isinstance(task.call.value, str))
    if suffixes and isinstance(value, str) and _is_concatenation(value, beginnings, suffixes):
        sources += [task for task in appends if value.endswith(task.call.value)]
    return sources


def _is_concatenation(text: str, beginnings: Sequence[object], suffixes: Counter[str]) -> bool:
    """Return whether ``text`` is one of ``beginnings``, followed by some of the ``suffixes``.

    A suffix that occurs too often is noticed only if the text can be split in a single way, as it
    can if the values are unique. The general problem is NP-hard.
    """
    lengths = sorted({len(suffix) for suffix in suffixes if suffix})
    # For each prefix that can be produced, by its length: its possible last suffixes, or "" if it
    # is a beginning.
    endings = {
        len(one): [""] for one in beginnings if isinstance(one, str) and text.startswith(one)
    }
    for start in range(len(text)):
        if start in endings:
            for end in (start + length for length in lengths if start + length <= len(text)):
                if text[start:end] in suffixes:
                    endings.setdefault(end, []).append(text[start:end])
    used: Counter[str] = Counter()
    end = len(text)
    while len(endings.get(end, ())) == 1 and (suffix := endings[end][0]):
        used[suffix] += 1
        end -= len(suffix)
    return end in endings and used <= suffixes
