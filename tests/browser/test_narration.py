"""A page shows the lines that Python has worded, and no others."""

import pytest

import splitbrain as sb
from splitbrain.report.run_timeline.narration import narrate
from splitbrain.report.run_timeline.record import record_run
from tests.report.generated_runs import shown_at

pytestmark = pytest.mark.slow


READ_LINES = """(us) => {
  splitbrain.goTime(us);
  splitbrain.drawNow();
  const lines = document.querySelectorAll('.narration li:not(.later) span');
  return [...lines].map((one) => one.textContent);
}"""


def test_picture_and_run_panel_show_the_text_of_python(open_page):
    run = sb.run("demo-gossip")
    page = open_page(run, data={"picture": False})
    page.evaluate("splitbrain.openPanels(['about'])")
    section = page.locator(".about section", has_text="What happened")
    times = [dict.fromkeys((one.from_us, one.to_us)) for one in run.timeline.entries]
    assert section.locator("li").all_inner_texts() == [
        f"{'–'.join(f'{us / 1e6:.3f}' for us in own)} s {entry.text}"
        for own, entry in zip(times, run.timeline.entries, strict=True)
    ]

    run = sb.run("demo-two-phase-commit")
    page, lines = open_page(run, data={"picture": True}), narrate(record_run(run))
    for us in (1_015_000, 2_000_000, 6_000_000, run.end_us):
        assert page.evaluate(READ_LINES, us) == [line.text for line in shown_at(lines, us)] != []


def test_run_panel_does_not_repeat_the_name_of_a_check(open_page):
    faults = [{"at": "1s", "pause": "n2"}]
    changes = {"nodes": 2, "duration": "10s", "faults": faults, "checks": ["strong-accuracy"]}
    run = sb.run("demo-heartbeat", **changes)
    page = open_page(run, data={"picture": False})
    page.evaluate("splitbrain.openPanels(['about'])")
    (row,) = page.locator(".about li.check").all_inner_texts()
    assert "strong accuracy: " in run.checks[0][1].why
    assert "strong-accuracy" in row and "strong accuracy" not in row


def test_click_on_a_line_shows_the_messages_of_its_moment(open_page):
    page = open_page(sb.run("demo-raft"), data={"picture": False})
    page.evaluate("splitbrain.openPanels(['diagram', 'about'])")
    page.locator(".about li", has_text="leads term 2").get_by_role("button").click()
    page.evaluate("splitbrain.drawNow()")
    labels = page.evaluate("splitbrain.diagram.texts.map(({ text }) => text)")
    assert {"RequestVote(term 2)", "VoteReply(yes)"} <= set(labels)
