"""The status line of a campaign."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from splitbrain.cli.campaign_progress import Progress
from splitbrain.cli.seed_runner import run_seeds
from splitbrain.search.campaign.campaign import Campaign, Stop
from splitbrain.search.campaign.campaign_directory import Folder
from splitbrain.sim.campaign.pools import InlinePool
from tests.search.campaign.conftest import FIRST_BAD, campaign, tiny

pytestmark = pytest.mark.moderate


__all__ = ["campaign", "tiny"]  # fixtures


def test_progress_shows_rate_and_time_left(
    campaign: Campaign, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    now = [0.0]
    with Folder(tmp_path / "out", campaign) as folder:
        progress = Progress("tiny", 1000, folder, clock=lambda: now[0])
        limited = Progress("tiny", 1000, folder, limit_s=60, clock=lambda: now[0])
        job = campaign.job()
        for seed in (FIRST_BAD, 1, 2, 3):
            row = job(seed)
            folder.keep(row)
            now[0] += 3
            progress.update(row)
        progress.end()
    first, last = capsys.readouterr().err.splitlines()
    assert first == "tiny: 4 of 1,000 seeds, 0.33/s, 49:48 left, 1 failed (1 converged)"
    assert last == "tiny: 4 seeds in 0:12, 0.33/s"
    assert "0:48 left" in limited.line(now[0])


def test_progress_counts_a_seed_once_however_often_it_fails(
    campaign: Campaign, tmp_path: Path
) -> None:
    row = campaign.job()(FIRST_BAD)
    with Folder(tmp_path / "out", campaign) as folder:
        folder.keep({**row, "failures": 7 * row["failures"]})
        assert Progress("tiny", 10, folder).line(0).endswith("1 failed (1 converged)")


def test_progress_leaves_out_the_seeds_of_an_earlier_phase(
    campaign: Campaign, tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch
) -> None:
    monkeypatch.setattr("splitbrain.cli.campaign_progress._ELSEWHERE_S", 0)
    folder = Folder(tmp_path / "out", campaign)
    for seeds in ([1, 2, 3], [3, 4]):
        capsys.readouterr()
        run_seeds(campaign, seeds, folder, InlinePool(), stop=Stop(), quiet=False)
    assert re.findall(r"(\d+) of (\d+) seeds", capsys.readouterr().err)[-1] == ("2", "2")
