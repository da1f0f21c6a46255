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
    lines = [
        f"{names[d.before]} comes before {names[d.after]}: "
        f"{_explain_dependency(versions, d, names)}"
        for d in cycle[:_MAX_LISTED]
    ]
    if len(cycle) > _MAX_LISTED:
        lines.append(f"and so on, until T{len(cycle)} comes before T1")
    if any(dependency.reason.guess is not None for dependency in cycle):
        lines.append(_ASSUMED_ORDER_NOTE)
    return Anomaly(_anomaly_name_for_cycle(cycle, isolation), "\n".join(lines), numbers)


def _anomaly_name_for_cycle(cycle: Sequence[Dependency], isolation: str) -> str:
    """Return Adya's name for a cycle, based on its anti-dependency and real-time edges."""
    kinds = [dependency.reason.kind for dependency in cycle]
    if isolation == STRICT:  # even if real time only rules out the alternative version order
        reads = kinds.count("rw")
        name = ("G1c" if "wr" in kinds else "G0", "G-single", "G2-item")[min(reads, 2)]
        return f"{name}-realtime"
    if isolation in (UNCOMMITTED, COMMITTED):
        return "G1c" if "wr" in kinds else "G0"
    if isolation == SNAPSHOT:
        return "G-single" if kinds.count("rw") < 2 else "G-nonadjacent"
    return "G2-item"


def _explain_dependency(versions: Versions, dependency: Dependency, names: dict[int, str]) -> str:
    """Explain why one transaction must precede another, citing their operations."""
    before, after, (kind, key, _) = dependency
    first, second = names[before], names[after]
    one, other = versions.transactions[before], versions.transactions[after]
    if kind == "time":
        if one.operation.client == other.operation.client != "?":
            return f"client {one.operation.client} did {first} before {second}"
        return f"{first} had ended before {second} began"
    name, listed = format_edn(key), versions.keys[key].listed
    if kind == "wr":
        read = [r.version for r in other.reads if r.key == key and r.version in one.writes[key]]
        if listed:
            return f"{second} read {name} with {format_edn(read[0])}, which {first} appended"
        return f"{second} read {name} = {format_edn(read[0])}, which {first} wrote"
    if listed and kind == "rw":
        missed = _first_missed_element(versions, before, after, versions.keys[key])
        return f"{first} read {name} without {missed}, which {second} appended"
    if listed:
        found, following = _elements_showing_order(versions, before, after, versions.keys[key])
        return f"{second} appended {following} to {name} after {found}, which {first} appended"
    replaced = f"overwrote with {format_edn(other.writes[key][-1])}"
    if kind == "rw":
        found = next(format_edn(read.version) for read in one.reads if read.key == key)
        return f"{first} read {name} = {found}, which {second} {replaced}"
    return f"{first} wrote {name} = {format_edn(one.writes[key][-1])}, which {second} {replaced}"


def _elements_showing_order(
    versions: Versions, before: int, after: int, key: Key
) -> tuple[str, str]:
    """Return list elements whose order shows that transaction ``before`` precedes ``after``."""
    mine, own = (versions.transactions[number].writes[key.name] for number in (before, after))
    found = None
    for element in key.elements:
        if element in mine:
            found = element
        elif element in own and found is not None:
            return format_edn(found), format_edn(element)
    return format_edn(mine[-1] if found is None else found), _format_unread_element(key, own)


def _first_missed_element(versions: Versions, before: int, after: int, key: Key) -> str:
    """Return the first element that transaction ``after`` appended and ``before`` did not read."""
    reads, own = versions.transactions[before].reads, versions.transactions[after].writes[key.name]
    version = next(read.version for read in reads if read.key == key.name)
    known = 0 if isinstance(version, InitialVersion) else key.elements.index(version) + 1
    return next(
        (format_edn(e) for e in key.elements[known:] if e in own), _format_unread_element(key, own)
    )


def _format_unread_element(key: Key, appended: Sequence[Any]) -> str:
    """Format the first appended element that no transaction read."""
    return format_edn(next((e for e in appended if e not in key.elements), appended[0]))


def format_anomaly(anomaly: Anomaly, versions: Versions, unit: str) -> str:
    """Format an anomaly: its name, the transactions involved and the explanation."""
    lines = [
        f"  T{place}  {_format_transaction(versions.transactions[number].operation, unit)}"
        for place, number in enumerate(anomaly.transactions[:_MAX_LISTED], 1)
    ]
    return "\n".join([anomaly.name, *lines, *(f"  {line}" for line in anomaly.text.split("\n"))])


def _format_transaction(operation: Operation, unit: str) -> str:
    """Format a transaction as ``client 1: r x nil, append y 3   [0 µs, 10 µs]  line 4``."""
    steps = [
        f"{name.lstrip(':')} {format_edn(key)} {_format_truncated_value(value)}"
        for name, key, value in operation.result or operation.value
    ]
    more = f", and {len(steps) - _MAX_LISTED} more" if len(steps) > _MAX_LISTED else ""
    µs = " µs" if unit == "us" else ""
    ended = {"ok": f"{operation.end}{µs}", "fail": "aborted", "info": "never returned"}
    times = f"[{operation.start}{µs}, {ended[operation.kind]}]"
    line = f"  line {operation.line}" if operation.line else ""
    return f"client {operation.client}: {', '.join(steps[:_MAX_LISTED])}{more}   {times}{line}"


def _format_truncated_value(value: Any) -> str:
    """Format a value, showing only the tail of a long list."""
    if isinstance(value, tuple) and len(value) > _MAX_LISTED:
        return f"[... {format_edn(value[-_MAX_LISTED:])[1:]}"
    return format_edn(value)
