"""Measures the rates of unsuccessful operations and stale reads.

A read is *stale* if its value was certainly overwritten before the read was invoked: another write
started after the value's write completed, and completed before the read started. No ordering of
concurrent operations can explain that (Herlihy and Wing, "Linearizability", TOPLAS 12(3), 1990).
Detection relies on unique values; a value written several times is attributed to its last write.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from itertools import accumulate
from typing import Any

from splitbrain.sim.history.from_simulation import Record, call_to_op_key_value

READS = ("get", "read")
WRITES = ("put", "write", "delete")
_NEVER = 1 << 62


def failed_and_stale_fractions(records: Iterable[Record], siblings: int = 0) -> dict[str, Any]:
    """Return the fractions of operations that did not succeed and of reads that were stale.

    ``siblings`` is the number of reads that found several versions, as reported by the processes.
    It is returned as a fraction of successful reads. A fraction is None if its denominator is 0.
    """
    operations = list(records)
    refused = sum(r.outcome is None or r.outcome.kind != "ok" for r in operations)
    keys: dict[Any, list[tuple[str, Any, Record]]] = {}
    for record in operations:
        name, key, value = call_to_op_key_value(record.call)
        if name in (*READS, *WRITES):
            keys.setdefault(key, []).append((name, value, record))
    reads = sum(name in READS and _succeeded(r) for found in keys.values() for name, _, r in found)
    stale = sum(_count_stale_reads(found) for found in keys.values())
    return {
        "operations": len(operations),
        "refused": refused / len(operations) if operations else None,
        "reads": reads,
        "stale": stale / reads if reads else None,
        "siblings": siblings / reads if reads else None,
    }


def _succeeded(record: Record) -> bool:
    return record.outcome is not None and record.outcome.kind == "ok"


def _latest_effect_time(record: Record) -> int:
    """Return the time by which the operation had certainly taken effect.

    An operation that did not succeed is treated as never ending.
    """
    return (record.completed_us or 0) if _succeeded(record) else _NEVER


def _count_stale_reads(found: Sequence[tuple[str, Any, Record]]) -> int:
    """Count the stale reads of one key."""
    ends: dict[Any, int] = {None: -1}  # value → when the last write of it had ended
    writes = []
    for name, value, record in found:
        if name in WRITES:
            ends[value] = max(_latest_effect_time(record), ends.get(value, -1))
            writes.append((_latest_effect_time(record), record.invoked_us))
    writes.sort()
    done = [end for end, _ in writes]
    latest = list(accumulate((begun for _, begun in writes), max))
    count = 0
    for name, _, record in found:
        if name in READS and record.outcome is not None and _succeeded(record):
            before = bisect_left(done, record.invoked_us)
            written = ends.get(record.outcome.value, _NEVER)
            count += before > 0 and latest[before - 1] > written
    return count
