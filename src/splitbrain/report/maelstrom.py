"""Format the statistics of a Maelstrom workload."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from splitbrain._runtime.remarks import Kind, Remark


def maelstrom_lines(_: str, found: Mapping[str, Any]) -> Iterator[str]:
    """Yield the runtime, the numbers that the challenges set targets for, and any notes."""
    if not found:
        yield "maelstrom: the run has no Maelstrom workload"
        return
    outcomes = "{count:,} ({ok_count:,} ok, {fail_count:,} fail, {info_count:,} info)"
    rows = [("runtime:", found["runtime"]), ("operations:", outcomes.format(**found["stats"]))]
    rows += [("", error) for error in found["errors"]]
    if found["msgs_per_op"]["all"] is not None:
        text = "{servers:.2f} between servers, {all:.2f} with clients"
        rows.append(("msgs-per-op:", text.format(**found["msgs_per_op"])))
    if latencies := found.get("stable_latencies_ms"):
        text = "median {p50:,} ms, p95 {p95:,} ms, p99 {p99:,} ms, max {max:,} ms"
        rows.append(("stable latency:", text.format(**latencies)))
    rows += [("note:", note) for note in found["notes"]]
    rows += [("warning:", warning) for warning in found.get("warnings", ())]
    yield from (f"{label:16}{text}" for label, text in rows)


def missing_key_remarks(raw: Mapping[str, Any]) -> Iterator[Remark]:
    """Name the keys that a scenario, given as plain data, omits but ``maelstrom test`` sets."""
    traffic = raw.get("traffic")
    parameters = raw.get("parameters") or {}
    if raw.get("protocol") != "maelstrom" or not traffic:
        return
    keys = [
        (parameters, "parameters", "await_setup", "true"),
        (parameters, "parameters", "read_interval", "100us"),
        (traffic, "traffic", "msg_ids", "per-client"),
    ]
    if traffic.get("maelstrom") == "kafka" and not traffic.get("calls"):
        keys.append((traffic, "traffic", "empty_polls", "true"))
    missing = [f"{path}.{key}: {value}" for given, path, key, value in keys if key not in given]
    if missing:
        yield Remark(
            f"to test the program as Maelstrom would, set {', '.join(missing)}", Kind.PREMISE
        )
