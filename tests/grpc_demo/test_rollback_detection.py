"""A cluster compares only a stopped node's log with the length that its peers know."""

import pytest

from splitbrain.grpc_demo.disk.storage_ids import KnownStorages, storage_id
from splitbrain.grpc_demo.persistent_cluster import PersistentCluster
from splitbrain.grpc_demo.persistent_cluster.data_directories import (
    corruption_reason,
    data_loss_reason,
)

pytestmark = pytest.mark.slow


def test_running_node_is_not_mistaken_for_an_old_copy(tmp_path, monkeypatch) -> None:
    cluster = PersistentCluster.create(tmp_path, 2)
    for node in cluster.nodes:
        assert corruption_reason(cluster, node) is None  # creates the store
        cluster.storages[node] = storage_id(tmp_path / node)
    KnownStorages(tmp_path / "n2").register("n1", cluster.storages["n1"], 100)
    assert "old copy" in str(data_loss_reason(cluster, "n1"))
    monkeypatch.setattr(cluster, "process_of", lambda node: 4711)
    assert data_loss_reason(cluster, "n1") is None
