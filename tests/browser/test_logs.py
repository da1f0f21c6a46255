"""Tests for the Logs panel, using Figures 7 and 8 of the Raft paper."""

from __future__ import annotations

from typing import Any

import pytest

from tests.browser.conftest import Open, accessibility_violations, resize, until
from tests.browser.log_panel import entries

pytestmark = pytest.mark.slow


KNOWN = """() => Object.fromEntries([...document.querySelectorAll('.logs .line')].map((line) => [
  line.dataset.node,
  [...line.querySelectorAll('.slot')].filter((one) => one.querySelector('.known')).map((one) =>
    `${one.querySelector('.known').textContent} ${one.getAttribute('aria-colindex') - 1}`)]))"""


def terms(page: Any) -> dict[str, str]:
    return {node: " ".join(one["term"] for one in log) for node, log in entries(page).items()}


@pytest.fixture(scope="module")
def figure_8(open_page: Open) -> Any:
    return open_page("raft-figure-8", "#panels=logs&at=1ms")


def test_logs_panel_shows_entry_terms_even_for_crashed_nodes(
    figure_8: Any,
) -> None:
    figure_8.evaluate("splitbrain.goTime(1_900_000)")  # n4 and n5 are down; n2 leads, step (c)
    assert terms(figure_8) == {"n1": "1 2", "n2": "1 2", "n3": "1 2", "n4": "1", "n5": "1 3"}
    drawn = entries(figure_8)
    assert {one["edge"] for log in drawn.values() for one in log} == {"dashed"}  # none committed
    first, second = drawn["n1"]
    assert first["color"] != second["color"] and drawn["n3"] == [first, second]
    assert figure_8.evaluate(KNOWN)["n3"] == ["match 2", "next 3"]


def test_the_entry_that_a_step_overwrites_is_marked_until_the_next_step(figure_8: Any) -> None:
    overwritten = "[...document.querySelectorAll('.overwritten b')].map((one) => one.textContent)"
    figure_8.evaluate("splitbrain.goTime(2_500_000)")  # n5 has yet to win: step (d) comes
    found = []
    for _ in range(60):
        figure_8.evaluate("() => { splitbrain.step(1, {change: true}); splitbrain.drawNow(); }")
        if figure_8.evaluate(overwritten):
            found.append(figure_8.evaluate("splitbrain.event(splitbrain.cursor).node"))
            assert figure_8.evaluate(overwritten) == ["3"]
            assert terms(figure_8)[found[-1]] == "1 3"
    assert sorted(found) == ["n1", "n3"]


@pytest.mark.long
def test_figure_7_logs_converge_and_fit_any_screen(open_page: Open) -> None:
    page = open_page("raft-figure-7", "#panels=logs&at=1ms")
    start = terms(page)
    assert start["n5"] == "1 1 1 4 4 5 5 6 6 6 7 7" and start["n7"] == "1 1 1 2 2 2 3 3 3 3 3"
    page.evaluate("splitbrain.goTime(1_900_000)")
    assert set(terms(page).values()) == {"1 1 1 4 4 5 5 6 6 6 8"}  # n1 leads in term 8
    assert {one["edge"] for log in entries(page).values() for one in log} == {"solid"}
    for theme in ("light", "dark", "print", "projector"):
        page.evaluate("(theme) => { splitbrain.setTheme(theme); splitbrain.drawNow(); }", theme)
        assert accessibility_violations(page, "#panel-logs") == [], theme
    page.evaluate("splitbrain.setTheme('light')")
    resize(page, 390, 844)
    indexes = "[...document.querySelectorAll('.logs .index')].map((one) => Number(one.textContent))"
    until(page, f"{indexes}.length === 12")  # a phone shows all of it
    page.evaluate("splitbrain.setTheme('light', 1.5)")  # larger texts
    until(page, f"{indexes}.length < 10 && {indexes}.at(-1) === 12")  # the end is in view
    for _ in range(3):  # not quite a page each
        page.get_by_role("button", name="Earlier entries").press("Enter")
    until(page, f"{indexes}[0] === 1")
    page.close()


def test_logs_panel_supports_non_raft_logs(open_page: Open) -> None:
    """Log records without a term or commit index are labelled by their type."""
    page = open_page("two-phase-coordinator-crash", "#panels=logs&at=1012ms")
    found = entries(page)
    assert found["n2"][-1]["term"] == "prepared" and found["n2"][-1]["edge"] == "solid"
    page.evaluate("() => { splitbrain.run.beginnings = {}; splitbrain.fire('load'); }")
    assert entries(page)["n2"][-1]["term"] == "prepared"  # also if the protocol is not there
    page.close()
