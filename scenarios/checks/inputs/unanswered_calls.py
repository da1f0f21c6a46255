"""Finds the calls of a run that got no answer, and the types of operation that were only refused.

They are suspects, and no more: the run may have ended too early, or a fault may be to blame.
`splitbrain.scenarios.verdict.silence` decides.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING

from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.inputs.connectivity import Damage, lasting_records
from splitbrain.scenarios.checks.inputs.deadlines import stable_from
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded, is_refused
from splitbrain.scenarios.runs.failed_admin_operations import is_administrative

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import OperationRecord


def is_answered(call: OperationRecord) -> bool:
    """Return whether a call has succeeded or was refused. A client's timeout is no answer."""
    if is_administrative(call):  # no client gives up on it, so every outcome is the server's
        return call.outcome is not None
    return has_succeeded(call) or is_refused(call)


def received_calls(run: RunResult) -> list[OperationRecord]:
    """Return the run's calls, except those at a node that was down or crashed with them."""
    cluster = run.cluster
    crashed_us = {node: at_us for at_us, node, event in cluster.lifecycle if event == "crash"}
    return [
        call
        for call in cluster.history
        if call.id not in cluster.refused_operations
        and (call.outcome is not None or call.invoked_us > crashed_us.get(call.node, -1))
    ]


def usual_wait_us(calls: Iterable[OperationRecord], since_us: int) -> int:
    """Return twice the time of the slowest success that was invoked from ``since_us`` on."""
    successes = (call for call in calls if has_succeeded(call) and call.invoked_us >= since_us)
    return 2 * max(((call.completed_us or 0) - call.invoked_us for call in successes), default=0)


def overdue_calls(run: RunResult, calls: list[OperationRecord]) -> list[OperationRecord]:
    """Return the calls that have been pending unusually long, or have timed out suspiciously.

    A timeout during the faults is not suspicious if its node got an answer to that type later.
    """
    unanswered = [call for call in calls if not is_answered(call)]
    if not unanswered:
        return []
    stable_us = stable_from(run)
    wait_us = min(usual_wait_us(calls, stable_us), run.end_us // 4)
    last_answered = {(call.node, type(call.call)): call.id for call in calls if is_answered(call)}

    def is_overdue(call: OperationRecord) -> bool:
        if call.outcome is None:
            return run.end_us - call.invoked_us > wait_us
        is_last = call.id > last_answered.get((call.node, type(call.call)), -1)
        return is_last or call.invoked_us >= stable_us

    return [*filter(is_overdue, unanswered)]


def always_refused_calls(calls: Collection[OperationRecord]) -> list[OperationRecord]:
    """Return the refused calls of the types that have never succeeded.

    An administrative operation that never succeeds already makes its run or campaign inconclusive.
    """
    served = {type(call.call) for call in calls if has_succeeded(call)}
    refused = (call for call in calls if is_refused(call) and not is_administrative(call))
    return [call for call in refused if type(call.call) not in served]


def excused_nodes(run: RunResult) -> set[NodeId]:
    """Return the nodes that lasting faults have stopped, or cut off from a majority of servers."""
    damage = Damage.at(run, run.end_us, lasting_records(run))
    excused = {*damage.stopped, *damage.unsteady}
    if not (excused or damage.cuts):
        return excused
    scenario = run.scenario
    majority = next(damage.majorities(scenario.kinds.servers or scenario.nodes), None)
    if majority is None:  # a server may still answer by itself, as a replica of a CRDT does
        return excused | {node for node in run.cluster.nodes if node not in scenario.nodes}
    return excused | {
        node
        for node in run.cluster.nodes
        if not all(node == server or damage.are_linked(node, server) for server in majority)
    }
