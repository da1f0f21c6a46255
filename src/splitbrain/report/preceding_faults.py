"""Describe the faults before a violation: Byzantine nodes, injected faults and message loss."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from splitbrain.report.number_format import count, format_timestamp, in_seconds
from splitbrain.report.trace_index import LazyEvents
from splitbrain.sim.faults.faults import Fault, Twin
from splitbrain.sim.faults.plan import describe

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.faults.inject import Usage
    from splitbrain.sim.history.operations import Operation
    from splitbrain.sim.trace.validate import Event

_MAX_DROPS = 3
_PAST_TENSE = {"drop": "dropped", "duplicate": "duplicated", "corrupt": "corrupted"}


def faults_before(run: RunResult, at_us: int) -> Iterator[str]:
    """Yield sentences on Byzantine nodes, the latest fault and network errors up to ``at_us``."""
    started = [usage for usage in run.usage if usage.touched and usage.start_time_us <= at_us]
    for usage in started:
        if isinstance(usage.fault, Twin):
            yield f"{', '.join(usage.targets)} is Byzantine: {_with_targets(usage)}."
    others = [usage for usage in started if not isinstance(usage.fault, Twin)]
    network = _network(run, at_us)
    if others:
        last = max(others, key=lambda usage: usage.start_time_us)
        yield f"Last fault before the violation: {_with_targets(last)}."
        if network:
            yield f"{network[0].upper()}{network[1:]}."
    elif network:
        yield f"No injected fault preceded the violation, but {network}."
    elif not started:
        yield "No fault preceded the violation."


def format_fault(fault: Fault, note: str = "") -> str:
    """Describe a fault in English, with times in seconds like the rest of a report."""
    # Shorten "between X and X" to "between X".
    return re.sub(r"between (.+) and \1:", r"between \1:", in_seconds(describe(fault) + note))


def _with_targets(usage: Usage) -> str:
    """Describe a fault, adding its target nodes if the description does not name them."""
    text = format_fault(usage.fault, usage.trigger_status_suffix)
    whom = ", ".join(node for node in usage.targets[:3] if node not in text)
    return f"{text} ({whom})" if whom and len(usage.targets) <= 3 else text


def _network(run: RunResult, at_us: int) -> str:
    """Describe how many messages were dropped, duplicated or corrupted up to ``at_us``.

    Without a trace, the counts cover the whole run.
    """
    network, recorder = run.cluster.network, run.cluster.recorder
    counts = Counter(
        {"drop": network.drop_counts_by_reason().get("loss", 0), "duplicate": network.duplicated}
    )
    if recorder is not None:
        counts = Counter(
            event["kind"]
            for event in LazyEvents(recorder).naming(("drop", "duplicate", "corrupt"))
            if event["t"] <= at_us and event.get("reason", "loss") == "loss"
        )
    clauses = [
        f"{word} {count(counts[kind])}" for kind, word in _PAST_TENSE.items() if counts[kind]
    ]
    if not clauses:
        return ""
    clauses[0] += " message" if clauses[0].endswith(" 1") else " messages"
    when = "in the whole run the network" if recorder is None else "by then the network had"
    return f"{when} {', '.join(clauses)}"


def altered_messages(run: RunResult) -> dict[tuple[int, int], str]:
    """Map each message that was altered in flight to "duplicated" or "corrupted".

    A message is identified by the id of the step that sent it and its index in that step.
    """
    recorder = run.cluster.recorder
    events = () if recorder is None else LazyEvents(recorder).naming(("duplicate", "corrupt"))
    return {
        (event["cause"], event["index"]): _PAST_TENSE[event["kind"]]
        for event in events
        if "index" in event
    }


def dropped_messages(
    run: RunResult, operations: Sequence[Operation], since_us: int, until_us: int
) -> Iterator[str]:
    """Yield report lines for dropped messages that may explain a consistency violation.

    These are messages between servers that mention the key accessed by ``operations``.
    """
    recorder, keys = run.cluster.recorder, {one.key for one in operations} - {None}
    if recorder is None or len(keys) != 1:
        return
    gone: dict[tuple[str, str, str], list[Event]] = {}
    for event in LazyEvents(recorder).naming(keys):
        if event["kind"] != "drop" or not since_us <= event["t"] <= until_us:
            continue
        if event["node"] in run.scenario.nodes and event["src"] in run.scenario.nodes:
            which = event["value"]["$"], event["src"], event["reason"].partition(" (")[0]
            gone.setdefault(which, []).append(event)
    for (name, src, reason), events in [*gone.items()][-_MAX_DROPS:]:
        whom = ", ".join(dict.fromkeys(event["node"] for event in events))
        often = f"{len(events)} times from {format_timestamp(events[0]['t'])} on"
        when = often if len(events) > 1 else f"at {format_timestamp(events[0]['t'])}"
        yield f"  dropped: {name} from {src} to {whom} ({reason}), {when}"
