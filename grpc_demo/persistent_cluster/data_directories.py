"""Detection of and recovery from lost data directories in a persistent cluster.

A server that loses any persistent state must rejoin under a new name. If a majority loses state,
committed entries may be gone, and an administrator must decide to continue without them (Ongaro's
dissertation, §3.8).
"""

from __future__ import annotations

import contextlib
from typing import NamedTuple

from splitbrain.grpc_demo.codec import Codec
from splitbrain.grpc_demo.config import build_process, parse
from splitbrain.grpc_demo.disk.segments import StrayFile, last_record
from splitbrain.grpc_demo.disk.storage_ids import KnownStorages, storage_id, why_lost
from splitbrain.grpc_demo.disk.store import CorruptStore, Store, StoreError
from splitbrain.grpc_demo.node import open_store
from splitbrain.grpc_demo.persistent_cluster import PersistentCluster
from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.consensus.raft.entries import Entry


def data_loss_reason(cluster: PersistentCluster, node: str) -> str | None:
    """Describe how a stopped node's data was deleted, replaced or rolled back; None if intact.

    Corruption is checked separately, by :func:`corruption_reason`, after a node fails to start.
    """
    folder = cluster.directory / node
    if why := why_lost(folder):
        return why
    before = cluster.storages.get(node)
    if before is None:  # it never ran
        return None
    if not (folder / "META").exists():
        return f"{folder} is missing or empty"
    if before and before != storage_id(folder):
        file = folder / "STORAGE"
        return f"{folder} is not the original data directory of {node}, or {file} is damaged"
    if cluster.process_of(node):
        return None  # its log grows while it is read, so peers may already know a longer one
    with contextlib.suppress(StoreError):
        return _rollback_reason(cluster, node, last_record(folder))
    return None


def _rollback_reason(cluster: PersistentCluster, node: str, records: int) -> str | None:
    """Describe how a node's data directory was rolled back to an old copy, if it was.

    The node's log is compared with the log length that its peers last saved for it. This check runs
    before startup; otherwise the node could vote in an election before any peer that knows of the
    rollback is running.
    """
    folder = cluster.directory / node
    for other in cluster.nodes:
        with contextlib.suppress(CorruptStore):
            known = KnownStorages(cluster.directory / other)
            if why := known.lost(node, storage_id(folder), records):
                return f"{folder} is an old copy: according to {other}, {why}"
    return None


def corruption_reason(cluster: PersistentCluster, node: str) -> str | None:
    """Return the error from opening a stopped node's store, or None if it is readable."""
    try:
        _open(cluster, node).close()
    except StrayFile:  # the node's data is whole, so it must not be replaced
        return None
    except StoreError as error:
        return str(error)
    return None


def _open(cluster: PersistentCluster, node: str) -> Store:
    config = parse(cluster.command(node)[4:])  # after: python -P -m module
    process = build_process(config)
    return open_store(config, process, Codec.of(process))


class SurvivingLog(NamedTuple):
    """The term and index of the last log entry that survives on a stopped node.

    Instances sort by Raft's "more up-to-date" rule (§5.4.1), so the greatest one has the most
    committed entries, even if its data is an old copy. ``whole`` is true if the node has lost no
    durable state.
    """

    term: int
    entries: int
    whole: bool


def surviving_logs(cluster: PersistentCluster) -> dict[str, SurvivingLog]:
    """Return the log position of each stopped node with readable data, most up-to-date first."""
    found = {}
    for node in cluster.nodes:
        if cluster.process_of(node) is None and (cluster.directory / node / "META").exists():
            with contextlib.suppress(StoreError):
                store = _open(cluster, node)
                store.close()
                last = _last(store)
                found[node] = SurvivingLog(*last[:2], whole=data_loss_reason(cluster, node) is None)
    return dict(sorted(found.items(), key=lambda one: one[1], reverse=True))


def force_single_node(cluster: PersistentCluster, node: str) -> int:
    """Force a stopped node to become a single-node cluster, and return its last log index.

    Its whole log becomes committed; entries held only by other nodes are lost.

    Raises:
        StoreError: If its data directory is damaged or in use.
    """
    store = _open(cluster, node)
    try:
        log, term = store.state["log"], store.state["current_term"]
        time_us = _last(store)[2]  # entry timestamps must not decrease
        store.stage({"log": log.append(Entry(term, Configuration([node]), time_us))})
        store.sync(store.take())
        (cluster.directory / node / "LOST").unlink(missing_ok=True)  # no peer is left to object
        return int(store.state["log"].last_index)
    finally:
        store.close()


def _last(store: Store) -> tuple[int, int, int]:
    """Return the term, index and timestamp of the last Raft log entry."""
    log, snapshot = store.state["log"], store.state["snapshot"]
    if log.last_index >= log.first:
        entry = log[log.last_index]
        return entry.term, log.last_index, entry.time_us
    return (0, 0, 0) if snapshot is None else (snapshot.last_term, log.last_index, snapshot.time_us)
