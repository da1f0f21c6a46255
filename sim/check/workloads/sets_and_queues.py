"""Checkers that track individual elements: grow-only sets, queues and unique ids.

Unlike in Jepsen, it is a violation to see an element whose add or enqueue failed. A missing element
gives Unknown if it was added after the last read or drain began, or if an indeterminate dequeue may
have taken it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from math import inf
from typing import Any

from splitbrain.sim.check.linearizable.strict_booleans import to_strict_booleans
from splitbrain.sim.check.workloads.reporting import (
    Finding,
    build_finding,
    define_anomaly,
    end_time_or_start,
    format_elements,
    invalid_operation_error,
)
from splitbrain.sim.history.operations import Operation

LOST = define_anomaly(
    "lost elements", "every acknowledged element is in the final reads", liveness=True
)
UNEXPECTED = define_anomaly("unexpected elements", "reads return only elements that were added")
DUPLICATE_ID = define_anomaly("duplicate id", "no id is returned twice")
_DUPLICATES = define_anomaly("duplicate elements")

# Each checker returns a violation, or the reason why it cannot decide, or None if the history is
# valid.


def check_set(operations: Sequence[Operation], initial: Iterable[Any]) -> Finding | str | None:
    """Check a grow-only set's history for elements that were lost, duplicated or never added.

    Only the final read must contain every acknowledged element; earlier reads may be stale. As in
    Jepsen's ``set-full``, an element is also lost if it was read and then disappears.
    """
    successful = [operation for operation in operations if operation.kind == "ok"]
    adds = [operation for operation in operations if operation.op == "add"]
    reads = [operation for operation in successful if operation.op == "read"]
    if not reads:
        return (
            "the set was never read, so lost elements cannot be detected; end the history "
            "with a read"
        )
    final = reads[-1]
    attempted = _earliest_add_times(adds, initial)
    required: dict[Any, Operation] = {}  # element → the operation that shows it to be in the set
    for read in reads:
        elements = _returned_elements(read)
        finding = check_no_unexpected_elements(read, elements, attempted)
        if finding is not None:
            return finding
        repeated = [element for element, count in Counter(elements).items() if count > 1]
        if repeated:
            return build_finding(_DUPLICATES, format_elements(repeated), read).about(repeated[0])
        if _ends_before_start_of(read, final):
            required.update(dict.fromkeys(elements, read))
    acknowledged = [add for add in adds if add.kind == "ok"]
    for add in acknowledged:
        if _ends_before_start_of(add, final):
            required[to_strict_booleans(add.value)] = add
    present = frozenset(_returned_elements(final))
    lost = [element for element in dict.fromkeys([*required, *initial]) if element not in present]
    if lost:
        return _describe_lost_from_set(lost, required, final)
    unread = [add.value for add in acknowledged if to_strict_booleans(add.value) not in present]
    if unread:
        return (
            f"no read began after the add of {format_elements(unread)}; end with a read of "
            "the set, so that lost elements can be detected"
        )
    return None


def _describe_lost_from_set(
    lost: Sequence[Any], required: Mapping[Any, Operation], final: Operation
) -> Finding:
    """Cite the earliest operation that shows a lost element. An initial element has none."""
    witnessed = [element for element in lost if element in required]
    if not witnessed:
        return build_finding(LOST, format_elements(lost), final).about_lost(lost[0])
    first = min(witnessed, key=lambda element: required[element].start)
    return build_finding(LOST, format_elements(lost), required[first], final).about_lost(first)


def check_queue(operations: Sequence[Operation], initial: Iterable[Any]) -> Finding | str | None:
    """Check a queue's history for elements that were lost, or dequeued but never enqueued.

    As in Jepsen, elements may be dequeued out of order or more than once.
    """
    successful = [operation for operation in operations if operation.kind == "ok"]
    enqueues = [operation for operation in operations if operation.op == "enqueue"]
    removals = [operation for operation in successful if operation.op != "enqueue"]
    attempted = _earliest_add_times(enqueues, initial)
    delivered: Counter[Any] = Counter()
    for removal in removals:
        elements = _returned_elements(removal)
        finding = check_no_unexpected_elements(removal, elements, attempted)
        if finding is not None:
            return finding
        delivered.update(elements)
    acknowledged = [enqueue for enqueue in enqueues if enqueue.kind == "ok"]
    missing = _count_elements(initial, acknowledged) - delivered
    if not missing:
        return None
    drains = [removal for removal in removals if removal.op == "drain"]
    due = []  # the enqueues whose elements must be out by the end of the last drain
    if drains:
        due = [enqueue for enqueue in acknowledged if _ends_before_start_of(enqueue, drains[-1])]
    lost = _count_elements(initial, due) - delivered
    if not drains or not lost:
        return (
            f"{format_elements(missing)} may still be in the queue; end with a drain "
            "operation, which empties the queue and shows whether any element was lost"
        )
    timeouts = Counter(operation.op for operation in operations if operation.kind == "info")
    if timeouts["drain"] or timeouts["dequeue"] >= lost.total():
        return (
            f"{format_elements(lost)} never came out of the queue, but may have been "
            "removed by an indeterminate dequeue or drain (one whose outcome is "
            "unknown), so a loss cannot be proved"
        )
    for enqueue in due:
        if to_strict_booleans(enqueue.value) in lost:
            finding = build_finding(LOST, format_elements(lost), enqueue, drains[-1])
            return finding.about_lost(enqueue.value)
    # Only initial elements were lost, so there is no enqueue to cite.
    return build_finding(LOST, format_elements(lost), drains[-1]).about_lost(next(iter(lost)))


def _count_elements(initial: Iterable[Any], enqueues: Iterable[Operation]) -> Counter[Any]:
    enqueued = [to_strict_booleans(enqueue.value) for enqueue in enqueues]
    return Counter([*initial, *enqueued])


def check_unique_ids(operations: Sequence[Operation], initial: Any) -> Finding | str | None:
    """Find an id that was returned twice."""
    seen: dict[Any, Operation] = {}
    for operation in operations:
        if operation.kind == "ok":
            if operation.result is None:
                raise invalid_operation_error(operation, "the operation 'generate' to return an id")
            first = seen.setdefault(to_strict_booleans(operation.result), operation)
            if first is not operation:
                repeated = format_elements([operation.result])
                finding = build_finding(DUPLICATE_ID, repeated, first, operation)
                return finding.about(operation.result, roles=("first", "the same id again"))
    too_few = "only one id was returned, but checking uniqueness needs at least two"
    return None if len(seen) > 1 else too_few


def _ends_before_start_of(first: Operation, second: Operation) -> bool:
    """Return whether ``first`` ended before ``second`` began; a tie counts as concurrent."""
    return end_time_or_start(first) < second.start


def _returned_elements(operation: Operation) -> Sequence[Any]:
    if operation.result is None:
        return ()
    if operation.op == "dequeue":
        return (to_strict_booleans(operation.result),)
    if not isinstance(operation.result, tuple | frozenset):
        raise invalid_operation_error(operation, f"{operation.op} to return a list or set")
    return tuple(map(to_strict_booleans, operation.result))


def _earliest_add_times(updates: Sequence[Operation], initial: Iterable[Any]) -> dict[Any, float]:
    """Map each element to the earliest time at which the set or queue could contain it."""
    starts: dict[Any, float] = {
        to_strict_booleans(update.value): update.start for update in reversed(updates)
    }
    return starts | dict.fromkeys(initial, -inf)


def check_no_unexpected_elements(
    read: Operation, elements: Sequence[Any], attempted: Mapping[Any, float]
) -> Finding | None:
    """Find elements that a read returned before anybody attempted to add them."""
    end = end_time_or_start(read)
    unexpected = [element for element in elements if attempted.get(element, inf) > end]
    if unexpected:
        finding = build_finding(UNEXPECTED, format_elements(unexpected), read)
        return finding.about(unexpected[0], roles=("has an element that was not added",))
    return None
