"""Compares the state machines of servers that have applied the same prefix of a log.

States are compared at the first 16 indexes, at every 16th after that, at those of snapshots, and at
the end of the run. Servers that discard every command would agree too. So if a write was
acknowledged or a ``machine`` changed, a pass needs a comparison in a state other than the initial
one.

Without a field ``last_applied``, two servers are compared at the last commit index that both have
reached. One of them may not have applied that entry yet, so a difference gives only ``unknown``.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import combinations
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.protocols.differences import describe_difference

if TYPE_CHECKING:
    from splitbrain.sim.check.evidence import Evidence
    from splitbrain.sim.check.result import Obligation
    from splitbrain.sim.cluster import OperationRecord

SAMPLE_INTERVAL = 16
"""In a long log, state machines and sessions are compared at the multiples of this index."""

EQUAL_STATES = "equal logs give equal states"
"""The name of the rule, in Raft and in Multi-Paxos."""

_MAX_INDEXES = 256  # bounds memory use
_NOT_COMPARED = (
    "no two servers' state machines were compared after a command had changed them: expected "
    "every server to apply committed commands to `machine`. If that field is not the state "
    "machine, declare @sb.contract(machine=None)"
)
_APPLIED_BY_ONE = (
    "no two servers' state machines were compared after a command had changed them: one server "
    "applied it, but faults or the end of the run may have kept the others from doing so. "
    "Otherwise, expected every server to apply committed commands to `machine`"
)
_DECLARE_INDEX = (
    "Name the integer field that counts the applied entries with @sb.contract(last_applied=…), or "
    "declare @sb.contract(machine=None) if `machine` is not the state machine"
)


class Applied(NamedTuple):
    """The state of ``node`` after it applied the log up to some index, in the step ``event``."""

    node: str
    machine: Any
    sessions: Any = None
    event: int = -1

    def describe_conflict(self, other: Applied) -> str:
        """Say where this state differs from another one at the same index."""
        field = "machine" if self.machine != other.machine else "sessions"
        return describe_difference(
            field, self.node, getattr(self, field), other.node, getattr(other, field)
        )


class MachineRecord(dict[int, Applied]):
    """The first state seen at each sampled index.

    ``compared`` counts the comparisons between two servers in a state other than the initial one,
    which even servers that discard every command agree on.
    """

    def __init__(self) -> None:
        self.compared = 0
        self._initial: tuple[Any, ...] = ()  # holds the first machine seen, which may be None
        self._has_changed = False
        self._unindexed: dict[str, dict[int, Any]] = {}  # node → commit index → its last machine

    def is_sampled(self, index: int) -> bool:
        """Return whether to compare at ``index``. A short run is compared at every index."""
        return index < SAMPLE_INTERVAL or not index % SAMPLE_INTERVAL or not self.compared

    def find_conflict(self, index: int, state: Applied) -> Applied | None:
        """Record a state, and return the earlier one at the same index if it differs."""
        is_changed = self._record_change(state.machine)
        first = self.setdefault(index, state)
        if len(self) > _MAX_INDEXES:
            del self[next(iter(self))]
        if is_changed and first.node != state.node:
            self.compared += 1
        agrees = (first.machine, first.sessions) == (state.machine, state.sessions)
        return None if agrees else first

    def record_unindexed(self, node: str, commit: int, machine: Any) -> None:
        """Record the state of a server without ``last_applied``, by how much it has committed."""
        self._record_change(machine)
        states = self._unindexed.setdefault(node, {})
        states[commit] = machine
        if len(states) > _MAX_INDEXES:
            del states[min(states)]

    def _record_change(self, machine: Any) -> bool:
        """Note a machine, and return whether it differs from the initial one."""
        if not self._initial:
            self._initial = (machine,)
        is_changed = machine not in self._initial
        self._has_changed |= is_changed
        return is_changed

    def start_final_comparison(self) -> MachineRecord:
        """Return a record for the servers' last states, which continues this one's counts."""
        final = MachineRecord()
        vars(final).update(vars(self))
        return final

    def report(
        self, evidence: Evidence, rule: Obligation, servers: int, history: Iterable[OperationRecord]
    ) -> Obligation:
        """Count the comparisons as instances of ``rule``, and return it as it was recorded."""
        if self._is_comparison_due(servers, history):
            if self._unindexed:
                why = f"no two servers were compared with changed state machines. {_DECLARE_INDEX}"
            elif self._has_changed:
                why = _APPLIED_BY_ONE
            else:
                why = _NOT_COMPARED
            rule = rule._replace(if_none=why)
        evidence.count(rule, self.compared)
        # Servers may apply committed entries late, so a difference proves nothing. It is least
        # likely to be a delay at the last commit index that both have had.
        for (a, states_a), (b, states_b) in combinations(sorted(self._unindexed.items()), 2):
            commit = max(states_a.keys() & states_b.keys(), default=0)
            if not commit:
                continue
            evidence.count(rule, int(states_a[commit] not in self._initial))
            if states_a[commit] != states_b[commit]:
                why = f"{a} and {b} have different state machines after committing index {commit}"
                where = describe_difference("machine", a, states_a[commit], b, states_b[commit])
                evidence.undecided(
                    rule, f"{why} ({where}), but one may not have applied it. {_DECLARE_INDEX}"
                )
        return rule

    def _is_comparison_due(self, servers: int, history: Iterable[OperationRecord]) -> bool:
        if self._has_changed:
            return servers > 1
        calls = (
            record.call for record in history if record.outcome and record.outcome.kind == "ok"
        )
        return any(may_write(call, first) for call in calls for first in self._initial)


def may_write(call: object, machine: Any) -> bool:
    """Return whether an operation may change a state machine. Only a `Machine` can deny it."""
    if not callable(getattr(machine, "read_only", None)):
        return True
    return isinstance(call, getattr(machine, "commands", object)) and not machine.read_only(call)


def is_comparable(machine: Any) -> bool:
    """Return whether ``==`` compares a state machine's contents."""
    equality: object = type(machine).__eq__
    return machine is None or equality is not object.__eq__
