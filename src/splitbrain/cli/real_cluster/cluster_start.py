"""Restarting the stopped nodes of a cluster, and replacing those that lost their data."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from splitbrain.cli.error_handling import CommandError
from splitbrain.cli.real_cluster.cluster_common import (
    leader_of,
    note,
    require_valid_parameters,
    statuses,
)
from splitbrain.cli.real_cluster.cluster_faults import share_partition
from splitbrain.cli.real_cluster.cluster_members import (
    PATIENCE_S,
    announce_address,
    join,
    leave,
    make_member,
)

if TYPE_CHECKING:
    from splitbrain.grpc_demo.persistent_cluster import PersistentCluster


SETTLE_S = 5.0
HEARTBEATS_S = 0.3
"""Seconds within which a leader has exchanged heartbeats with all its followers."""


def start(there: PersistentCluster) -> None:
    """Start the stopped nodes, and replace those that lost their data folders.

    Running nodes are never touched. If no majority can start, raises CommandError. In that case,
    and on an interrupt, the nodes started here are stopped again.
    """
    from splitbrain.grpc_demo.persistent_cluster.data_directories import data_loss_reason

    down = [node for node in there.nodes if there.process_of(node) is None]
    if down:
        require_valid_parameters(there)
    unusable = {node: why for node in down if (why := data_loss_reason(there, node))}
    able = [node for node in down if node not in unusable]
    note(f"starting {', '.join(able)} in {there.directory}" if able else _nothing_to_start(down))
    if not down:
        _finish_adding(there)
        return
    moved = there.move_from_taken_ports(able)
    for node in moved:
        note(f"{node} listens at {there.addresses[node]}: its old port is in use")
    failed = there.up(able)
    try:
        if there.recording.is_active:
            share_partition(there, *(node for node in able if node not in failed))
        _repair(there, moved, unusable, failed, able)
        _finish_adding(there)
    except BaseException:
        if able:
            there.down(*able)
        raise


def _repair(
    cluster: PersistentCluster,
    moved: list[str],
    unusable: dict[str, str],
    failed: dict[str, str],
    started: list[str],
) -> None:
    """Report nodes that failed to start; if a majority is up, replace those that lost data."""
    from splitbrain.grpc_demo.persistent_cluster.data_directories import (
        corruption_reason,
        data_loss_reason,
    )

    for node, why in failed.items():
        if found := data_loss_reason(cluster, node) or corruption_reason(cluster, node):
            unusable[node] = found
        else:
            note(f"{node} does not start: {why}")
    if len(cluster.nodes) - len(unusable.keys() | failed.keys()) <= len(cluster.nodes) // 2:
        if started:
            cluster.down(*started)  # a running node's folder cannot be inspected
        raise CommandError(_no_majority(cluster, unusable, failed))
    for node in moved:
        announce_address(cluster, node)
    leader_of(cluster, time.monotonic() + PATIENCE_S)
    unusable |= _nodes_with_data_loss(cluster, started)
    for node, why in unusable.items():
        _replace(cluster, node, why)


def _finish_adding(cluster: PersistentCluster) -> None:
    """Complete an interrupted ``cluster add`` by making any running non-member a member."""
    leader = leader_of(cluster, time.monotonic() + SETTLE_S)
    members = statuses(cluster)[leader].get("match_index") or cluster.nodes  # empty if deposed
    for node in cluster.nodes:
        if node not in members and cluster.process_of(node):
            make_member(cluster, node)
            note(f"{node} is a member now: an interrupted add was completed")


def _nodes_with_data_loss(cluster: PersistentCluster, started: list[str]) -> dict[str, str]:
    """Return the nodes that exited because they had lost their stored data, with the reasons.

    Data loss is detected only when a peer contacts the node, so this first waits for the leader to
    reach all running nodes. That takes one or two heartbeats.
    """
    from splitbrain.grpc_demo.persistent_cluster.data_directories import data_loss_reason

    until = time.monotonic() + SETTLE_S
    while time.monotonic() < until:
        nodes = statuses(cluster)
        if all(one.get("leader") for node, one in nodes.items() if cluster.process_of(node)):
            break
        time.sleep(0.1)
    time.sleep(HEARTBEATS_S)
    return {node: why for node in started if (why := data_loss_reason(cluster, node))}


def _nothing_to_start(down: list[str]) -> str:
    return f"{', '.join(down)} cannot be started" if down else "all nodes are running already"


def _replace(cluster: PersistentCluster, node: str, why: str) -> None:
    """Replace a node that lost its durable state by a new node."""
    note(f"{node} cannot continue: {why}")
    leave(cluster, node)
    note(f"{join(cluster)} takes its place")


def _no_majority(
    cluster: PersistentCluster, unusable: dict[str, str], failed: dict[str, str]
) -> str:
    """Explain why no majority can start, and suggest a recovery command."""
    from splitbrain.grpc_demo.persistent_cluster.data_directories import surviving_logs

    count = len(cluster.nodes)
    whole = [node for node in cluster.nodes if node not in unusable]
    reasons = "; ".join(f"{node}: {why}" for node, why in {**failed, **unusable}.items())
    if len(whole) > count // 2:
        return f"the cluster did not start: {reasons}"
    missing = f"{len(unusable)} of {count} nodes cannot continue: {reasons}"
    best = next(iter((*surviving_logs(cluster), *whole)), None)  # running nodes are only in `whole`
    if best is None:
        return f"{missing}. No node has data left; start a new cluster with another --dir"
    return (
        f"{missing}. If those folders cannot be restored, `splitbrain cluster rescue "
        f"{best}` lets {best} continue alone, losing the writes that only the others had"
    )
