"""Checks that each acknowledged administrative operation of a Raft subclass has had its effect.

Suppose that a subclass answers `ChangeMembership` with success, and changes nothing. Every
invariant of the log holds, and so does linearizability, because no client's command is involved.
But the operator now shuts down a server that still votes. So we look for the effect of each such
answer among the run's observations.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from splitbrain.protocols.consensus.raft.admin import TakeSnapshot, TransferLeadership
from splitbrain.protocols.consensus.raft.configuration import (
    AddLearner,
    AddVoter,
    Change,
    Configuration,
    Remove,
)
from splitbrain.protocols.consensus.raft.membership import ChangeMembership, initial_configuration
from splitbrain.protocols.consensus.raft.observations import (
    BecameLeader,
    ConfigurationChanged,
    SnapshotTaken,
)
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.scenarios.checks.inputs.failed_operations import has_succeeded
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation, Result

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import OperationRecord

TAKES_EFFECT = Obligation(
    "administration-takes-effect",
    kind="an administrative operation has no effect",
    text="an acknowledged membership change, transfer or snapshot has taken effect",
    anomaly=True,
)
_REPORTED_BY: dict[type, tuple[str, type]] = {
    ChangeMembership: ("on_configuration_committed", ConfigurationChanged),
    TransferLeadership: ("become_leader", BecameLeader),
    TakeSnapshot: ("take_snapshot", SnapshotTaken),
}


def find_false_answer(run: RunResult) -> Result | None:
    """Return the violation for the first acknowledged operation without an effect, if any."""
    if not all(issubclass(cls, RaftServer) for cls in run.scenario.kinds.classes):
        return None
    for record in filter(has_succeeded, run.history):
        if type(record.call) not in _REPORTED_BY:
            continue
        missing = _missing_effect(run, record)
        if missing and _would_observe_effect(run, record):
            detail = f"{record.node} acknowledged {type(record.call).__name__}, but {missing}"
            at_us = record.completed_us or 0
            return Evidence().violate(
                TAKES_EFFECT, detail, [record.node], at_us, operations=[record], summary=detail
            )
    return None


def _would_observe_effect(run: RunResult, record: OperationRecord) -> bool:
    """Return whether the bundled code reports a call's effect, or its override is seen to."""
    method, observation = _REPORTED_BY[type(record.call)]
    bundled = getattr(RaftServer, method)
    if all(getattr(cls, method, None) is bundled for cls in run.scenario.kinds.classes):
        return True
    return any(
        isinstance(seen, observation) and not getattr(seen, "installed", False)
        for _, _, seen, _ in run.observations
    )


def _missing_effect(run: RunResult, record: OperationRecord) -> str | None:
    call = record.call
    if isinstance(call, ChangeMembership):
        is_made = any(_fulfils(one, call) for one in _configurations_during(run, record))
        return None if is_made else "no configuration with that change was committed yet"
    if isinstance(call, TransferLeadership):
        return None if _has_led_since(run, record, call.to) else f"{call.to} did not become leader"
    assert record.outcome is not None
    index = record.outcome.value
    if not isinstance(index, int):
        return f"it returned {index!r} instead of the snapshot's last index"
    if _has_snapshot(run, record.node, index):
        return None
    return f"it has no snapshot at the index that it returned, {index}"


def _configurations_during(run: RunResult, record: OperationRecord) -> Iterator[Configuration]:
    """Yield the committed configuration at a call's start, and those up to its answer."""
    answered_us = record.completed_us or 0
    changes = [
        (at_us, seen)
        for at_us, _, seen, _ in run.observations
        if isinstance(seen, ConfigurationChanged) and at_us <= answered_us
    ]
    # A server that restarts or catches up observes old configurations again.
    first_index = max(
        (seen.index for at_us, seen in changes if at_us < record.invoked_us), default=0
    )
    yield from (seen.configuration for _, seen in changes if seen.index >= first_index)
    if first_index == 0:
        processes = (run.cluster.nodes[node].process for node in run.scenario.nodes)
        yield from (initial_configuration(process) for process in processes if process is not None)


def _fulfils(configuration: Configuration, call: ChangeMembership) -> bool:
    if not call.changes:
        return not configuration.is_joint
    changes = (change for change in call.changes if isinstance(change, Change))
    last_by_node = {change.node: change for change in changes if change.node}
    return all(_is_made(configuration, change) for change in last_by_node.values())


def _is_made(configuration: Configuration, change: Change) -> bool:
    """Return whether a change is made in a configuration, or in C_new if that is joint."""
    votes = change.node in configuration.voters
    learns = change.node in (*configuration.learners, *configuration.learners_next)
    if isinstance(change, AddVoter):
        return votes
    if isinstance(change, AddLearner):
        return learns
    return not (isinstance(change, Remove) and (votes or learns))


def _has_led_since(run: RunResult, record: OperationRecord, target: str) -> bool:
    """Return whether ``target`` has led in the term of the leader that was asked, or in a later."""
    asked_term = 0
    target_term = -1
    for at_us, node, seen, _ in run.observations:
        if isinstance(seen, BecameLeader):
            if node == record.node and at_us < record.invoked_us:
                asked_term = max(asked_term, seen.term)
            if node == target:
                target_term = max(target_term, seen.term)
    return target_term >= asked_term


def _has_snapshot(run: RunResult, server: str, index: int) -> bool:
    """Return whether a server has had a snapshot that includes ``index``. 0 needs none."""
    taken = (
        seen.index
        for _, node, seen, _ in run.observations
        if node == server and isinstance(seen, SnapshotTaken)
    )
    return index <= max(taken, default=0)
