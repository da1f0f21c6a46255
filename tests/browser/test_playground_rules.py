"""Browser tests for removing a playground's rules, and for the end of its run."""

from __future__ import annotations

import pytest

from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.classroom.live.playgrounds.rules import rules_of
from tests.browser.conftest import accessibility_violations, until
from tests.browser.test_playground import playing
from tests.browser.test_site import file, page  # noqa: F401

pytestmark = pytest.mark.slow


def remove(teacher, label):
    teacher.press("Remove a rule")
    teacher.page.get_by_role("menuitem", name=label).click()
    teacher.page.get_by_text(f"Rule removed: {label}").wait_for()
    until(teacher.page, "splitbrain.playing()")


def restore(teacher):
    teacher.press("Restore the rule")
    teacher.page.locator(".rules.restored").wait_for()
    until(teacher.page, "splitbrain.playing()")


def skip_to(teacher, us):
    teacher.page.evaluate("us => splitbrain.playground.seek(us)", us)
    until(teacher.page, f"splitbrain.now === {us}")
    teacher.settle()


@pytest.mark.parametrize("name", PLAYGROUNDS)
def test_picture_shows_a_violation_without_each_rule_and_none_with_it(browser, name):
    us = round(40 * PLAYGROUNDS[name].speed * 1e6)
    with playing(browser, name) as teacher:
        for rule in rules_of(name):
            remove(teacher, rule.label)
            skip_to(teacher, us)
            assert rule.removed in teacher.reads(".rules")
            assert "Violated" in teacher.reads(".violation[role=alert]")
            restore(teacher)
            skip_to(teacher, us)
            assert rule.restored in teacher.reads(".rules")
            assert teacher.page.locator(".violation").count() == 0
            assert "✗" not in teacher.reads(".guarantees")


def test_student_sees_the_removed_rule_but_cannot_act(browser):
    with playing(browser, "raft", {"nodes": 7}) as teacher:
        student = browser.new_page()
        student.goto(teacher.server.url(teacher.server.follower))
        remove(teacher, "Vote only once per term")
        student.get_by_text("Rule removed: Vote only once per term").wait_for()
        assert student.locator(".rules button").count() == 0
        student.close()
        skip_to(teacher, 300_000)
        assert not accessibility_violations(teacher.page)
        pre_vote = teacher.page.get_by_role("slider", name="PreVote")
        assert pre_vote.count() == 0
        assert "figure 7" not in teacher.reads(".playground .state")
        teacher.press("Start over")
        assert pre_vote.is_enabled()
        assert teacher.reads(".rules") == "Remove a rule"
        assert teacher.node("n7").count() == 1


def test_run_that_reaches_its_end_offers_to_continue_or_start_over(browser):
    with playing(browser, "raft", {"duration": "2s"}) as teacher:
        notice = teacher.page.locator(".ending")
        assert notice.count() == 0
        skip_to(teacher, 2_000_000)
        assert "reached its end" in notice.inner_text()
        notice.get_by_role("button", name="Continue").click()
        until(teacher.page, "splitbrain.now > 2000000")
        assert notice.count() == 0
        skip_to(teacher, 4_000_000)
        teacher.choose("n1", "Crash")
        assert "crashed" in teacher.sees("n1")
        skip_to(teacher, 6_000_000)
        notice.get_by_role("button", name="Start over").click()
        until(teacher.page, "splitbrain.now === 0 && splitbrain.live.state.branch === 'as written'")


@pytest.mark.long
def test_lab_removes_and_restores_a_rule(page):  # noqa: F811
    page.evaluate("location.hash = 'play=raft'")
    frame = page.frame_locator("#view")
    frame.get_by_role("button", name="Remove a rule").click()
    frame.get_by_role("menuitem", name="Vote only once per term").click()
    frame.get_by_text("Violated: one leader per term").wait_for()
    frame.get_by_role("button", name="Restore the rule").click()
    frame.get_by_text("Rule restored: Vote only once per term").wait_for()
    until(page, "lab.viewer().now > 400000")
    assert frame.locator(".violation").count() == 0
