"""The viewer shows the output of programs."""

import pytest

import splitbrain as sb
from tests.browser.conftest import drawn
from tests.report.failing_program import failing_run

pytestmark = pytest.mark.slow


def test_node_panel_shows_output_up_to_the_cursor_as_text(open_page):
    page = open_page(failing_run())
    assert page.inner_text(".part.output").count(" INFO <b>up</b>") == 2
    page.evaluate("() => { splitbrain.goTime(50000); splitbrain.drawNow(); }")
    assert page.inner_text(".part.output").count(" INFO <b>up</b>") == 1


def test_output_panel_merges_and_searches_the_logs_of_commands(open_page, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    script = "import sys, time; print('\\x1b[1mup', sys.argv[1]); print('Leader'); time.sleep(9)"
    (tmp_path / "s.py").write_text(script)
    parameters = {"command": "python s.py {number}", "directory": str(tmp_path)}
    scenario = {"protocol": sb.Command, "parameters": parameters, "nodes": 3, "duration": "2s"}
    page = open_page(sb.run(scenario))
    page.keyboard.press("O")
    drawn(page)
    assert not page.is_visible("#panel-events")  # beside it, a laptop has room for three lines
    texts = page.locator("#panel-output .what")
    assert sorted(texts.all_inner_texts()) == [*["Leader"] * 3, "up 1", "up 2", "up 3"]
    page.get_by_label("Search the output").fill("n1 n2 UP")
    assert sorted(texts.all_inner_texts()) == ["up 1", "up 2"]
    page.get_by_role("option").filter(has_text="up 2").click()
    assert page.inner_text(".whole-line") == "up 2"
    assert page.evaluate("splitbrain.event(splitbrain.cursor).node") == "n2"
