"""Tests for the viewer's keyboard navigation, accessibility and HTML escaping."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from tests.browser.conftest import Open, accessibility_violations, drawn, until

pytestmark = pytest.mark.slow


SCENARIO = "two-phase-coordinator-crash"


@pytest.fixture(scope="module")
def page(open_page: Open) -> Any:
    return open_page(SCENARIO)


def cursor(page: Any) -> int:
    found: int = page.evaluate("splitbrain.cursor")
    return found


def kind(page: Any) -> str:
    found: str = page.evaluate("splitbrain.event(splitbrain.cursor).kind")
    return found


# -- stepping -------------------------------------------------------------------------------------


def test_steps_by_node_message_change_and_fault(page: Any) -> None:
    """#22 is the fault, #23 the crash of n1; n3's events around it are #20 and #28."""
    page.evaluate("splitbrain.visit(20)")
    page.keyboard.press("x")
    assert (cursor(page), kind(page)) == (22, "fault")
    page.keyboard.press("x")
    assert (cursor(page), kind(page)) == (23, "crash")
    page.keyboard.press("M")
    assert (cursor(page), kind(page)) == (21, "message")
    page.evaluate("splitbrain.visit(20)")
    page.keyboard.press("Shift+ArrowRight")
    assert (cursor(page), page.evaluate("splitbrain.event(splitbrain.cursor).node")) == (28, "n3")
    page.keyboard.press("C")
    assert page.evaluate("'delta' in splitbrain.event(splitbrain.cursor)")


def test_steps_stay_within_the_filter(page: Any) -> None:
    page.evaluate("splitbrain.visit(0)")
    page.keyboard.press("/")
    page.keyboard.type("kind=drop")
    page.keyboard.press("Enter")
    page.keyboard.press("ArrowRight")
    assert (cursor(page), kind(page)) == (24, "drop")
    page.evaluate("splitbrain.setFilter('')")


def test_clock_field_accepts_a_time_or_event_id(page: Any) -> None:
    clock = page.get_by_label("Go to a time or event")
    for text, number in (("1.015s", 23), ("#24", 24), ("7", 7)):
        clock.fill(text)
        clock.press("Enter")
        assert cursor(page) == number


def test_playback_advances_and_pauses(page: Any) -> None:
    page.evaluate("splitbrain.visit(18); splitbrain.setSpeed(1)")
    page.keyboard.press("Space")
    until(page, "splitbrain.now > 1_050_000")
    page.keyboard.press("Space")
    assert not page.evaluate("splitbrain.playing()")


# -- displayed information ------------------------------------------------------------------------


def test_event_list_describes_events_as_text(page: Any) -> None:
    """A screen reader can follow the first transaction's prepare, vote and decision."""
    page.evaluate("splitbrain.open('events'); splitbrain.visit(23)")
    rows = page.locator(".event")
    until(page, "document.querySelector('[data-event=\"23\"][aria-selected=true]')")
    reported = [" ".join(text.split()) for text in rows.all_inner_texts()]
    at = next(i for i, text in enumerate(reported) if text.startswith("#22 "))
    assert reported[at : at + 3] == [
        "#22 1.015000 s fault 0: n1 crashes at 1.015s and recovers at 5.015s",
        "#23 1.015000 s n1 crash (fault)",
        "#24 1.020000 s n1 drop Vote(tx=[n1, 1, 2], yes=True, found=[]) from n2 (destination down)",
    ]


def test_the_node_panel_marks_what_a_step_changed(page: Any) -> None:
    """At #19 n2 prepares: its log on disk grows, and the keys are locked."""
    page.evaluate("splitbrain.visit(19)")
    until(page, "document.querySelector('.who select')?.value === 'n2'")
    changed = page.locator("tr.changed th").all_inner_texts()
    assert [name.lstrip("●") for name in changed] == ["stable", "prepared", "locks"]
    assert "StillInDoubt" in page.inner_text(".part.timers")


def test_a_link_without_a_position_opens_at_the_violation(open_page: Open) -> None:
    page = open_page("mistake-never-trusts-again", "#panels=diagram")
    ids = page.evaluate("splitbrain.run.result.checks.flatMap((c) => c.counterexample.event_ids)")
    assert cursor(page) in ids
    assert page.get_by_label("Go to the violation").is_visible()
    page.close()


def test_a_link_opens_the_same_view(page: Any, open_page: Open) -> None:
    page.evaluate("splitbrain.setTheme('dark'); splitbrain.visit(40); splitbrain.setSpan(1e6, 2e6)")
    fragment = page.evaluate("splitbrain.link()").partition("#")[2]
    page.evaluate("splitbrain.setTheme('auto')")
    again = open_page(SCENARIO, "#" + fragment)
    assert cursor(again) == 40
    assert again.evaluate("[splitbrain.theme, splitbrain.span.from_us]") == ["dark", 1_000_000]
    again.close()


# -- by keys alone --------------------------------------------------------------------------------


def test_every_control_is_tabbable_with_visible_focus(page: Any) -> None:
    page.evaluate("document.activeElement.blur()")
    seen: dict[str, bool] = {}
    rounds = 0
    for _ in range(200):
        page.keyboard.press("Tab")
        name, ring = page.evaluate(
            "(() => { const e = document.activeElement; const s = getComputedStyle(e);"
            " if (e === document.body) return [null, false];"
            " return [e.getAttribute('aria-label') || e.textContent.slice(0, 40),"
            " s.outlineStyle !== 'none' && parseFloat(s.outlineWidth) >= 2]; })()"
        )
        if name is None:  # past the last control: the next is the first
            rounds += 1
        else:
            seen[name] = ring
        if rounds == 2:
            break
    wanted = ("Play or pause", "Speed", "Filter", "Time", "Space-time", "Events", "Light cone")
    assert not [name for name in wanted if name not in seen]
    assert [name for name, ring in seen.items() if not ring] == []


def test_help_lists_keyboard_shortcuts(page: Any) -> None:
    page.evaluate("document.activeElement.blur()")
    page.keyboard.press("?")
    reported = page.inner_text("dialog")
    assert "Next fault" in reported and "Panel: Events" in reported
    page.keyboard.press("Escape")
    until(page, "document.querySelector('dialog') === null")


# -- escaping and isolation -----------------------------------------------------------------------

EVIL = "</script><img src=x onerror='window.bitten=1'><script>window.bitten=1</script>"


@pytest.fixture(scope="module")
def biting() -> RunResult:
    """Return a run whose strings all attempt HTML injection."""
    calls = [
        {"at": "1.5s", "client": "c1", "put": [EVIL, "<!--<script>"]},
        {"at": "1.7s", "client": "c1", "put": ["__proto__", "${bitten=1}"]},
        {"at": "1.8s", "client": "c1", "get": EVIL},
    ]
    raw = {
        "name": "biting",
        "title": EVIL,
        "text": EVIL,
        "protocol": "raft",
        "nodes": 3,
        "link": {"latency": "2ms"},
        "traffic": {"clients": 1, "machine": "kv", "calls": calls},
        "checks": ["linearizable"],
        "duration": "2s",
    }
    return run_scenario(from_value(raw), 1)


def test_run_text_is_never_interpreted_as_html(open_page: Open, biting: RunResult) -> None:
    page = open_page(biting, "#panels=diagram,events,about,node")
    page.evaluate("splitbrain.setFilter('type=Put')")
    assert "</script><img" in page.inner_text("h1")
    until(page, "document.querySelector('.rows').innerText.includes('onerror')")
    state = "splitbrain.state('n1', splitbrain.run.count - 1)"
    assert set(page.evaluate(f"Object.keys({state}.machine.items)")) == {EVIL, "__proto__"}
    assert page.evaluate("[window.bitten, document.images.length, {}.polluted]") == [None, 0, None]
    page.close()


def test_content_security_policy_blocks_requests(page: Any) -> None:
    blocked = page.evaluate(
        "new Promise((done) => { addEventListener('securitypolicyviolation',"
        " (event) => done(event.effectiveDirective), {once: true});"
        " fetch('data:text/plain,x').catch(() => {}); })"
    )
    assert blocked == "connect-src"


# -- accessibility --------------------------------------------------------------------------------


@pytest.mark.parametrize("theme", ["light", "dark", "print", "projector"])
def test_axe_finds_nothing_serious(open_page: Open, theme: str) -> None:
    page = open_page("mistake-never-trusts-again")
    page.evaluate("(theme) => splitbrain.setTheme(theme)", theme)
    drawn(page)
    assert accessibility_violations(page) == []
    page.close()


def test_texts_grow_to_twice_their_size_and_still_fit(open_page: Open) -> None:
    page = open_page(SCENARIO)
    page.evaluate("splitbrain.setTheme('light', 2)")
    size = page.evaluate("getComputedStyle(document.body).fontSize")
    wide = page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert (size, wide) == ("28px", True)
    page.close()
