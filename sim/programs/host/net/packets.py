"""The messages between hosts, and the text that stands for their payloads in traces."""

from __future__ import annotations

import re
from typing import Any

from splitbrain.protocols.api import message
from splitbrain.sim.programs.json_messages import find_type_field

_HTTP = re.compile(rb"(?:[A-Z]{3,9} [!-~]+ HTTP/1\.[01]|HTTP/1\.[01] \d{3}[ -~]*)(?=\r\n)")
_TEXT = bytes(range(32, 127)) + b"\t\r\n"
_PREVIEW = 120  # characters of a payload that are shown
_SIZE_ONLY = re.compile(r"\d+ bytes\b")
# Shorter runs of printable bytes are mostly numbers and checksums, unless they end the payload.
_PRINTABLE = re.compile(rb"[ -~]{4,}|\w{2,}\Z")
_TLS_RECORD = re.compile(rb"[\x14-\x17]\x03")
_SCANNED_BYTES = 1024


class Packet:
    """Carries its ``body`` outside the message's fields.

    That keeps payloads out of traces, where TLS records would differ between replays. A corrupted
    copy has no body, so the receiver discards it as it would after a checksum error.
    """

    __slots__ = ("body",)
    body: tuple[Any, ...]
    """Its layout is described by `Connection` for TCP, and by `UdpSocket` for UDP."""


attach_body = vars(Packet)["body"].__set__
"""``attach_body(packet, body)`` sets the slot, although messages are frozen."""


@message
class Udp(Packet):
    """A datagram to ``port``."""

    port: int
    text: str


@message
class Tcp(Packet):
    """A segment of data to ``port``. ``seq`` counts the sender's segments on this connection."""

    port: int
    seq: int
    text: str


@message
class TcpControl(Packet):
    """A segment without data: syn, syn-ack, ack, zero-window, keepalive, fin or rst."""

    port: int
    kind: str


def summarize_payload(data: bytes) -> str:
    """Describe a payload by its HTTP start line, its first characters or its size."""
    if data and 65 <= data[0] <= 90 and (line := _HTTP.match(data)):  # it starts with A to Z
        body = data.partition(b"\r\n\r\n")[2]
        start = _text_prefix_or_size(line[0])
        return f"{start} {_text_prefix_or_size(body)}" if body else start
    return _text_prefix_or_size(data)


def printable_part(packet: Tcp | Udp) -> str | None:
    """Return the readable pieces of a binary payload, of which the trace shows only the size.

    Return None if the trace already describes the packet in another way.
    """
    data = _payload_of(packet)
    size = _SIZE_ONLY.match(packet.text)
    if size is None or data.startswith(size[0].encode()):  # a text may begin with such words
        return None
    if _TLS_RECORD.match(data):
        return ""
    return b" ".join(_PRINTABLE.findall(data, 0, _SCANNED_BYTES)).decode().strip()[:_PREVIEW]


def omitted_type_field(packet: Tcp | Udp) -> str | None:
    """Return the field that tells a JSON message's type, if the trace has cut it off."""
    if not packet.text.endswith("…"):
        return None
    field = find_type_field(_payload_of(packet).decode(errors="replace"))
    return field if field not in packet.text else None


def _payload_of(packet: Tcp | Udp) -> bytes:
    data: bytes = packet.body[6 if isinstance(packet, Tcp) else 2]
    return data


def _text_prefix_or_size(data: bytes) -> str:
    if (start := data[:_PREVIEW]).translate(None, _TEXT):  # what remains is not text
        return f"{len(data)} bytes"
    return start.decode().rstrip() + ("…" if len(data) > _PREVIEW else "")
