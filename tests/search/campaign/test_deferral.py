"""A campaign checks hard histories last, and that changes no result."""

from __future__ import annotations

from dataclasses import replace
from itertools import count

import pytest

import splitbrain as sb
from splitbrain.scenarios.checks import search_budget
from splitbrain.search.campaign import campaign as rounds
from splitbrain.search.campaign.campaign import Stop, plan_campaign, run_campaign
from splitbrain.search.campaign.campaign_directory import Folder
from splitbrain.sim.campaign.pools import InlinePool
from tests.search.campaign.conftest import interrupted_after, rows_of, run

pytestmark = pytest.mark.slow

SCENARIO = """\
name: stale
title: Quorums that do not intersect
protocol: dynamo
parameters: {n: 3, r: 1, w: 1}
nodes: 3
link: {latency: 1ms..10ms, loss: 10%}
traffic: {clients: 3, think: 1ms, machine: kv, keys: 2, client: {timeout: 50ms}}
checks: [linearizable]
duration: 200ms
"""
SEEDS = range(1, 27)
LATE, QUICK = [4, 9, 12, 22], 24  # the violations that need the second pass, and one that does not


class EagerPool(InlinePool):
    """Runs far ahead of the results that the campaign has seen, as many workers do."""

    slots, max_chunk_size = 4, 3


@pytest.fixture
def stale(tmp_path, monkeypatch):
    monkeypatch.setattr(search_budget, "QUICK_STEPS", 1)  # enough for the first key only
    monkeypatch.setattr(search_budget, "_STEPS_PER_EVENT", 0)
    (tmp_path / "stale.yaml").write_text(SCENARIO)
    return plan_campaign(tmp_path / "stale.yaml")


def seeds_with(lines, key):
    return [row["seed"] for row in rows_of(lines) if row.get(key)]


@pytest.mark.parametrize("first_round", [1000, 5])
def test_completed_campaign_equals_one_without_deferral(stale, tmp_path, monkeypatch, first_round):
    monkeypatch.setattr(rounds, "FIRST_ROUND", first_round)
    heard = []
    deferring = run(stale, tmp_path / "a", SEEDS, EagerPool(), progress=heard.append)
    assert sum("deferred" in row for row in heard) > 10
    assert deferring == run(stale, tmp_path / "b", SEEDS, defers=False)
    assert seeds_with(deferring[0], "failures") == [*LATE, QUICK]


@pytest.mark.parametrize(
    ("first_round", "limit", "failing", "highest"),
    [(1000, 1, [QUICK], QUICK), (1000, 2, [4, QUICK], 26), (5, 1, [4], 5), (5, 3, LATE[:3], 20)],
)
def test_failure_limit_keeps_the_same_rows_with_any_pool(
    stale, tmp_path, monkeypatch, first_round, limit, failing, highest
):
    monkeypatch.setattr(rounds, "FIRST_ROUND", first_round)
    alone = run(stale, tmp_path / "a", SEEDS, stop=Stop(limit))
    assert run(stale, tmp_path / "b", SEEDS, EagerPool(), stop=Stop(limit), chunk=3) == alone
    assert seeds_with(alone[0], "failures") == failing
    assert alone[2]["seeds"]["which"] == f"1..{highest}"
    assert run(stale, tmp_path / "a", SEEDS, stop=Stop(limit), resume=True) == alone


@pytest.mark.parametrize("stop", [Stop(), Stop(3)])
@pytest.mark.parametrize("rows", [8, 32])
def test_interrupted_campaign_resumes_to_the_same_result(stale, tmp_path, stop, rows):
    with Folder(tmp_path / "a", stale) as folder, pytest.raises(KeyboardInterrupt):
        run_campaign(
            stale, SEEDS, folder, InlinePool(), stop=stop, progress=interrupted_after(rows)
        )
    summary = folder.finish()
    assert summary["verdict"] != "ok"
    assert summary["seeds"]["deferred"] == len(folder.deferred) == summary["unknown"][0]["count"]
    assert summary["unknown"][0]["undecided"] == [{"check": "linearizable", "rule": "deferred"}]
    resumed = run(stale, tmp_path / "a", SEEDS, stop=stop, resume=True)
    assert resumed == run(stale, tmp_path / "b", SEEDS, stop=stop)


def test_resuming_with_other_seeds_finishes_the_deferred_ones(stale, tmp_path):
    options = {"out": tmp_path / "a"}
    stopped = sb.campaign(tmp_path / "stale.yaml", SEEDS, stop_after=1, **options)
    assert not stopped.complete
    assert set(LATE) <= set(stopped.inconclusive_seeds)
    assert "resume the campaign without --stop-after" in stopped.rows[LATE[0] - 1]["why"]
    resumed = sb.campaign(tmp_path / "stale.yaml", [1], resume=True, **options)
    assert (resumed.complete, resumed.inconclusive_seeds) == (True, ())
    assert resumed.failing_seeds == (*LATE, QUICK)
    for row in resumed.rows:
        if row["failures"]:
            assert resumed.run(row["seed"]).verdict.why == row["why"]


def test_time_limit_leaves_time_for_deferred_seeds(stale, tmp_path):
    ticks = count()
    lines, _, summary = run(
        stale, tmp_path / "a", range(1, 10**6), stop=Stop(after_s=14), clock=lambda: next(ticks)
    )
    assert "deferred" not in summary["seeds"]
    assert seeds_with(lines, "failures") == [4]


def test_seed_that_fails_another_check_is_not_deferred(stale, tmp_path):
    both = plan_campaign(tmp_path / "stale.yaml", ["checks=[linearizable, progress: {bound: 1ms}]"])
    row = replace(both.job(), defers=True)(LATE[0])
    assert row == both.job()(LATE[0])
    assert {failure["check"] for failure in row["failures"]} == {"linearizable", "progress"}
