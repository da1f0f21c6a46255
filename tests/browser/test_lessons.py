"""Steps through every lesson by keyboard, from the first question to the conclusion."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.classroom.lessons.catalogue import NAMES, lesson
from splitbrain.classroom.lessons.runner import guide, play
from tests.browser.conftest import drawn
from tests.tiers import long_except

pytestmark = pytest.mark.slow
COLOURS = """([name, top]) => {
  const canvas = document.querySelector(`canvas.${name}`);
  const [from, width] = [0.7 * canvas.width, 0.25 * canvas.width];
  const found = canvas.getContext('2d').getImageData(from, top, width, canvas.height - top).data;
  const pixels = new Uint32Array(found.buffer);
  return pixels.filter((pixel) => pixel !== pixels[0]).length;
}"""
"""JavaScript that counts the non-background pixels in the right part of a canvas."""
DIAGRAM, OVERVIEW = ["diagram", 40], ["overview", 0]


# In CI, test_layout.py opens every chapter of the other lessons.
@pytest.mark.parametrize("name", long_except(["two-generals", "raft-figure-8"], NAMES))
def test_lesson_can_be_completed_by_keyboard(open_page: Any, name: str) -> None:
    one = lesson(name)
    scene = play(one)
    way = guide(one, scene)
    page = open_page(scene.run, data={"guide": way}, reduced_motion="reduce")
    for chapter in way.chapters:
        page.wait_for_function(
            "title => document.querySelector('.guide h2')?.textContent === title", arg=chapter.title
        )
        if chapter.question is not None:
            assert page.locator(".guide .why").count() == 0  # nothing is told before the answer
            page.keyboard.press("PageDown")
            reported = page.locator(".guide .why").inner_text()
            assert reported.split()[0] == chapter.question.why.split()[0]
        if chapter is not way.chapters[-1]:
            page.keyboard.press("PageDown")
    assert page.locator(".guide .told > :last-child").inner_text() == way.claim
    page.keyboard.press("PageDown")
    assert page.locator(".guide .terms dt").count() == len(one.terms)
    assert page.locator(".guide .sources li").all_inner_texts() == list(way.sources)
    page.keyboard.press("PageUp")
    assert page.locator(".guide h2").inner_text() == way.chapters[-1].title
    page.close()


def test_later_events_are_hidden_until_the_answer(open_page: Any) -> None:
    """Time-based panels show only a question mark after the time of an unanswered question."""
    one = lesson("gossip-spread")
    scene = play(one)
    page = open_page(scene.run, data={"guide": guide(one, scene)}, reduced_motion="reduce")
    page.get_by_role("button", name="All tools").click()
    page.get_by_role("button", name="Space-time").click()
    drawn(page)
    asked = [page.evaluate(COLOURS, one) for one in (DIAGRAM, OVERVIEW)]
    page.keyboard.press("PageDown")
    page.wait_for_selector(".guide .why")
    drawn(page)
    reported = [page.evaluate(COLOURS, one) for one in (DIAGRAM, OVERVIEW)]
    assert [covered < shown / 3 for covered, shown in zip(asked, reported, strict=True)] == [
        True,
        True,
    ]
    page.close()


def test_gossip_lesson_tells_removed_nodes_from_infective_ones(open_page: Any) -> None:
    one = lesson("gossip-spread")
    scene = play(one)
    page = open_page(scene.run, data={"guide": guide(one, scene)}, reduced_motion="reduce")
    page.keyboard.press("5")  # "The rumor dies out"
    for us in (4_000_000, page.evaluate("splitbrain.now")):
        page.evaluate("us => splitbrain.goTime(us)", us)
        words = page.evaluate("splitbrain.run.nodes.map((_, at) => splitbrain.topology.words(at))")
        nodes = scene.run.scenario.nodes
        shown = {node for node, text in zip(nodes, words, strict=True) if "removed" in text}
        assert shown == {node for at, node, _, _ in scene.observations("Removed") if at <= us}
    assert shown == {node for _, node, _, _ in scene.observations("Learned")}
    page.close()


def open_lesson(open_page: Any, name: str, *changes: str) -> Any:
    one = lesson(name)
    scene = play(one, changes)
    return open_page(scene.run, data={"guide": guide(one, scene)}, reduced_motion="reduce")


def test_detector_is_charted_once_the_text_introduces_it(open_page: Any) -> None:
    page = open_lesson(open_page, "heartbeat-v-phi")
    page.keyboard.press("3")
    titles = []
    for _ in range(2):
        page.keyboard.press("PageDown")
        drawn(page)
        titles.append(page.get_attribute("#panel-charts canvas", "aria-label").split(": ", 1)[1])
    assert titles == ["fixed: silence", "fixed: silence, phi: suspicion level"]
    page.close()


def test_answer_uncovers_the_run_only_up_to_the_next_question(open_page: Any) -> None:
    page = open_lesson(open_page, "snapshots")
    page.keyboard.press("PageDown")
    shown_us = page.evaluate("splitbrain.span.until_us")
    page.keyboard.press("PageDown")
    assert shown_us == page.evaluate("splitbrain.covered()")
    page.close()


def test_votes_and_decisions_are_labelled_with_their_values(open_page: Any) -> None:
    page = open_lesson(open_page, "blocked-commit")
    page.keyboard.press("5")
    drawn(page)
    labels = page.evaluate("splitbrain.diagram.texts.map(({ text }) => text)")
    assert set(labels) == {"Prepare", "Vote(no)", "Decide(abort)"}
    page.close()


def test_dropped_message_ends_nearest_to_its_destination(open_page: Any) -> None:
    scene = play(lesson("blocked-commit"), ["faults=[{at: 1025ms, partition: [[n4]]}]"])
    page = open_page(scene.run)
    page.evaluate("() => { splitbrain.setSpan(1e6, 3e6); splitbrain.drawNow(); }")
    ends = page.evaluate("""splitbrain.diagram.drawn
      .filter(([i]) => splitbrain.event(i).kind === 'drop')
      .map(([i, , [, y]]) => [splitbrain.node[i], splitbrain.diagram.nodeAt(y)])""")
    assert len(ends) > 3 and all(destination == lane for destination, lane in ends)
    page.close()


def test_initial_entries_show_their_term_and_only_a_real_no_op_is_named(open_page: Any) -> None:
    scene = play(lesson("raft-figure-8"), ["parameters.noop=true"])
    page = open_page(scene.run, "#panels=logs")
    page.evaluate("() => { splitbrain.goTime(1_900_000); splitbrain.drawNow(); }")
    entries = page.locator(".line[data-node=n1] .entry-box").all_inner_texts()
    assert [" ".join(text.split()) for text in entries] == ["term 1", "term 2", "term 4 noop"]
    page.close()
