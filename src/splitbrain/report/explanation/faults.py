"""Finds the injected fault behind a dropped or delayed message, a crash or a pause."""

from __future__ import annotations

import re
from typing import Any

from splitbrain.report.number_format import in_seconds
from splitbrain.report.trace_index import LazyEvents
from splitbrain.report.value_summary import join_nodes
from splitbrain.sim.faults.faults import Fault
from splitbrain.sim.faults.plan import describe
from splitbrain.sim.trace.validate import NODE, Event

_INDEX = re.compile(r"\((\d+)\)")  # a drop's reason is "partition (0)" or "loss (fault (2))"
_PLAN_KEYS = {
    "delay": {"delay", "jitter", "reorder"},
    "duplicate": {"duplicate"},
    "corrupt": {"corrupt"},
    "hold": {"hold"},
    "crash": {"crash"},
}
"""For some kinds of event, the keys in the plan of the faults that can cause them."""


class FaultIndex:
    """The faults that began in a trace up to the event ``last``; ``began`` lists their events."""

    def __init__(self, events: LazyEvents, last: int) -> None:
        self._plan = events.header["plan"]
        self.began = events.of_kinds(("fault",), last)
        self._healed = {one["fault"]: one["id"] for one in events.of_kinds(("heal",), last)}
        self._crashes = events.of_kinds(("crash",), last)

    def behind(self, event: Event) -> Event | None:
        """Return the ``fault`` event that caused an event, if the trace determines one."""
        kind, number = event["kind"], event["id"]
        earlier = [fault for fault in self.began if fault["id"] < number]
        found: list[Event] = []
        if kind in NODE and (cause := [one for one in earlier if one["id"] == event["cause"]]):
            found = cause
        elif kind == "drop" and (index := _INDEX.search(event["reason"])):
            found = [fault for fault in earlier if fault["fault"] == int(index[1])][-1:]
        elif kind == "drop" and event["reason"] == "destination down":
            crashes = [e for e in self._crashes if e["node"] == event["node"] and e["id"] < number]
            return self.behind(crashes[-1]) if crashes else None
        elif kind in _PLAN_KEYS:
            found = [
                fault
                for fault in earlier
                if self._healed.get(fault["fault"], number) >= number
                and any(_may_cause(one, event) for one in self._plan[fault["fault"] :][:1])
            ]
        return found[0] if len(found) == 1 else None


def _may_cause(entry: dict[str, Any], event: Event) -> bool:
    keys = {*entry, entry.get("does")} if "disk" not in entry else ()
    return not _PLAN_KEYS[event["kind"]].isdisjoint(keys)


def format_fault(fault: Fault, note: str = "") -> str:
    """Describe a fault of the plan in English, with times in seconds like the rest of a report."""
    return _tidy(describe(fault) + note)


def _tidy(text: str) -> str:
    return re.sub(r"between (.+) and \1:", r"between \1:", in_seconds(text))


def describe_fault(fault: Event) -> str:
    """Describe a ``fault`` event, with the nodes that a partition separated."""
    text = _tidy(fault["text"])
    links = blocked_links(fault) if fault.get("cut") else ""
    return text if links in text else f"{text} ({links})"


def blocked_links(fault: Event) -> str:
    """Describe the links that a partition blocks, as in ``n1, n2 | n3``."""
    cut = [(join_nodes(senders), join_nodes(others)) for senders, others in fault["cut"]]
    if len(cut) == 2 and cut[0] == cut[1][::-1]:
        return " | ".join(cut[0])
    parts = [f"{senders} cannot reach {others}" for senders, others in cut]
    return "; ".join(parts[:3] + ["…"] * (len(parts) > 3))
