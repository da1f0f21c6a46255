"""Steps through every lesson by keyboard, from the first question to the conclusion."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.classroom.lessons.catalogue import NAMES, lesson
from splitbrain.classroom.lessons.runner import guide, measure_number, play
from tests.browser.conftest import drawn
from tests.tiers import long_except

pytestmark = pytest.mark.slow
COLOURS = """([name, top]) => {
  const canvas = document.querySelector(`canvas.${name}`);
  const [from, width] = [0.7 * canvas.width, 0.25 * canvas.width];
  const found = canvas.getContext('2d').getImageData(from, top, width, canvas.height - top).data;
  const pixels = new Uint32Array(found.buffer);
  return pixels.filter((pixel) => pixel !== pixels[0]).length;
}"""
"""JavaScript that counts the non-background pixels in the right part of a canvas."""
DIAGRAM, OVERVIEW = ["diagram", 40], ["overview", 0]


# In CI, test_layout.py opens every chapter of the other lessons.
@pytest.mark.parametrize("name", long_except(["two-generals", "raft-figure-8"], NAMES))
def test_lesson_can_be_completed_by_keyboard(open_page: Any, name: str) -> None:
    one = lesson(name)
    scene = play(one)
    assert one.number is not None
    way = guide(one, scene, number=measure_number(one.number))
    page = open_page(scene.run, data={"guide": way}, reduced_motion="reduce")
    for chapter in way.chapters:
        page.wait_for_function(
            "title => document.querySelector('.guide h2')?.textContent === title", arg=chapter.title
        )
        if chapter.question is not None:
            assert page.locator(".guide .why").count() == 0  # nothing is told before the answer
            page.keyboard.press("PageDown")
            reported = page.locator(".guide .why").inner_text()
            assert reported.split()[0] == chapter.question.why.split()[0]
        if chapter is not way.chapters[-1]:
            page.keyboard.press("PageDown")
    assert page.locator(".guide .claim p").first.inner_text() == way.claim.split("\n")[0]
    assert page.locator(".guide .number dd").all_inner_texts() == list(way.number or ())
    page.keyboard.press("PageDown")
    assert page.locator(".guide .terms dt").count() == len(one.terms)
    assert page.locator(".guide .sources li").all_inner_texts() == list(way.sources)
    page.keyboard.press("PageUp")
    assert page.locator(".guide h2").inner_text() == way.chapters[-1].title
    page.close()


def test_later_events_are_hidden_until_the_answer(open_page: Any) -> None:
    """Time-based panels show only a question mark after the time of an unanswered question."""
    one = lesson("gossip-spread")
    scene = play(one)
    page = open_page(scene.run, data={"guide": guide(one, scene)}, reduced_motion="reduce")
    page.get_by_role("button", name="All tools").click()
    page.get_by_role("button", name="Space-time").click()
    drawn(page)
    asked = [page.evaluate(COLOURS, one) for one in (DIAGRAM, OVERVIEW)]
    page.keyboard.press("PageDown")
    page.wait_for_selector(".guide .why")
    drawn(page)
    reported = [page.evaluate(COLOURS, one) for one in (DIAGRAM, OVERVIEW)]
    assert [covered < shown / 3 for covered, shown in zip(asked, reported, strict=True)] == [
        True,
        True,
    ]
    page.close()
