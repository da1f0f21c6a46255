"""The files that Maelstrom's users expect: ``history.edn``, ``results.edn`` and node logs."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

import msgspec

from splitbrain.scenarios.checks.maelstrom_workloads.maelstrom import (
    failure_reason,
    history_of,
    is_register_error,
    workload_of,
)
from splitbrain.scenarios.checks.measurement.maelstrom_statistics import (
    QUANTILES,
    count_messages,
    count_outcomes,
    maelstrom_statistics,
)
from splitbrain.sim.check.evidence import combine_results
from splitbrain.sim.check.result import Result
from splitbrain.sim.faults.plan import describe
from splitbrain.sim.history.operations import Operation
from splitbrain.sim.programs.maelstrom.divergence import ENVIRONMENT_FILE, record_environment
from splitbrain.sim.programs.output import Output
from splitbrain.sim.programs.program import ProgramError

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


class _Keyword(str):
    """An EDN keyword, without its colon."""


def maelstrom_files(run: RunResult) -> dict[str, bytes]:
    """Return the files' contents by name; none unless the run has a Maelstrom workload."""
    if not workload_of(run):
        return {}
    events = sorted((*_fault_events(run), *_client_events(run)), key=lambda event: event["time"])
    results = ",\n ".join(f":{key} {_edn(value)}" for key, value in _results(run).items())
    files = {
        "history.edn": [_edn({"index": index, **event}) for index, event in enumerate(events)],
        "results.edn": [f"{{{results}}}"],
        ENVIRONMENT_FILE: [msgspec.json.encode(record_environment()).decode()],
        **{f"node-logs/{node}.log": lines for node, lines in _logs(run).items()},
    }
    return {
        name: "".join(f"{line}\n" for line in lines).encode(errors="backslashreplace")
        for name, lines in files.items()
    }


def _edn(value: Any) -> str:
    """Encode a value. String keys become keywords in our dicts, but not in a program's Maps."""
    if type(value) is int:
        return str(value)
    if isinstance(value, Mapping):
        ours = isinstance(value, dict)
        keys = (_Keyword(key) if ours and isinstance(key, str) else key for key in value)
        pairs = zip(keys, value.values(), strict=True)
        return "{" + ", ".join(f"{_edn(key)} {_edn(item)}" for key, item in pairs) + "}"
    if isinstance(value, tuple | list):
        return f"[{' '.join(map(_edn, value))}]"
    if isinstance(value, _Keyword):
        return f":{value.replace('_', '-')}"
    return "nil" if value is None else json.dumps(value)


def _logs(run: RunResult) -> dict[str, list[str]]:
    logs: dict[str, list[str]] = {node: [] for node in run.scenario.nodes}
    for _, node, seen, _ in run.observations:
        if isinstance(seen, Output):
            logs.setdefault(node, []).append(seen.text)
    if isinstance(run.error, ProgramError):
        logs.setdefault(run.error.node, []).extend(run.error.stderr)
    return logs


def _event(at_us: int, kind: str, process: object, f: str, value: object) -> dict[str, Any]:
    event = {"time": at_us * 1000, "type": _Keyword(kind), "process": process}
    return {**event, "f": _Keyword(f), "value": value}


def _fault_events(run: RunResult) -> Iterator[dict[str, Any]]:
    for record in run.fault_records:
        for f, at_us in (("start", record.began_us), ("stop", record.ended_us)):
            if at_us is not None and at_us <= run.end_us:
                yield _event(at_us, "info", _Keyword("nemesis"), f, describe(record.fault))


def _client_events(run: RunResult) -> Iterator[dict[str, Any]]:
    assert run.scenario.traffic is not None
    processes = {name: number for number, name in enumerate(run.scenario.traffic.names)}
    previous: dict[str, Operation] = {}
    for o in history_of(run):
        # A Jepsen process has one operation at a time, and none after an indeterminate one.
        if (last := previous.get(o.client)) and (last.kind == "info" or (last.end or 0) > o.start):
            processes[o.client] += len(processes)
        previous[o.client], process = o, processes[o.client]
        yield _event(o.start, "invoke", process, o.op, _value(o, completed=False))
        if o.end is None:
            continue
        error: dict[str, str]
        if o.op == "cas" and is_register_error(o):
            kind, error = "fail", {"error": _Keyword("precondition-failed")}
        else:
            kind, error = o.kind, {} if o.kind == "ok" else {"error": failure_reason(run, o)}
        yield _event(o.end, kind, process, o.op, _value(o, completed=kind == "ok")) | error


def _value(o: Operation, *, completed: bool) -> object:
    if o.op == "send":
        return [[_Keyword("send"), o.key, [o.result, o.value] if completed else o.value]]
    if o.op == "poll":
        return [[_Keyword("poll"), o.result]] if completed else [[_Keyword("poll")]]
    value = o.result if completed and o.result is not None and o.op != "cas" else o.value
    if o.op == "txn":
        return [[_Keyword(f), key, item] for f, key, item in value]
    return value if o.key is None else [o.key, value]


def _validity(result: Result) -> dict[str, Any]:
    valid = {"ok": True, "violated": False, "unknown": _Keyword("unknown")}[result.verdict]
    return {"valid?": valid, "why": result.why}


def _results(run: RunResult) -> dict[str, Any]:
    found, checks = run.metrics.get("maelstrom") or maelstrom_statistics(run), dict(run.checks)
    history = history_of(run)
    names = sorted({o.op for o in history})
    by_f = {name: count_outcomes([o for o in history if o.op == name]) for name in names}
    stats = {**found["stats"], "by-f": by_f}
    availability = {"ok-fraction": stats["ok_count"] / stats["count"] if stats["count"] else 1}
    for name, section in (("replies", stats), ("availability", availability)):
        if (result := checks.pop(f"maelstrom[{name}]", None)) is not None:
            section |= _validity(result)
    workload = _validity(combine_results(checks.values()))
    workload |= {key: found[key] for key in ("stable_count", "lost_count", "notes") if key in found}
    if latencies := found.get("stable_latencies_ms"):
        workload["stable-latencies"] = {QUANTILES[name]: ms for name, ms in latencies.items()}
    return {
        "seed": run.seed,
        "runtime": found["runtime"],
        "stats": stats,
        "availability": availability,
        "net": count_messages(run, history),
        "workload": workload,
        "valid?": _validity(run.verdict)["valid?"],
    }
