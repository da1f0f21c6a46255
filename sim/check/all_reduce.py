"""Checks and measures all-reduce, from the observations ``Contributed`` and ``Reduced``."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from math import fsum, isfinite, isnan
from typing import Any

from splitbrain.protocols.contract import kind_of
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.stats import mean
from splitbrain.sim.check.stream import STOPS, merge_by_time
from splitbrain.sim.units import format_duration

Record = tuple[int, str, Any, int]
_FLOAT_ERROR = 1e-9

CONTRIBUTIONS = Obligation(
    "contributions", "results", text="no rank leaves a collective before all have contributed"
)
SUM = Obligation(
    "sum",
    "sums",
    "no collective of two or more ranks completed, so there is no result to check",
    text="every rank's result is the sum of all inputs",
)
DEADLINE = Obligation(
    "deadline",
    "waits",
    text="a rank leaves each collective, or crashes, within the time bound",
    liveness=True,
)
OBLIGATIONS = (SUM, CONTRIBUTIONS, DEADLINE)


def check_all_reduce_results(
    records: Sequence[Record],
    lifecycle: Iterable[tuple[int, str, str]],
    bound_us: int,
    end_us: int,
    *,
    single_node: bool = False,
) -> Result:
    """Check every result, and unless ``bound_us`` is 0, that no live rank waits longer for one.

    The sum of a single rank tests nothing, unless the cluster has only a ``single_node``.
    """
    evidence = Evidence(*OBLIGATIONS)
    stream: list[Record] = merge_by_time(records, lifecycle)
    inputs: dict[Any, dict[str, Any]] = {}
    for at_us, node, seen, event in stream:
        if kind_of(seen) == "Contributed":
            inputs.setdefault(seen.collective, {})[node] = seen
        elif kind_of(seen) == "Reduced":
            given, left = (
                inputs.get(seen.collective, {}),
                f"{node} left collective {seen.collective}",
            )
            ranks = sorted(given[node].ranks) if node in given else [node]
            evidence.count(CONTRIBUTIONS)
            if absent := [rank for rank in ranks if rank not in given]:
                why = f"{left} before {', '.join(absent)} contributed"
                return evidence.violate(
                    CONTRIBUTIONS, why, (node,), at_us, (event,), keys=[seen.collective]
                )
            evidence.count(SUM, int(len(ranks) > 1 or single_node))
            if error := _describe_wrong_result(ranks, seen.values, given):
                joined = [e for _, _, one, e in stream if one is given.get(node)]
                why, keys = f"{left} {error}", [seen.collective]
                return evidence.violate(SUM, why, (node,), at_us, (*joined, event), keys=keys)
    if bound_us:
        _check_deadlines(evidence, stream, bound_us, end_us)
    results = evidence[CONTRIBUTIONS]
    why = f"all {results:,} results are the sum of their inputs"
    return evidence.verdict(why, {"results": results})


def _describe_wrong_result(
    ranks: list[str], values: tuple[float, ...], inputs: dict[str, Any]
) -> str | None:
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
    """Pair each contribution with the time of its result or of its rank's next crash, or None."""
    waits: list[tuple[Record, int | None]] = []
    pending: dict[str, dict[Any, list[int]]] = {}  # rank → collective → indexes into waits
    for record in records:
        at_us, node, seen, _ = record
        joined = pending.setdefault(node, {})
        if kind_of(seen) == "Contributed":
            joined.setdefault(seen.collective, []).append(len(waits))
            waits.append((record, None))
        elif kind_of(seen) == "Reduced" or seen in STOPS:
            for collective in list(joined) if seen in STOPS else (seen.collective,):
                for index in joined.pop(collective, ()):
                    waits[index] = (waits[index][0], at_us)
    return waits


def _check_deadlines(evidence: Evidence, stream: list[Record], bound_us: int, end_us: int) -> None:
    hung = []
    for record, left_us in _pair_inputs_with_result_times(stream):
        if (end_us if left_us is None else left_us) - record[0] > bound_us:
            hung.append(record)
        elif left_us is not None:
            evidence.count(DEADLINE)
    if hung:
        nodes = sorted({node for _, node, _, _ in hung})
        why = f"{', '.join(nodes)} hung in a collective for more than {format_duration(bound_us)}"
        at_us, _, seen, event = hung[0]
        evidence.violate(DEADLINE, why, nodes, at_us + bound_us, (event,), keys=[seen.collective])


def mean_time_in_collectives(records: Iterable[Record]) -> dict[str, Any]:
    """Measure each rank's mean time in the collectives that it completed."""
    waits: dict[str, list[int]] = {}
    unfinished = 0
    for (entered_us, node, _, _), left_us in _pair_inputs_with_result_times(records):
        if left_us is not None:
            waits.setdefault(node, []).append(left_us - entered_us)
        else:
            unfinished += 1
    means = {node: sum(times) / len(times) for node, times in sorted(waits.items())}
    return {
        "completed": max(map(len, waits.values()), default=0),
        "unfinished": unfinished,
        "mean_us": mean([time for times in waits.values() for time in times]),
        "ranks": {node: {"wait_us": wait_us} for node, wait_us in means.items()},
        "waits_least": min(means, key=means.__getitem__) if len({*means.values()}) > 1 else None,
    }
