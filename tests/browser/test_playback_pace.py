"""A user's scenario passes quickly over routine traffic, and shows the faults that will come."""

from __future__ import annotations

import pytest

from splitbrain import run
from splitbrain.classroom.live.session import Session
from splitbrain.classroom.live.shared_session import Room
from splitbrain.scenarios.loader import from_value
from tests.browser.conftest import drawn, until
from tests.browser.live_server import serving
from tests.browser.picture import show

pytestmark = pytest.mark.slow

RAFT = {
    "protocol": "raft",
    "nodes": 3,
    "link": "1ms",
    "faults": [{"at": "2s", "crash": "leader"}],
    "duration": "3s",
}
# Counts frames instead of waiting for them, so that the machine's speed does not matter.
PLAYBACK_SECONDS = """([from, to]) => {
  let frames = 0;
  for (splitbrain.now = from; splitbrain.now < to; frames += 1) {
    splitbrain.now = splitbrain.advance(splitbrain.speed * 1e5);
  }
  splitbrain.goTime(0);
  return frames / 10;
}"""


def test_first_fault_comes_within_ten_seconds_and_its_effects_play_slowly(open_page):
    result = run(RAFT)
    page = show(open_page, result)
    assert 1 < page.evaluate(PLAYBACK_SECONDS, [0, 2e6]) < 10
    elected_us = max(
        at for at, _, seen, _ in result.observations if type(seen).__name__ == "BecameLeader"
    )
    assert elected_us > 2e6
    assert page.evaluate(PLAYBACK_SECONDS, [elected_us - 2000, elected_us]) >= 0.8  # two messages
    page.evaluate("splitbrain.setSpeed(splitbrain.speed / 2)")
    assert page.evaluate(PLAYBACK_SECONDS, [1e6, 2e6]) > 60
    page.close()


def test_served_scenario_shows_the_coming_fault_but_not_its_effects(browser):
    for server in serving(Room(Session(from_value(RAFT)))):
        page = browser.new_page(viewport={"width": 1366, "height": 768}, reduced_motion="reduce")
        page.goto(server.url(server.teacher))
        until(page, "Boolean(window.splitbrain?.run?.digest)")
        drawn(page)
        assert page.evaluate(PLAYBACK_SECONDS, [0, 2e6]) < 10
        assert page.locator(".track i").count() == 1
        (coming,) = page.locator(".narration li.later button").all()
        assert "crashes" in coming.inner_text()
        coming.click()
        assert page.evaluate("splitbrain.now") == 2e6
        page.close()
