"""Puts a selected event into words: what triggered it, and what it changed, emitted and sent.

A shortened message keeps all of its numbers and flags, and then the fields and elements that
concern the violation. A binary message shows its printable part. Of a step's output, a line that
reports an error is shown before any other.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from splitbrain._runtime.text import join_nodes
from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.facts import EventFacts, own_type, payload
from splitbrain.report.explanation.faults import blocked_links
from splitbrain.report.explanation.model import READ_LATER, Step
from splitbrain.report.explanation.selection import is_same_drop, is_shutdown
from splitbrain.report.explanation.state import Change
from splitbrain.report.explanation.values import (
    ABSENT,
    FILE_OPERATIONS,
    INCIDENTAL,
    compound_ids,
    concerns,
    format_payload,
    without_fields,
)
from splitbrain.report.number_format import duration, format_timestamp
from splitbrain.sim.faults.describe import format_drift
from splitbrain.sim.reasons import decode_drop_reason, decode_messages_out
from splitbrain.sim.trace.validate import STEPS, WIRE, Event

_PAYLOAD, _VALUE, _CHANGES = 84, 48, 70  # widths
_OUTAGES = {"crash": ("crashes", "recover"), "pause": ("pauses", "resume")}
_FATES = {"duplicate": "duplicated", "corrupt": "corrupted", "hold": "held back"}
_REMARKS = {"message": "a duplicate", "corrupt": "corrupted", "hold": "held back"}
_PATH = re.compile(r"/.*?(?=: | to /|$)")  # in a note about a crash's losses
_PAST_END = 1000  # a crash inside the last step is recorded after the drops of that step


class StepWriter:
    """Describes events of ``found``, given the ``changes`` that each made to its node's state."""

    def __init__(self, found: Candidates, changes: Mapping[int, list[Change]]) -> None:
        self._found, self._changes = found, changes
        self._writes = Counter(path for one in found.pool.values() for path in dict(one.cells))
        self._stated: list[tuple[str, Any]] = []  # ids that the current line need not repeat

    def step(self, number: int) -> Step:
        """Describe the event with this id."""
        found, event = self._found, self._found.events[number]
        kind, nodes, sent_us, effects = event["kind"], [event["node"]], None, list[str]()
        if "src" in event:
            sent_us = event["t"] if event["cause"] is None else found.events[event["cause"]]["t"]
        self._stated = []
        label = self._text(event["value"], _PAYLOAD) if "value" in event else kind
        if kind in STEPS:
            action = self._trigger(event, label, sent_us)
            effects = [*self._effects(found.pool[number]), *self._repetitions(found.pool[number])]
            is_idle = not (event.get("delta") or event.get("effects") or kind == "start")
            if is_idle and event["node"] not in found.hidden:  # a program has state we cannot see
                effects.insert(0, "no effect")
        elif kind in WIRE:
            nodes += [o.event["node"] for o in found.pool.values() if is_same_drop(event, o.event)]
            nodes = [*dict.fromkeys(nodes)]
            action = f"{label} from {event['src']} to {join_nodes(nodes)} is {_fate(event)}"
        elif event.get("cut"):
            action = label = f"partition: {blocked_links(event)}"
        elif kind in _OUTAGES:
            action, effects = self._outage(event), [*self._erased(event)]
        else:
            action = self._drift(event) if "ppm" in event else _node_event(event)
            effects = [self._list_changes(changes)] if (changes := self._changes[number]) else []
        return Step(
            event=number,
            time_us=event["t"],
            kind=kind,
            nodes=tuple(filter(None, nodes)),
            action=action,
            label=label,
            sender=event.get("src"),
            sent_us=sent_us,
            effects=tuple(effects),
            witness=number in found.named,
        )

    def _trigger(self, event: Event, label: str, sent_us: int | None) -> str:
        if event["kind"] == "start":
            cause = event["cause"] is not None and self._found.events[event["cause"]]["kind"]
            return "restarts" if cause == "recover" else "starts"
        if event["kind"] == "timer" and not event.get("kernel"):
            if event["node"] in self._found.hidden and event["value"] == {"$": "Continue"}:
                return "resumes"
            return "wakes up" if self._is_hosts_timer(event, event["value"]) else f"timer {label}"
        if event.get("kernel"):
            outage = self._found.faults.outage_before(event)
            state = "paused" if outage and outage["kind"] == "pause" else "down"
            what = "wakes up" if sent_us is None else f"receives {label} from {event['src']}"
            return f"is {state}, but its kernel {what}"
        if sent_us is None:
            return f"invokes {label}"
        fates = [_REMARKS.get(other["kind"]) for other in self._found.earlier_fates(event)]
        remarks = [*dict.fromkeys(filter(None, fates))]
        if event["t"] - sent_us > self._found.late_us:
            remarks.append(f"sent {duration(event['t'] - sent_us)} earlier")
        remark = f" ({', '.join(remarks)})" if remarks else ""
        return f"receives {label} from {event['src']}{remark}"

    def _effects(self, one: EventFacts) -> Iterator[str]:
        event = one.event
        effects, lost = self._completed_effects(event)
        changes = self._changes[event["id"]]
        fields = self._found.witness.fields
        # A field that only notes the current time is shown if nothing else changed.
        changes = [c for c in changes if c.new != event["t"] or c.cell[0] in fields] or changes
        if changes:
            is_witness = event["id"] in self._found.named
            yield self._list_changes(changes, room=3 * _CHANGES if is_witness else _CHANGES)
        on_files = [seen for seen in one.observed if own_type(seen) in FILE_OPERATIONS]
        emitted = [seen for seen in one.observed if seen not in on_files]
        for verb, values, limit in (
            ("files:", on_files, 3 if self._found.has_traced else 10),
            ("emits", emitted, 6),
        ):
            if values:
                yield f"{verb} {self._list([('{}', value) for value in values], limit)}"
        # A traced server's only field is its role, which sums up the lines that changed it.
        if one.errors or (one.logged and not (self._found.has_traced and changes)):
            line = max(one.errors or one.logged, key=lambda s: concerns(s, self._found.subject))
            more = f" and {len(one.logged) - 1} more" if len(one.logged) > 1 else ""
            yield f"logs {self._text(line, _PAYLOAD)}{more}"
        receivers: dict[str, tuple[Any, list[str]]] = {}
        for effect in effects:
            value = effect.get("value", {})
            if "send" in effect and (payload(value) or value["kind"] == "syn"):
                receivers.setdefault(str(value), (value, []))[1].append(effect["send"])
        if receivers:
            sends = [(f"{{}} to {join_nodes(to)}", value) for value, to in receivers.values()]
            yield f"sends {self._list(sends, 2, ' and ')}"
        if lost:
            yield f"crashes before {lost} of its messages can leave"
        replies = [effect for effect in effects if "reply" in effect]
        if replies:
            results = [(f"{reply['outcome']} {{}}", reply["value"]) for reply in replies]
            yield f"returns {self._list(results, 2)}"
        # Timers are routine, unless they are all that a step does or something failed to happen.
        if self._found.is_stalled or not (changes or one.observed or receivers or replies):
            timers = {str(e.get("set") or e.get("cancel")): e for e in effects}
            last = [e for e in timers.values() if "set" in e or "cancel" in e]
            last = [e for e in last if not self._is_hosts_timer(event, e.get("set") or e["cancel"])]
            if last:
                yield self._list([*map(_timer_effect, last)], 2)

    def _completed_effects(self, step: Event) -> tuple[list[dict[str, Any]], int]:
        """Return a step's effects without the messages that a crash stopped, and count those."""
        effects = step.get("effects", [])
        crashes = self._found.events.of_kinds(("crash",), self._found.end + _PAST_END)
        why = next((crash["why"] for crash in crashes if crash["cause"] == step["id"]), None)
        if why is None:
            return effects, 0
        outputs = [n for n, effect in enumerate(effects) if "send" in effect or "reply" in effect]
        stopped = outputs[decode_messages_out(why) :]
        # That count leaves out what a node without a disk had sent before it triggered the crash.
        arrived = [n for n in stopped if self._found.has_left(step, n)]
        stopped = [n for n in stopped if n > max(arrived, default=-1)]
        return [effect for n, effect in enumerate(effects) if n not in stopped], len(stopped)

    def _is_hosts_timer(self, step: Event, timer: Any) -> bool:
        """Return whether this is the one timer by which a host runs all of its program's timers."""
        return step["node"] in self._found.hidden and timer == {"$": "Wake"}

    def _list(self, items: list[tuple[str, Any]], limit: int, joint: str = ", ") -> str:
        """List the ``limit`` most relevant values in their order, each within its template."""
        ranked = sorted(items, key=lambda item: -concerns(item[1], self._found.subject))[:limit]
        kept = (item for item in items if item in ranked)
        texts = [*dict.fromkeys(form.replace("{}", self._text(v, _PAYLOAD), 1) for form, v in kept)]
        more = f" and {len(items) - limit} more" if len(items) > limit else ""
        return joint.join(texts[:limit]) + more

    def _list_changes(self, changes: list[Change], lost: bool = False, room: int = _CHANGES) -> str:
        """List the offending changes, then the unusual ones, and then the other fields' names."""

        def rank(change: Change) -> tuple[int, bool, int]:
            path, key = change.cell
            values = [part for part in (key, change.old, change.new) if part is not ABSENT]
            about = concerns(values, self._found.subject, path) > INCIDENTAL
            offending = path.partition(".")[0] in self._found.witness.fields
            return -offending - about, key is not None, self._writes[path]

        texts: list[str] = []
        paths, shown = Counter[str](), set[str]()
        for change in sorted(changes, key=rank):
            old, new = self._text(change.old), self._text(change.new)
            paths[change.cell[0]] += 1
            is_full = sum(map(len, texts)) > room * (2 if rank(change)[0] else 1)
            if paths[change.cell[0]] > 2 or is_full:
                continue
            shown.add(change.cell[0])
            if lost or change.old is ABSENT or (rank(change)[0] == 0 and len(old + new) > _VALUE):
                texts.append(f"{change.name}={old if lost else new}")
            else:  # the texts are equal if the difference is in a part that they omit
                texts.append(f"{change.name} {'changes' if old == new else f'{old} → {new}'}")
        others = ", ".join(path for path in paths if path not in shown)
        rest = f"… ({others})" if others else "…"
        return ", ".join(texts + [rest] * (len(texts) < len(changes)))

    def _drift(self, event: Event) -> str:
        """Describe the clock's rate after an event, which records only the change."""
        changes = self._found.events.of_kinds(("clock",), event["id"])
        ppm = sum(one.get("ppm", 0) for one in changes if one["node"] == event["node"])
        return f"its clock runs {format_drift(ppm) if ppm else 'normally again'}"

    def _outage(self, event: Event) -> str:
        verb, ending = _OUTAGES[event["kind"]]
        clean_stops = self._found.witness.details.clean_stops
        if event["kind"] == "crash" and (event["t"], event["node"]) in clean_stops:
            verb = "stops cleanly"
        ends = self._found.events.of_kinds((ending,), self._found.end)
        back = [e["t"] for e in ends if e["node"] == event["node"] and e["id"] > event["id"]]
        if back and back[0] == event["t"]:
            return f"{verb} and {ending}s at once"
        return f"{verb} for {duration(back[0] - event['t'])}" if back else verb

    def _repetitions(self, one: EventFacts) -> Iterator[str]:
        """Say how often the step recurred while something else should have happened."""
        alike = [
            other.event["t"]
            for number, other in self._found.pool.items()
            if number > one.event["id"] > self._found.stalled_since
            and other.signature == one.signature
            and all(other.event.get(key) == one.event.get(key) for key in ("node", "src"))
        ]
        if len(alike) > 1:
            yield f"likewise at least {len(alike)} more times, until {format_timestamp(alike[-1])}"

    def _erased(self, crash: Event) -> Iterator[str]:
        """Yield the state, disk writes and file contents that a crash erased."""
        if lost := [one for one in self._changes[crash["id"]] if one.old is not ABSENT]:
            yield f"loses {self._list_changes(lost, lost=True)}"
        if crash.get("lost_writes"):
            yield f"unsynced writes lost: {crash['lost_writes']}"
        shutdown = self._found.pool.get(crash["id"] - 1)
        if shutdown is not None and is_shutdown(shutdown) and shutdown.observed:
            # Of many damaged files, those that the program read afterwards matter.
            reads = self._found.witness.details.reads.get(crash["node"], {})
            paths = {path for path, time_us in reads.items() if time_us > crash["t"]}
            read = [seen for seen in shutdown.observed if not paths.isdisjoint(_paths_in(seen))]
            others = [("{}", seen) for seen in shutdown.observed if seen not in read]
            if read:
                yield self._list([("{}" + READ_LATER, seen) for seen in read], 3)
            if others:
                yield self._list(others, 1 if read else 2)

    def _text(self, value: Any, width: int = _VALUE) -> str:
        value = without_fields(value, self._stated)
        text = format_payload(value, width, self._found.subject)
        if width == _PAYLOAD:
            self._stated += [one for one in compound_ids(value) if f"{one[0]}=" in text]
        return text


def _paths_in(note: Any) -> list[str]:
    return _PATH.findall(note["text"]) if own_type(note) == "Output" else []


def _fate(event: Event) -> str:
    """Say what the network did with a message."""
    if event["kind"] == "drop":
        kind = decode_drop_reason(event["reason"]).kind
        return f"dropped ({'injected' if kind == 'message' else kind})"
    if event["kind"] == "delay":
        return f"delayed by {duration(event['by'])}"
    return _FATES[event["kind"]]


def _node_event(event: Event) -> str:
    match event:
        case {"kind": "join", "twin_of": original}:
            return f"joins as a Byzantine twin of {original}"
        case {"kind": "clock", "by": offset}:
            return f"its clock jumps by {duration(offset)}"
        case {"kind": "disk", "why": why}:
            return f"disk fault: {why}"
    return f"{event['kind']}s"


def _timer_effect(effect: dict[str, Any]) -> tuple[str, Any]:
    if "cancel" in effect:
        return "cancels {}", effect["cancel"]
    return f"sets {{}} for {duration(effect['after'])}", effect["set"]
