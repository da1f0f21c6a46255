"""A failing run's page opens on its explanation."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from docs.chapters import SIZES
from splitbrain import run
from splitbrain.report.explanation.explainer import explain
from splitbrain.report.explanation.model import (
    Departure,
    Explanation,
    Location,
    Step,
    WitnessOperation,
)
from splitbrain.views.viewer.run_loading import source_of
from tests.browser.conftest import accessibility_violations, drawn, until

pytestmark = pytest.mark.slow

LAYOUT = Path(__file__).with_name("layout.js")
MARKUP = "</script><img src=x onerror=alert(1)><i>"
CURSOR = "splitbrain.event(splitbrain.cursor).id"


@pytest.fixture(scope="module")
def stale_read():
    """Two replicas that never communicate."""
    return run("single-copy-register", nodes=2, seed=1)


def explained_as(failed, explanation):
    source = source_of(failed)
    return replace(source, result={**source.result, "explanation": explanation.to_json()})


def example(text):
    """An explanation with a step of every kind, whose texts all start with ``text``."""

    def step(event, ms, kind, *nodes, sender=None, sent_ms=0):
        return Step(
            event=event,
            time_us=ms * 1000,
            kind=kind,
            nodes=nodes,
            action=f"{text} action {event}",
            label=f"{text} label {event}",
            sender=sender,
            sent_us=sender and sent_ms * 1000,
            effects=(f"{text} effect {event}",),
            witness=event == 7,
            location=Location(f"{text}.py", event) if nodes else None,
        )

    def operation(number, end_us):
        return WitnessOperation(
            id=number,
            client="c1",
            request=f"{text} request {number}",
            outcome="ok" if end_us else "info",
            result=f"{text} result {number}",
            start_us=number * 1000,
            end_us=end_us,
            offending=number == 2,
            note=f"{text} note {number}",
        )

    return Explanation(
        check=f"{text} check",
        kind="",
        property=f"{text} property",
        happened=f"{text} happened",
        time_us=905_000,
        operations=(operation(0, 500), operation(1, None), operation(2, 2500)),
        steps=(
            step(1, 1, "timer", "n1"),
            step(2, 2, "fault"),
            step(3, 3, "drop", "n2", "c1", sender="n1", sent_ms=1),
            step(4, 4, "crash", "n2"),
            step(5, 900, "recover", "n2"),
            step(6, 902, "message", "n2", sender="n2", sent_ms=900),
            step(7, 905, "message", "c1", sender="n2", sent_ms=902),
        ),
        faults=(f"{text} fault",),
        state=((f"{text} nodes", f"{text} state"),),
        frames=(Location(f"{text} frame.py", 9, f"{text} function"),),
        notes=(f"{text} remark",),
        departure=Departure(
            event=6,
            time_us=902_000,
            node="n2",
            method=f"{text} method",
            location=Location(f"{text}.py", 6),
            statement=f"{text} statement",
            did=(f"{text} own effect",),
            bundled_class=f"{text} class",
            bundled_would=(f"{text} bundled effect",),
            is_cause=True,
            is_persistent=False,
        ),
    )


def texts_of(data):
    if isinstance(data, dict | list):
        values = data.values() if isinstance(data, dict) else data
        return [text for value in values for text in texts_of(value)]
    return [data] if isinstance(data, str) else []


def test_steps_drive_the_cursor_and_one_click_switches_views(open_page, stale_read):
    found, page = explain(stale_read), open_page(stale_read)
    events = [step.event for step in found.steps]
    assert found.happened in page.inner_text(".violation")
    assert not page.locator("#panel-diagram").is_visible()
    page.locator(".steps .action").first.click()
    assert page.evaluate(CURSOR) == events[0]
    for key, event in (("End", events[-1]), ("ArrowUp", events[-2]), ("Home", events[0])):
        page.keyboard.press(key)
        assert page.evaluate(CURSOR) == event
    page.locator(".step-diagram [data-step]").nth(1).click()
    page.get_by_role("button", name="Whole run", exact=True).click()
    assert page.locator("#panel-diagram").is_visible()
    assert not page.locator(".explanation").is_visible()
    assert page.evaluate(CURSOR) == events[1]
    page.keyboard.press("End")
    page.get_by_role("button", name="Explanation", exact=True).click()
    assert page.locator(".explanation").is_visible()
    assert page.evaluate(CURSOR) == events[1]


def test_whole_run_has_the_conflicting_operations_in_view_and_labelled(open_page, stale_read):
    operations = explain(stale_read).operations
    page = open_page(stale_read, viewport={"width": 1366, "height": 768})
    page.keyboard.press("V")
    drawn(page)
    shown = page.evaluate("splitbrain.history.shown.map(([n]) => splitbrain.run.history[n].id)")
    assert len(operations) > 1 and {one.id for one in operations} <= set(shown)
    assert page.evaluate("splitbrain.history.sheet.canvas.getBoundingClientRect().bottom") <= 769
    picture = page.evaluate("splitbrain.picture().element.textContent")
    assert all(f"{one.request} → {one.result}" in picture for one in operations)


def test_a_programs_operations_are_named_as_it_recorded_them(open_page, stale_read):
    page = open_page(stale_read)
    calls = [{"$": "RecordedCall", "op": op, "key": "x", "value": value}
             for op, value in (("get", None), ("put", 0))]  # fmt: skip
    assert page.evaluate("(calls) => calls.map(splitbrain.call)", calls) == ["get(x)", "put(x, 0)"]


def test_every_text_is_shown_in_full_and_as_text(open_page, stale_read):
    explanation = example(MARKUP)
    page = open_page(explained_as(stale_read, explanation))
    shown = page.inner_text(".explanation")
    texts = [text for text in texts_of(explanation.to_json()) if MARKUP in text]
    assert len(texts) > 40 and [text for text in texts if text not in shown] == []
    assert page.locator("img, .explanation i").count() == 0


def test_diagram_shows_only_the_steps_and_marks_drops_crashes_and_idle_time(open_page, stale_read):
    page = open_page(explained_as(stale_read, example("x")))
    drawn(page)

    def centres(selector):
        boxes = (one.bounding_box() for one in page.locator(selector).all())
        return [box["x"] + box["width"] / 2 for box in boxes]

    assert len(page.evaluate("splitbrain.run.nodes")) > 3
    assert page.locator(".lane-names b").all_inner_texts() == ["n1", "n2", "c1"]
    _, n2, c1 = centres(".lane-names b")
    assert centres(".step-diagram .cross") == pytest.approx([n2, c1], abs=1)
    assert centres(".step-diagram .crash") == pytest.approx([n2], abs=1)
    assert page.locator(".skipped").all_inner_texts() == ["896 ms later"]
    assert "x label 2" in page.inner_text(".everywhere")


def test_bars_keep_the_order_of_operations_and_an_unanswered_one_is_open(open_page, stale_read):
    page = open_page(explained_as(stale_read, example("x")))
    boxes = [bar.bounding_box() for bar in page.locator(".operations .bar").all()]
    first, unanswered, last = ((box["x"], box["x"] + box["width"]) for box in boxes)
    assert first[1] < unanswered[0] < last[0] < last[1] < unanswered[1]
    assert "✗ x request 2 → x result 2 (x note 2)" in page.inner_text(".offending")


@pytest.mark.parametrize("size", SIZES)
def test_long_texts_neither_overlap_nor_leave_the_screen(open_page, stale_read, size):
    width, height = SIZES[size]
    source = explained_as(stale_read, example(f"Request(value={'w' * 70}, and many more fields)"))
    page = open_page(source, script=LAYOUT, viewport={"width": width, "height": height})
    drawn(page)
    assert page.evaluate("faults(12)") == []
    overflowing = "[...document.querySelectorAll('html, .explanation')].map(e => e.scrollWidth)"
    assert max(page.evaluate(overflowing)) <= width


@pytest.mark.parametrize("theme", ["light", "dark"])
def test_explanation_is_accessible(open_page, stale_read, theme):
    page = open_page(explained_as(stale_read, example("x")), f"#theme={theme}")
    assert page.locator(".explanation").is_visible()
    assert accessibility_violations(page) == []


@pytest.mark.long
def test_links_open_the_view_that_they_name(open_page, stale_read):
    for fragment in ("#at=5", "#panels=diagram"):
        assert open_page(stale_read, fragment).locator("#panel-diagram").is_visible()
    assert open_page(stale_read, data={"at": {"event": 5}}).evaluate(CURSOR) == 5
    page = open_page(stale_read)
    page.keyboard.press("Home")
    page = open_page(stale_read, "#" + page.evaluate("splitbrain.view()"))
    assert page.get_attribute(".steps [aria-current=true]", "data-step") == "0"
    page.evaluate("location.hash = 'at=5'")
    until(page, f"{CURSOR} === 5 && !splitbrain.isExplaining()")


def test_steps_outside_the_pages_window_are_still_shown(open_page, stale_read):
    found = explain(stale_read)
    page = open_page(stale_read, data={"window": (found.steps[-1].time_us, found.time_us)})
    assert page.locator(".steps li").count() == len(found.steps)
    assert "Steps outside the part of the run that this page holds: 1" in page.inner_text("#work")
    page.keyboard.press("Home")
    assert page.evaluate("splitbrain.selection") is None
    page.keyboard.press("End")
    assert page.evaluate(CURSOR) == found.steps[-1].event


def test_an_unrecorded_run_has_the_same_steps(open_page, stale_read):
    page = open_page(run("single-copy-register", nodes=2, seed=1, trace=False))
    assert page.locator(".steps li").count() == len(explain(stale_read).steps)
    page.keyboard.press("Home")
    page.get_by_role("button", name="Whole run", exact=True).click()
    assert "not recorded" in page.inner_text("#panel-about")


def test_an_explanation_without_steps_still_opens(open_page, stale_read):
    bare = Explanation(check="hung", kind="hung", property="it ends", happened="no", time_us=0)
    page = open_page(explained_as(stale_read, bare))
    page.keyboard.press("ArrowDown")
    assert "it ends" in page.inner_text(".violation")


def test_a_folder_without_a_stored_explanation_gets_one(open_page, tmp_path):
    run("single-copy-register", nodes=2, seed=1, out=tmp_path)
    result = json.loads((tmp_path / "result.json").read_text(encoding="utf-8"))
    del result["explanation"]
    (tmp_path / "result.json").write_text(json.dumps(result))
    page = open_page(tmp_path)
    assert "linearizable is violated" in page.inner_text(".violation")
    assert page.locator(".steps li").count() > 0
    assert page.locator(".operations .offending").count() == 1


def test_violated_checks_are_listed_first(open_page, stale_read):
    source = source_of(stale_read)
    checks = [{"check": "fine", "verdict": "ok", "why": ""}, *source.result["checks"]]
    page = open_page(replace(source, result={**source.result, "checks": checks}), "#at=5")
    assert page.locator("#panel-about li b").all_inner_texts() == ["linearizable", "fine"]


def test_a_run_with_a_fault_at_time_zero_opens_with_its_nodes_up(open_page):
    faults = [{"at": "0s", "for": "10ms", "partition": [["n1"], ["n2"]]}]
    page = open_page(run("two-phase-participant-crash", faults=faults, checks=[]))
    assert page.evaluate("splitbrain.event(splitbrain.selection.event).kind") == "fault"
    assert page.evaluate("splitbrain.life('n1', splitbrain.cursor).up")


async def parses_a_word(node):
    print(f"{node.name} parses")
    int("seven")


def test_the_step_that_raised_is_shown_with_the_lines_of_the_last_output(open_page):
    scenario = {"protocol": parses_a_word, "nodes": 2, "duration": "1s"}
    page = open_page(run(scenario, raises=False))
    text = page.locator(".explanation").inner_text()
    assert "raises " in text and "Last output:\n" in text
    assert "Steps outside" not in text and "is violated" not in text
