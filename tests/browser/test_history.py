"""Tests for the Clients panel, which shows the history and linearizability violations."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.scenarios.loader import from_value, read_raw
from splitbrain.scenarios.runner import run_scenario
from tests.browser.conftest import Open

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def page(open_page: Open) -> Any:
    """Open a run with two replicas that never communicate."""
    scenario = from_value({**read_raw("single-copy-register"), "nodes": 2})
    run = run_scenario(scenario, 1)
    assert run.verdict.verdict == "violated"
    return open_page(run, "#panels=diagram,history")


def test_non_linearizable_operation_links_to_its_event(page: Any) -> None:
    assert "✗ linearizable" in page.inner_text(".summary")
    culprit = page.locator(".summary .jump")
    words = culprit.inner_text()
    culprit.click()
    event = page.evaluate("splitbrain.event(splitbrain.cursor)")
    assert event["kind"] == "operation" and words.startswith(event["node"])
    assert event["operation"] == page.evaluate(
        "splitbrain.run.history[splitbrain.run.judged.failures[0].operation].id"
    )


def test_each_consistency_model_has_its_verdict(page: Any) -> None:
    """Replicas that never communicate are still causally consistent."""
    reported = page.locator(".summary .verdict").all_inner_texts()
    assert reported[0] == "✗ linearizable" and "✓ causal" in reported
    reason = page.get_by_text("? eventual", exact=True).get_attribute("title")
    assert "cannot check convergence: no read of 'k" in reason
    assert "convergence" not in page.inner_text(".summary"), "reasons would crowd out the bars"


def test_clicking_an_operation_goes_to_invocation_then_completion(page: Any) -> None:
    n, x, y = page.evaluate(
        """() => {
          const n = splitbrain.run.history.findIndex((one) => one.outcome === 'ok');
          const {from_us: from, until_us: until, node} = splitbrain.run.history[n];
          splitbrain.setSpan(from - 1000, until + 1000);
          splitbrain.drawNow();
          const box = document.querySelector('#panel-history canvas').getBoundingClientRect();
          const [, , , row] = splitbrain.history.shown.find(([one]) => one === n);
          const {top, lane} = splitbrain.history;
          return [n, box.x + splitbrain.x((from + until) / 2), box.y + top + (row + 0.5) * lane];
        }"""
    )
    one = page.evaluate("(n) => splitbrain.run.history[n]", n)
    page.mouse.click(x, y)
    assert page.evaluate("splitbrain.cursor") == one["event"]
    page.evaluate("splitbrain.drawNow()")
    page.mouse.click(x, y)
    assert page.evaluate("splitbrain.cursor") == one["end_event"]


def test_keys_go_from_one_operation_to_the_next(page: Any) -> None:
    page.evaluate("splitbrain.go(-1)")
    page.keyboard.press("]")
    page.keyboard.press("]")
    assert page.evaluate("splitbrain.cursor === splitbrain.run.history[1].event")
    page.keyboard.press("[")
    assert page.evaluate("splitbrain.cursor === splitbrain.run.history[0].event")
