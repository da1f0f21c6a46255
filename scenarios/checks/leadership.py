"""Leadership by role: the check ``eventual-leader``, and tenures for the metric ``elections``.

A leader is a process whose ``role`` is the string ``leader`` or an enum member of that name, in any
case. Nodes may stay down; the scenario must leave as many up as the protocol needs.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import TYPE_CHECKING, Any

from splitbrain.scenarios.checks.checker_inputs import stable_from
from splitbrain.sim.check.elections import (
    BECAME,
    STEPPED,
    LeaderEvent,
    extract_leader_events,
    term_or_ballot_of,
)
from splitbrain.sim.check.invariants import ClusterState, EventuallyAlways
from splitbrain.sim.check.result import Result, Skipped, Unknown
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.cluster.roles import role_of

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

ROLE_MONITOR = "roles"
"""The key of a run's `RoleMonitor` in ``RunResult.attached``."""
_NO_LEADER = "no live node has the role leader"


def watch_leaders(cluster: Cluster, parameters: Mapping[str, Any]) -> EventuallyAlways:
    """Install a monitor that records the periods in which there is not exactly one leader.

    Such a period occurs whenever the leader changes.
    """
    return EventuallyAlways(cluster, _exactly_one_leader)


def check_eventual_leader(run: RunResult, parameters: Mapping[str, Any]) -> Result:
    """Check that the cluster elects a stable leader in time.

    From the check's deadline until the end of the run, the same live node must be the only leader.
    """
    monitor: EventuallyAlways = run.attached["eventual-leader"]
    if not any(map(_can_lead, monitor.present.processes)):
        needs = 'a field `role`: the string "leader", or an enum with the member LEADER'
        why = "no live process has a field `role` that could identify a leader"
        return Unknown(why, skipped=(Skipped("eventual-leader", needs),))
    result = monitor.result(stable_from(run) + parameters["bound_us"])
    byzantine = [node for node in run.scenario.nodes if node in run.cluster.byzantine]
    if byzantine and result.verdict == "violated" and _NO_LEADER in result.why:
        return Unknown(f"no correct node is the leader; {', '.join(byzantine)} (Byzantine) may be")
    return result


def _exactly_one_leader(state: ClusterState) -> str | None:
    leaders = [node for node, process in state.items() if role_of(process) == "leader"]
    if len(leaders) > 1:
        return f"{' and '.join(leaders)} are leaders"
    return None if leaders else _NO_LEADER


def _can_lead(process: object) -> bool:
    role = getattr(process, "role", 0)
    if isinstance(role, Enum):
        return any(name.lower() == "leader" for name in type(role).__members__)
    return role is None or isinstance(role, str)


class RoleMonitor:
    """Derives leader events from ``role``, for protocols that do not emit them."""

    def __init__(self, cluster: Cluster) -> None:
        self.events: list[LeaderEvent] = []
        self._leading: dict[str, tuple[object, int]] = {}  # node → incarnation, term
        for node in cluster.non_byzantine_nodes.values():
            if hasattr(node.process, "role"):
                add_after_step_callback(node, self._after_step)

    def _after_step(self, node: Node) -> None:
        process, before = node.process, self._leading.pop(node.id, None)
        if role_of(process) == "leader":
            term = term_or_ballot_of(process)
            self._leading[node.id] = process, term
            if before is None or before[0] is not process or before[1] != term:
                self.events.append((node.cluster.now, node.id, BECAME, term))
        elif before is not None:
            self.events.append((node.cluster.now, node.id, STEPPED, before[1]))


def leadership_changes(run: RunResult) -> list[LeaderEvent]:
    """Return a run's leader events: the emitted ones if both kinds occur, else those by role."""
    emitted = extract_leader_events(run.honest(run.observations))
    monitor: RoleMonitor | None = run.attached.get(ROLE_MONITOR)
    if monitor is None or {kind for _, _, kind, _ in emitted} == {BECAME, STEPPED}:
        return emitted
    by_role = monitor.events
    return emitted if emitted and len(by_role) <= len(emitted) else by_role
