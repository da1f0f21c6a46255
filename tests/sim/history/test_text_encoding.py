"""Detection of text encodings and line endings in history files."""

from __future__ import annotations

import codecs

import pytest

from splitbrain.sim.history import HistoryError, parse_history
from splitbrain.sim.history.text_encoding import decode_text

TEXT = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n0\t:invoke\t:read\tnil\n0\t:ok\t:read\t1\n"


@pytest.mark.parametrize(
    "data",
    [
        codecs.BOM_UTF8 + TEXT.encode(),
        TEXT.replace("\n", "\r\n").encode(),
        TEXT.replace("\n", "\r").encode(),
        TEXT.encode("utf-16"),
        TEXT.encode("utf-16-le"),
        TEXT.encode("utf-16-be"),
        codecs.BOM_UTF16_BE + TEXT.encode("utf-16-be"),
    ],
)
def test_all_supported_encodings_decode_to_the_same_text(data: bytes) -> None:
    assert decode_text(data) == TEXT
    assert parse_history(data).operations == parse_history(TEXT.encode()).operations


def test_another_encoding_is_refused_with_the_line() -> None:
    with pytest.raises(HistoryError, match=r"line 2: this is not UTF-8.*allowed: UTF-8 or UTF-16"):
        decode_text("a\né".encode("latin-1"))
