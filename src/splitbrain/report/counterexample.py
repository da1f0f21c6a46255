"""Format a counterexample: actual and expected results, node states, leaders and causes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.canonical import to_json_data
from splitbrain.report.causal_chain import causes
from splitbrain.report.client_operations import format_short, operation_lines, replies
from splitbrain.report.linearizability_failure import explain_nonlinearizable, trace_hint
from splitbrain.report.number_format import NOTHING, format_timestamp, in_seconds
from splitbrain.report.table import table
from splitbrain.report.timeline import timeline, unchanged_since
from splitbrain.report.value_summary import brief, leaves, truncate

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.replicated_log import ReplicatedLogInvariants, State
    from splitbrain.sim.check.result import Violated


_WIDTH = 94
_RARE = 5
_MAX_OPERATIONS = 8
_ENTRIES = 3


def counterexample(run: RunResult, name: str, found: Violated, folder: str) -> Iterator[str]:
    """Yield the report lines that explain a violation.

    ``found`` is the violation, and ``name`` is the check that reported it.

    ``folder`` is the run's directory, which appears in suggested commands.
    """
    from splitbrain.sim.units import format_duration

    shown = found.counterexample
    where = f" ({', '.join(shown.nodes)})" if shown.nodes else ""
    lines = [*_lines(run, name, found, folder)]
    if lines:
        yield ""
        yield f"counterexample to {name} at {in_seconds(format_duration(shown.time_us))}{where}"
        yield from lines


def _lines(run: RunResult, name: str, found: Violated, folder: str) -> Iterator[str]:
    """Yield the report lines with the details of a violation, beyond its one-line message."""
    shown = found.counterexample
    monitor = run.attached.get(name)
    if shown.operations:
        answered, last = replies(run), shown.operations[-1]
        if (failure := getattr(monitor, "failure", None)) is not None:
            yield from explain_nonlinearizable(run, failure, answered)
        elif "\n" in shown.explanation:  # a multi-line explanation already lists the operations
            yield from (f"  {line}" for line in shown.explanation.splitlines())
        else:
            yield from operation_lines(shown.operations[-_MAX_OPERATIONS:], answered)
        led = [*_leaders(run, last.start, last.end or last.start)]
        yield from led or (
            [] if last.key is None else _rare_observations(run, last.end or last.start)
        )
        yield from timeline(run, name, found)
        yield from causes(run, [answered[last.id]["id"]] if last.id in answered else [])
        yield from trace_hint(run, last, folder)
        return
    if shown.explanation and shown.explanation not in found.why:
        yield f"  {shown.explanation}"
    # Only Raft's monitor keeps node states; other logs have no terms to show.
    if monitor is not None and hasattr(monitor, "states"):
        yield from _logs(monitor, shown.nodes)
    else:
        yield from timeline(run, name, found)
    if name == "replicated-log":
        yield from _leaders(run, shown.time_us, shown.time_us)
    # If the check noticed late, the event at which it noticed is not the cause.
    if unchanged_since(run, name, found) is None:
        yield from causes(run, shown.event_ids)


def _leaders(run: RunResult, from_us: int, to_us: int) -> Iterator[str]:
    """List the nodes that were leader during a time interval; yield nothing if none ever led."""
    from splitbrain.sim.check.elections import extract_leader_events, summarize_elections

    found = summarize_elections(extract_leader_events(run.stream), (), run.end_us)
    if found is None:
        return
    views = any(hasattr(run.cluster.nodes[node].process, "view") for node in run.scenario.nodes)
    term = "view" if views else "term"
    led = [f"{one.node} ({term} {one.term})" for one in found.tenures_during(from_us, to_us)]
    yield f"  leader at that time: {', '.join(led) or 'none'}"


def _rare_observations(run: RunResult, until_us: int) -> Iterator[str]:
    """Yield report lines for up to two unusual protocol events that precede a violation.

    An event is unusual if its type, such as a view change, occurs rarely in the run. Only events
    that mention a server are considered, and the most recent are shown.
    """
    nodes = {*run.scenario.nodes}
    emitted = [
        one
        for one in run.observations
        if one[0] <= until_us and one[1] in nodes and nodes & {*leaves(to_json_data(one[2]))}
    ]
    counts = Counter(type(seen) for _, _, seen, _ in emitted)
    for at_us, node, seen, _ in [one for one in emitted if counts[type(one[2])] <= _RARE][-2:]:
        yield (
            f"  {node} emitted at {format_timestamp(at_us)}: "
            f"{truncate(brief(to_json_data(seen)), _WIDTH)}"
        )


# -- replicated logs ----------------------------------------------------------------------------


def _logs(monitor: ReplicatedLogInvariants, concerned: Sequence[str]) -> Iterator[str]:
    """Tabulate each node's Raft state and relevant log entries at the time of the violation."""
    states, at = monitor.states, monitor.index
    rows = [
        [
            ">" if node in concerned else "",
            node,
            state.role.name.lower().replace("_", "-"),
            str(state.term),
            state.voted_for or NOTHING,
            str(state.commit_index),
            _entries(state.log, at),
        ]
        for node, state in states.items()
    ]
    header = ("", "node", "role", "term", "voted for", "committed", "log, as index:term")
    yield from table(header, rows, right=(3, 5))
    if at is not None:
        yield from _at_index(states, at, monitor.known.committed.get(at))


def _entries(log: Any, at: int | None) -> str:
    """Format the log entries around index ``at``, or the last few, as ``index:term``."""
    first, last = log.first, log.last_index
    if last < first:
        return "empty"
    middle = min(last, last if at is None else at + _ENTRIES // 2)
    start = max(first, middle - _ENTRIES)
    shown = " ".join(f"{index}:{log[index].term}" for index in range(start, middle + 1))
    return f"{'… ' if start > first else ''}{shown}{' …' if middle < last else ''}"


def _at_index(states: dict[str, State], at: int, committed: Any) -> Iterator[str]:
    """List the distinct entries at log index ``at`` and the nodes that hold each one."""
    holders: dict[Any, list[str]] = {}
    for node, state in states.items():
        if state.log.first <= at <= state.log.last_index:
            holders.setdefault(state.log[at], []).append(node)
    yield f"  entry {at:,}"
    for entry, nodes in holders.items():
        first = ", committed first" if entry == committed else ""
        yield f"    {', '.join(nodes)}: {_format_command(entry)} of term {entry.term}{first}"
    if committed is not None and committed not in holders:
        yield (
            f"    in no log now: {_format_command(committed)} "
            f"of term {committed.term}, committed first"
        )


def _format_command(entry: Any) -> str:
    """Format a log entry's command, adding the client and request number if it has them."""
    command = entry.command
    inner = getattr(command, "command", None)
    if inner is None or not all(
        hasattr(command, name) for name in ("client", "session", "sequence")
    ):
        return format_short(command)
    return (
        f"{format_short(inner)} from {command.client}, request {command.session}.{command.sequence}"
    )
