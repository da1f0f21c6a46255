"""Browser tests of the picture's details: the words of menus, the colours of terms, and focus."""

from __future__ import annotations

import re

import pytest

from tests.browser.teacher import go, playing

pytestmark = pytest.mark.slow

TERM_COLOURS = """[...document.querySelectorAll('.cell[title], .node.solid')].flatMap((e) => {
  const term = /term (\\d+)/.exec(e.title || e.ariaLabel);
  return term && !/candidate/.test(e.ariaLabel) ? [[+term[1], getComputedStyle(e).color]] : [];
})"""
OUTLINE = "(e) => getComputedStyle(e).outlineStyle"


def menu_of(teacher, name):
    teacher.node(name).click()
    entries = teacher.page.locator(".menu button:not(:has(.fields))").all_inner_texts()
    teacher.page.keyboard.press("Escape")
    return entries


def test_timers_are_offered_by_what_they_do(browser):
    with playing(browser, "heartbeat") as teacher:
        go(teacher, 2_500_000)
        timeouts = [entry for entry in menu_of(teacher, "n1") if entry.startswith("Time out")]
        assert len(timeouts) == 2 and "Time out: send a heartbeat" in timeouts
        [peer] = re.findall(r"suspect (n\d)", " ".join(timeouts))
        teacher.choose("n1", f"Time out: suspect {peer}")
        go(teacher, 2_510_000)
        assert "n1 times out early" in teacher.reads()
        assert f"n1 wrongly suspects {peer}" in teacher.reads()


@pytest.mark.parametrize("terms", [[1, 2, 3, 4, 5, 6, 7, 8], [1, 7, 13, 25, 26, 37]])
def test_terms_on_screen_have_different_colours(browser, terms):
    logs = {f"n{number}": terms for number in range(1, 6)}
    with playing(browser, "raft", {"parameters.logs": logs}) as teacher:
        go(teacher, 600_000)
        pairs = {tuple(pair) for pair in teacher.page.evaluate(TERM_COLOURS)}
        shown, colours = ({pair[part] for pair in pairs} for part in (0, 1))
        assert shown > set(terms)  # and the new leader's
        assert len(pairs) == len(shown) == len(colours)


def test_only_the_keyboard_leaves_a_box_around_a_node(browser):
    with playing(browser, "raft") as teacher:
        teacher.choose("n2", "Pause")
        assert teacher.node("n2").evaluate(OUTLINE) == "none"
        teacher.page.keyboard.press("Space")
        assert teacher.page.evaluate("splitbrain.playing()")
        teacher.page.keyboard.press("Space")
        teacher.node("n3").press("Enter")
        teacher.page.keyboard.press("Escape")
        assert teacher.node("n3").evaluate(OUTLINE) == "solid"
