"""Root-cause analysis of failures whose deciding event is known."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.protocols.values import SECOND
from splitbrain.search.root_cause.analysis import MAX_CONTINUATIONS, decide
from splitbrain.search.root_cause.branched_runs import (
    NotReproducibleError,
    with_other_faults,
)
from splitbrain.search.root_cause.report import root_cause_lines
from tests.search.root_cause import tossing
from tests.search.root_cause.failing_runs import HERE, TOSSED, failure

pytestmark = pytest.mark.moderate


CRASHED = {
    **TOSSED,
    "checks": [{"always": {"that": f"{HERE}:boots_once"}}],
    "nemesis": {"budget": 1, "kinds": ["crash", "slow", "pause", "hold", "link"], "stop": "2s"},
}


QUIET = [
    {"at": "100ms", "for": "1s", "pause": "n2"},
    {"at": "200ms", "for": "1s", "slow": "n2", "factor": 2},
    {"at": "300ms", "for": "1s", "hold": {"from": "n2", "to": "n3"}},
]
"""Faults that do no harm."""


@pytest.mark.slow
@pytest.mark.parametrize("draws", [1, 2])
def test_a_random_choice_is_found_as_the_deciding_event(draws: int) -> None:
    """The failure rate jumps from 1/12 to 1 at n1's random choice, before others learn of it."""
    found = decide(failure(TOSSED), draws=draws)
    assert found.answer == "event" and found.event is not None
    assert found.event.time_us == SECOND
    assert found.event.text == "n1's timer Toss() fires and sends Number to n2, n3"
    assert found.before is not None and found.after is not None
    assert found.before.all_anew is not None and 1 / 12 in Within(found.before.all_anew.interval)
    assert found.after.all_anew is not None and found.after.all_anew.value == 1
    assert found.by is None  # there are no faults


class Within:
    """A closed interval."""

    def __init__(self, ends: tuple[float, float]) -> None:
        self.low, self.high = ends

    def __contains__(self, value: float) -> bool:
        return self.low <= value <= self.high


@pytest.mark.slow
def test_the_start_of_a_fault_is_found_as_the_deciding_event() -> None:
    """A crash always leads to the forbidden reboot; the other faults are harmless."""
    run = failure(CRASHED)
    found = decide(run)
    (crash,) = run.plan.faults
    assert found.event is not None and found.event.fault
    assert found.event.time_us == crash.at_us
    assert (found.by, found.before.luck_anew.value) == ("faults", 1)  # type: ignore[union-attr]


def test_a_scenario_that_always_fails_is_bound_to_fail() -> None:
    crashes = {**TOSSED, "faults": [{"at": "1s", "for": "1s", "crash": "n1"}]}
    found = decide(failure({**crashes, "checks": CRASHED["checks"]}))
    assert (found.answer, found.runs, found.event) == ("bound to fail", 16, None)


@pytest.mark.slow
def test_resampling_scripted_faults_identifies_them_as_the_cause() -> None:
    crashes = {**TOSSED, "faults": [{"at": "1s", "for": "1s", "crash": "n1"}, *QUIET]}
    found = decide(with_other_faults(failure({**crashes, "checks": CRASHED["checks"]})))
    assert found.event is not None and found.event.text == "n1 crashes at 1s and recovers at 2s"


def test_a_nondeterministic_protocol_cannot_be_analyzed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(tossing.LOGGER, "disabled", True)
    with pytest.raises(NotReproducibleError, match="seed 1"):
        failure({**TOSSED, "protocol": f"{HERE}:Moody"})


@pytest.mark.slow
def test_a_stopped_analysis_resumes_from_its_cache(tmp_path: Path) -> None:
    run, file = failure(TOSSED), tmp_path / "answers.jsonl"
    whole = decide(run)
    stopped = decide(run, runs=30, file=file)
    assert (stopped.answer, stopped.runs, stopped.stopped) == ("stopped", 30, "30 runs")
    asked: list[int] = []
    continued = decide(run, file=file, heard=lambda search: asked.append(search.answers.asked))
    assert asked[0] == 31  # the first 30 answers were in the file
    assert continued.to_json() == whole.to_json()
    again = file.read_bytes()
    file.write_bytes(b"\xff\n[1]\n" + again[:-9])  # damaged, and cut off
    assert decide(run, file=file).to_json() == whole.to_json()


def test_the_time_limit_stops_the_search() -> None:
    assert decide(failure(TOSSED), seconds=0.0).stopped == "the time"


@pytest.mark.slow
def test_two_tosses_share_the_blame() -> None:
    """The failure rate goes from 14 % to 55 % to 100 %, so neither toss adds 50 points."""
    run = failure({**TOSSED, "protocol": f"{HERE}:Twice"})
    found = decide(run, draws=1)
    assert (found.answer, found.event, found.runs <= MAX_CONTINUATIONS) == ("shared", None, True)
    assert [step.event.time_us for step in found.steps] == [1 * SECOND, 2 * SECOND]
    assert [step["rise"] for step in found.to_json()["steps"]] == [0.425, 0.45]
    text = "\n".join(root_cause_lines(found, {}))
    assert "SHARED by several events" in text and "at these 2 events:" in text
    stopped = decide(run, draws=1, runs=found.runs - 10)
    assert stopped.answer == "stopped" and stopped.steps
    for result in (found, stopped):
        labels = [line.split("  ")[1] for line in root_cause_lines(result, {}) if line[:2] == "  "]
        assert len(set(labels)) == len(labels) > 3


@pytest.mark.slow
def test_one_of_two_tosses_is_reported_as_contributing() -> None:
    """The search misses the other toss, so the measured rises add up to less than 50 points."""
    found = decide(failure({**TOSSED, "protocol": f"{HERE}:Twice"}), draws=9)
    assert found.answer == "creeps up" and found.span is not None
    assert [step.event.time_us for step in found.steps] == [1 * SECOND]
    assert "at 1.000s: n1's timer" in "\n".join(root_cause_lines(found, {}))
