"""Formats isolation anomalies, explaining each dependency by the reads and writes behind it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from splitbrain.sim.check.transactions.anomalies import (
    COMMITTED,
    SNAPSHOT,
    STRICT,
    UNCOMMITTED,
    Anomaly,
)
from splitbrain.sim.check.transactions.dependency_graph import Dependency
from splitbrain.sim.check.transactions.formatting import format_edn
from splitbrain.sim.check.transactions.read_write_sets import InitialVersion
from splitbrain.sim.check.transactions.versions import Key, Versions
from splitbrain.sim.history.operations import Operation

_MAX_LISTED = 12
"""Maximum number of micro-operations shown per transaction, and of edges per cycle."""
_ASSUMED_ORDER_NOTE = (
    "the order of these writes was not observed, but every other order also has a cycle"
)


def classify_cycle(versions: Versions, cycle: Sequence[Dependency], isolation: str) -> Anomaly:
    """Classify and describe a dependency cycle; ``isolation`` is the weakest level it violates."""
    numbers = tuple(dependency.before for dependency in cycle)
    names = {number: f"T{place}" for place, number in enumerate(numbers, 1)}
    lines = []
    for dependency in cycle[:_MAX_LISTED]:
        why = _explain_dependency(versions, dependency, names)
        lines.append(f"{names[dependency.before]} comes before {names[dependency.after]}: {why}")
    if len(cycle) > _MAX_LISTED:
        lines.append(f"and so on, until T{len(cycle)} comes before T1")
    if any(dependency.reason.guess is not None for dependency in cycle):
        lines.append(_ASSUMED_ORDER_NOTE)
    return Anomaly(_anomaly_name_for_cycle(cycle, isolation), "\n".join(lines), numbers)


def _anomaly_name_for_cycle(cycle: Sequence[Dependency], isolation: str) -> str:
    """Return Adya's name for a cycle, based on its anti-dependency and real-time edges."""
    kinds = [dependency.reason.kind for dependency in cycle]
    anti_dependencies = kinds.count("rw")
    if isolation == STRICT:  # even if real time only rules out the alternative version order
        if anti_dependencies == 0:
            return "G1c-realtime" if "wr" in kinds else "G0-realtime"
        return "G-single-realtime" if anti_dependencies == 1 else "G2-item-realtime"
    if isolation in (UNCOMMITTED, COMMITTED):
        return "G1c" if "wr" in kinds else "G0"
    if isolation == SNAPSHOT:
        return "G-single" if anti_dependencies < 2 else "G-nonadjacent"
    return "G2-item"


def _explain_dependency(versions: Versions, dependency: Dependency, names: dict[int, str]) -> str:
    """Explain why one transaction must precede another, citing their operations."""
    before, after, reason = dependency
    first = names[before]
    second = names[after]
    earlier = versions.transactions[before]
    later = versions.transactions[after]
    if reason.kind == "time":
        client = earlier.operation.client
        if client == later.operation.client and client != "?":
            return f"client {client} did {first} before {second}"
        return f"{first} had ended before {second} began"

    key = versions.keys[reason.key]
    key_name = format_edn(reason.key)
    if reason.kind == "wr":
        versions_read = [
            read.version
            for read in later.reads
            if read.key == reason.key and read.version in earlier.writes[reason.key]
        ]
        version = format_edn(versions_read[0])
        if key.listed:
            return f"{second} read {key_name} with {version}, which {first} appended"
        return f"{second} read {key_name} = {version}, which {first} wrote"
    if key.listed and reason.kind == "rw":
        missed = _first_missed_element(versions, before, after, key)
        return f"{first} read {key_name} without {missed}, which {second} appended"
    if key.listed:
        element, successor = _elements_showing_order(versions, before, after, key)
        appended = f"{second} appended {successor} to {key_name}"
        return f"{appended} after {element}, which {first} appended"

    overwritten = f"which {second} overwrote with {format_edn(later.writes[reason.key][-1])}"
    if reason.kind == "rw":
        version = next(format_edn(read.version) for read in earlier.reads if read.key == reason.key)
        return f"{first} read {key_name} = {version}, {overwritten}"
    version = format_edn(earlier.writes[reason.key][-1])
    return f"{first} wrote {key_name} = {version}, {overwritten}"


def _elements_showing_order(
    versions: Versions, before: int, after: int, key: Key
) -> tuple[str, str]:
    """Return list elements whose order shows that transaction ``before`` precedes ``after``."""
    earlier_appends = versions.transactions[before].writes[key.name]
    later_appends = versions.transactions[after].writes[key.name]
    predecessor = None
    for element in key.elements:
        if element in earlier_appends:
            predecessor = element
        elif element in later_appends and predecessor is not None:
            return format_edn(predecessor), format_edn(element)
    if predecessor is None:
        predecessor = earlier_appends[-1]
    return format_edn(predecessor), _format_unread_element(key, later_appends)


def _first_missed_element(versions: Versions, before: int, after: int, key: Key) -> str:
    """Return the first element that transaction ``after`` appended and ``before`` did not read."""
    reads = versions.transactions[before].reads
    appended = versions.transactions[after].writes[key.name]
    version = next(read.version for read in reads if read.key == key.name)
    length_read = 0 if isinstance(version, InitialVersion) else key.elements.index(version) + 1
    for element in key.elements[length_read:]:
        if element in appended:
            return format_edn(element)
    return _format_unread_element(key, appended)


def _format_unread_element(key: Key, appended: Sequence[Any]) -> str:
    """Format the first appended element that no transaction read."""
    unread = (element for element in appended if element not in key.elements)
    return format_edn(next(unread, appended[0]))


def format_anomaly(anomaly: Anomaly, versions: Versions, unit: str) -> str:
    """Format an anomaly: its name, the transactions involved and the explanation."""
    lines = [
        f"  T{place}  {_format_transaction(versions.transactions[number].operation, unit)}"
        for place, number in enumerate(anomaly.transactions[:_MAX_LISTED], 1)
    ]
    explanation = [f"  {line}" for line in anomaly.text.split("\n")]
    return "\n".join([anomaly.name, *lines, *explanation])


def _format_transaction(operation: Operation, unit: str) -> str:
    """Format a transaction as ``client 1: r x nil, append y 3   [0 µs, 10 µs]  line 4``."""
    steps = [
        f"{name.lstrip(':')} {format_edn(key)} {_format_truncated_value(value)}"
        for name, key, value in operation.result or operation.value
    ]
    more = f", and {len(steps) - _MAX_LISTED} more" if len(steps) > _MAX_LISTED else ""
    suffix = " µs" if unit == "us" else ""
    ended = {"ok": f"{operation.end}{suffix}", "fail": "aborted", "info": "never returned"}
    times = f"[{operation.start}{suffix}, {ended[operation.kind]}]"
    line = f"  line {operation.line}" if operation.line else ""
    return f"client {operation.client}: {', '.join(steps[:_MAX_LISTED])}{more}   {times}{line}"


def _format_truncated_value(value: Any) -> str:
    """Format a value, showing only the tail of a long list."""
    if isinstance(value, tuple) and len(value) > _MAX_LISTED:
        tail = format_edn(value[-_MAX_LISTED:])
        return f"[... {tail[1:]}"  # without the tail's own opening bracket
    return format_edn(value)
