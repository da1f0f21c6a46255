"""Checkers that add up numbers: counters and bank accounts."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Mapping, Sequence
from fractions import Fraction
from itertools import accumulate
from math import isfinite
from typing import Any

from splitbrain.protocols.values import MAPS, Map
from splitbrain.sim.check.linearizable import ModelError
from splitbrain.sim.check.result import Obligation
from splitbrain.sim.check.workloads.reporting import (
    Finding,
    build_finding,
    define_anomaly,
    end_time_or_start,
    format_elements,
    invalid_operation_error,
)
from splitbrain.sim.history.operations import Operation

COUNTER_BOUNDS = Obligation("counter-bounds")
_TOTAL = Obligation("constant-total")
_UNEXPECTED = define_anomaly("unexpected accounts")
_NO_BALANCE = define_anomaly("accounts without a balance")
_NEGATIVE = define_anomaly("accounts with a negative balance")


def amount_added(add: Operation) -> int:
    """Return the amount that an ``add`` operation adds to a counter, or 1 if it gives none."""
    if add.value is None:
        return 1
    if not _is_number(add.value) or add.value % 1:
        raise invalid_operation_error(add, "add to take an integer")
    return int(add.value)


def check_counter(operations: Sequence[Operation], initial: int) -> Finding | str | None:
    """Find a counter read whose value is too low or too high to be explained by the adds.

    A read must reflect every add acknowledged before the read began, and may reflect any other add
    invoked before the read ended. Unlike in Jepsen, amounts may be negative.
    """
    adds = [o for o in operations if o.op == "add"]
    acknowledged = sorted((o for o in adds if o.kind == "ok"), key=end_time_or_start)
    starts = [o.start for o in adds]
    ends = [end_time_or_start(o) for o in acknowledged]
    # Element i of each list is the total increment or decrement of the first i adds.
    may_rise, may_fall = _prefix_sums_by_sign(adds)
    rose, fell = _prefix_sums_by_sign(acknowledged)
    reads = [o for o in operations if o.op == "read" and o.kind == "ok"]
    for read in reads:
        if isinstance(read.result, (tuple, frozenset, *MAPS)):
            raise invalid_operation_error(read, "read to return a number")
        n_acknowledged = bisect_left(ends, read.start)
        n_invoked = bisect_right(starts, end_time_or_start(read))
        low = initial + rose[n_acknowledged] + may_fall[n_invoked]
        high = initial + fell[n_acknowledged] + may_rise[n_invoked]
        if not (_is_number(read.result) and low <= read.result <= high):
            expected = low if low == high else f"{low} to {high}"
            why = f"a read returned {read.result!r}; the adds total {expected}"
            return build_finding(COUNTER_BOUNDS, why, read).about(roles=(f"expected {expected}",))
    if reads:
        return None
    return "the counter was never read, so its value cannot be checked; end the history with a read"


def _prefix_sums_by_sign(adds: Sequence[Operation]) -> tuple[list[int], list[int]]:
    """Return the prefix sums of the increments and of the decrements."""
    amounts = list(map(amount_added, adds))
    return (
        list(accumulate((max(amount, 0) for amount in amounts), initial=0)),
        list(accumulate((min(amount, 0) for amount in amounts), initial=0)),
    )


def check_bank(
    operations: Sequence[Operation], initial: Any, overdrafts: bool = False
) -> Finding | str | None:
    """Find a read with a wrong total, an unknown account, or a nil or negative balance.

    ``initial`` is the total or the opening balances. If it is None, the first read sets the total.
    """
    accounts = _parse_balances(initial)
    opening = [initial] if accounts is None else list(accounts.values())
    if initial is not None and not all(map(_is_number, opening)):
        raise ModelError(
            "the initial value of a bank must be a total or balances (the sum of all "
            f"accounts, or the balance of each account), got {initial!r}"
        )
    expected = None if initial is None else _sum_balances(opening)
    known = None if accounts is None else frozenset(map(str, accounts))  # JSON keys are strings
    reads = [o for o in operations if o.op == "read" and o.kind == "ok"]
    for read in reads:
        balances = _parse_balances(read.result)
        if balances is None:
            raise invalid_operation_error(read, "read to return a map or list of balances")
        if known is not None and (bad := [a for a in balances if str(a) not in known]):
            return build_finding(_UNEXPECTED, format_elements(bad), read)
        if bad := [a for a, balance in balances.items() if balance is None]:
            return build_finding(_NO_BALANCE, format_elements(bad), read)
        if not all(map(_is_number, balances.values())):
            raise invalid_operation_error(read, "numeric balances (--untyped converts strings)")
        total = _sum_balances(list(balances.values()))
        if expected is None:
            expected = total
        if total != expected:
            why = f"the total {'fell' if total < expected else 'rose'} from {expected} to {total}"
            if initial is None:  # the first read set the expected total
                return build_finding(_TOTAL, why, reads[0], read)
            return build_finding(_TOTAL, why, read)
        if not overdrafts and (bad := [a for a, balance in balances.items() if balance < 0]):
            why = f"{format_elements(bad)} (--consistency bank-total allows that)"
            return build_finding(_NEGATIVE, why, read)
    if not any(read.result for read in reads):
        return "no balance was read, so the total of the accounts cannot be checked"
    if initial is None and len(reads) == 1:
        return (
            "the accounts were read only once; give the expected total with --initial, so "
            "that there is a total to compare that read with"
        )
    return None


def _parse_balances(value: Any) -> Mapping[Any, Any] | None:
    if isinstance(value, Map):
        return dict(value.raw_items())
    if isinstance(value, tuple):
        return dict(enumerate(value))
    return value if isinstance(value, Mapping) else None


def _sum_balances(balances: Sequence[Any]) -> Any:
    """Sum account balances, treating floats as exact decimals to avoid rounding errors."""
    total = sum(balances)
    return float(sum(Fraction(str(b)) for b in balances)) if type(total) is float else total


def _is_number(value: Any) -> bool:
    return type(value) in (int, Fraction) or (type(value) is float and isfinite(value))
