"""Browser tests for gossip among 13 to 1,000 nodes, which the picture draws as dots."""

from __future__ import annotations

import json
import re
from functools import partial

import pytest

import splitbrain as sb
from splitbrain.views.viewer import growing_page, page_data
from splitbrain.views.viewer.trace_window import select_window
from tests.browser.conftest import accessibility_violations, drawn
from tests.browser.teacher import playing

pytestmark = pytest.mark.slow

NODES_OF_LOOK = """(look) => {
  const { dots, nodes } = splitbrain.playground;
  const paths = [...document.querySelectorAll(`.dots .${look}`)];
  const data = paths.map((path) => path.getAttribute('d')).join();
  return nodes().filter((name) => data.includes(`M${dots.position(name)}m`));
}"""
ON_SCREEN = """(name) => {
  const matrix = document.querySelector('.playground .picture').getScreenCTM();
  const point = new DOMPoint(...splitbrain.playground.dots.position(name));
  const { x, y } = point.matrixTransform(matrix);
  return [x, y];
}"""


def dots(page, look):
    return set(page.evaluate(NODES_OF_LOOK, look))


def go(page, us):
    page.evaluate("(us) => splitbrain.goTime(us)", us)
    drawn(page)


def choose(teacher, name, action):
    teacher.page.mouse.click(*teacher.page.evaluate(ON_SCREEN, name))
    teacher.page.get_by_role("menuitem", name=action).click()
    teacher.settle()


def learned(run, until_us):
    events = map(json.loads, run.cluster.recorder.lines())
    return {
        event["node"]
        for event in events
        for effect in event.get("effects", ())
        if effect.get("observe", {}).get("$") == "Learned" and event["t"] <= until_us
    }


def gossip_run(nodes, **more):
    return sb.run(
        {
            "protocol": "gossip",
            "parameters": {"mode": "push", "k": None, "period": "1s", "phase": "random"},
            "nodes": nodes,
            "workload": [{"at": "1s", "node": "n1", "invoke": "Publish", "with": {"rumor": "A"}}],
            "duration": "12s",
            **more,
        }
    )


@pytest.mark.parametrize("nodes", [13, 1000])
def test_dots_of_a_stored_run_agree_with_its_trace(open_page, nodes):
    run = gossip_run(nodes)
    page = open_page(run, data={"picture": True}, reduced_motion="reduce")
    counts = []
    for us in (500_000, 5_000_000, 12_000_000, 1_000_000):
        go(page, us)
        informed = learned(run, us)
        assert dots(page, "informed") == informed
        assert len(dots(page, "uninformed")) == nodes - len(informed)
        counts.append(len(informed))
    assert 0 == counts[0] < counts[3] < counts[1] < counts[2]
    page.close()


def test_demo_opens_as_dots_with_its_partition_and_crash(open_page):
    run = sb.run("demo-gossip")
    page = open_page(run, data={"picture": True}, reduced_motion="reduce")
    go(page, 11_000_000)
    assert dots(page, "crashed") == {"n1"}
    assert dots(page, "informed") == learned(run, 11_000_000) - {"n1"}
    assert len(dots(page, "apart")) == 9 and dots(page, "apart") <= dots(page, "uninformed")
    assert not accessibility_violations(page, ".playground")
    go(page, 32_000_000)
    assert not dots(page, "apart") and not dots(page, "uninformed")
    assert "“news”: all in" in page.locator(".curves").inner_text()
    page.close()


def test_nodes_that_miss_the_deadline_are_marked_once_it_has_passed(open_page):
    run = gossip_run(40, checks=[{"delivered-to-all": {"bound": "2s"}}])
    page = open_page(run, data={"picture": True}, reduced_motion="reduce")
    page.get_by_role("button", name="Show in the picture").click()
    go(page, 2_900_000)
    assert not dots(page, "violators")
    go(page, 3_100_000)
    late = set(run.scenario.nodes) - learned(run, 3_000_000)
    assert dots(page, "violators") == late and len(late) > 1
    assert f"({len(late)} nodes missed the deadline)" in page.get_by_role("alert").inner_text()
    page.close()


def test_page_with_only_the_start_of_a_run_says_where_it_ends(open_page, monkeypatch):
    monkeypatch.setattr(page_data, "select_window", partial(select_window, max_events=150))
    page = open_page(gossip_run(40), data={"picture": True}, reduced_motion="reduce")
    go(page, 12_000_000)
    assert "after 150 events. splitbrain view --window" in page.locator(".limit").inner_text()
    page.close()


def test_playground_that_fills_its_page_says_so_and_starts_over(browser, monkeypatch):
    monkeypatch.setattr(page_data, "select_window", partial(select_window, max_events=300))
    monkeypatch.setattr(growing_page, "MAX_PAGE_EVENTS", 300)
    with playing(browser, "gossip", {"nodes": 40}) as teacher:
        choose(teacher, "n1", "Start a rumor")
        teacher.page.evaluate("splitbrain.playground.seek(20e6)")
        assert "after 300 events. Start over" in teacher.reads(".limit.wrong")
        teacher.press("Start over")
        assert len(dots(teacher.page, "uninformed")) == 40
        assert not teacher.page.locator(".limit").count()


def test_drawn_partition_holds_a_rumor_back_until_it_heals(browser):
    with playing(browser, "gossip", {"nodes": 20}) as teacher:
        page = teacher.page
        choose(teacher, "n3", "Crash")
        choose(teacher, "n4", "Pause")
        assert (dots(page, "crashed"), dots(page, "paused")) == ({"n3"}, {"n4"})
        (left, top), (right, _) = (page.evaluate(ON_SCREEN, name) for name in ("n1", "n2"))
        page.mouse.move((left + right) / 2, top)
        page.mouse.down()
        page.mouse.move((left + right) / 2, top + 200, steps=3)
        page.mouse.up()
        teacher.settle()
        first_column = {"n1", "n6", "n11", "n16"}
        assert dots(page, "apart") == first_column
        choose(teacher, "n1", "Start a rumor")
        teacher.slide("Time", 14000)
        assert {"n1"} < dots(page, "informed") <= first_column
        teacher.press("Heal")
        teacher.slide("Time", 29000)
        assert not dots(page, "apart") and dots(page, "uninformed") == {"n4"}
        choose(teacher, "n4", "Resume")
        choose(teacher, "n3", "Restart")
        assert not dots(page, "crashed") | dots(page, "paused")


def test_keyboard_moves_between_dots_and_only_it_shows_the_focus(browser):
    with playing(browser, "gossip", {"nodes": 20}) as teacher:
        page, cursor = teacher.page, teacher.page.locator(".dots [tabindex]")
        stroke = "(element) => getComputedStyle(element).stroke"
        choose(teacher, "n1", "Pause")
        assert cursor.evaluate(stroke) == "none"
        page.get_by_role("button", name="All tools").focus()
        page.keyboard.press("Tab")
        now = page.evaluate("splitbrain.now")
        for key in ("ArrowUp", "ArrowDown", "ArrowRight", "ArrowRight", "ArrowLeft"):
            page.keyboard.press(key)
        assert teacher.sees("n7") == "n7: no rumor" and cursor.evaluate(stroke) != "none"
        assert page.evaluate("splitbrain.now") == now
        page.keyboard.press("Enter")  # the menu
        page.keyboard.press("Enter")  # its first entry
        teacher.settle()
        assert dots(page, "informed") == {"n7"} and teacher.sees("n7") == "n7: has A"
        page.keyboard.press("ArrowRight")
        assert teacher.sees("n8") == "n8: no rumor"
        choose(teacher, "n2", "Isolate")
        page.get_by_role("button", name="Heal").press("Enter")
        teacher.settle()
        assert not dots(page, "apart") and page.locator(".cursor:focus").count() == 1


def test_tools_draw_few_lines_for_a_partition_of_hundreds(browser):
    with playing(browser, "gossip", {"nodes": 200}) as teacher:
        half = [f"n{number}" for number in range(1, 101)]
        teacher.page.evaluate("(half) => splitbrain.playground.act({ partition: [half] })", half)
        teacher.page.get_by_role("button", name="All tools").click()
        drawn(teacher.page)
        assert 0 < teacher.page.locator(".map .blocked").count() < 2000  # 20,000 links are cut


def test_chart_keeps_the_curves_of_earlier_settings(browser):
    with playing(browser, "gossip") as teacher:
        curves = teacher.page.locator(".chart .curve polyline")
        teacher.choose("n2", "Start a rumor")
        teacher.slide("Time", 14000)
        teacher.slide("Nodes", 1)
        assert len(dots(teacher.page, "informed")) == 20
        before = teacher.reads(".curves li:nth-child(2)")
        teacher.slide("Time", 1000)  # a rewind does not shorten the curve that is kept
        teacher.slide("Mode", 1)
        assert teacher.reads(".curves li:nth-child(2)") == before
        assert re.findall("(.*): ", teacher.reads(".curves")) == [
            "push, fanout 2, 10 nodes",
            "push, fanout 2, 20 nodes",
            "pull, fanout 2, 20 nodes",
        ]
        assert len({curve.get_attribute("points") for curve in curves.all()}) == 3
        teacher.press("Clear")
        assert curves.count() == 1
        teacher.press("Remove a rule")
        teacher.page.get_by_role("menuitem").first.click()
        teacher.page.locator(".rules.removed").wait_for()
        assert "fanout" not in teacher.reads(".curves")


def test_chart_counts_rounds_and_keeps_only_finished_curves(browser):
    with playing(browser, "gossip") as teacher:
        teacher.choose("n2", "Start a rumor")
        assert teacher.reads(".curves") == "“A”: 10% so far"
        teacher.slide("Nodes", 1)
        assert teacher.reads(".curves") == "“A”: 5% so far"
        teacher.slide("Time", 14000)
        run = teacher.server.room.session.course.result(checked=False)
        times = [us for us, _, seen, _ in run.observations if type(seen).__name__ == "Learned"]
        finished = f"all in {round((max(times) - min(times)) / 2_000_000, 1):g} rounds"
        assert teacher.reads(".curves") == f"“A”: {finished}"
        assert "rounds of 2 s" in teacher.page.locator(".playground .chart").text_content()
        teacher.slide("Mode", 1)
        teacher.page.reload()  # as a change of tabs does
        teacher.page.get_by_text(f"push, fanout 2, 20 nodes: {finished}").wait_for()


def test_long_run_goes_back_to_its_rumor_instead_of_repeating_with_many_nodes(browser):
    with playing(browser, "gossip") as teacher:
        teacher.slide("Time", 3000)
        teacher.choose("n2", "Start a rumor")
        teacher.page.evaluate("splitbrain.playground.seek(50e6)")
        teacher.settle()
        teacher.slide("Nodes", 6)
        assert len(dots(teacher.page, "uninformed")) == 999
        assert teacher.page.evaluate("splitbrain.run.end_us") < 9_000_000
        assert "Back at 3.0 s" in teacher.reads(".playground .state")
        assert "10 nodes: all in" in teacher.reads(".curves")
