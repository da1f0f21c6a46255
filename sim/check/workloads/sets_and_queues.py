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


def check_set(operations: Sequence[Operation], initial: Iterable[Any]) -> Finding | str | None:
    """Check a grow-only set's history for elements that were lost, duplicated or never added.

    Only the final read must contain every acknowledged element; earlier reads may be stale. As in
    Jepsen's ``set-full``, an element is also lost if it was read and then disappears.
    """
    adds = [o for o in operations if o.op == "add"]
    reads = [o for o in operations if o.op == "read" and o.kind == "ok"]
    if not reads:
        return (
            "the set was never read, so lost elements cannot be detected; end the history "
            "with a read"
        )
    final, attempted = reads[-1], _earliest_add_times(adds, initial)
    required: dict[Any, Operation] = {}
    for read in reads:
        elements = _returned_elements(read)
        if (found := check_no_unexpected_elements(read, elements, attempted)) is not None:
            return found
        if twice := [element for element, count in Counter(elements).items() if count > 1]:
            return build_finding(_DUPLICATES, format_elements(twice), read).about(twice[0])
        if end_time_or_start(read) < final.start:
            required.update(dict.fromkeys(elements, read))
    acknowledged = [o for o in adds if o.kind == "ok"]
    required.update(
        {to_strict_booleans(o.value): o for o in acknowledged if _ends_before_start_of(o, final)}
    )
    present = frozenset(_returned_elements(final))
    if lost := [e for e in dict.fromkeys([*required, *initial]) if e not in present]:
        first = sorted((e for e in lost if e in required), key=lambda e: required[e].start)[:1]
        found = build_finding(LOST, format_elements(lost), *(required[e] for e in first), final)
        return found.about_lost([*first, *lost][0])
    if unread := [o.value for o in acknowledged if to_strict_booleans(o.value) not in present]:
        return (
            f"no read began after the add of {format_elements(unread)}; end with a read of "
            "the set, so that lost elements can be detected"
        )
    return None


def check_queue(operations: Sequence[Operation], initial: Iterable[Any]) -> Finding | str | None:
    """Check a queue's history for elements that were lost, or dequeued but never enqueued.

    As in Jepsen, elements may be dequeued out of order or more than once.
    """
    enqueues = [o for o in operations if o.op == "enqueue"]
    removals = [o for o in operations if o.op != "enqueue" and o.kind == "ok"]
    attempted = _earliest_add_times(enqueues, initial)
    delivered: Counter[Any] = Counter()
    for removal in removals:
        elements = _returned_elements(removal)
        if (found := check_no_unexpected_elements(removal, elements, attempted)) is not None:
            return found
        delivered.update(elements)
    acknowledged = [o for o in enqueues if o.kind == "ok"]
    missing = Counter([*initial, *(to_strict_booleans(o.value) for o in acknowledged)]) - delivered
    if not missing:
        return None
    drains = [o for o in removals if o.op == "drain"]
    due = [o for o in acknowledged if drains and _ends_before_start_of(o, drains[-1])]
    lost = Counter([*initial, *(to_strict_booleans(o.value) for o in due)]) - delivered
    if not drains or not lost:
        return (
            f"{format_elements(missing)} may still be in the queue; end with a drain "
            "operation, which empties the queue and shows whether any element was lost"
        )
    timeouts = Counter(o.op for o in operations if o.kind == "info")
    if timeouts["drain"] or timeouts["dequeue"] >= lost.total():
        return (
            f"{format_elements(lost)} never came out of the queue, but may have been "
            "removed by an indeterminate dequeue or drain (one whose outcome is "
            "unknown), so a loss cannot be proved"
        )
    evidence = [o for o in due if to_strict_booleans(o.value) in lost]
    found = build_finding(LOST, format_elements(lost), *evidence[:1], drains[-1])
    return found.about_lost(evidence[0].value if evidence else next(iter(lost)))


def check_unique_ids(operations: Sequence[Operation], initial: Any) -> Finding | str | None:
    """Find an id that was returned twice."""
    seen: dict[Any, Operation] = {}
    for operation in operations:
        if operation.kind == "ok":
            if operation.result is None:
                raise invalid_operation_error(operation, "the operation 'generate' to return an id")
            if (
                first := seen.setdefault(to_strict_booleans(operation.result), operation)
            ) is not operation:
                twice = format_elements([operation.result])
                found = build_finding(DUPLICATE_ID, twice, first, operation)
                return found.about(operation.result, roles=("first", "the same id again"))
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
    starts: dict[Any, float] = {to_strict_booleans(o.value): o.start for o in reversed(updates)}
    return starts | dict.fromkeys(initial, -inf)


def check_no_unexpected_elements(
    read: Operation, elements: Sequence[Any], attempted: Mapping[Any, float]
) -> Finding | None:
    """Find elements that a read returned before anybody attempted to add them."""
    end = end_time_or_start(read)
    if found := [element for element in elements if attempted.get(element, inf) > end]:
        finding = build_finding(UNEXPECTED, format_elements(found), read)
        return finding.about(found[0], roles=("has an element that was not added",))
    return None
