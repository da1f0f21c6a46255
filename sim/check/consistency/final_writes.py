"""Finds the updates that may have produced a final value, and whether they were overwritten.

Suppose that a client writes 1 and then 2, and all replicas end with 1. If the second write came
right after the first, it may have gone to a replica that had not seen the first, and a correct
store may order the two either way. If it came after the replicas had had time to converge, it is
the last updated value, which the store has lost.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from splitbrain.sim.check.linearizable.builtin_models import builtin_model_name
from splitbrain.sim.check.linearizable.model import Model
from splitbrain.sim.check.linearizable.search_input import Task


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


def origins(model: Model, updates: Sequence[Task], read: Task) -> Iterator[Origin]:
    """Yield the origin of a register's value, or that of each element's presence or absence."""
    if builtin_model_name(model) == "set":
        by_element: dict[Any, list[Task]] = {}
        for task in updates:
            by_element.setdefault(task.call.value, []).append(task)
        if read.call.op == "read":
            present = frozenset(read.result or ())
        else:
            present = frozenset([read.call.value] if read.result else [])
            by_element = {read.call.value: by_element.get(read.call.value, [])}
        for element, tasks in by_element.items():
            op = "add" if element in present else "remove"
            rivals = [task for task in tasks if task.call.op != op and task.result is not False]
            yield Origin(read, [task for task in tasks if task.call.op == op], rivals)
    elif _is_register_read(model, updates, read):
        sources = _sources(model, updates, read.result)
        # Appends may be merged in any order, and one to a number, say, has no effect.
        is_text = isinstance(read.result, str) or read.result == model.initial
        appends_replace = is_text and all(task.call.op != "append" for task in sources)
        rivals = [
            task
            for task in _applied(model, updates)
            if task.call.op != "append" or (appends_replace and task.call.value)
        ]
        yield Origin(read, sources, rivals)


def find_overwrite(origin: Origin, deadline: Callable[[int], int]) -> Overwrite | None:
    """Return an overwrite if every source has one, and a certain one only if all are certain.

    ``deadline`` gives the time by which the replicas have converged after an update.
    """
    # A client's last rival is the likeliest to be late enough, so the others need no test.
    last: dict[str, Task] = {}
    last_acknowledged: dict[str, Task] = {}
    for rival in sorted(origin.rivals, key=lambda task: task.start):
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
