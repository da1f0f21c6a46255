"""Finds the faults that can affect one monitor's view of one target.

Suppose that n5's clock drifts while n2 is down. If heartbeats go straight from n2 to n1, the drift
is no reason for n1 to suspect n2 late. If they are gossiped or routed, they may pass through n5,
and so any fault excuses every pair. That is also what we assume of a detector that we do not know.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.detectors.ping_ack import PingAck
from splitbrain.protocols.detectors.storage_node import StorageNode
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.checks.inputs.deadlines import disturbances_by_fault
from splitbrain.sim.check.suspicion_timeline import Span
from splitbrain.sim.faults.records import FaultRecord
from splitbrain.sim.topology.topology import GraphTopology

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult

_DIRECT_DETECTORS = (PushHeartbeat, PingAck, StorageNode)


def disturbances_by_pair(run: RunResult) -> Callable[[str, str], list[Span]] | None:
    """Return a function that says when faults could affect a monitor and its target.

    Crashes and pauses are left out. Return None if any fault may affect any pair.
    """
    if not _are_pairs_independent(run.scenario):
        return None
    faults = disturbances_by_fault(run)

    def of_pair(monitor: str, target: str) -> list[Span]:
        return [span for record, span in faults if _may_affect(record, monitor, target)]

    return of_pair


def _are_pairs_independent(scenario: Scenario) -> bool:
    topology = scenario.topology
    if isinstance(topology, GraphTopology) and topology.mode == "hops":
        return False
    # If steps take time, a burst of messages from one node delays those of the others.
    if scenario.service is not None or scenario.inbox is not None:
        return False
    return all(map(_monitors_directly, scenario.kinds.classes))


def _monitors_directly(cls: type) -> bool:
    """Return whether a class is a bundled detector that relays nothing, or a variant of one.

    A subclass that handles a further type of message may use it to relay, as gossip does.
    """
    messages = spec_of(cls).handlers.keys()
    bases = (base for base in _DIRECT_DETECTORS if issubclass(cls, base))
    return any(messages <= spec_of(base).handlers.keys() for base in bases)


def _may_affect(record: FaultRecord, one: str, other: str) -> bool:
    """Return whether a fault acts on either node or on their link. If that is unknown, it may."""
    usage = record.usage
    if record.fault.affects in ("clock", "speed", "disk") and usage.targets:
        nodes = (*usage.targets, *(usage.exposed or ()))
        return one in nodes or other in nodes
    if not (usage.groups or usage.blocked or usage.link_ends):
        return True
    return usage.cuts(one, other) or usage.cuts(other, one)
