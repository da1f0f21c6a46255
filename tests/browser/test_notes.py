"""The viewer shows a run's notes with its verdict."""

from dataclasses import replace

import pytest

import splitbrain as sb
from splitbrain.views.viewer.run_loading import source_of
from tests.browser.conftest import accessibility_violations

pytestmark = pytest.mark.slow

RAFT = {"protocol": "raft", "nodes": 3, "duration": "1s", "checks": ["replicated-log"]}
NOTES = ["service was not checked, because of <b>n1</b>", "x" * 300]
PLACES = [(True, ".bar"), (False, "#title")]


@pytest.fixture(scope="module")
def source():
    return source_of(sb.run(RAFT))


@pytest.mark.parametrize(("picture", "place"), PLACES)
@pytest.mark.parametrize("width", [390, 1366])
def test_notes_stand_with_the_mark_as_plain_text(open_page, source, picture, place, width):
    noted = replace(source, result={**source.result, "notes": NOTES})
    page = open_page(noted, data={"picture": picture}, viewport={"width": width, "height": 768})
    assert page.locator(f"{place} .verdict").inner_text() == "✓ holds"
    notes = page.locator(f"{place} .verdict-notes")
    assert notes.is_visible()
    assert notes.locator("p").all_inner_texts() == [f"Note: {note}" for note in NOTES]
    box = notes.bounding_box()
    assert box["x"] + box["width"] <= width
    assert not accessibility_violations(page, f"{place} .verdict-notes")


def test_run_without_notes_has_no_empty_box(open_page, source):
    assert open_page(source).locator(".verdict-notes").count() == 0
