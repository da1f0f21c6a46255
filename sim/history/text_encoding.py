"""Decodes history files, detecting UTF-8 or UTF-16 and normalizing line endings."""

from __future__ import annotations

import codecs
from collections.abc import Iterator

from splitbrain.sim.history.errors import HistoryError

_BYTE_ORDER_MARKS = {
    codecs.BOM_UTF8: "utf-8",
    codecs.BOM_UTF16_LE: "utf-16-le",
    codecs.BOM_UTF16_BE: "utf-16-be",
}


def decode_text(data: bytes) -> str:
    """Decode UTF-8 or UTF-16, with or without a byte order mark, and normalize line ends to LF.

    Raises:
        HistoryError: If the data cannot be decoded. The error gives the line.
    """
    encoding, begin = detect_encoding(data)
    try:
        text = data[begin:].decode(encoding)
    except UnicodeDecodeError as why:
        line = data.count(b"\n", 0, begin + why.start) + 1
        problem = f"this is not {encoding.upper()} ({why.reason})"
        raise HistoryError(problem, "UTF-8 or UTF-16", line=line) from None
    if "\r" not in text:
        return text
    return text.replace("\r\n", "\n").replace("\r", "\n")


def numbered_lines(text: str) -> Iterator[tuple[int, str]]:
    """Yield ``(line number, line)`` lazily, counting from 1."""
    at, number = 0, 1
    while at <= len(text):
        end = text.find("\n", at)
        end = len(text) if end < 0 else end
        yield number, text[at:end]
        at, number = end + 1, number + 1


def detect_encoding(data: bytes) -> tuple[str, int]:
    """Return the detected encoding and the length of its byte order mark."""
    for mark, encoding in _BYTE_ORDER_MARKS.items():
        if data.startswith(mark):
            return encoding, len(mark)
    if data[1:2] == b"\0":  # every history format starts with an ASCII character
        return "utf-16-le", 0
    return ("utf-16-be" if data[:1] == b"\0" and len(data) > 1 else "utf-8"), 0
