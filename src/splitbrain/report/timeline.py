"""Tabulate the state changes or observations that led to a violation.

The table shows the data that the check examines: the servers' copies of a key, the fields that an
invariant reads, or emitted observations. It is limited to the nodes and keys named in the verdict.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.report.client_operations import operation_values, transaction_requests
from splitbrain.report.late_messages import messages_since
from splitbrain.report.number_format import NOTHING, format_timestamp
from splitbrain.report.observation_rows import observation_table, relevant_observations
from splitbrain.report.preceding_faults import altered_messages, dropped_messages
from splitbrain.report.state_changes import ABSENT, StateHistory, state_history
from splitbrain.report.timeline_rows import WIDTH, Row, add_row, entries, format_rows
from splitbrain.report.value_summary import describe_event, format_differences, join_nodes, leaves
from splitbrain.report.violation_state import select_state
from splitbrain.sim.trace.validate import Event

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Violated
    from splitbrain.sim.history.operations import Operation

_ROWS = 12
_MAX_NODES = 3
_ACCURACY_RULES = ("strong-accuracy", "eventual-strong-accuracy")


def timeline(run: RunResult, name: str, found: Violated) -> Iterator[str]:
    """Yield a table of the state changes or observations that led to a violation, if any.

    ``found`` is the violation, and ``name`` is the check that reported it.
    """
    states, operations = _relevant_changes(run, name, found), found.counterexample.operations
    if states is None:
        rows = relevant_observations(run, found)
        yield from observation_table(run, rows)
    else:
        rows = _merge_changes(run, states, operations)
        if operations:
            # Changes from before the returned value was written are irrelevant.
            rows = rows[_first_relevant_row(rows, operations) :]
        elif name == "converged":
            rows = _divergent_rows(rows, states)
        rows = _select_rows(rows, bool(operations))
        names = [*dict.fromkeys(entry for row in rows for entry in row.values)]
        if not names:
            return
        words = _format_states([*(row.values for row in rows), *states.held.values()])
        yield from format_rows(rows, words, f"{names[0] if len(names) == 1 else 'state'} becomes")
        if operations or name == "converged":
            held = dict(zip(states.held, words[len(rows) :], strict=True))
            yield from _final_states(found.counterexample.time_us, names, held)
        if operations:
            yield from dropped_messages(
                run, operations, rows[0].at_us, found.counterexample.time_us
            )
    if rows and unchanged_since(run, name, found) is not None:
        entries = dict.fromkeys(entry for row in rows for entry in row.values if entry)
        keys = dict.fromkeys(key for entry in entries for key in re.findall(r"\[(.+)\]$", entry))
        about = [*keys] or found.counterexample.nodes[-1:]
        if len(about) != 1:  # with several keys, it is unclear which update is missing
            return
        concerned = [*dict.fromkeys(node for row in rows for node in row.nodes)][:_MAX_NODES]
        since_us, until_us = rows[-1].at_us, found.counterexample.time_us
        yield from messages_since(run, concerned, about[0], since_us, until_us)


def unchanged_since(run: RunResult, name: str, found: Violated) -> int | None:
    """Return when (µs) the violating state arose, if the check only noticed it later.

    This applies to checks that are evaluated at a deadline or at the end of the run. Otherwise the
    result is None.
    """
    times: list[int] = []
    if name == "converged" or name.startswith("finally"):
        states = _relevant_changes(run, name, found)
        if states is not None and any(one.values for one in states.steps):
            # Pausing or resuming a node does not change its state.
            changes = (one for one in states.steps if one.event["kind"] not in ("pause", "resume"))
            times = [one.event["t"] for one in changes]
    elif found.rule in _ACCURACY_RULES:  # a false suspicion
        times = [row.at_us for row in relevant_observations(run, found) if row.values]
    return times[-1] if times and times[-1] < found.counterexample.time_us else None


def _relevant_changes(run: RunResult, name: str, found: Violated) -> StateHistory | None:
    """Return the changes to node state that are relevant to a violation.

    Returns None if the failed check examines emitted events (observations) instead of state.
    """
    at_end = name.startswith("eventually-always")  # its message describes the final state
    until_us = run.end_us if at_end else found.counterexample.time_us
    part = select_state(run, name, found)
    return None if part is None else state_history(run, part, until_us)


def _merge_changes(
    run: RunResult, states: StateHistory, operations: Sequence[Operation]
) -> list[Row]:
    """Convert state changes to timeline rows.

    Consecutive changes share one row if they set the same value on different nodes.
    """
    requests = transaction_requests(run) if any(one.op == "transact" for one in operations) else {}
    network_effects = altered_messages(run)
    rows: list[Row] = []
    for event, values in states.steps:
        add_row(
            rows, Row(event["t"], [event["node"]], _event(event, requests, network_effects), values)
        )
    return rows


def _first_relevant_row(rows: Sequence[Row], operations: Sequence[Operation]) -> int:
    """Return the index of the row at which the displayed timeline of a violation should start.

    This is the first row that mentions a value read or written by ``operations``. If there is no
    such row, the timeline starts three rows from the end.
    """
    known = {text for one in operations for text in operation_values(one)}
    for number, row in enumerate(rows):
        if known & {text for value in row.values.values() for text in leaves(value)}:
            return number
    return max(0, len(rows) - 3)


def _divergent_rows(rows: Sequence[Row], states: StateHistory) -> list[Row]:
    """Filter the timeline to the changes of one field or key on which the nodes disagree.

    The first field or key whose final value differs between nodes is used. If the nodes agree on
    everything, all rows are returned.
    """
    for entry in dict.fromkeys(entry for row in rows for entry in row.values):
        first, *others = [values.get(entry, ABSENT) for values in states.held.values()]
        if any(other != first for other in others):
            kept = [(row, row.values.keys() & {entry}) for row in rows]
            return [
                row._replace(values={entry: row.values[entry]} if has else {})
                for row, has in kept
                if has or not row.values
            ]
    return [*rows]


def _select_rows(rows: Sequence[Row], first: bool) -> list[Row]:
    """Choose which rows to show when a violation's timeline exceeds its length limit.

    Each node's last change to each field or key is kept, and so is the first row if ``first`` is
    true. Any remaining space goes to the most recent rows.
    """
    last = {
        (node, name): n for n, row in enumerate(rows) for node in row.nodes for name in row.values
    }
    kept = {*sorted({*last.values()})[-_ROWS + first :], *([0] if first and rows else [])}
    others = [n for n in range(len(rows)) if n not in kept]
    return [rows[n] for n in sorted([*kept, *others[max(0, len(others) + len(kept) - _ROWS) :]])]


def _format_states(states: Sequence[Mapping[str, Any]]) -> list[dict[str, str]]:
    """Format state entries, shortening long values to the parts in which they differ."""
    words = [dict.fromkeys(one, NOTHING) for one in states]
    for name in dict.fromkeys(name for one in states for name in one):
        indexes = [n for n, one in enumerate(states) if one.get(name, ABSENT) is not ABSENT]
        for n, text in zip(
            indexes, format_differences(states[n][name] for n in indexes), strict=True
        ):
            words[n][name] = text
    return words


def _final_states(
    at_us: int, names: Sequence[str], held: Mapping[str, Mapping[str, str]]
) -> Iterator[str]:
    """List each server's state at the time of the violation, grouping servers with equal values."""
    having: dict[str, list[str]] = {}
    for node, values in held.items():
        shown = {name: values[name] for name in names if name in values}
        text = entries(shown, len(names) > 1) or (NOTHING if len(names) == 1 else "")
        having.setdefault(text, []).append(node)
    text = "; ".join(f"{join_nodes(nodes)}: {text}" for text, nodes in having.items() if text)
    yield from textwrap.wrap(
        f"state at {format_timestamp(at_us)}: {text}",
        WIDTH,
        initial_indent="  ",
        subsequent_indent="    ",
    )


def _event(
    event: Event, requests: Mapping[str, str], network_effects: Mapping[tuple[int, int], str]
) -> str:
    """Describe a trace event briefly.

    If the event is part of a transaction, the client's request for that transaction is added.
    """
    value = event.get("value")
    about = value.get("tx") if isinstance(value, dict) else None
    request = requests.get(".".join(map(str, about)), "") if isinstance(about, list) else ""
    return f"{describe_event(event, network_effects)}{': ' * bool(request)}{request}"
