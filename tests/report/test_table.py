"""Tables: columns that line up, whatever their colours."""

from __future__ import annotations

import sys

import click
import pytest

from splitbrain.report.table import coloured, columns, table

pytestmark = pytest.mark.moderate


def test_columns_line_up() -> None:
    assert columns([["a", "1", "x"], ["long", "20", ""]], right=(1,)) == [
        "  a      1  x",
        "  long  20",
    ]
    assert columns([]) == []


def test_colours_do_not_affect_column_widths() -> None:
    plain = table(("check", "why"), [["ok", "it holds"]])
    bright = table(("check", "why"), [[coloured("ok"), "it holds"]])
    assert plain != bright
    assert plain[1:] == [click.unstyle(line) for line in bright[1:]]


def test_on_a_terminal_the_last_column_is_wrapped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "30")
    words = "one two three four five six"
    assert len(columns([["a", words]])) == 1
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True, raising=False)
    assert columns([["a", words]]) == ["  a  one two three four five", "     six"]
    names = "votes-twice, keeps-own-on-tie"
    assert columns([["a", names]]) == ["  a  votes-twice,", "     keeps-own-on-tie"]
