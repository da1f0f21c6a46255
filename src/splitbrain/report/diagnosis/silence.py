"""Finds out why a node heard nothing from another: what was sent, and what became of it."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.number_format import format_timestamp
from splitbrain.report.trace_index import LazyEvents
from splitbrain.sim.cluster.outbox import DiskWait
from splitbrain.sim.faults.records import FaultRecord
from splitbrain.sim.reasons import decode_drop_reason
from splitbrain.sim.trace.validate import Event


class Finding(NamedTuple):
    """The ``reason``, ``text`` and ``event`` of a `Cause`."""

    reason: str
    text: str
    event: int | None = None

    def to_cause(self, node: str, peer: str, start: str, is_circumstantial: bool = False) -> Cause:
        """Return the reason why ``node`` waits, as a sentence that begins with ``start``."""
        text = f"{start} {self.text}"
        return Cause(
            kind="waiting",
            reason=self.reason,
            text=text,
            node=node,
            peer=peer,
            event=self.event,
            is_circumstantial=is_circumstantial,
        )


class Sent(NamedTuple):
    """A message, the step that sent it, and the event of its arrival or loss, if any."""

    step: Event
    dst: str
    value: Any
    fate: Event | None
    waits_for_disk: bool = False

    @property
    def src(self) -> str:
        """The sender."""
        src: str = self.step["node"]
        return src

    @property
    def name(self) -> str:
        """The message's class, or the kind of a TCP segment without data."""
        if self.is_tcp_control:
            return f"TCP {self.value['kind']}"
        fields = self.value if isinstance(self.value, dict) else {}
        return str(fields.get("$", "a message"))

    @property
    def is_tcp_control(self) -> bool:
        """Whether this is a TCP segment without data, such as an ack."""
        match self.value:
            case {"$": "TcpControl", "kind": _}:
                return True
        return False

    @property
    def has_arrived(self) -> bool:
        """Whether the receiver has handled the message."""
        return self.fate is not None and self.fate["kind"] == "message"

    @property
    def last_event(self) -> Event:
        """The message's arrival or loss, or until then the step that sent it."""
        return self.fate or self.step

    def describe(self) -> Finding:
        """Name the message, and say what became of it."""
        event = self.last_event
        at = format_timestamp(event["t"])
        if self.waits_for_disk:
            reason = "in-transit"
            fate = f"has waited for the disk since {at}"
        elif self.fate is None:
            reason = "in-transit"
            fate = f"was sent at {at} and not yet handled"
        elif self.has_arrived:
            reason = "received"
            fate = f"arrived at {at}"
        else:
            reason = "dropped"
            fate = f"was dropped at {at} ({decode_drop_reason(event['reason']).kind})"
        return Finding(reason, f"{self.name} from {self.src}, {fate}", event["id"])


def is_slowed(faults: Sequence[FaultRecord], node: str, at_us: int) -> bool:
    """Return whether a fault slowed a node's steps at a time."""
    slowdowns = (record for record in faults if record.fault.affects == "speed")
    return any(node in record.usage.targets and record.is_in_force(at_us) for record in slowdowns)


class Past:
    """The events of a trace up to a time. ``last`` is the id of the last of them."""

    def __init__(
        self, events: LazyEvents, until_us: int, disk_waits: Mapping[int, DiskWait]
    ) -> None:
        self.events = events
        self.until_us = until_us
        self.last = bisect_right(events, until_us, key=lambda event: event["t"]) - 1
        self._disk_waits = disk_waits

    def first_at(self, time_us: int) -> int:
        """Return the id of the first event at or after a time."""
        return bisect_left(self.events, time_us, key=lambda event: event["t"])

    def backwards(self, word: Any, first: int = 0) -> Iterator[Event]:
        """Yield the events whose JSON contains a value, latest first, down to the id ``first``."""
        event_ids = self.events.containing(word, self.last, first)
        return (self.events[event_id] for event_id in reversed(event_ids))

    def last_of(self, node: str, *kinds: str) -> Event | None:
        """Return a node's latest crash, recovery, pause or resumption, of the given kinds."""
        latest_first = reversed(self.events.of_kinds(kinds, self.last))
        return next((event for event in latest_first if event["node"] == node), None)

    def outage(self, node: str) -> Finding | None:
        """Say since when a node is down or paused, or return None if it runs."""
        event = self.last_of(node, "crash", "recover")
        if event and event["kind"] == "crash":
            text = f"has been down since {format_timestamp(event['t'])}"
            return Finding("down", text, event["id"])
        event = self.last_of(node, "pause", "recover", "resume")
        if event and event["kind"] == "pause":
            text = f"has been paused since {format_timestamp(event['t'])}"
            return Finding("paused", text, event["id"])
        return None

    def messages(
        self, node: str, matches: Callable[[str, str, Any], bool], first: int = 0
    ) -> Iterator[Sent]:
        """Yield the messages from or to a node that ``matches`` accepts, latest first.

        ``matches`` is called with the sender, the receiver and the value.
        """
        fates: dict[tuple[int, int], Event] = {}  # by the sending step, and the index in it
        for event in self.backwards(node, first):
            if event["kind"] in ("message", "drop"):
                message_id = (event["cause"], event.get("index", -1))
                # If the message was duplicated, the arrival of one copy outranks another's drop.
                if event["kind"] == "message" or message_id not in fates:
                    fates[message_id] = event
            for index, effect in reversed([*enumerate(event.get("effects", ()))]):
                if "send" in effect and matches(event["node"], effect["send"], effect["value"]):
                    fate = fates.get((event["id"], index))
                    is_held = fate is None and index in self._held_by_disk(event)
                    yield Sent(event, effect["send"], effect["value"], fate, is_held)

    def sent_by(self, node: str, first: int = 0) -> Iterator[Sent]:
        """Yield the messages that a node has sent since the event ``first``, latest first."""
        return self.messages(node, lambda src, dst, _: src == node, first)

    def steps_waiting_for_disk(self) -> Iterator[Event]:
        """Yield the steps whose messages still wait for an fsync, earliest first."""
        for step_id, wait in sorted(self._disk_waits.items()):
            if step_id <= self.last and self._lasts(wait):
                step = self.events[step_id]
                if self._held_by_disk(step):
                    yield step

    def _lasts(self, wait: DiskWait) -> bool:
        return wait.ended_us is None or wait.ended_us > self.until_us

    def _held_by_disk(self, step: Event) -> tuple[int, ...]:
        """Return the indexes of a step's messages that still wait for an fsync."""
        wait = self._disk_waits.get(step["id"])
        if wait is None or not self._lasts(wait):
            return ()
        # A crash discards the messages, and a pause holds them even after the fsync.
        crash = self.last_of(step["node"], "crash")
        is_discarded = crash is not None and crash["id"] > step["id"]
        return () if is_discarded or self.outage(step["node"]) else wait.messages

    def between(self, src: str, dst: str, first: int = 0) -> Iterator[Sent]:
        """Yield the messages from one node to another, latest first."""
        return self.messages(dst, lambda sender, to, _: (sender, to) == (src, dst), first)


def mentions(value: Any, wanted: Any) -> bool:
    """Return whether JSON data contains a value, at any depth."""
    if type(value) is type(wanted) and value == wanted:
        return True
    if isinstance(value, dict):
        return wanted in [*value] or mentions([*value.values()], wanted)
    return isinstance(value, list) and any(mentions(part, wanted) for part in value)
