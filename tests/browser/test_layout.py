"""Every lesson chapter has legible text and reachable controls at each screen size."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Any

import pytest

from docs.chapters import SIZES, views
from splitbrain.classroom.lessons.catalogue import NAMES, lesson
from splitbrain.classroom.lessons.runner import guide, play
from tests.browser.conftest import Open

pytestmark = pytest.mark.slow


FIND = Path(__file__).with_name("layout.js")
LEAST_PX = {"projector": 24, "laptop": 14, "phone": 14}
FRAMES = "() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"


@cache
def shown(name: str) -> tuple[Any, Any]:
    """Return a lesson's run and its guide."""
    one = lesson(name)
    scene = play(one)
    return scene.run, guide(one, scene)


def opened(open_page: Open, name: str, size: str) -> Any:
    run, way = shown(name)
    width, height = SIZES[size]
    return open_page(
        run,
        data={"guide": way},
        script=FIND,
        viewport={"width": width, "height": height},
        reduced_motion="reduce",
    )


def faults(page: Any, least_px: int) -> list[str]:
    page.evaluate(FRAMES)
    found: list[str] = page.evaluate("least => faults(least)", least_px)
    return found


QUICK = "two-generals"


def layout_case(name, size):
    """Keep QUICK in CI at every screen size, and Raft's logs on a phone; mark the rest long."""
    marks = pytest.mark.slow if (name, size) == ("raft-figure-7", "phone") else pytest.mark.long
    return pytest.param(name, size, marks=() if name == QUICK else marks)


@pytest.mark.parametrize(
    ("name", "size"), [layout_case(name, size) for name in NAMES for size in SIZES]
)
def test_chapter_text_is_legible_and_controls_are_reachable(
    open_page: Open, name: str, size: str
) -> None:
    page = opened(open_page, name, size)
    found = {view: wrong for view in views(page) if (wrong := faults(page, LEAST_PX[size]))}
    page.close()
    assert not found


@pytest.mark.long
@pytest.mark.parametrize("key", ["+", "-"])
def test_labels_do_not_overlap_at_any_text_size(open_page: Open, key: str) -> None:
    """Check the space-time diagram and the topology panel in the full viewer."""
    page = opened(open_page, "stale-reads", "laptop")
    page.keyboard.press("h")
    page.evaluate("splitbrain.openPanels(['diagram', 'topology', 'guide'])")
    for _ in range(4):
        page.keyboard.press(key)
        assert faults(page, 0) == []
    page.close()
