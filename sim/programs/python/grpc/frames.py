"""The frames that replace HTTP/2 between simulated gRPC peers, and their text in traces."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable
from functools import lru_cache
from typing import Any

from msgspec import DecodeError, Struct, msgpack

_MAGIC = b"\x00gRP"
_HEADER_BYTES = len(_MAGIC) + 4
_MAX_TEXT = 300
_METHOD = re.compile(r"/([\w.]+)/(\w+)")

Metadata = tuple[tuple[str, Any], ...]


class Frame(Struct, array_like=True, omit_defaults=True):
    """One frame. It repeats its call's method, so that it can be decoded without context."""

    kind: str
    stream: int = 0  # 0: the connection itself
    method: str = ""
    data: bytes = b""
    number: int | None = None  # a timeout in µs, or a window increment
    metadata: Metadata = ()
    code: str = ""
    details: str = ""


_decoder = msgpack.Decoder(Frame)


def encode_frame(frame: Frame) -> bytes:
    """Serialize a frame with its header."""
    body = msgpack.encode(frame)
    return _MAGIC + len(body).to_bytes(4) + body


def pop_complete_frames(buffer: bytearray) -> list[Frame]:
    """Remove and return the complete frames at the start of ``buffer``.

    Raises:
        DecodeError: If the buffer holds another protocol.
    """
    frames = []
    while len(buffer) >= _HEADER_BYTES:
        if not buffer.startswith(_MAGIC):
            raise DecodeError("not a gRPC frame")
        end = _HEADER_BYTES + int.from_bytes(buffer[len(_MAGIC) : _HEADER_BYTES])
        if len(buffer) < end:
            break
        try:
            frames.append(_decoder.decode(buffer[_HEADER_BYTES:end]))
        except UnicodeDecodeError as error:
            raise DecodeError(str(error)) from error
        del buffer[:end]
    return frames


def is_http2(data: bytes | bytearray) -> bool:
    """Return whether a stream begins with a client's preface or a server's SETTINGS (RFC 9113)."""
    return data.startswith(b"PRI * ") or (data[:1] == b"\0" and data[3:6] == b"\4\0\0")


def describe_frames(frames: list[Frame]) -> str:
    """Summarize the frames of one write for the trace."""
    streams: dict[int, list[Frame]] = {}
    for frame in frames:
        streams.setdefault(frame.stream, []).append(frame)
    return "; ".join(map(_describe_frames_of_stream, streams.values()))


def _describe_frames_of_stream(frames: list[Frame]) -> str:
    first = frames[0]
    words = []
    for frame in frames:
        if frame.kind in ("request", "response"):
            words.append(f"{frame.kind} {{{_format_payload(frame)}}}")
        elif frame.kind == "status":
            words.append(f"{frame.code} {frame.details[:_MAX_TEXT]}".rstrip())
        elif frame.kind == "cancel":
            words.append(frame.kind)
    name = f"{first.method.lstrip('/').rpartition('.')[2]} #{first.stream}"
    return " ".join([name if first.stream else "gRPC", *(words or (f.kind for f in frames))])


def _format_payload(frame: Frame) -> str:
    text = _format_as_protobuf(frame)
    if text is None:
        text = repr(frame.data[:_MAX_TEXT])[1:]
    return text if len(text) <= _MAX_TEXT else f"{text[:_MAX_TEXT]}… {len(frame.data)} bytes"


def _format_as_protobuf(frame: Frame) -> str | None:
    """Decode a message with the types that generated code has registered for its method."""
    if "google.protobuf" not in sys.modules:
        return None
    try:
        return _protobuf_formatter(frame.method, frame.kind)(frame.data)
    except KeyError:  # it is not cached, so a later import may still register the method
        return None


@lru_cache(maxsize=1024)
def _protobuf_formatter(path: str, kind: str) -> Callable[[bytes], str | None]:
    from google.protobuf import descriptor_pool, message, message_factory, text_format

    if (name := _METHOD.fullmatch(path)) is None:
        raise KeyError(path)
    method = descriptor_pool.Default().FindServiceByName(name[1]).methods_by_name[name[2]]
    descriptor = method.input_type if kind == "request" else method.output_type
    cls = message_factory.GetMessageClass(descriptor)

    def format_message(data: bytes) -> str | None:
        try:
            decoded = cls.FromString(data)
        except message.DecodeError:
            return None
        return text_format.MessageToString(decoded, as_one_line=True, as_utf8=True)

    return format_message
