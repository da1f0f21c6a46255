"""List the RPCs, requests and log lines of programs that preceded a failure."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING

from splitbrain.report.number_format import format_timestamp
from splitbrain.report.trace_index import LazyEvents
from splitbrain.report.value_summary import brief, truncate
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.sim.programs.output import Output, strip_ansi_colours

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_MAX_MESSAGES, _MAX_OUTPUT, _WIDTH = 12, 8, 130
_Line = tuple[int, int, str]  # time, event id, text


def program_activity(run: RunResult) -> Iterator[str]:
    """Yield the last deliveries and output lines before the earliest failure of a traced run."""
    recorder = run.cluster.recorder
    if recorder is None or not run.scenario.kinds.has_programs or not (found := failures(run)):
        return
    until_us = min(violation.counterexample.time_us for _, violation in found)
    messages = [*islice(_deliveries(LazyEvents(recorder), until_us), _MAX_MESSAGES)]
    output = [
        (at_us, event, f"{node} {seen.stream}: {strip_ansi_colours(seen.text)}")
        for at_us, node, seen, event in run.observations
        if isinstance(seen, Output) and at_us <= until_us
    ]
    lines = sorted([*messages, *output[-_MAX_OUTPUT:]], key=lambda line: line[:2])
    if lines:
        yield from ("", "last messages and log lines before the failure")
    for at_us, _, text in lines:
        printable = "".join(char if char.isprintable() else " " for char in text)
        yield f"  {format_timestamp(at_us)}  {truncate(printable, _WIDTH)}"


def _deliveries(events: LazyEvents, until_us: int) -> Iterator[_Line]:
    """Yield the deliveries of payloads and the crashes between them, latest first."""
    for number in reversed(range(bisect_right(events, until_us, key=lambda event: event["t"]))):
        event = events[number]
        if event["kind"] == "message" and (text := _payload(event.get("value"))):
            yield event["t"], event["id"], f"{event['src']} → {event['node']}: {text}"
        elif event["kind"] == "crash":
            yield event["t"], event["id"], f"{event['node']} crashes"


def _payload(message: object) -> str:
    """Describe a packet or a Maelstrom message. Return "" for handshakes and other messages."""
    match message:
        case {"$": "Tcp" | "Udp", "text": str(text)} if text != "gRPC settings":
            return text
        case {"$": name, "body": body}:
            return f"{name} {brief(body)}"
    return ""
