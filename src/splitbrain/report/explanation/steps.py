"""Puts a selected event into words: what triggered it, and what it changed, emitted and sent.

A shortened message keeps all of its numbers and flags, and then the fields and elements that
concern the violation. A binary message shows its printable part. Of a step's output, a line that
reports an error is shown before any other.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from msgspec.structs import replace

from splitbrain._runtime.text import join_nodes, truncate
from splitbrain.report.explanation.candidates import Candidates
from splitbrain.report.explanation.chain import Chain
from splitbrain.report.explanation.changes import Change, describe_change, describe_removal
from splitbrain.report.explanation.facts import EventFacts, is_shutdown, own_type, payload
from splitbrain.report.explanation.faults import blocked_links
from splitbrain.report.explanation.model import Effect, Step
from splitbrain.report.explanation.values import (
    ABSENT,
    FILE_OPERATIONS,
    INCIDENTAL,
    Phrase,
    compound_ids,
    concerns,
    without_fields,
)
from splitbrain.report.number_format import duration
from splitbrain.sim.faults.describe import format_drift
from splitbrain.sim.faults.recorded import describe_recorded
from splitbrain.sim.reasons import decode_damaged_paths, decode_drop_reason, decode_messages_out
from splitbrain.sim.trace.validate import STEPS, WIRE, Event

_PAYLOAD, _VALUE, _CHANGES, _SHORT_LIST = 84, 48, 70, 28  # widths
_OUTAGES = {"crash": ("crashes", "recover"), "pause": ("pauses", "resume")}
_FATES = {"duplicate": "duplicated", "corrupt": "corrupted", "hold": "held back"}
_REMARKS = {"message": "a duplicate", "corrupt": "corrupted", "hold": "held back"}
_MAX_REMOVAL_PATHS = 3
_PAST_END = 1000  # a crash inside the last step is recorded after the drops of that step


class _Item(NamedTuple):
    """A value in a list, with the words around it."""

    value: Any
    before: str = ""
    after: str = ""


class StepWriter:
    """Describes events of ``found``, given the ``changes`` that each made to its node's state."""

    def __init__(
        self, found: Candidates, chain: Chain, changes: Mapping[int, list[Change]]
    ) -> None:
        self._found, self._chain, self._changes = found, chain, changes
        self._writes = Counter(path for one in found.pool.values() for path in dict(one.cells))
        self._stated: list[tuple[str, Any]] = []  # ids that the current line need not repeat

    def step(self, number: int) -> Step:
        """Describe the event with this id."""
        found, event = self._found, self._found.events[number]
        kind, nodes = event["kind"], [event["node"]]
        effects: list[Effect] = []
        sent_us, main = None, None
        parts: tuple[str, ...] = ()
        if "src" in event:
            sent_us = event["t"] if event["cause"] is None else found.events[event["cause"]]["t"]
        self._stated = []
        labels = self._text(event["value"], _PAYLOAD) if "value" in event else Phrase.join([kind])
        label = labels.full
        if kind in STEPS:
            action, parts = self._trigger(event, sent_us)
            one, main = found.facts(number), self._main(event)
            effects = [*self._effects(one)]
            is_idle = not (event.get("delta") or event.get("effects") or kind == "start")
            if is_idle and event["node"] not in found.hidden:  # a program has state we cannot see
                effects.insert(0, Effect("outcome", ("no effect",)))
        elif kind in WIRE:
            nodes += [o.event["node"] for o in found.pool.values() if _is_same_drop(event, o.event)]
            nodes = [*dict.fromkeys(nodes)]
            action, parts = "", ("", " from ", f" to {join_nodes(nodes)} is {_fate(event)}")
        elif kind == "fault":
            action = label = self._fault(event)
            labels = Phrase.join([label])
        elif kind in _OUTAGES:
            action, effects = self._outage(event), [*self._erased(event)]
        else:
            action = self._drift(event) if "ppm" in event else _node_event(event)
            effects = [self._list_changes(changes)] if (changes := self._changes[number]) else []
        if parts:
            action = (
                f"{parts[0]}{label}{parts[1]}{event.get('src', '') if parts[1] else ''}{parts[2]}"
            )
        return Step(
            event=number,
            time_us=event["t"],
            kind=kind,
            nodes=tuple(filter(None, nodes)),
            action=action,
            label=label,
            sender=event.get("src"),
            sent_us=sent_us,
            effects=tuple(effect.forms[-1] for effect in effects),
            witness=number in found.named,
            short_labels=(labels.bare, labels.flat),
            short_effects=tuple(effects),
            action_parts=parts,
            main=main,
        )

    def _trigger(self, event: Event, sent_us: int | None) -> tuple[str, tuple[str, ...]]:
        """Return (action, ()), or ("", `Step.action_parts`) if the action includes the label."""
        if event["kind"] == "start":
            return "restarts" if self._is_restart(event) else "starts", ()
        if event["kind"] == "timer" and not event.get("kernel"):
            if event["node"] in self._found.hidden and event["value"] == {"$": "Continue"}:
                return "resumes", ()
            is_wake = self._is_hosts_timer(event, event["value"])
            return ("wakes up", ()) if is_wake else ("", ("timer ", "", ""))
        if event.get("kernel"):
            outage = self._found.faults.outage_before(event)
            state = "paused" if outage and outage["kind"] == "pause" else "down"
            if sent_us is None:
                return f"is {state}, but its kernel wakes up", ()
            return "", (f"is {state}, but its kernel receives ", " from ", "")
        if sent_us is None:
            return "", ("invokes ", "", "")
        fates = [_REMARKS.get(other["kind"]) for other in self._found.earlier_fates(event)]
        remarks = [*dict.fromkeys(filter(None, fates))]
        if event["t"] - sent_us > self._found.late_us:
            remarks.append(f"sent {duration(event['t'] - sent_us)} earlier")
        remark = f" ({', '.join(remarks)})" if remarks else ""
        if _is_local_reset(event, event["src"], event["value"]):
            return "", ("receives ", "", f" from localhost{remark}")
        return "", ("receives ", " from ", remark)

    def _fault(self, event: Event) -> str:
        if event.get("cut"):
            return f"partition: {blocked_links(event)}"
        return describe_recorded(self._found.events.header, event, times=False)

    def _is_restart(self, event: Event) -> bool:
        cause = event["cause"]
        return cause is not None and self._found.events[cause]["kind"] == "recover"

    def _shown_changes(self, event: Event) -> list[Change]:
        changes, fields = self._changes[event["id"]], self._found.witness.fields
        # A field that only notes the current time is shown if nothing else changed.
        changes = [c for c in changes if c.new != event["t"] or c.cell[0] in fields] or changes
        return sorted(changes, key=self._order)

    def _linked_outputs(self, event: Event) -> list[int]:
        """Return the indexes of the messages and replies by which a step leads to the violation."""
        sent = [one["index"] for one in self._chain.messages if one["cause"] == event["id"]]
        answers = (index for step, index in self._chain.results if step == event["id"])
        return [*sent, *answers]

    def _main(self, event: Event) -> str | int | None:
        """Return the field or the effect whose line the reader most needs; see `Step.main`."""
        changes = self._shown_changes(event)
        named = [
            c.field for c in changes if c.field.partition(".")[0] in self._found.witness.fields
        ]
        relevant = [one.field for one in changes if self._relevance(one)]
        durable = [one.field for one in changes if one.is_durable]
        effects = [*enumerate(event.get("effects", ()))]
        observed = [n for n, one in effects if "observe" in one][-1:]
        sent = [n for n, one in effects if "send" in one or "reply" in one]
        if self._is_restart(event):
            named += durable
        others = (*relevant, *durable, *observed, *(one.field for one in changes), *sent)
        linked = self._linked_outputs(event)
        first = (*named, *linked) if event["id"] in self._found.named else (*linked, *named)
        ranked: list[Any] = [*first, *others]
        return ranked[0] if ranked else None

    def _effects(self, one: EventFacts) -> Iterator[Effect]:
        event, number = one.event, one.event["id"]
        effects, lost = self._completed_effects(event)
        changes = self._shown_changes(event)
        # A later step may look for what is gone, so a removal is shown whatever else the step did.
        if removals := [change for change in changes if change.is_removal]:
            yield self._list_removals(removals)
            changes = [change for change in changes if not change.is_removal]
        effects, waiting = self._without_waiting(event, effects)
        is_witness = number in self._found.named
        is_restart = self._is_restart(event) or number in self._chain.faults
        # A step's observations usually say more than its changes. So a relevant change is essential
        # only if the chain or the check names it, or if the step emitted no observation.
        is_link = number in self._chain.writes or self._found.changes_field(one) or not one.observed
        is_link = is_link and any(map(self._relevance, changes))
        for is_durable in (True, False):
            if some := [change for change in changes if change.is_durable == is_durable]:
                listed = self._list_changes(some, room=3 * _CHANGES if is_witness else _CHANGES)
                is_main = some[0] is changes[0] and (is_restart or is_link)
                yield replace(listed, essential=is_main or (is_restart and is_durable))
        linked = [event["effects"][index] for index in self._linked_outputs(event)]
        linked = [effect for effect in linked if effect in effects]
        yield from self._observations(one, is_restart, is_crowded=bool(removals))
        # A traced server's only field is its role, which sums up the lines that changed it.
        if one.errors or (one.logged and not (self._found.has_traced and changes)):
            line = max(one.errors or one.logged, key=lambda s: concerns(s, self._found.subject))
            more = f" and {len(one.logged) - 1} more" if len(one.logged) > 1 else ""
            yield Effect("text", (f"logs {self._text(line, _PAYLOAD).full}{more}",))
        resets = [e for e in effects if _is_local_reset(event, e.get("send"), e.get("value"))]
        if resets:
            yield Effect("text", ("localhost refuses or resets a connection",))
        if sends := _sends_by_message([e for e in effects if e not in resets]):
            links = [item for item in sends if any(e["value"] == item.value for e in linked)]
            items, more = self._list(links or sends, 2)
            if links and len(sends) > len(items):
                more = f" and {len(sends) - len(items)} more"
            text = Phrase.join(["sends ", Phrase.join(items, " and "), more])
            name = self._text(self._most_relevant(links or sends, 2)[0].value, _SHORT_LIST).bare
            shortest = f"sends {name}, …" if sends[1:] else f"sends {name}"
            yield Effect("sends", (shortest, *text), essential=bool(links))
        if waiting:
            yield self._list_waiting(waiting)
        if lost:
            yield Effect("outcome", (f"crashes before {lost} of its messages can leave",))
        replies = [_Item(e["value"], f"{e['outcome']} ") for e in effects if "reply" in e]
        if replies:
            is_link = any(
                op.offending and op.completed == number for op in self._found.witness.operations
            )
            yield replace(_listing("returns ", *self._list(replies, 2)), essential=is_link)
        # Timers are routine, unless they are all that a step does or something failed to happen.
        if self._found.is_stalled or not (
            removals or changes or one.observed or sends or replies or waiting
        ):
            yield from self._timers(event, effects)

    def _observations(
        self, one: EventFacts, is_restart: bool, *, is_crowded: bool
    ) -> Iterator[Effect]:
        if on_files := [_Item(seen) for seen in one.observed if own_type(seen) in FILE_OPERATIONS]:
            listed = _listing("files: ", *self._list(on_files, 3 if self._found.has_traced else 10))
            changes_data = any(own_type(item.value) != "FileSync" for item in on_files)
            yield replace(listed, essential=is_restart and changes_data)
        if emitted := [_Item(seen) for seen in one.observed if _Item(seen) not in on_files]:
            items, more = self._list(emitted, 6)
            last = Phrase.join(["emits …, " if items[1:] else "emits ", items[-1], more])
            whole = Phrase.join(["emits ", Phrase.join(items, ", "), more])
            yield Effect(
                "emits", (last.bare, last.flat, whole.flat, whole.full), essential=is_crowded
            )

    def _timers(self, step: Event, effects: list[dict[str, Any]]) -> Iterator[Effect]:
        """Say what a step did last with each timer."""
        timers = (_timer_item(e) for e in effects if "set" in e or "cancel" in e)
        last = {str(one.value): one for one in timers if not self._is_hosts_timer(step, one.value)}
        if last:
            yield _state(*self._list([*last.values()], 2))

    def _completed_effects(self, step: Event) -> tuple[list[dict[str, Any]], int]:
        """Return a step's effects without the messages that a crash stopped, and count those."""
        effects = step.get("effects", [])
        crashes = self._found.events.of_kinds(("crash",), self._found.end + _PAST_END)
        why = next((crash["why"] for crash in crashes if crash["cause"] == step["id"]), None)
        if why is None:
            return effects, 0
        outputs = [n for n, effect in enumerate(effects) if "send" in effect or "reply" in effect]
        left_before_crash = decode_messages_out(why)
        stopped = outputs[left_before_crash:]
        # `left_before_crash` omits what a node without a disk sent before it triggered the crash.
        # So count an output as stopped only if it follows the last one that reached the network.
        arrived = [n for n in stopped if self._found.has_left(step, n)]
        stopped = [n for n in stopped if n > max(arrived, default=-1)]
        return [effect for n, effect in enumerate(effects) if n not in stopped], len(stopped)

    def _without_waiting(
        self, step: Event, effects: list[dict[str, Any]]
    ) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
        """Split off the messages and replies that an fsync held back until the violation."""
        wait = self._found.witness.disk_waits.get(step["id"])
        end_us = max(self._found.witness.time_us, self._found.events[self._found.end]["t"])
        if wait is None or (wait.ended_us is not None and wait.ended_us <= end_us):
            return effects, []
        held = [
            effect
            for index, effect in enumerate(step["effects"])
            if index in wait.messages or effect.get("reply") in wait.replies
        ]
        return [one for one in effects if one not in held], [one for one in effects if one in held]

    def _list_waiting(self, outputs: list[dict[str, Any]]) -> Effect:
        items = _sends_by_message(outputs)
        items += [_Item(e["value"], f"the result {e['outcome']} ") for e in outputs if "reply" in e]
        texts, more = self._list(items, 2)
        verb = "wait" if len(items) > 1 else "waits"
        subject = Phrase.join([Phrase.join(texts, " and ") if texts else "a packet", more])
        return Effect("waiting", tuple(Phrase.join([subject, f" {verb} for the disk"])))

    def _list_removals(self, removals: list[Change]) -> Effect:
        """Describe what a step removed. The short form of several removals names their fields."""
        fields = [*dict.fromkeys(change.cell[0] for change in removals)]
        if len(fields) > _MAX_REMOVAL_PATHS:  # name the fields, and not each of their parts
            fields = [*dict.fromkeys(change.field for change in removals)]
        short = f"removes from {', '.join(fields)}"
        is_one_collection = all(change.cell[0] == removals[0].cell[0] for change in removals)
        if is_one_collection and (len(removals) == 1 or removals[0].part == "keys"):
            short = describe_removal(removals[0], self._text)
        return Effect("removal", (short, self._list_changes(removals).forms[-1]))

    def _is_hosts_timer(self, step: Event, timer: Any) -> bool:
        """Return whether this is the one timer by which a host runs all of its program's timers."""
        return step["node"] in self._found.hidden and timer == {"$": "Wake"}

    def _most_relevant(self, items: list[_Item], limit: int) -> list[_Item]:
        """Return the ``limit`` items that concern the violation most, in their original order."""
        ranked = sorted(items, key=lambda item: -concerns(item.value, self._found.subject))[:limit]
        return [item for item in items if item in ranked]

    def _list(self, items: list[_Item], limit: int) -> tuple[list[Phrase], str]:
        """Format the ``limit`` most relevant items, and count the rest, as in " and 2 more"."""
        texts = (
            Phrase.join([item.before, self._text(item.value, _PAYLOAD), item.after])
            for item in self._most_relevant(items, limit)
        )
        more = f" and {len(items) - limit} more" if len(items) > limit else ""
        return [*dict.fromkeys(texts)][:limit], more

    def _relevance(self, change: Change) -> int:
        """Count the signs that a change matters: the check names its field, or a value in it."""
        path, key = change.cell
        values = [part for part in (key, change.old, change.new) if part is not ABSENT]
        has_named_value = concerns(values, self._found.subject, path) > INCIDENTAL
        is_named_field = path.partition(".")[0] in self._found.witness.fields
        return sum((is_named_field, has_named_value))

    def _order(self, change: Change) -> tuple[int, bool, bool, int]:
        """Sort by relevance, then put durable fields, whole fields and rare changes first."""
        path, key = change.cell
        return -self._relevance(change), not change.is_durable, key is not None, self._writes[path]

    def _list_changes(
        self, changes: list[Change], lost: bool = False, room: int = _CHANGES
    ) -> Effect:
        """List up to two changes per field while there is room, then name the omitted fields."""
        items: list[Phrase] = []
        shown = Counter[str]()
        changes = sorted(changes, key=self._order)
        for change in changes:
            used = sum(len(item.full) for item in items)
            limit = 2 * room if self._relevance(change) else room
            if shown[change.cell[0]] < 2 and used <= limit:
                shown[change.cell[0]] += 1
                items.append(self._change(change, lost))
        if lost:
            items[0] = Phrase.join(["loses ", items[0]])
        others = ", ".join(dict.fromkeys(c.cell[0] for c in changes if not shown[c.cell[0]]))
        more = ", …" if len(items) < len(changes) else ""
        return _state(items, more, f" ({others})" if others else "")

    def _change(self, change: Change, lost: bool) -> Phrase:
        if not lost:
            return describe_change(change, self._text, is_aside=not self._relevance(change))
        return Phrase.join([f"{change.name}=", self._text(change.old)])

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

    def _erased(self, crash: Event) -> Iterator[Effect]:
        """Yield the state, disk writes and file contents that a crash erased."""
        changes = (one for one in self._changes[crash["id"]] if one.old or not one.part)
        changes = (one for one in changes if one.part != "keys")  # the entries say more
        if lost := [one for one in changes if one.old is not ABSENT]:
            yield self._list_changes(lost, lost=True)
        if crash.get("lost_writes"):
            yield _loss([Phrase.join([f"unsynced writes lost: {crash['lost_writes']}"])])
        shutdown = self._found.facts(max(0, crash["id"] - 1))
        if is_shutdown(shutdown.event) and shutdown.observed:
            # Of many damaged files, those that the program read afterwards matter.
            reads = self._found.witness.details.reads.get(crash["node"], {})
            paths = {path for path, time_us in reads.items() if time_us > crash["t"]}
            read = [seen for seen in shutdown.observed if not paths.isdisjoint(_paths_in(seen))]
            others = [_Item(seen) for seen in shutdown.observed if seen not in read]
            if read:
                yield _loss(*self._list([_Item(seen, after=" (read later)") for seen in read], 3))
            if others:
                yield _loss(*self._list(others, 1 if read else 2))

    def _text(self, value: Any, width: int = _VALUE) -> Phrase:
        value = without_fields(value, self._stated)
        text = Phrase.of(value, width, self._found.subject)
        if width == _PAYLOAD:
            self._stated += [one for one in compound_ids(value) if f"{one[0]}=" in text.full]
        return text


def _state(items: Sequence[Phrase], more: str = "", others: str = "") -> Effect:
    """Join changes, of which the first matters most. ``others`` names the omitted fields."""
    whole = Phrase.join([Phrase.join(items, ", "), more])
    first = items[0]
    return Effect("state", (first.bare, first.flat, whole.flat, whole.full, whole.full + others))


def _listing(verb: str, items: Sequence[Phrase], more: str) -> Effect:
    whole = Phrase.join([verb, Phrase.join(items, ", "), more])
    return Effect("list", (truncate(whole.bare, _SHORT_LIST), *whole))


def _loss(items: Sequence[Phrase], more: str = "") -> Effect:
    return Effect("loss", (items[0].full, Phrase.join(items, ", ").full + more))


def _sends_by_message(effects: list[dict[str, Any]]) -> list[_Item]:
    """Group a step's sends by message, without the TCP segments that only maintain a connection."""
    receivers: dict[str, tuple[Any, list[str]]] = {}
    for effect in effects:
        value = effect.get("value", {})
        if "send" in effect and (payload(value) or value["kind"] == "syn"):
            receivers.setdefault(str(value), (value, []))[1].append(effect["send"])
    return [_Item(value, after=f" to {join_nodes(to)}") for value, to in receivers.values()]


def _is_same_drop(one: Event, other: Event) -> bool:
    """Return whether two events drop copies of one broadcast, which a single step can show."""
    return one["kind"] == other["kind"] == "drop" and all(
        one[key] == other[key] for key in ("cause", "value", "reason")
    )


def _is_local_reset(step: Event, peer: str | None, value: Any) -> bool:
    """Return whether a packet is a TCP reset within one node, as when nothing has bound a port."""
    return peer == step["node"] and own_type(value) == "TcpControl" and value["kind"] == "rst"


def _paths_in(note: Any) -> list[str]:
    return decode_damaged_paths(note["text"]) if own_type(note) == "Output" else []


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


def _timer_item(effect: dict[str, Any]) -> _Item:
    if "cancel" in effect:
        return _Item(effect["cancel"], "cancels ")
    return _Item(effect["set"], "sets ", f" for {duration(effect['after'])}")
