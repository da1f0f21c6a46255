"""Locate and describe the trace event that made a run's failure nearly inevitable."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import Any

from splitbrain._runtime.text import truncate
from splitbrain.search.root_cause.branched_runs import FailingRun, advance
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.trace.format_events import format_value

_MAX_VALUE_LENGTH = 100


@dataclass(frozen=True, slots=True)
class Event:
    """An event of the analyzed run, with a human-readable description.

    Attributes:
        id: The event's id in the trace, or None if it is not traced.
        fault: Whether the event is the start or end of a fault.
        sends: The number of messages sent, each with random latency and loss.
    """

    time_us: int
    text: str
    id: int | None = None
    fault: bool = False
    sends: int = 0

    def to_json(self) -> dict[str, Any]:
        """Return the event as JSON-compatible data."""
        return {"us": self.time_us, "id": self.id, "text": self.text, "fault": self.fault}


def event_before(run: FailingRun, moment: int) -> Event:
    """Replay the first ``moment`` events of the failing run, and describe the last of them."""
    if moment <= 1:
        return Event(0, "the nodes boot and set their first randomized timers")
    active = run.begin(Recorder)
    with closing(active.cluster):
        advance(active, moment - 1)
        recorder, engine = active.cluster.recorder, active.cluster.engine
        assert recorder is not None
        first = recorder.next_id
        with active.cluster.wrap_timeout_and_exit_errors():
            engine.run_until_us(max(run.end_us, active.end_us), max_events=1)
    new = [event for event in recorder.events() if event["id"] >= first]
    if not new:
        return Event(engine.now, "an internal event that is not traced")
    sends = sum("send" in effect for event in new for effect in event.get("effects", ()))
    fault = new[0]["kind"] in ("fault", "heal")
    return Event(engine.now, describe_trace_event(new[0]), new[0]["id"], fault, sends)


def describe_trace_event(event: dict[str, Any]) -> str:
    """Describe a trace event, such as ``n3 receives Ping() from n1 and sends Ack to n1``."""
    node, value = event["node"], _short(event.get("value"))
    match event["kind"]:
        case "fault":
            return str(event["text"])
        case "heal":
            return f"a fault ends: {event['text']}"
        case "message":
            text = f"{node} receives {value} from {event['src']}"
        case "timer":
            text = f"{node}'s timer {value} fires"
        case "operation":
            text = f"{node} receives the operation {value}"
        case "start":
            text = f"{node} boots"
        case kind:
            return f"{node}: {kind} {value}".rstrip()
    return text + _describe_sends(event.get("effects", ()))


def _describe_sends(effects: Sequence[dict[str, Any]]) -> str:
    """Describe the messages that a step sends, grouping the recipients by message type."""
    to: dict[str, list[str]] = {}
    for effect in effects:
        if "send" in effect:
            to.setdefault(_type(effect["value"]), []).append(effect["send"])
    sent = [f"{name} to {', '.join(nodes)}" for name, nodes in to.items()]
    return f" and sends {' and '.join(sent)}" if sent else ""


def _type(value: Any) -> str:
    return str(value.get("$")) if isinstance(value, dict) else _short(value)


def _short(value: Any) -> str:
    return "" if value is None else truncate(format_value(value), _MAX_VALUE_LENGTH)
