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
from typing import Any, NamedTuple

from splitbrain.sim.history.from_simulation import Record, call_to_op_key_value

READS = ("get", "read")
WRITES = ("put", "write", "delete")
_NEVER = 1 << 62  # later than any time in a run


class _Access(NamedTuple):
    """A read or a write of some key. ``value`` is the call's argument."""

    op: str
    value: Any
    record: Record


class _Write(NamedTuple):
    """The interval in which a write took effect. Writes sort by their end."""

    end_us: int
    start_us: int


def failed_and_stale_fractions(records: Iterable[Record], siblings: int = 0) -> dict[str, Any]:
    """Return the fractions of operations that did not succeed and of reads that were stale.

    ``siblings`` is the number of reads that found several versions, as reported by the processes.
    It is returned as a fraction of successful reads. A fraction is None if its denominator is 0.
    """
    operations = list(records)
    unsuccessful = sum(not _succeeded(record) for record in operations)  # pending ones too
    accesses_by_key: dict[Any, list[_Access]] = {}
    for record in operations:
        name, key, value = call_to_op_key_value(record.call)
        if name in (*READS, *WRITES):
            accesses_by_key.setdefault(key, []).append(_Access(name, value, record))
    reads = stale = 0
    for accesses in accesses_by_key.values():
        reads += sum(access.op in READS and _succeeded(access.record) for access in accesses)
        stale += _count_stale_reads(accesses)
    return {
        "operations": len(operations),
        "refused": unsuccessful / len(operations) if operations else None,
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


def _count_stale_reads(accesses: Sequence[_Access]) -> int:
    """Count the stale reads of one key."""
    # When the last write of each value had ended. The initial value, None, predates the run.
    written_us_by_value: dict[Any, int] = {None: -1}
    writes = []
    for name, value, record in accesses:
        if name in WRITES:
            end_us = _latest_effect_time(record)
            written_us_by_value[value] = max(end_us, written_us_by_value.get(value, -1))
            writes.append(_Write(end_us, record.invoked_us))
    writes.sort()
    write_ends = [write.end_us for write in writes]
    # latest_starts[i] is the latest start among the first i + 1 writes to end.
    latest_starts = list(accumulate((write.start_us for write in writes), max))
    count = 0
    for name, _, record in accesses:
        if name in READS and record.outcome is not None and _succeeded(record):
            n_ended = bisect_left(write_ends, record.invoked_us)
            written_us = written_us_by_value.get(record.outcome.value, _NEVER)
            # Stale if a write that ended before the read had started after the value was written.
            if n_ended > 0 and latest_starts[n_ended - 1] > written_us:
                count += 1
    return count
