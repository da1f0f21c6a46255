"""Decides linearizability of grow-only sets and counters without a search.

Because the state only grows, sorting the reads by the size of their results gives the order in
which they took effect. Each add is then placed before the first read that reflects it. The history
is linearizable if the resulting order respects real time.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from heapq import heappop, heappush
from itertools import accumulate
from math import inf
from typing import Any

from splitbrain.sim.check.linearizable import Model
from splitbrain.sim.check.linearizable.checker import LINEARIZABLE
from splitbrain.sim.check.linearizable.search_input import Task
from splitbrain.sim.check.workloads.counters_and_banks import amount_added
from splitbrain.sim.check.workloads.reporting import Finding, build_finding


def check_without_search(tasks: Sequence[Task], model: Model) -> Finding | bool:
    """Decide without a search whether the history of one set or counter is linearizable.

    The history must already have passed its workload checker. Return True if it is linearizable,
    and False if this shortcut does not apply, because the add operations return results, repeat an
    element or differ in amount.
    """
    adds = [task for task in tasks if task.call.op == "add"]
    reads = [task for task in tasks if task.call.op == "read"]
    if any(add.operation.result is not None for add in adds):
        return False
    if model.name == "set":
        order = _build_set_linearization(adds, reads, model.initial)
    else:
        order = _build_counter_linearization(adds, reads, model.initial)
    if not isinstance(order, list):
        return order or False  # a violation, or None if the shortcut does not apply
    latest = None  # of the operations so far in the order, the one that started last
    for task in order:
        if latest is None or task.start > latest.start:
            latest = task
        elif _end_or_infinity(task) < latest.start:
            why = "the reads order an operation after one that began only when it had ended"
            return build_finding(LINEARIZABLE, why, task.operation, latest.operation)
    return _keeps_program_order(tasks, order)


def _build_set_linearization(
    adds: list[Task], reads: list[Task], initial: Iterable[Any]
) -> list[Task] | Finding | None:
    """Build a candidate linearization of the operations on a grow-only set.

    Reads are sorted by the number of elements they returned. Each add goes just before the first
    read that contains the added element.
    """
    state = frozenset(initial)
    waiting = {add.call.value: number for number, add in enumerate(adds)}
    if len(waiting) < len(adds) or not state.isdisjoint(waiting):
        return None
    order: list[Task] = []
    for read in sorted(reads, key=lambda task: len(task.result or ())):
        elements = frozenset(read.result or ())
        if not state <= elements:
            if not order:
                return build_finding(
                    LINEARIZABLE, "a read lacks an initial element", read.operation
                )
            why = "each of two reads has an element that the other lacks"
            return build_finding(LINEARIZABLE, why, order[-1].operation, read.operation)
        newly_visible = sorted(waiting.pop(element) for element in elements - state)
        order += [adds[number] for number in newly_visible]
        order.append(read)
        state = elements
    return order + [adds[number] for number in waiting.values() if adds[number].end is not None]


def _build_counter_linearization(
    adds: list[Task], reads: list[Task], state: int
) -> list[Task] | Finding | None:
    """Build a candidate linearization of the operations on a counter.

    Reads are sorted by the value they returned. Before each read go as many adds as its value
    requires, preferring the adds that completed earliest. All adds have the same amount and are
    interchangeable, so this order is valid if any order is.
    """
    amounts = [amount_added(add.operation) for add in adds]
    amount = min(amounts, default=1)
    if amount <= 0 or amount != max(amounts, default=1):
        return None
    reads = sorted(reads, key=lambda task: task.result)
    # An add that precedes a read must start before that read and all later ones have ended.
    deadlines = list(accumulate(map(_end_or_infinity, reversed(reads)), min))[::-1]
    order: list[Task] = []
    ready: list[tuple[float, int]] = []  # a heap of (end, index in `adds`), not yet placed
    invoked = 0
    for read, deadline in zip(reads, deadlines, strict=True):
        while invoked < len(adds) and adds[invoked].start <= deadline:
            heappush(ready, (_end_or_infinity(adds[invoked]), invoked))
            invoked += 1
        while ready and state < read.result:
            _, number = heappop(ready)
            order.append(adds[number])
            state += amount
        if state != read.result:
            return build_finding(
                LINEARIZABLE, f"no choice of adds totals {read.result}", read.operation
            )
        order.append(read)
    rest = [adds[number] for _, number in sorted(ready)] + adds[invoked:]
    return order + [add for add in rest if add.end is not None]


def _end_or_infinity(task: Task) -> float:
    return inf if task.end is None else task.end


def _keeps_program_order(tasks: Sequence[Task], order: Sequence[Task]) -> bool:
    """Return whether a linearization keeps each client's operations in the order issued.

    Respecting real time does not guarantee this when operations have equal timestamps.
    """
    numbers = {task.operation.id: number for number, task in enumerate(tasks)}
    latest: dict[str, int] = {}
    for task in order:
        if task.client is not None:
            number = numbers[task.operation.id]
            if number > latest.get(task.client, -1):
                latest[task.client] = number
            elif task.end is not None:
                return False
    return len(numbers) == len(tasks)
