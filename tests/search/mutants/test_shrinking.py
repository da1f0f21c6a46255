"""A generated regression test fails with the seeded bug and passes without it."""

from __future__ import annotations

import pytest

from benchmarks._bug_searches import by_campaign
from benchmarks._bug_shrinking import case_of, shrink_failure, test_fails, without_mistake
from benchmarks.museum import MAX_FAULTS
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS, SeededBug
from tests.tiers import long_except

pytestmark = pytest.mark.slow


SHOWN = [mistake for mistake in SEEDED_BUGS.values() if mistake.scenarios]


def test_removing_the_seeded_bug_makes_the_generated_test_pass() -> None:
    find = by_campaign(SEEDED_BUGS["keeps-own-on-tie"])
    small = shrink_failure(find)
    assert small.size.faults < len(case_of(find).raw["faults"]) + 1
    assert small.size.faults <= MAX_FAULTS
    assert test_fails(small.test)
    assert not test_fails(without_mistake(small.test, "keeps-own-on-tie"))
    with pytest.raises(ValueError, match="`mistake: votes-twice` in the generated test, found 0"):
        without_mistake(small.test, "votes-twice")


@pytest.mark.parametrize(
    "mistake", long_except(SHOWN[2::60], SHOWN[2::5]), ids=lambda m: f"{m.protocol}:{m.name}"
)
@pytest.mark.filterwarnings("ignore:a round trip can take")  # shrinking lowers drawn timeouts
def test_generated_tests_fail_only_with_the_seeded_bug(mistake: SeededBug) -> None:
    """A small budget gives larger cases than documented, but they still isolate the bug."""
    small = shrink_failure(by_campaign(mistake), runs=30)
    assert test_fails(small.test)
    assert not test_fails(without_mistake(small.test, mistake.name))
