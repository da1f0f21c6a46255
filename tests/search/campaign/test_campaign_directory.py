"""Storing and resuming a campaign."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from splitbrain.search.campaign.campaign import Campaign, CampaignError, Stop, plan_campaign
from splitbrain.search.campaign.campaign_directory import Folder
from splitbrain.search.campaign.seed_rows import WORKER_DIED
from splitbrain.sim.campaign.result_store import Row, decode_row
from tests.search.campaign.conftest import FIRST_BAD, interrupted_after, rows_of, run

pytestmark = pytest.mark.moderate


@pytest.mark.slow
@pytest.mark.parametrize("cut_off", [False, True])
def test_a_resumed_campaign_matches_an_uninterrupted_one(
    campaign: Campaign, tmp_path: Path, cut_off: bool
) -> None:
    seeds, path = range(160, 190), tmp_path / "out"
    whole = run(campaign, tmp_path / "whole", seeds)
    with pytest.raises(KeyboardInterrupt):
        run(campaign, path, seeds, progress=interrupted_after(12))
    lines = (path / "seeds.jsonl").read_bytes()
    assert len(rows_of(lines)) == 12
    if cut_off:
        (path / "seeds.jsonl").write_bytes(lines[:-9])
    ran: list[Row | None] = []
    again = run(campaign, path, seeds, resume=True, progress=ran.append)
    assert again == whole
    assert len(ran) == 18 + cut_off


@pytest.mark.slow
def test_more_seeds_may_be_added(campaign: Campaign, tmp_path: Path) -> None:
    whole = run(campaign, tmp_path / "whole", range(1, 41))
    run(campaign, tmp_path / "out", range(21, 41))
    assert run(campaign, tmp_path / "out", range(1, 41), resume=True) == whole


@pytest.mark.slow
def test_stopping_at_a_failure_keeps_previously_stored_seeds(
    campaign: Campaign, tmp_path: Path
) -> None:
    later = range(FIRST_BAD + 1, FIRST_BAD + 6)
    run(campaign, tmp_path / "out", later)
    seeds = range(FIRST_BAD - 3, FIRST_BAD + 100)
    found = run(campaign, tmp_path / "out", seeds, resume=True, stop=Stop(failures=1))
    assert found[2]["seeds"]["which"] == f"{FIRST_BAD - 3}..{FIRST_BAD + 5}"
    whole = run(campaign, tmp_path / "whole", range(FIRST_BAD - 3, FIRST_BAD + 6))
    assert found == whole


def test_seeds_whose_worker_died_are_run_again(campaign: Campaign, tmp_path: Path) -> None:
    path = tmp_path / "out"
    whole = run(campaign, path, range(1, 4))
    rows = rows_of(whole[0])
    rows[1] = {**rows[1], "failures": [{"kind": WORKER_DIED, "why": "", "traceback": []}]}
    (path / "seeds.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
    assert run(campaign, path, range(1, 4), resume=True) == whole


def test_damaged_rows_are_run_again(campaign: Campaign, tmp_path: Path) -> None:
    path = tmp_path / "out"
    whole = run(campaign, path, range(1, 4))
    first, *rest = (path / "seeds.jsonl").read_bytes().splitlines(keepends=True)
    damaged = b'{"seed": 1}\n' + b'{"seed": 2, "failures": 3}\n' + b"\xff\xfe\n[1]\n"
    (path / "seeds.jsonl").write_bytes(damaged + rest[-1])
    ran: list[Row | None] = []
    assert run(campaign, path, range(1, 4), resume=True, progress=ran.append) == whole
    assert len([row for row in ran if row is not None]) == 2 and decode_row(first)["seed"] == 1


def test_a_folder_with_results_or_of_another_campaign_is_refused(
    campaign: Campaign, tiny: Path, tmp_path: Path
) -> None:
    path = tmp_path / "out"
    run(campaign, path, [1])
    with pytest.raises(CampaignError, match="--resume"):
        Folder(path, campaign)
    other = plan_campaign(tiny, ["link.loss=5%"])
    with pytest.raises(CampaignError, match="another campaign"):
        Folder(path, other, resume=True)
    assert other.digest != campaign.digest != plan_campaign(tiny, metrics=False).digest
    with pytest.raises(CampaignError, match="other files"):
        Folder(tmp_path, campaign)
