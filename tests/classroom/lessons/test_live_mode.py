"""Tests for lesson guides and outcomes after interactive changes to the run."""

from __future__ import annotations

import pytest

from splitbrain.classroom.lessons.catalogue import NAMES, lesson
from splitbrain.classroom.lessons.exercise import exercise_of
from splitbrain.classroom.lessons.live_mode import LiveExercise, LiveLesson
from splitbrain.classroom.lessons.runner import check_claim, guide, play, scenario_of
from splitbrain.classroom.lessons.scene import Scene
from splitbrain.classroom.live.page_data import GuideFactory
from splitbrain.classroom.live.session import Session
from splitbrain.views.viewer.guide import Finding, Guide
from tests.classroom.live.sessions import last_event_before

pytestmark = pytest.mark.slow


def start_session(name: str, *changes: str) -> Session:
    one = lesson(name)
    session = Session(scenario_of(one, changes), one.seed)
    session.run_to(session.branch.scenario.duration_us)
    return session


def guide_and_finding(guiding: GuideFactory, session: Session) -> tuple[Guide, Finding]:
    session.run_to(session.branch.scenario.duration_us)
    run = session.course.result(checked=True)
    guide, finding = guiding(session.branch, run)
    assert run.checks  # the page has something to say at its top
    return guide, finding


@pytest.fixture(scope="module")
def figure_8() -> tuple[Session, LiveLesson]:
    session = start_session("raft-figure-8")
    return session, LiveLesson(lesson("raft-figure-8"), session.course.result(checked=True), 15)


def test_unmodified_live_run_gets_the_original_guide(figure_8: tuple[Session, LiveLesson]) -> None:
    session, taught = figure_8
    session.switch("as written")
    found, finding = guide_and_finding(taught, session)
    one = lesson("raft-figure-8")
    assert found.chapters == guide(one, play(one)).chapters
    assert (finding.good, finding.by_hand) == (True, False)


@pytest.mark.parametrize("name", NAMES)
def test_a_live_run_shows_the_claim_as_well(name: str) -> None:
    """A live run gives a lesson the same data as a headless run, including metrics."""
    found = check_claim(lesson(name), Scene(start_session(name).course.result(checked=True)))
    assert found.verdict == "ok", found.why


def test_actions_that_break_the_claim_keep_earlier_chapters(
    figure_8: tuple[Session, LiveLesson],
) -> None:
    """Partitioning n5 prevents it from overwriting the entry when it recovers at 2 s."""
    session, taught = figure_8
    session.switch("as written")
    unchanged, _ = guide_and_finding(taught, session)
    after = unchanged.chapters[0].event
    session.act({"partition": [["n5"]]}, after)
    found, finding = guide_and_finding(taught, session)
    assert not finding.good and "the entry of term 2 stays" in finding.why
    kept, last = found.chapters
    assert kept.text == unchanged.chapters[0].text
    assert kept.question is not None and "the original run" in kept.question.why
    assert "n5 | the others" in last.text and finding.why in last.text


def test_irrelevant_actions_keep_the_lesson_guide(
    figure_8: tuple[Session, LiveLesson],
) -> None:
    """After 4 s the entry has already been overwritten, so later actions are irrelevant."""
    session, taught = figure_8
    session.switch("as written")
    unchanged, _ = guide_and_finding(taught, session)
    session.act({"crash": "n3"})
    found, finding = guide_and_finding(taught, session)
    assert (finding.good, finding.by_hand) == (True, True)
    assert found.chapters == unchanged.chapters


@pytest.mark.parametrize(
    ("name", "us", "act", "why"),
    [
        ("stale-reads", 2_500_000, {"crash": "n1"}, "c1 does not read a stale value"),
        ("raft-election", 3_000_000, {"partition": [["leader"]]}, "not caused by a crash"),
        ("failure-models", 900_000, {"resume": "n4"}, "n1 times out on n3, n5, n6, but"),
        ("raft-figure-8", 100_000, {"crash": "n1"}, "never replicated on a majority"),
        ("raft-figure-8", 299_000, {"crash": "n1"}, "still on the disk of n1, down until the end"),
        ("blocked-commit", 100_000, {"crash": "n1"}, "n1 to crash and recover exactly once"),
    ],
)
def test_claim_check_rejects_lookalike_outcomes(
    name: str, us: int, act: dict[str, object], why: str
) -> None:
    """These actions only mimic the claim, e.g. by returning the old value before the write."""
    session = start_session(name)
    session.act(act, last_event_before(session, us))
    session.run_to(session.branch.scenario.duration_us)
    found = check_claim(lesson(name), Scene(session.course.result(checked=True)))
    assert (found.verdict, why in found.why) == ("unknown", True), found.why


def test_exercise_starts_after_all_nodes_are_up() -> None:
    """The nodes start one after another: at the first event only n1 is up."""
    one = lesson("raft-figure-8")
    session = start_session(one.name, *exercise_of(one).changes)
    found, _ = guide_and_finding(LiveExercise(one), session)
    begins = found.chapters[0].event
    assert begins is not None
    up = Scene(session.course.result(checked=False)).events[: begins + 1]
    assert {event["kind"] for event in up} == {"start"}
    assert {event["node"] for event in up} >= set(session.branch.scenario.nodes)


def test_exercise_is_graded_after_each_action() -> None:
    one = lesson("failure-models")
    session, guiding = start_session(one.name, *exercise_of(one).changes), LiveExercise(one)
    found, finding = guide_and_finding(guiding, session)
    assert "n1 retries once" in found.chapters[0].text
    assert (finding.good, finding.says) == (False, "Not yet")
    early = last_event_before(session, 500_000)
    session.act({"partition": {"from": "n2", "to": "n1"}, "for": "2s"}, early)
    _, finding = guide_and_finding(guiding, session)
    assert (finding.good, finding.says) == (True, "Solved")
    session.act({"crash": "n3"})
    _, finding = guide_and_finding(guiding, session)
    assert (finding.good, finding.says) == (False, "Not allowed")
    assert finding.why == "given 2 faults, allowed: at most 1"
