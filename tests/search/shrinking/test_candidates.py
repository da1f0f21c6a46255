"""The cache and time limit of shrinking candidates."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.search.shrinking.candidates import CandidateRunner
from splitbrain.search.shrinking.shrink import Shrinker
from tests.search.shrinking.conftest import (
    KEEPS_OWN_ON_TIE,
    first_failure,
    pause_amid_irrelevant_faults,
)

pytestmark = pytest.mark.moderate


@pytest.mark.slow
def test_shrinking_resumes_from_its_cache(tmp_path: Path) -> None:
    case, kind = first_failure(pause_amid_irrelevant_faults())
    whole = CandidateRunner(kind)
    expected = Shrinker(case, whole).run()
    file = tmp_path / "tries.jsonl"
    made = []
    for _ in range(100):
        tries = CandidateRunner(kind, runs=7, file=file)
        shrinker = Shrinker(case, tries)
        best = shrinker.run()
        made.append(tries.made)
        with file.open("a") as torn:  # simulate a torn write
            torn.write('{"kind": "conv\n')
        if not shrinker.stopped:
            break
    assert best == expected
    assert sum(made) == whole.made and max(made) <= 7


def test_cached_outcomes_of_different_code_are_ignored(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    case, kind = first_failure(load(KEEPS_OWN_ON_TIE))
    file = tmp_path / "tries.jsonl"
    assert CandidateRunner(kind, file=file).attempt(case.raw, case.seed) is not None
    again = CandidateRunner(kind, file=file)
    assert again.attempt(case.raw, case.seed) is not None and again.made == 0
    monkeypatch.setattr(
        "splitbrain.search.shrinking.candidates.code_digest", lambda protocol: "other"
    )
    other = CandidateRunner(kind, file=file)
    assert other.attempt(case.raw, case.seed) is not None and other.made == 1


@pytest.mark.slow
def test_the_time_limit_interrupts_a_long_candidate_run(monkeypatch: pytest.MonkeyPatch) -> None:
    def for_ever(raw: object, seed: int, probing: str = "copy") -> None:
        while True:
            pass

    case, kind = first_failure(load(KEEPS_OWN_ON_TIE))
    monkeypatch.setattr("splitbrain.search.shrinking.candidates.kinds_of", for_ever)
    shrinker = Shrinker(case, CandidateRunner(kind, seconds=0.2))
    assert shrinker.run() == case
    assert shrinker.stopped == "the time"
