"""Tests for escaping control characters in titles, values and names."""

from __future__ import annotations

import json
from pathlib import Path

import click
import pytest

from splitbrain.report.sanitize import echo, printable, printable_json
from splitbrain.report.table import coloured, columns
from splitbrain.views.plots.style import new_figure, plot_style, save

pytestmark = pytest.mark.moderate


NASTY = "a\x1b]0;title\x07\x1b[31mred\r\x08\x9b2J\u202ertl"
SHOWN = r"a\x1b]0;title\x07\x1b[31mred\r\x08\x9b2J\u202ertl"


def test_control_characters_are_escaped() -> None:
    assert printable(NASTY) == SHOWN
    assert printable("línea\n\tзавтра 日本 👩‍💻") == "línea\n\tзавтра 日本 👩‍💻"


def test_json_stays_the_same_value() -> None:
    text = printable_json(json.dumps([NASTY], ensure_ascii=False))
    assert text.isprintable() and json.loads(text) == [NASTY]


def test_only_our_colours_reach_the_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    printed: list[str] = []
    monkeypatch.setattr(click, "echo", lambda text, **_: printed.append(text))
    echo(f"{coloured('violated')} {NASTY}")
    (line,) = printed
    assert click.unstyle(line) == f"violated {SHOWN}" and line.count("\x1b") == 2


def test_column_widths_account_for_escapes() -> None:
    first, second = columns([["\x07\x07", "1"], ["word", "2"]])
    assert first.index("1") == second.index("2")


@pytest.mark.slow
@pytest.mark.parametrize("ending", [".svg", ".png"])
def test_plots_escape_control_characters(tmp_path: Path, ending: str) -> None:
    pytest.importorskip("matplotlib")
    with plot_style():
        figure, (axes,) = new_figure([2.0])
        axes.set_yticks([0, 1], [NASTY, "costs $5 or $x_"])
        axes.set_title(NASTY)
        path = save(figure, tmp_path / f"a{ending}")
    if ending == ".svg":
        text = path.read_text(encoding="utf-8")
        assert text.count(SHOWN) == 2 and printable(text) == text
        assert "costs $5 or $x_" in text
