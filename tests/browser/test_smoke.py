"""Open the viewer once. This test stays in ``make test`` whatever it costs."""

from __future__ import annotations

import pytest

from tests.browser.conftest import Open

pytestmark = pytest.mark.smoke


def test_viewer_steps_forwards_and_backwards(open_page: Open) -> None:
    page = open_page("two-phase-coordinator-crash")
    page.evaluate("splitbrain.visit(20)")
    for key, number in (("ArrowRight", 21), ("ArrowRight", 22), ("ArrowLeft", 21)):
        page.keyboard.press(key)
        assert page.evaluate("splitbrain.cursor") == number
    page.keyboard.press("Home")
    page.keyboard.press("ArrowLeft")
    assert page.evaluate("splitbrain.cursor") == 0
    assert page.text_content("#said") == "no earlier event"
