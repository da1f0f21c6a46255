"""Every lesson demonstrates its claim, finds its events and has correct answers."""

from __future__ import annotations

from functools import cache

import pytest

from splitbrain.classroom.lessons.catalogue import NAMES, lesson, lessons
from splitbrain.classroom.lessons.exercise import grade_attempt, read_attempt, starter_yaml
from splitbrain.classroom.lessons.handouts import handout, notes, plan
from splitbrain.classroom.lessons.heartbeat_v_phi import detection_times
from splitbrain.classroom.lessons.lesson import PATHS
from splitbrain.classroom.lessons.runner import guide, play, steps
from splitbrain.classroom.lessons.scene import Scene
from splitbrain.scenarios.loader import find
from splitbrain.scenarios.reading.errors import ScenarioError
from tests.tiers import long_except

pytestmark = pytest.mark.moderate


every_lesson = pytest.mark.parametrize("name", NAMES)


@cache
def scene_of(name: str, *changes: str) -> Scene:
    return play(lesson(name), changes)


@pytest.mark.slow
@every_lesson
def test_lesson_run_demonstrates_the_claim(name: str) -> None:
    found = lesson(name).holds(scene_of(name))
    assert found.verdict == "ok", found.why


@pytest.mark.slow
@pytest.mark.long
@every_lesson
def test_claim_holds_for_other_seeds(name: str) -> None:
    """Details of a lesson's run may depend on the seed, but its claim must not."""
    one = lesson(name)
    found = [one.holds(play(one, seed=seed)).verdict for seed in range(1, 21)]
    assert found.count("ok") >= 16, found


@pytest.mark.slow
@every_lesson
@pytest.mark.parametrize("minutes", PATHS)
def test_guide_of_each_duration_refers_to_valid_events(name: str, minutes: int) -> None:
    scene = scene_of(name)
    way = guide(lesson(name), scene, minutes=minutes)
    way.check([*scene.run.cluster.nodes], len(scene.events), scene.run.end_us)
    stops = [chapter for chapter in way.chapters if chapter.event is not None]
    assert len(stops) >= (2 if minutes == 5 else 3)
    assert stops[0].question is not None  # predict first
    assert "{" not in str(way.to_json()["chapters"]).replace("{'", "")


@every_lesson
def test_chapter_text_is_short(name: str) -> None:
    """A chapter must be readable from the back of a lecture hall, next to a large diagram."""
    for chapter in steps(lesson(name), scene_of(name), 50):
        assert len(chapter.text.split()) <= 50, chapter.title


@pytest.mark.slow
@every_lesson
def test_no_step_is_missing(name: str) -> None:
    assert len(list(steps(lesson(name), scene_of(name), 50))) == len(lesson(name).steps)


@pytest.mark.slow
@every_lesson
@pytest.mark.parametrize("change", ["faults=[]", "nodes=2", "duration=100ms"])
def test_modified_lesson_still_has_a_guide(name: str, change: str) -> None:
    one = lesson(name)
    try:
        changed = play(one, (change,))
    except ScenarioError:  # said by the loader, with what is allowed
        return
    chapters = guide(one, changed, changes=(change,)).chapters
    assert change in chapters[0].text
    assert chapters[1].text.startswith("In this run: ")


@pytest.mark.slow
def test_chapters_that_do_not_apply_to_a_changed_run_are_only_named() -> None:
    change = "workload.2.with.way=ring"
    way = guide(
        lesson("consistent-hashing"), scene_of("consistent-hashing", change), changes=[change]
    )
    assert "do not apply to it: *A fifth cache*" in way.chapters[1].text
    assert "A fifth cache" not in [chapter.title for chapter in way.chapters]


@every_lesson
@pytest.mark.parametrize("minutes", PATHS)
def test_lesson_schedule_fits_each_duration(name: str, minutes: int) -> None:
    begun, last = plan(lesson(name), scene_of(name), minutes)[-1]
    assert begun + 1 + (last.question is not None) <= minutes
    assert minutes < 50 or begun + 20 <= 50  # the exercise comes last


@every_lesson
def test_quiz_answers_are_hard_to_guess(name: str) -> None:
    """Neither the length nor the position of an option reveals the correct answer."""
    places = [s.question.answer for one in lessons() for s in one.steps if s.question]
    assert max(places.count(place) for place in (0, 1, 2)) < 0.7 * len(places)
    asked = [step.question for step in lesson(name).steps if step.question]
    assert len(asked) >= 2


@pytest.mark.slow
@every_lesson
def test_knob_answers_match_the_modified_runs(name: str) -> None:
    one = lesson(name)
    assert one.knobs
    for knob in one.knobs:
        changed = scene_of(name, *knob.changes)
        assert knob.shows(changed), knob.changes
        assert knob.find(changed, -1) is not None
        way = guide(one, changed, changes=knob.changes)
        assert way.chapters[0].question is not None
        assert way.chapters[0].question.options == knob.question.options


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", long_except([name for name in NAMES if name not in ("paxos", "swim")], NAMES)
)
def test_lesson_measurement_matches_the_reference(name: str) -> None:
    number = lesson(name).number
    assert number is not None
    found = list(number.rows(True))
    assert [line.name for line in found if not line.ok] == []
    assert found[0].source


@pytest.mark.slow
@every_lesson
def test_exercise_starts_unsolved_and_has_a_working_solution(name: str) -> None:
    one = lesson(name)
    assert one.exercise is not None
    begun = grade_attempt(one, read_attempt(one, starter_yaml(one).encode()))
    assert begun.verdict == "not yet", begun.why
    solved = grade_attempt(one, read_attempt(one, one.exercise.solution.encode()))
    assert solved.verdict == "solved", solved.why


@every_lesson
def test_teacher_notes_contain_all_answers(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "splitbrain.classroom.lessons.handouts.measure_number", lambda number: (number.says, "ours")
    )
    one = lesson(name)
    assert one.exercise is not None
    text = " ".join(" ".join(notes(one, scene_of(name))).split())
    for asked in (step.question for step in one.steps if step.question):
        assert "{" in asked.why or " ".join(asked.why.split()) in text
    assert one.exercise.solution.split()[-1] in text
    assert f"Key terms - {one.terms[0][0]}: " in text


@every_lesson
def test_handout_uses_each_key_term_and_ends_with_terms_and_sources(name: str) -> None:
    one = lesson(name)
    text = "\n".join(handout(guide(one, scene_of(name), minutes=50)))
    prose, ending = (" ".join(part.split()) for part in text.split("\nKey terms\n"))
    assert [term for term, _ in one.terms if term.lower() not in prose.lower()] == []
    assert all(f"{term}: " in ending for term, _ in one.terms)
    assert ending.endswith(" ".join(one.sources[-1].split()))


def test_lesson_names_titles_and_files_are_consistent() -> None:
    found = list(lessons())
    assert [one.name for one in found] == list(NAMES)
    assert len({one.title for one in found}) == len(found)
    for one in found:
        assert find(one.scenario).stem == one.scenario
        assert one.sources and one.notes


@pytest.mark.slow
def test_phi_lesson_quotes_the_settings_and_the_charted_node() -> None:
    one = lesson("heartbeat-v-phi")
    scene = scene_of(one.name, "parameters.detectors.fixed.timeout=1100ms")
    _, _, first, *_, crash, last = steps(one, scene, 15)
    assert "1.1 s of silence" in first.text
    detection = scene.events[last.event]  # the chart follows this event's node
    took = (detection["t"] - scene.events[crash.event]["t"]) / 1e6
    assert crash.question.why.startswith(f"At {detection['node']} ")
    assert f"phi {took:.1f} s" in crash.question.why


@pytest.mark.slow
def test_phi_is_slower_without_the_slow_period_and_slower_still_with_it() -> None:
    calm = scene_of("heartbeat-v-phi", "faults=[{at: 60s, crash: n3}]")
    fixed, phi = (detection_times(calm, name)["n1"] for name in ("fixed", "phi"))
    assert fixed < phi < detection_times(scene_of("heartbeat-v-phi"), "phi")["n1"]


def test_recovered_coordinator_only_answers_with_abort_and_later_transactions_commit() -> None:
    scene = scene_of("blocked-commit")
    sent = scene.select("kind=message src=n1 t=5s..6s")
    assert {(one["value"]["$"], one["value"]["commit"]) for one in sent} == {("Decide", False)}
    later = {seen.commit for t, _, seen, _ in scene.observations("Decided") if t > 6_000_000}
    assert later == {True}


@pytest.mark.parametrize(
    "name", ["heartbeat-v-phi", "gossip-spread", "raft-election", "blocked-commit"]
)
def test_first_lesson_starts_before_any_fault_and_ends_in_the_playground(name: str) -> None:
    scene = scene_of(name)
    _, second, *_, last = guide(lesson(name), scene, minutes=50).chapters
    assert all(fault["id"] > second.event for fault in scene.select("kind=fault,crash"))
    assert f"splitbrain serve {last.playground.replace('two-phase-commit', '2pc')}`" in last.text


def test_raft_lesson_shows_one_candidate_first_and_a_split_vote_later() -> None:
    scene = scene_of("raft-election")
    facts = lesson("raft-election").facts(scene)
    assert (facts["candidates"], facts["term"]) == (facts["first"], 1)
    assert facts["terms"] > 3  # the answer to its question is "More"
