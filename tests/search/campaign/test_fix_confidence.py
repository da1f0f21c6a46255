"""The number of new seeds that a fix must pass, and the confidence this gives."""

from __future__ import annotations

import math
import random
from pathlib import Path

import pytest

from splitbrain.search.campaign import fix_confidence
from splitbrain.search.campaign.fix_confidence import KnownFailure, known_failure, new_seeds
from splitbrain.search.sweeps.sweep import CampaignError

pytestmark = pytest.mark.moderate


def known(failures: int, seeds: int) -> KnownFailure:
    return KnownFailure("check", failures, seeds, "", (), (), (), "")


def seeds_until_failure(rng: random.Random, share: float) -> int:
    """Sample the number of seeds up to the first failure from a geometric distribution."""
    return 1 + int(math.log(1 - rng.random()) / math.log(1 - share))


def passed(failures: int, share: float, left: float) -> int:
    """Count how many of 1,000 simulated partial fixes pass at 95 % confidence."""
    rng, count = random.Random(f"{failures} {share} {left}"), 0
    for _ in range(1000):
        seeds = sum(seeds_until_failure(rng, share) for _ in range(failures))
        needed = known(failures, seeds).needed(0.95)
        count += seeds_until_failure(rng, share * left) > needed
    return count


@pytest.mark.parametrize("failures", (1, 2, 5, 10))
@pytest.mark.parametrize("share", (0.05, 0.001))
def test_an_ineffective_fix_passes_one_time_in_twenty(failures: int, share: float) -> None:
    assert 35 <= passed(failures, share, 1) <= 65


def test_predicted_pass_rate_of_a_partial_fix_matches_simulation() -> None:
    reported = known(5, 100_000).passes_anyway(0.95, 0.5)
    assert abs(passed(5, 0.001, 0.5) / 1000 - reported) < 0.04
    table = [round(100 * known(k, 10**6).passes_anyway(0.95, left)) for k, left in CELLS]
    assert table == [10, 34, 13, 55, 18, 67, 20, 71]  # the module's docstring


CELLS = [(k, left) for k in (1, 2, 5, 10) for left in (0.5, 0.1)]


def test_new_seeds_exclude_searched_seeds(monkeypatch: pytest.MonkeyPatch) -> None:
    drawn = iter((1_000_000, 2_000_000))
    monkeypatch.setattr(fix_confidence.secrets, "randbelow", lambda _: next(drawn))
    assert new_seeds(1000, {2_000_999}) == range(3_000_000, 3_001_000)


def test_a_folder_without_a_campaign_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(CampaignError, match="--stop-after 5"):
        known_failure(tmp_path)
