"""Nodes that lost their data directories never rejoin under their old identity."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from benchmarks.lost_folders import cycles
from splitbrain.grpc_demo.disk.storage_ids import own_id
from splitbrain.grpc_demo.disk.store import StoreError
from splitbrain.grpc_demo.persistent_cluster import PersistentCluster
from splitbrain.grpc_demo.persistent_cluster.data_directories import (
    _open,
    corruption_reason,
    data_loss_reason,
    force_single_node,
    surviving_logs,
)
from splitbrain.protocols.consensus.raft.entries import NOOP, Entry
from tests.cli.conftest import Splitbrain, environment, folder, splitbrain

pytestmark = pytest.mark.moderate


__all__ = ["environment", "folder", "splitbrain"]  # fixtures


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.timeout(400)
def test_successive_directory_losses_keep_acknowledged_writes(
    tmp_path: Path,
) -> None:
    """Deleted, damaged, emptied, replaced by an old copy; clients write all the time."""
    found = cycles(4, tmp_path)
    assert (found.wrong, found.lost) == ([], 0)
    assert min(found.written.values()) > 5


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_rescue_continues_with_one_node_after_majority_data_loss(
    splitbrain: Splitbrain, folder: Path
) -> None:
    try:
        assert splitbrain("cluster", "up", "--detach").exit_code == 0
        assert splitbrain("cluster", "put", "a", "1").exit_code == 0
        refused = splitbrain("cluster", "rescue", "n3")
        assert (refused.exit_code, "needs no rescue" in refused.stderr) == (2, True)
        splitbrain("cluster", "down")
        for node in ("n1", "n2"):
            shutil.rmtree(folder / "cluster" / node)
        failed = splitbrain("cluster", "up", "--detach")
        assert (failed.exit_code, "`splitbrain cluster rescue n3`" in failed.stderr) == (2, True)
        assert splitbrain("cluster", "rescue", "n3").exit_code == 0
        assert splitbrain("cluster", "get", "a").stdout == "1\n"
        assert splitbrain("cluster", "add").stdout.startswith("n4 is a member")
    finally:
        splitbrain("cluster", "down")


@pytest.fixture
def stopped(tmp_path: Path) -> PersistentCluster:
    """A cluster of one node that has run."""
    cluster = PersistentCluster.create(tmp_path / "cluster", 1)
    _open(cluster, "n1").close()
    cluster.storages["n1"] = own_id(cluster.directory / "n1")
    return cluster


@pytest.mark.parametrize("name", ["log-00000000000000000001.orig", "log-²", "state-old"])
def test_a_stray_file_is_named_and_is_no_reason_to_replace_its_node(name, stopped) -> None:
    (stopped.directory / "n1" / name).touch()
    assert (data_loss_reason(stopped, "n1"), corruption_reason(stopped, "n1")) == (None, None)
    with pytest.raises(StoreError, match=f"{name}: this file does not belong"):
        _open(stopped, "n1")


@pytest.mark.parametrize("name", ["STORAGE", "META", "log-00000000000000000001"])
def test_a_damaged_file_is_named(name, stopped) -> None:
    path = stopped.directory / "n1" / name
    path.write_bytes(b"\xff" + path.read_bytes()[1:])
    assert str(path) in (data_loss_reason(stopped, "n1") or corruption_reason(stopped, "n1") or "")


def test_a_folder_is_known_by_its_id(tmp_path: Path) -> None:
    cluster = PersistentCluster.create(tmp_path / "cluster", 2)
    assert data_loss_reason(cluster, "n1") is None  # it never ran
    cluster.storages["n1"] = "aa"
    assert "is missing or empty" in (data_loss_reason(cluster, "n1") or "")
    home = cluster.directory / "n1"
    home.touch()
    assert cluster.process_of("n1") is None
    assert "is missing or empty" in (data_loss_reason(cluster, "n1") or "")
    home.unlink()
    home.mkdir()
    (home / "META").touch()
    (home / "STORAGE").write_text("bb")
    assert "is not the original data directory of n1" in (data_loss_reason(cluster, "n1") or "")
    (home / "STORAGE").write_text("aa\n")
    assert data_loss_reason(cluster, "n1") is None
    (cluster.directory / "n2").touch()  # a file in the place of another node's folder
    assert data_loss_reason(cluster, "n1") is None
    (cluster.directory / "n2").unlink()
    (cluster.directory / "n2").mkdir()
    (cluster.directory / "n2" / "KNOWN").write_text('{"n1": ["aa", 3]}')
    assert "is an old copy: according to n2, its log shrank from 3 " in (
        data_loss_reason(cluster, "n1") or ""
    )
    (home / "LOST").write_text("n2 says so")
    assert data_loss_reason(cluster, "n1") == "n2 says so"


def stored(cluster: PersistentCluster, node: str, terms: list[int]) -> None:
    """Give a node's folder a log with entries of these terms."""
    cluster.storages[node] = own_id(cluster.directory / node)
    store = _open(cluster, node)
    store.stage({"log": store.state["log"].extend(Entry(term, NOOP) for term in terms)})
    store.sync(store.take())
    store.close()


@pytest.mark.slow
def test_rescue_picks_the_newest_log_and_requires_a_lost_majority(
    splitbrain: Splitbrain, folder: Path
) -> None:
    """Regression: `rescue` discarded healthy directories and the entries only they held."""
    cluster = PersistentCluster.create(folder / "cluster", 4)
    for node, terms in {"n1": [1], "n2": [1, 2], "n3": [1, 1, 1], "n4": [1]}.items():
        (cluster.directory / node).mkdir()
        stored(cluster, node, terms)
    cluster.save()
    refused = splitbrain("cluster", "rescue", "n1")
    assert (refused.exit_code, "n2, n3, n1, n4 have lost no data" in refused.stderr) == (2, True)
    shutil.rmtree(cluster.directory / "n4")
    (cluster.directory / "n2" / "LOST").write_text("n1 says so")
    assert list(surviving_logs(cluster)) == ["n2", "n3", "n1"]
    refused = splitbrain("cluster", "rescue", "n1")
    assert (refused.exit_code, "`splitbrain cluster rescue n2`" in refused.stderr) == (2, True)
    assert force_single_node(cluster, "n2") == 3
    assert data_loss_reason(cluster, "n2") is None
