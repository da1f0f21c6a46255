"""Adds what a trace omits of packets to the events: readable parts, and a message's type."""

from __future__ import annotations

from typing import Any

from splitbrain.report.explanation.events.facts import own_type
from splitbrain.report.trace_index import LazyEvents
from splitbrain.sim.programs.json_messages import with_leading_field
from splitbrain.sim.programs.output import UntracedDetails
from splitbrain.sim.trace.validate import Event


def add_printable_parts(events: LazyEvents, details: UntracedDetails) -> None:
    """Change a packet's text from ``16 bytes`` to ``16 bytes: INSERT apple``.

    A JSON message that was cut off before its type gets that as its first field.
    """

    def add(sent_us: int, src: str, dst: str, packet: Any) -> None:
        if own_type(packet) in ("Tcp", "Udp"):
            text = details.payloads.get((sent_us, src, dst, packet.get("seq"), packet["text"]))
            if text and packet["text"].endswith("…"):
                packet["text"] = with_leading_field(packet["text"], text)
            elif text:
                packet["text"] = packet["text"].replace(" bytes", f" bytes: {text}", 1)

    def change(event: Event) -> None:
        if "src" in event and event["cause"] is not None:
            add(events[event["cause"]]["t"], event["src"], event["node"], event["value"])
        for effect in event.get("effects", ()):
            if "send" in effect:
                add(event["t"], event["node"], effect["send"], effect["value"])

    if details.payloads:
        events.amend(" bytes", change)
        events.amend("…", change)
