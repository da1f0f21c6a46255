"""Browser tests for the playgrounds' tabs. The lab's are in test_site.py."""

from __future__ import annotations

import pytest

from splitbrain.classroom.live.lecture import tab_titles
from tests.browser.conftest import accessibility_violations, until
from tests.browser.test_playground import Teacher
from tests.classroom.live.test_lecture import lecturing

pytestmark = pytest.mark.slow

TITLES = list(tab_titles().values())


def wait_for_tab(window, title):
    window.locator("nav [aria-current]", has_text=title).wait_for()
    window.locator(".stage[aria-busy=false]").wait_for()


def test_student_follows_the_teachers_tabs_and_each_keeps_its_state(browser):
    with lecturing("two-phase-commit") as server:
        errors = []
        teacher, student = (Teacher(browser.new_page(reduced_motion="reduce")) for _ in range(2))
        for one, token in ((teacher, server.teacher), (student, server.follower)):
            one.page.set_default_timeout(60_000)
            one.page.on("pageerror", lambda error: errors.append(error))
            one.page.goto(server.url(token))
            wait_for_tab(one.page, "Two-phase commit")
        tabs = teacher.page.locator(".playground nav button")
        assert tabs.all_inner_texts() == [*TITLES[:4], "More ▾"]
        assert student.reads(".playground nav") == "Two-phase commit"
        assert not accessibility_violations(teacher.page, ".playground .bar")
        teacher.choose("n1", "Begin a transaction")
        teacher.slide("Time", 900)
        teacher.page.evaluate("splitbrain.setTheme('projector')")

        tabs.last.click()
        teacher.page.get_by_role("menuitem", name="Gossip heartbeat").click()
        for one in (teacher, student):
            wait_for_tab(one.page, "Gossip heartbeat")
        assert teacher.page.evaluate("[splitbrain.now, splitbrain.theme]") == [0, "projector"]
        teacher.choose("n3", "Crash")
        student.page.get_by_role("button", name="n3: crashed").wait_for()

        tabs.get_by_text("Two-phase commit").click()
        for one in (teacher, student):
            wait_for_tab(one.page, "Two-phase commit")
            until(one.page, "splitbrain.now === 900000 && !splitbrain.playing()")
            one.page.get_by_text("T1 commits").wait_for()
            assert one.sees("n3") == "n3: participant, commit"
        assert student.page.url == server.url(server.follower)
        teacher.page.close()
        student.page.close()
        assert not errors
