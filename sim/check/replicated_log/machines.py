"""Compares the state machines of servers that have applied the same prefix of a log."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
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


class Applied(NamedTuple):
    """The state of ``node`` after it applied the log up to some index, in the step ``event``."""

    node: str
    machine: Any
    sessions: Any = None
    event: int = -1


class MachineRecord(dict[int, Applied]):
    """The first state seen at each sampled index.

    ``compared`` counts the comparisons between two servers in a state other than the initial one,
    which even servers that discard every command agree on.
    """

    compared = 0
    _initial: tuple[Any, ...] = ()
    _has_changed = False

    def is_sampled(self, index: int) -> bool:
        """Return whether to compare at ``index``. A short run is compared at every index."""
        return index < SAMPLE_INTERVAL or not index % SAMPLE_INTERVAL or not self.compared

    def find_conflict(self, index: int, state: Applied) -> Applied | None:
        """Record a state, and return the earlier one at the same index if it differs."""
        self._initial = self._initial or (state.machine,)
        is_changed = state.machine not in self._initial
        self._has_changed |= is_changed
        first = self.setdefault(index, state)
        if len(self) > _MAX_INDEXES:
            del self[next(iter(self))]
        self.compared += is_changed and first.node != state.node
        return None if (first.machine, first.sessions) == (state.machine, state.sessions) else first

    def start_final_comparison(self) -> MachineRecord:
        """Return a record for the servers' last states, which continues this one's counts."""
        final = MachineRecord()
        vars(final).update(vars(self))
        return final

    def require_if_due(
        self, rule: Obligation, servers: int, history: Iterable[OperationRecord]
    ) -> Obligation:
        """Make ``rule`` required, unless nothing was written or there is only one server."""
        if self._has_changed:
            is_due = servers > 1
        else:
            calls = (one.call for one in history if one.outcome and one.outcome.kind == "ok")
            is_due = any(may_write(call, first) for call in calls for first in self._initial)
        return rule._replace(if_none=_NOT_COMPARED) if is_due else rule


def may_write(call: object, machine: Any) -> bool:
    """Return whether an operation may change a state machine. Only a `Machine` can deny it."""
    if not callable(getattr(machine, "read_only", None)):
        return True
    return isinstance(call, getattr(machine, "commands", object)) and not machine.read_only(call)


def is_comparable(machine: Any) -> bool:
    """Return whether ``==`` compares a state machine's contents."""
    equality: object = type(machine).__eq__
    return machine is None or equality is not object.__eq__
