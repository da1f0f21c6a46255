"""Count rejected administrative operations, such as Raft membership changes.

The counts reveal runs that never exercised an operation because every attempt was rejected. Under
random faults that is normal, so a workload entry can be ``optional``: it must then succeed in some
run of a campaign instead of in each.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, fields, is_dataclass
from typing import TYPE_CHECKING, Any

from splitbrain.scenarios.traffic.workload import call_of, operation_class

if TYPE_CHECKING:
    from splitbrain.protocols.values import NodeId
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.traffic.spec import WorkItem
    from splitbrain.sim.cluster import OperationRecord

    Observation = tuple[int, NodeId, object, int]

_RAFT_PACKAGE = "splitbrain.protocols.consensus.raft."


def is_administrative_class(cls: type) -> bool:
    """Return whether operations of a class manage the cluster, as a membership change does.

    Raft's clients send their commands as messages, so every class of its package is administrative
    when it is invoked as an operation. That includes a value such as ``AddVoter``, for which a
    user's server may have a handler. A user's own class is not, even if it extends one of Raft's.
    """
    return cls.__module__.startswith(_RAFT_PACKAGE)


def is_administrative(record: OperationRecord) -> bool:
    """Return whether an operation of a history manages the cluster."""
    return is_administrative_class(type(record.call))


def is_administrative_entry(scenario: Scenario, item: WorkItem) -> bool:
    """Return whether a workload entry invokes an operation that manages the cluster."""
    return is_administrative_class(operation_class(scenario.kinds, item.invoke, item.node))


@dataclass(slots=True)
class RejectionCount:
    """Call and rejection counts for one type of administrative operation.

    ``refused`` counts all calls that did not succeed, and ``last`` is the reason for the latest.
    ``unknown`` of them were not rejected, but may yet have taken effect.
    """

    operation: str
    calls: int = 0
    refused: int = 0
    last: str = ""
    unknown: int = 0

    @property
    def always(self) -> bool:
        """Whether every call of this operation was rejected."""
        return self.refused == self.calls

    def to_json(self) -> dict[str, Any]:
        """Return, as JSON data, how often this operation was called and rejected.

        The data includes the reason for the most recent rejection.
        """
        data = {field.name: getattr(self, field.name) for field in fields(self)}
        if not self.unknown:
            del data["unknown"]
        return data


def rejected_operations(
    history: Iterable[OperationRecord], observations: Sequence[Observation] = ()
) -> list[RejectionCount]:
    """Return counts for each type of administrative operation that failed at least once.

    The list is ordered by first call. An unanswered membership change counts as successful if
    ``observations`` show that it took effect.
    """
    counts: dict[str, RejectionCount] = {}
    for record in history:
        if not is_administrative(record):
            continue
        name = _operation_label(record.call)
        count = counts.setdefault(name, RejectionCount(name))
        count.calls += 1
        if not _succeeded(record, observations):
            count.refused += 1
            if record.outcome is None or record.outcome.kind != "fail":
                count.unknown += 1
            count.last = "no answer" if record.outcome is None else str(record.outcome.value)
    return [count for count in counts.values() if count.refused]


def optional_operations(scenario: Scenario) -> list[str]:
    """Return the types of administrative operation all of whose workload entries are optional."""
    if not any(item.optional for item in scenario.workload):
        return []
    optional: dict[str, bool] = {}
    for item in scenario.workload:
        if is_administrative_entry(scenario, item):
            cls = operation_class(scenario.kinds, item.invoke, item.node)
            name = _operation_label(call_of(item, cls, 1))
            optional[name] = optional.get(name, True) and item.optional
    return [name for name in optional if optional[name]]


def optional_successes(
    scenario: Scenario, history: Iterable[OperationRecord], observations: Sequence[Observation]
) -> dict[str, int]:
    """Count the successful calls of each of the `optional_operations`."""
    counts = dict.fromkeys(optional_operations(scenario), 0)
    if not counts:
        return counts
    for record in filter(is_administrative, history):
        name = _operation_label(record.call)
        if name in counts and _succeeded(record, observations):
            counts[name] += 1
    return counts


def attempted_operations(history: Iterable[OperationRecord]) -> set[str]:
    """Return the types of administrative operation that had a call which could have succeeded.

    A call at time 0 finds no leader and nothing applied, which is how ``fuzz-raft`` switches an
    entry off. A change without ``changes`` can only leave a joint configuration that waits for it.
    """
    calls = [one.call for one in history if is_administrative(one) and one.invoked_us > 0]
    has_waiting_change = any(not getattr(call, "auto_leave", True) for call in calls)
    return {
        _operation_label(call)
        for call in calls
        if has_waiting_change or getattr(call, "changes", None) != ()
    }


def _succeeded(record: OperationRecord, observations: Iterable[Observation]) -> bool:
    kind = None if record.outcome is None else record.outcome.kind
    return kind == "ok" or (kind != "fail" and _took_effect(record, observations))


def _took_effect(record: OperationRecord, observations: Iterable[Observation]) -> bool:
    """Return whether a requested membership change took effect.

    This is the case if a configuration with all the requested changes was committed after the
    request.
    """
    from splitbrain.protocols.consensus.raft.observations import ConfigurationChanged

    changes = getattr(record.call, "changes", ())
    return bool(changes) and any(
        at >= record.invoked_us
        and isinstance(seen, ConfigurationChanged)
        and all(map(seen.configuration.already_includes_change, changes))
        for at, _, seen, _ in observations
    )


def _operation_label(call: object) -> str:
    """Label an operation by type: ``TransferLeadership`` or ``ChangeMembership (AddVoter)``."""
    parts = ", ".join(dict.fromkeys(_parts(call)))
    return type(call).__name__ + (f" ({parts})" if parts else "")


def _parts(call: object) -> Iterator[str]:
    """Yield the class names of the dataclass values in an operation's tuple fields."""
    if not is_dataclass(call):
        return
    for field in fields(call):
        value = getattr(call, field.name)
        if isinstance(value, tuple):
            yield from (type(item).__name__ for item in value if is_dataclass(item))
