"""Browser tests for the picture's guarantees and its banner of a violation."""

import pytest

import splitbrain as sb
from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from tests.browser.conftest import accessibility_violations
from tests.browser.picture import show
from tests.browser.teacher import playing

pytestmark = pytest.mark.slow

FILL = "shape => getComputedStyle(shape).color"
MARKED = "[...document.querySelectorAll('.node:has(.violator)')].map((node) => node.dataset.key)"


def test_violation_is_shown_from_its_moment_on_and_can_be_rewound_to(browser):
    with playing(browser, "two-phase-commit", {"mistake": "aborts-in-doubt"}) as teacher:
        page = teacher.page
        teacher.choose("n1", "Begin a transaction")
        teacher.slide("Time", 210)
        teacher.choose("n4", "Isolate")
        us = page.evaluate("splitbrain.run.guarantees.violation.us")  # known, but still ahead
        assert "all commit or all abort" in teacher.reads(".guarantees")
        assert not {"✓", "✗"} & set(teacher.reads(".playground"))
        assert page.evaluate(MARKED) == []

        teacher.slide("Time", 1400)
        assert "Violated: all commit or all abort" in teacher.reads(".violation[role=alert]")
        assert "(transaction T1)" in teacher.reads(".violation[role=alert]")
        assert page.locator(".guarantees").count() == 0
        fills = [teacher.node(name).locator(".body").evaluate(FILL) for name in ("n1", "n4")]
        cells = [page.locator(f".state [data-key={name}] .cell").first for name in ("n1", "n4")]
        assert fills == [cell.evaluate("cell => getComputedStyle(cell).color") for cell in cells]
        assert fills[0] != fills[1]
        assert page.evaluate(MARKED) == ["n1", "n4"]
        assert not accessibility_violations(page, ".checks")
        teacher.press(f"Rewind to {us / 1e6:.3f} s")
        assert page.evaluate("splitbrain.now") == us
        assert page.locator(".violation").is_visible()

        teacher.press("Rewind")
        assert (page.locator(".violation").count(), page.evaluate(MARKED)) == (0, [])
        assert page.locator(".track .moment").is_visible()


@pytest.mark.parametrize(
    ("duration", "line"),
    [
        ("20s", "Must hold: crashed nodes get suspected (not tested) ✓ false suspicions end"),
        ("5s", "Must hold: crashed nodes get suspected false suspicions end"),  # inconclusive
    ],
)
def test_stored_run_ticks_only_a_guarantee_that_it_tested(open_page, duration, line):
    changes = {"duration": duration, "checks": [{"eventually-perfect": {"bound": "10s"}}]}
    page = show(open_page, sb.run(PLAYGROUNDS["heartbeat"].scenario(changes)))
    assert page.locator(".guarantees").text_content() == line
