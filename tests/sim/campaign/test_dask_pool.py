"""Campaigns on a Dask cluster whose machines differ from the campaign's."""

from __future__ import annotations

import sys
from contextlib import closing

import pytest

import splitbrain as sb
from splitbrain.search.campaign.campaign import plan_campaign, run_campaign
from splitbrain.search.campaign.campaign_directory import Folder
from splitbrain.sim.campaign import dask_pool
from splitbrain.sim.campaign.dask_pool import DaskPool
from splitbrain.sim.campaign.pools import InlinePool
from tests.sim.campaign.dask_cluster import Cluster, hiding

pytest.importorskip("distributed")
pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform == "win32", reason="kills process groups"),
    pytest.mark.filterwarnings("default"),
    pytest.mark.timeout(120),  # without a message, these campaigns wait for ever
]

PROTOCOL = """
import splitbrain as sb

@sb.process
class Dice:
    shows: int = sb.volatile(0)

    def on_start(self, ctx):
        self.shows = ctx.choose(range(12))
        if self.shows == 11:
            raise ValueError("the die fell off the table")

def below_ten(nodes):
    return all(node.shows < 10 for node in nodes.values())
"""
SCENARIO = """
name: dice
title: Some seeds hold, some are violated, and some raise
protocol: remote_dice:Dice
nodes: 2
duration: 2s
nemesis: auto
checks: [{always: {that: "remote_dice:below_ten"}}]
"""


@pytest.fixture(scope="module")
def scheduler(tmp_path_factory):
    with closing(Cluster(tmp_path_factory.mktemp("cluster"))) as cluster:
        yield cluster


@pytest.fixture
def cluster(scheduler):
    yield scheduler
    for name in [*scheduler.workers]:
        scheduler.kill_worker(name)


def test_workers_without_our_disk_give_the_local_rows_although_one_is_killed(
    cluster, tmp_path, monkeypatch
):
    prefix = hiding(tmp_path)
    for name in "ab":
        cluster.add_worker(name, prefix=prefix)
    (tmp_path / "remote_dice.py").write_text(PROTOCOL)
    (tmp_path / "dice.yaml").write_text(SCENARIO)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    campaign, seeds = plan_campaign("dice.yaml"), range(1, 81)
    with Folder(tmp_path / "local", campaign) as folder:
        run_campaign(campaign, seeds, folder, InlinePool())
        folder.finish()
    cluster.wait_for(a="running", b="running")

    with closing(DaskPool(cluster.address)) as pool, Folder(tmp_path / "far", campaign) as folder:
        assert [*pool.client.run((tmp_path / "dice.yaml").exists).values()] == [False, False]
        workers = pool.client.scheduler_info(n_workers=-1)["workers"]

        def kill_a_busy_worker(row):
            if len(folder) >= 20 and len(cluster.workers) == 2:
                busy = [address for address, tasks in pool.client.processing().items() if tasks]
                if busy:
                    cluster.kill_worker(workers[busy[0]]["name"])

        assert run_campaign(campaign, seeds, folder, pool, chunk=10, progress=kill_a_busy_worker)
        verdicts = {folder.row(seed)["verdict"] for seed in seeds}
        folder.finish()

    assert len(cluster.workers) == 1
    assert verdicts >= {"ok", "violated", "error"}
    far, local = ((tmp_path / name / "seeds.jsonl").read_text() for name in ("far", "local"))
    assert far == local


def test_paused_workers_end_a_campaign_only_if_no_other_runs_its_seeds(cluster, monkeypatch):
    monkeypatch.setattr(dask_pool, "_POLL_S", 0.2)
    # Python alone needs more than that. A nanny would restart the worker instead.
    cluster.add_worker("full", "--memory-limit", "20MiB", "--no-nanny")
    cluster.wait_for(full="paused")
    message = r"every Dask worker is paused for lack of memory.* limit of 20 MiB.* --memory-limit"
    with monkeypatch.context() as hasty, pytest.raises(sb.PoolError, match=message):
        hasty.setattr(dask_pool, "_STANDSTILL_S", 0.5)
        sb.campaign("demo-heartbeat", seeds=2, on=cluster.on)

    cluster.add_worker("roomy", "--no-nanny")
    cluster.wait_for(full="paused", roomy="running")
    assert len(sb.campaign("demo-heartbeat", seeds=2, on=cluster.on).rows) == 2


def test_a_worker_without_splitbrain_is_named(cluster):
    cluster.add_worker("bare", "--no-nanny", has_splitbrain=False)
    cluster.wait_for(bare="running")
    with pytest.raises(sb.PoolError, match=r"worker at \S+ cannot import splitbrain"):
        sb.campaign("demo-heartbeat", seeds=2, on=cluster.on)


def test_a_scheduler_without_splitbrain_is_named(tmp_path):
    message = r"cannot import splitbrain.*install splitbrain \S+ on the scheduler too"
    with (
        closing(Cluster(tmp_path, has_splitbrain=False)) as bare,
        pytest.raises(sb.PoolError, match=message),
    ):
        sb.campaign("demo-heartbeat", seeds=2, on=bare.on)


def test_a_scheduler_with_another_version_is_named(cluster, monkeypatch):
    monkeypatch.setattr(dask_pool, "__version__", "99.0")
    with pytest.raises(sb.PoolError, match=f"has splitbrain {sb.__version__}; install .* 99.0"):
        DaskPool(cluster.address)
