"""Check eventually consistent sets and counters by their final reads.

A read is final if it begins at or after ``final_from``, when the system has had time to converge.
``servers`` has the node that each client calls, for messages.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable.strict_booleans import to_strict_booleans
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.workloads.reporting import (
    build_finding,
    define_anomaly,
    end_time_or_start,
    format_elements,
)
from splitbrain.sim.check.workloads.sets_and_queues import (
    LOST,
    UNEXPECTED,
    check_no_unexpected_elements,
)
from splitbrain.sim.history.operations import Operation

_MAX_LISTED_ADDS = 4
_MAX_UNCERTAINTY = 10_000_000  # limits the bit set of a counter's possible totals
_FINAL_READS = Obligation(
    "final-reads",
    "final reads",
    if_none="no read began long enough after the last update and fault",
)
_ELEMENTS = Obligation("added-elements", "elements", if_none="no element was added")
_ADDS = Obligation("acknowledged-adds", "adds", if_none="no add succeeded")
_WRONG_TOTAL = define_anomaly(
    "wrong total", "every final read returns the sum of the adds", liveness=True
)
OBLIGATIONS = (_FINAL_READS, _ELEMENTS, _ADDS, LOST, UNEXPECTED, _WRONG_TOTAL)


def _successful_reads(operations: Sequence[Operation], start: int = 0) -> list[Operation]:
    return [o for o in operations if o.op == "read" and o.kind == "ok" and o.start >= start]


def _elements_of_read(read: Operation) -> tuple[Any, ...]:
    return tuple(map(to_strict_booleans, read.result or ()))


def _count_final_reads(
    operations: Sequence[Operation],
    final_from: int,
    servers: Mapping[str, str] | None,
    evidence: Evidence,
) -> list[Operation]:
    """Return the successful final reads. A client without one leaves the check undecided."""
    final = _successful_reads(operations, final_from)
    evidence.count(_FINAL_READS, len(final))
    answered = frozenset(o.client for o in final)
    asked = dict.fromkeys(o.client for o in operations if o.op == "read" and o.start >= final_from)
    if missing := [client for client in asked if client not in answered]:
        names = (f"{client} from {servers[client]}" if servers else client for client in missing)
        evidence.undecided(_FINAL_READS, f"the final read of {', '.join(names)} did not succeed")
    return final


def _first_witness_op_by_element(operations: Sequence[Operation]) -> dict[Any, Operation]:
    """Map each element to the first operation to complete that acknowledged or returned it."""
    known: dict[Any, Operation] = {}
    succeeded = [o for o in operations if o.kind == "ok"]
    for operation in sorted(succeeded, key=end_time_or_start, reverse=True):
        elements = _elements_of_read(operation) if operation.op == "read" else (operation.value,)
        known.update(dict.fromkeys(elements, operation))
    return known


def check_final_set(
    operations: Sequence[Operation], final_from: int, servers: Mapping[str, str] | None = None
) -> Result:
    """Check that every final read has all known elements, and no read has one never added.

    Every operation other than ``read`` adds its value.
    """
    # When each element was first attempted: in reverse order, the earliest add is written last.
    attempts = {
        o.value: o.start for o in reversed(operations) if o.op != "read" and o.kind != "fail"
    }
    evidence = Evidence()
    known = _first_witness_op_by_element(operations)
    final = _count_final_reads(operations, final_from, servers, evidence)
    evidence.count(_ELEMENTS, len(known))
    for read in _successful_reads(operations):
        if finding := check_no_unexpected_elements(read, _elements_of_read(read), attempts):
            return finding.record(evidence)
    for read in final:
        present = frozenset(_elements_of_read(read))
        if lost := sorted(element for element in known if element not in present):
            why = f"the final read of {read.client} lacks {format_elements(lost)}"
            finding = build_finding(LOST, why, known[lost[0]], read)
            return finding.about_lost(lost[0]).record(evidence)
    summary = f"every final read has all {len(known):,} elements"
    return evidence.verdict(summary, {"final_reads": len(final)})


def stable_latencies_and_lost(operations: Sequence[Operation]) -> tuple[list[int], list[Any]]:
    """Return the sorted stable latencies and the lost elements, as Jepsen's ``set-full`` does.

    The latency runs from when an element is known to the start of the last read that lacks it.
    An element is lost if that is the last read of all.
    """
    added = frozenset(o.value for o in operations if o.op != "read")
    known = {
        element: o
        for element, o in _first_witness_op_by_element(operations).items()
        if element in added
    }
    reads = _successful_reads(operations)
    latencies, lost = [], []
    for read in reversed(reads):
        present = frozenset(_elements_of_read(read))
        for element in [element for element in known if element not in present]:
            latency = read.start - end_time_or_start(known.pop(element))
            if read is not reads[-1]:
                latencies.append(max(0, latency))
            elif latency > 0:
                lost.append(element)
    if reads:
        latencies += [0] * len(known)  # no read lacks the remaining elements
    return sorted(latencies), sorted(lost)


def check_final_counter(
    operations: Sequence[Operation], final_from: int, servers: Mapping[str, str] | None = None
) -> Result:
    """Check that each final read is the sum of the acknowledged and some indeterminate adds."""
    acknowledged = [o.value for o in operations if o.op == "add" and o.kind == "ok"]
    uncertain = [o.value for o in operations if o.op == "add" and o.kind == "info"]
    low = sum(acknowledged) + sum(amount for amount in uncertain if amount < 0)
    high = low + sum(map(abs, uncertain))
    if high - low > _MAX_UNCERTAINTY:
        why = f"the indeterminate adds total more than {_MAX_UNCERTAINTY:,}"
        return Evidence().undecided(_WRONG_TOTAL, why)
    sums = 1  # bit i is set if low + i is possible
    for amount in uncertain:
        sums |= sums << abs(amount)
    expected = str(low) if low == high else f"a sum of adds between {low} and {high}"
    evidence = Evidence()
    final = _count_final_reads(operations, final_from, servers, evidence)
    evidence.count(_ADDS, len(acknowledged))
    for read in final:
        if not (low <= read.result <= high and sums >> (read.result - low) & 1):
            why = f"the final read of {read.client} returned {read.result}; expected {expected}"
            difference = abs(low - read.result) if low == high else None
            shown, role = _adds_to_show(operations, difference)
            finding = build_finding(_WRONG_TOTAL, why, read)._replace(operations=(*shown, read))
            roles = (role,) * len(shown) + (f"expected {expected}",)
            return finding.about(read.result, roles=roles).record(evidence)
    return evidence.verdict(f"every final read returned {expected}", {"final_reads": len(final)})


def _adds_to_show(
    operations: Sequence[Operation], difference: int | None
) -> tuple[list[Operation], str]:
    """Return the adds to list beside a total that is off by ``difference``, and their role."""
    adds = [o for o in operations if o.op == "add" and o.kind != "fail"]
    suspects = [o for o in adds if abs(o.value) == difference and o.kind == "ok"]
    if len(suspects) == 1:
        return suspects, "the only add that equals the difference"
    if len(adds) <= _MAX_LISTED_ADDS:
        return adds, ""
    return [], ""
