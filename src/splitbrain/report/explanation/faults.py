"""Finds the injected fault behind a dropped or delayed message, a crash or a pause."""

from __future__ import annotations

from math import inf
from operator import itemgetter
from typing import Any

from splitbrain._runtime.text import join_nodes
from splitbrain.report.trace_index import LazyEvents
from splitbrain.sim.faults.faults import CLOCK_FAULTS, NAMES
from splitbrain.sim.faults.recorded import describe_recorded, recorded_entry
from splitbrain.sim.reasons import decode_drop_reason
from splitbrain.sim.trace.validate import NODE, Event

_PLAN_KEYS = {
    "delay": {"delay", "jitter", "reorder"},
    "duplicate": {"duplicate"},
    "corrupt": {"corrupt"},
    "hold": {"hold"},
    "crash": {"crash"},
    "timer": {"fire"},
}
"""For some kinds of event, the keys in the plan of the faults that can cause them."""
_TARGET_KEYS = ("link", "message", "hold", "crash", "fire")


class FaultIndex:
    """The faults that began in a trace up to the event ``last``; ``began`` lists their events."""

    def __init__(self, events: LazyEvents, last: int) -> None:
        self._header, self._nodes = events.header, events.header["nodes"]
        self.began = events.of_kinds(("fault",), last)
        self._healed = {one["fault"]: one["t"] for one in events.of_kinds(("heal",), last)}
        self._outages = events.of_kinds(("crash", "pause", "recover"), last)
        self._hits = events.of_kinds(("crash", "pause", "clock", "disk"), last)
        self._resumes = events.of_kinds(("resume",), last)

    @property
    def has_stopped_a_node(self) -> bool:
        """Whether a node of a real cluster was killed or frozen."""
        return bool(self._outages) and self._header.get("on", "simulator") != "simulator"

    def outage_before(self, event: Event) -> Event | None:
        """Return the crash or pause that kept a node's process from handling an event."""
        found = None
        for one in self._outages:
            if one["node"] != event["node"] or one["id"] > event["id"]:
                continue
            if one["kind"] != "pause" or found is None or found["kind"] == "pause":
                found = None if one["kind"] == "recover" else one
        return found

    def behind(self, event: Event) -> Event | None:
        """Return the ``fault`` event that caused an event, if the trace determines one."""
        kind, number = event["kind"], event["id"]
        earlier = [fault for fault in self.began if fault["id"] < number]
        found: list[Event] = []
        if kind == "fault":
            found = [event]
        elif kind in NODE and (cause := [one for one in earlier if one["id"] == event["cause"]]):
            found = cause
        elif kind == "drop" and (index := decode_drop_reason(event["reason"]).fault) is not None:
            found = [fault for fault in earlier if fault["fault"] == index][-1:]
        elif kind == "timer" and event["cause"] is None and (resets := self._resets_at(event)):
            found = resets  # a connection reset reaches a program as a timer step with no cause
        elif event.get("kernel") or (kind == "drop" and event["reason"] == "destination down"):
            outage = self.outage_before(event)
            return outage and self.behind(outage)
        elif kind in _PLAN_KEYS:
            found = [fault for fault in earlier if self._may_cause(fault, event)]
        return found[0] if len(found) == 1 else None

    def behind_restart(self, event: Event) -> Event | None:
        """Return the fault whose crash a recovery, or the boot step after it, has ended."""
        if event["kind"] not in ("recover", "start"):
            return None
        recovery = event["id"] if event["kind"] == "recover" else event["cause"]
        crash = None
        for one in (one for one in self._outages if one["node"] == event["node"]):
            if one["id"] == recovery:
                return crash and self.behind(crash)
            if one["kind"] == "crash":
                crash = one
        return None

    def _resets_at(self, event: Event) -> list[Event]:
        return [one for one in self.began if one["t"] == event["t"] and "reset" in self._entry(one)]

    def acting_on(self, node: str, last: int) -> list[Event]:
        """Return the events up to ``last`` in which a fault acted on a node, in order.

        A slowdown or a reset has no event on the node, so its ``fault`` event stands for it.
        """
        own = (one for one in reversed(self._hits) if one["node"] == node)
        # Keep only each fault's first event on the node, since a later one may be the fault's end.
        firsts = {fault["id"]: one for one in own if (fault := self.behind(one))}
        hits = [*firsts.values()]
        for fault in self.began:
            entry = self._entry(fault)
            for target in (entry[key] for key in ("slow", "reset") if key in entry):
                ends = target.values() if isinstance(target, dict) else [target]
                if any(self._may_name(end, node) for end in ends):
                    hits.append(fault)
        return sorted((one for one in hits if one["id"] <= last), key=itemgetter("id"))

    def hits_of(self, fault: Event) -> list[Event]:
        """Return the first crash, pause or change of clock or disk by a fault, for each node."""
        firsts: dict[str, Event] = {}
        for one in self._hits:
            if one["id"] > fault["id"] and one["node"] not in firsts and self.behind(one) is fault:
                firsts[one["node"]] = one
        return [*firsts.values()]

    def slowdowns(self, event: Event, sent_us: int) -> list[Event]:
        """Return the ``fault`` events that kept a node from handling a message sooner."""
        resumed = any(
            one["node"] == event["node"] and sent_us <= one["t"] <= event["t"]
            for one in self._resumes
        )
        pause = self.outage_before(event) if resumed else None
        paused_by = pause and self.behind(pause)
        return ([paused_by] if paused_by else []) + [
            fault
            for fault in self.began
            if fault["id"] < event["id"] and self._healed.get(fault["fault"], inf) >= event["t"]
            if "slow" in (entry := self._entry(fault))
            and self._may_name(entry["slow"], event["node"])
        ]

    def describe(self, fault: Event) -> str:
        """Describe a ``fault`` event, adding the sides of a partition unless they are evident."""
        text = describe_recorded(self._header, fault)
        if fault.get("cut") and not self._names_sides(fault):
            return f"{text} ({blocked_links(fault)})"
        return text

    def has_found_target(self, fault: Event) -> bool:
        """Return False if a partition, crash or pause hit no node, as when there was no leader."""
        entry = self._entry(fault)
        if "crash" in entry or "pause" in entry:
            return any(one["id"] > fault["id"] for one in self._outages)
        return fault.get("cut") != []

    def is_clock_fault(self, fault: Event) -> bool:
        """Return whether a ``fault`` event changes a clock."""
        return any(NAMES[cls] in self._entry(fault) for cls in CLOCK_FAULTS)

    def _names_sides(self, fault: Event) -> bool:
        """Return whether a partition gives the nodes of each side by name."""
        match self._entry(fault).get("partition"):
            case {"isolate": target}:
                targets = [target]
            case {"from": senders, "to": receivers}:
                targets = [senders, receivers]
            case [_, _, *_] as groups:
                named = [name for group in groups for name in group]
                return all(node in named for senders, _ in fault["cut"] for node in senders)
            case _:
                return False
        names = (name for one in targets for name in (one if isinstance(one, list) else [one]))
        return all(name == "all" or name in self._nodes for name in names)

    def _entry(self, fault: Event) -> Any:
        return recorded_entry(self._header, fault)

    def _may_cause(self, fault: Event, event: Event) -> bool:
        """Return whether a fault of the right kind was in force on the event's node or link."""
        index, node, entry = fault["fault"], event["node"], self._entry(fault)
        # A fault on single messages heals just before the trace records its last message, so a
        # fault still counts at the instant of its heal.
        ends_us = fault["t"] if "fire" in entry else self._healed.get(index, event["t"])
        keys = {*entry, entry.get("does")}
        if ends_us < event["t"] or "disk" in entry or _PLAN_KEYS[event["kind"]].isdisjoint(keys):
            return False
        target = next((entry[key] for key in _TARGET_KEYS if key in entry), "all")
        if "src" not in event:
            return self._may_name(target, node)
        link = event.get("hop", [event["src"], node])
        if not isinstance(target, dict):
            return any(self._may_name(target, end) for end in link)
        links = [link, link[::-1]]
        return any(
            self._may_name(target.get("from"), src) and self._may_name(target.get("to"), dst)
            for src, dst in links[: 1 + entry.get("both", "message" not in entry)]
        )

    def _may_name(self, target: Any, node: str) -> bool:
        """Return whether a target may include a node. A role such as ``leader`` may be any node."""
        names = target if isinstance(target, list) else [target]
        return node in names or any(name not in self._nodes for name in names)


def blocked_links(fault: Event) -> str:
    """Describe the links that a partition blocks, as in ``n1, n2 | n3``."""
    cut = [(join_nodes(senders), join_nodes(others)) for senders, others in fault["cut"]]
    if len(cut) == 2 and cut[0] == cut[1][::-1]:
        return " | ".join(cut[0])
    parts = [f"{senders} cannot reach {others}" for senders, others in cut]
    return "; ".join([*parts[:3], "…"] if len(parts) > 3 else parts)
