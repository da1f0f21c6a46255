"""Checks and measures all-reduce, from the observations ``Contributed`` and ``Reduced``."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from math import fsum, isfinite, isnan
from typing import Any

from splitbrain.sim.check.result import Ok, Result, Unknown, build_violation
from splitbrain.sim.check.stats import mean
from splitbrain.sim.units import format_duration

Record = tuple[int, str, Any, int]
_FLOAT_ERROR = 1e-9


def check_all_reduce_results(
    records: Sequence[Record], lifecycle: Iterable[tuple[int, str, str]], bound_us: int, end_us: int
) -> Result:
    """Check every result, and unless ``bound_us`` is 0, that no live rank waits longer for one."""
    inputs: dict[Any, dict[str, Any]] = {}
    results = 0
    for at_us, node, seen, event in records:
        if type(seen).__name__ == "Contributed":
            inputs.setdefault(seen.collective, {})[node] = seen
        elif type(seen).__name__ == "Reduced":
            results += 1
            if error := _describe_wrong_result(node, seen.values, inputs.get(seen.collective, {})):
                why = f"{node} left collective {seen.collective} {error}"
                return build_violation(why, (node,), at_us, (event,))
    if bound_us and (hung := _find_overdue_contributions(records, lifecycle, bound_us, end_us)):
        nodes = tuple(sorted({node for _, node, _, _ in hung}))
        why = f"{', '.join(nodes)} hung in a collective for more than {format_duration(bound_us)}"
        return build_violation(why, nodes, hung[0][0] + bound_us, (hung[0][3],))
    if not results:
        return Unknown("no collective completed, so there is no result to check")
    return Ok(f"all {results:,} results are the sum of their inputs", {"results": results})


def _describe_wrong_result(
    node: str, values: tuple[float, ...], inputs: dict[str, Any]
) -> str | None:
    ranks = sorted(inputs[node].ranks) if node in inputs else [node]
    if absent := [rank for rank in ranks if rank not in inputs]:
        return f"before {', '.join(absent)} contributed"
    if sorted(inputs) != ranks or any(sorted(one.ranks) != ranks for one in inputs.values()):
        return "although its contributors disagree about the ranks"
    if any(len(one.values) != len(values) for one in inputs.values()):
        return f"with {len(values)} elements; expected as many as in each input"
    for index, value in enumerate(values):
        terms = [one.values[index] for one in inputs.values()]
        if all(isinstance(term, int) for term in terms):
            expected = sum(terms)
            correct = value == expected
        elif not isfinite(expected := sum(terms)):  # an infinite tolerance would accept anything
            correct = value == expected or (isnan(value) and isnan(expected))
        else:
            # Floating-point addition is not associative, and each algorithm has its own order.
            expected = fsum(terms)
            correct = abs(value - expected) <= fsum(_FLOAT_ERROR * abs(term) for term in terms)
        if not correct:
            return f"with {value} as element {index}; expected {expected}"
    return None


def _pair_inputs_with_result_times(records: Iterable[Record]) -> list[tuple[Record, int | None]]:
    """Pair each contribution with the time of its result, or None."""
    waits: list[tuple[Record, int | None]] = []
    pending: dict[tuple[str, Any], list[int]] = {}
    for record in records:
        at_us, node, seen, _ = record
        if type(seen).__name__ == "Contributed":
            pending.setdefault((node, seen.collective), []).append(len(waits))
            waits.append((record, None))
        elif type(seen).__name__ == "Reduced":
            for index in pending.pop((node, seen.collective), ()):
                waits[index] = (waits[index][0], at_us)
    return waits


def _find_overdue_contributions(
    records: Iterable[Record], lifecycle: Iterable[tuple[int, str, str]], bound_us: int, end_us: int
) -> list[Record]:
    crashes = [(at_us, node) for at_us, node, kind in lifecycle if kind in ("crash", "leave")]
    return [
        record
        for record, left_us in _pair_inputs_with_result_times(records)
        if (end_us if left_us is None else left_us) - record[0] > bound_us
        and not any(node == record[1] and 0 <= at - record[0] <= bound_us for at, node in crashes)
    ]


def mean_time_in_collectives(records: Iterable[Record]) -> dict[str, Any]:
    """Measure each rank's mean time in the collectives that it completed."""
    waits: dict[str, list[int]] = {}
    for (entered_us, node, _, _), left_us in _pair_inputs_with_result_times(records):
        if left_us is not None:
            waits.setdefault(node, []).append(left_us - entered_us)
    means = {node: sum(times) / len(times) for node, times in sorted(waits.items())}
    return {
        "completed": max(map(len, waits.values()), default=0),
        "mean_us": mean([time for times in waits.values() for time in times]),
        "ranks": {node: {"wait_us": wait_us} for node, wait_us in means.items()},
        "waits_least": min(means, key=means.__getitem__) if len({*means.values()}) > 1 else None,
    }
