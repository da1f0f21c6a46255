"""A passing run opens on the protocol's state, and the diagram compresses idle time."""

from __future__ import annotations

import pytest

from splitbrain.classroom.lessons.catalogue import lesson
from splitbrain.classroom.lessons.runner import guide, play
from tests.browser.conftest import drawn

pytestmark = pytest.mark.slow
HOP = "splitbrain.diagram.at(1_010_000) - splitbrain.diagram.at(1_000_000)"


def test_passing_run_opens_on_doubt_with_readable_arrows(open_page):
    page = open_page("demo-two-phase-commit")
    drawn(page)
    assert page.evaluate("splitbrain.openPanels()") == ["diagram", "about"]
    labels = page.evaluate("splitbrain.diagram.states.map(({ node, words }) => [node, words])")
    assert [node for node, words in labels if words == "in doubt about T2"] == [1, 2, 3]
    assert page.evaluate(HOP) > 10
    assert "idle time, compressed" in page.inner_text("#panel-diagram .legend")
    # A click must find the time that is drawn there.
    assert page.evaluate("splitbrain.diagram.us(splitbrain.diagram.at(4e6))") == pytest.approx(4e6)
    page.get_by_role("button", name="Events", exact=True).click()
    assert "events" in page.evaluate("splitbrain.openPanels()")
    page.close()


def test_link_of_release_0_4_keeps_its_panels_and_its_linear_axis(open_page):
    page = open_page("demo-two-phase-commit", "#panels=diagram,events&at=11&span=0..10000000")
    drawn(page)
    assert page.evaluate("splitbrain.openPanels()") == ["diagram", "events"]
    assert page.evaluate(HOP) == pytest.approx(page.evaluate("splitbrain.room()") / 1000)
    page.close()


def test_old_link_finds_its_chapter_and_the_lesson_ends_in_the_playground(open_page):
    one = lesson("gossip-spread")
    scene = play(one)
    way = guide(one, scene)
    half = next(chapter for chapter in way.chapters if chapter.title == "Half of them know")
    page = open_page(scene.run, f"#at={half.event}&span=0..4000000&chapter=2", data={"guide": way})
    assert page.inner_text(".guide h2") == half.title
    page.evaluate("() => { window.labHost = {}; splitbrain.turnTo(99); }")
    page.get_by_role("button", name="Open the playground").click()
    assert page.evaluate("location.hash") == "#play=gossip"
    page.close()


def test_wheel_zooms_into_the_moment_under_the_pointer_on_a_compressed_axis(open_page):
    page = open_page("two-phase-coordinator-crash")
    drawn(page)
    place = "splitbrain.diagram.at(3_010_000)"
    x, box = page.evaluate(place), page.locator("canvas.diagram").bounding_box()
    page.mouse.move(box["x"] + x, box["y"] + 100)
    for _ in range(8):
        page.mouse.wheel(0, -100)
        drawn(page)
    assert page.evaluate("splitbrain.span.until_us - splitbrain.span.from_us") < 1e6
    assert page.evaluate(place) == pytest.approx(x, abs=10)
    page.close()
