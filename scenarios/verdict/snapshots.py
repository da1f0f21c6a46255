"""Detaches a run's result from its simulation, which can then go on."""

from __future__ import annotations

from copy import copy as shallow_copy
from dataclasses import replace
from typing import Any

from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.stream import StreamOrder
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.disk import CrashDamage


def turn_into_snapshot(run: RunResult) -> None:
    """Give a result its own time, history and node states. It shares the rest, as its network."""
    run.is_snapshot = True
    run.observations = [*run.observations]
    run.usage = [*map(shallow_copy, run.usage)]
    run.cluster = _snapshot_of(run.cluster)


def _snapshot_of(live: Cluster) -> Cluster:
    cluster = shallow_copy(live)
    cluster.engine = shallow_copy(live.engine)
    # Only a pending operation's record can still change.
    cluster.history = [record if record.outcome else replace(record) for record in live.history]
    cluster.lifecycle = [*live.lifecycle]
    cluster.inconclusive = {**live.inconclusive}
    cluster.warnings = [*live.warnings]
    cluster.nodes = {name: shallow_copy(node) for name, node in live.nodes.items()}
    for node in cluster.nodes.values():
        node.process = _copy_of_process(node.process)
        node.timers = {**node.timers}

    # A campaign's row reads these, and a crash loop would go on adding to them.
    order = StreamOrder(cluster)
    order.events = [*live.get_or_create_shared_state(StreamOrder).events]
    damage = shallow_copy(live.get_or_create_shared_state(CrashDamage))
    cluster._shared = {**live._shared, StreamOrder: order, CrashDamage: damage}
    return cluster


def _copy_of_process(live: Any) -> Any:
    process = shallow_copy(live)  # the values of its fields are immutable
    for part in spec_of(type(live)).inner:
        setattr(process, part, _copy_of_process(getattr(live, part)))
    return process
