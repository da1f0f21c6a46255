"""Take a screenshot of every chapter of every lesson, for visual review.

``python -m docs.chapters OUT [LESSON…]`` writes ``OUT/<lesson>-<size>-<chapter>.png`` at projector,
laptop and phone sizes, and ``…-answered.png`` for chapters with a question.
"""

from __future__ import annotations

import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from docs.screens import browser, screenshot
from splitbrain.classroom.lessons.catalogue import NAMES, lesson
from splitbrain.classroom.lessons.runner import guide, play
from splitbrain.views.viewer.page import write_page

SIZES = {"projector": (1920, 1080), "laptop": (1366, 768), "phone": (390, 638)}
"""The phone's height is what the browser lab leaves to a lesson on a screen of 390×780."""


def views(page: Any) -> Iterator[str]:
    """Step through a lesson page with Page Down, yielding a name for each screen."""
    count = page.evaluate("splitbrain.run.guide.chapters.length")
    for number in range(1, count + 1):
        yield str(number)
        if page.locator("html[data-asks]").count():
            page.keyboard.press("PageDown")
            yield f"{number}-answered"
        page.keyboard.press("PageDown")
    if page.locator(".guide .terms").count():
        yield "terms"


def capture_lesson(chromium: Any, name: str, folder: Path) -> Iterator[Path]:
    """Save the screenshots of one lesson and yield their paths."""
    definition = lesson(name)
    scene = play(definition)
    with tempfile.TemporaryDirectory() as scratch:
        file = Path(scratch) / "lesson.html"
        write_page(scene.run, file, guide=guide(definition, scene))
        for size, (width, height) in SIZES.items():
            page = chromium.new_page(
                viewport={"width": width, "height": height},
                reduced_motion="reduce",
                color_scheme="light",
                has_touch=size == "phone",
            )
            page.goto(file.as_uri())
            page.wait_for_selector("html[data-ready]")
            for view in views(page):
                yield screenshot(page, folder / f"{name}-{size}-{view}.png")
            page.close()


def main(arguments: Sequence[str]) -> None:
    if not arguments:
        sys.exit("usage: python -m docs.chapters OUT [LESSON…]")
    folder = Path(arguments[0])
    folder.mkdir(parents=True, exist_ok=True)
    with browser() as chromium:
        for name in arguments[1:] or NAMES:
            print(
                f"{name}: {len(list(capture_lesson(chromium, name, folder)))} pictures", flush=True
            )


if __name__ == "__main__":
    main(sys.argv[1:])
