"""Tests for the Compare panel, which shows two runs side by side."""

from __future__ import annotations

import pytest

from tests.browser.conftest import Open
from tests.views.viewer.commit_runs import commit

pytestmark = pytest.mark.slow


def test_switching_runs_keeps_the_current_time(open_page: Open) -> None:
    run, other = commit(), commit(faults=[])
    page = open_page(run, data={"compare": other})
    page.wait_for_selector("#panel-compare .pair")
    first = run.plan.faults[0].at_us
    assert page.evaluate("[splitbrain.now, splitbrain.moments[0].us]") == [first, first]
    assert "Event #" in page.inner_text("#panel-compare .told")
    digests = {"A": run.digest, "B": other.digest}
    for name in "BAB":
        page.keyboard.press("b")
        assert page.evaluate("splitbrain.run.digest") == digests[name]
        assert page.evaluate("splitbrain.now") == first
        pressed = page.locator("#work .tools button[aria-pressed=true]", has_text="Run")
        assert pressed.inner_text() == f"Run {name}"


def test_events_stay_in_the_column_of_their_run(open_page: Open) -> None:
    run, other = commit(), commit(faults=[])
    page = open_page(run, data={"compare": other})
    page.wait_for_selector("#panel-compare .pair")
    fault = page.locator("#panel-compare .pair", has_text="fault 0").locator(".what")
    assert fault.nth(0).inner_text().startswith("fault 0") and fault.nth(1).inner_text() == ""
    page.keyboard.press("b")
    assert fault.nth(0).inner_text().startswith("fault 0")  # A stays on the left
