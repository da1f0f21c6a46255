"""Rewrite a workload or a script, so that shrinking can remove each operation and each client."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.traffic.workload import substitute_index
from splitbrain.sim.units import format_duration, parse_duration

MAX_EXPANDED_CALLS = 300
"""The maximum number of operations to expand a workload into."""

Raw = dict[str, Any]


def expand_workload(
    work: Sequence[Mapping[str, Any]], made: Sequence[tuple[int, NodeId]] = ()
) -> list[Raw]:
    """Expand repeating workload entries into one entry per operation, in time order.

    A workload with too many operations is not expanded. ``made`` lists the (time in µs, node) of
    each operation in the failing run, and is used to replace random targets by the actual nodes.
    """
    if sum(line.get("times", 1) for line in work) > MAX_EXPANDED_CALLS:
        return [dict(line) for line in work]
    calls = sorted((call for line in work for call in _calls(line)), key=lambda call: call[0])
    if [at_us for at_us, _ in calls] == [at_us for at_us, _ in made]:
        return [{**call, "node": node} for (_, call), (_, node) in zip(calls, made, strict=True)]
    return [call for _, call in calls]


def with_lowest_client_numbers(calls: Sequence[Mapping[str, Any]], period: int) -> list[Raw]:
    """Give the clients of scripted calls the lowest numbers that are equal modulo ``period``."""
    names: dict[str, str] = {}
    for number in sorted({int(call["client"][1:]) for call in calls}):
        lower = (f"c{one}" for one in range((number - 1) % period + 1, number + 1, period))
        names[f"c{number}"] = next(name for name in lower if name not in names.values())
    return [{**call, "client": names[call["client"]]} for call in calls]


def _calls(line: Mapping[str, Any]) -> Iterator[tuple[int, Raw]]:
    """Yield (time in µs, operation) for each repetition of an entry, substituting ``{i}``.

    This must match the expansion in `splitbrain.scenarios.traffic.workload`.
    """
    at_us, every_us = parse_duration(line["at"]), parse_duration(line.get("every", "0s"))
    kept = {key: value for key, value in line.items() if key not in ("times", "every")}
    for number in range(line.get("times", 1)):
        moment_us = at_us + number * every_us
        call = {**kept, "at": format_duration(moment_us)}
        if "with" in line:
            call["with"] = {
                name: substitute_index(v, number + 1) for name, v in line["with"].items()
            }
        yield moment_us, call
