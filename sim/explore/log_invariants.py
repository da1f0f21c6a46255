"""Replicated-log invariants as model-checking properties.

They follow Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended
version), figure 3. Like :mod:`splitbrain.sim.check.replicated_log`, which checks simulations, they
recognize a process by its fields ``current_term``, ``voted_for``, ``role``, ``log`` and
``commit_index``. Protocols that decide slots independently, such as Multi-Paxos and PBFT, are
instead checked for one value per slot.

Some properties span time: two leaders of one term need not overlap. The model's history therefore
records each term's leader and each committed entry.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import combinations
from types import SimpleNamespace
from typing import Any

from splitbrain.protocols.contract import field_of, has_role
from splitbrain.protocols.values import Log, Map, NodeId
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.replicated_log import FIELDS
from splitbrain.sim.check.replicated_log.adapter import (
    RaftAdapter,
    UnreadableStateError,
    describe_sliced_log,
    needs_adapter,
)
from splitbrain.sim.check.replicated_log.machines import (
    EQUAL_STATES,
    MachineRecord,
    is_comparable,
    may_write,
)
from splitbrain.sim.check.replicated_log.slot_rules import (
    MACHINES,
    count_chosen_slots,
    has_chosen_log,
)
from splitbrain.sim.check.result import Unknown
from splitbrain.sim.explore.history_variables import Entries, Entry, HistoryVariable
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import Property, always, each, witness
from splitbrain.sim.explore.state import State
from splitbrain.sim.explore.steps import Step
from splitbrain.sim.validation import FieldError


@dataclass(frozen=True, slots=True)
class LogHistory:
    """A history variable with the leaders and committed entries so far.

    ``leaders`` maps term → leader. ``committed`` maps index → (entry's term, command, earliest term
    in which it was committed). ``problem`` describes the first violation, or is "".
    """

    leaders: Map[int, NodeId] = field(default_factory=Map)
    committed: Map[int, tuple[int, Any, int]] = field(default_factory=Map)
    problem: str = ""


@dataclass(frozen=True, slots=True)
class Chosen:
    """A value that a node learned. Observations of this name do not count at Byzantine nodes."""

    slot: int
    value: Any


@dataclass(frozen=True, slots=True)
class MachineAtCommit:
    """The state machine of a server without ``last_applied``, and how much it had committed."""

    commit: int
    machine: Any


def has_replicated_log(process: Any) -> bool:
    """Return whether a process has the fields of a Raft-style replicated log."""
    return all(has_role(process, name) for name in FIELDS)


_needs_adapter = cache(needs_adapter)


def _raft_state(process: Any, before: Any = None) -> Any:
    """Return a process's Raft fields in the bundled representation, or None if it lacks some.

    ``before`` is its previous state, which shows whether a step has compacted the log by slicing.
    """
    cls: type = type(process)
    if process is None or not _needs_adapter(cls):
        return process
    if not has_replicated_log(process):
        return None
    adapter = RaftAdapter(process)
    try:
        if before is not None:
            adapter.read_state(before)
        state = adapter.read_state(process)
    except UnreadableStateError as error:
        raise _unreadable_state_error(process, str(error)) from error
    if adapter.offset_field is not None:
        raise _unreadable_state_error(process, describe_sliced_log(adapter.offset_field))
    applied = 0 if "durability" in adapter.unmet else state.applied
    return SimpleNamespace(**state._asdict(), current_term=state.term, last_applied=applied)


def _unreadable_state_error(process: Any, why: str) -> FieldError:
    allowed = "a process whose state replicated-log can read (docs/contracts.md)"
    return FieldError(type(process).__name__, allowed, path=("protocol",), hint=why)


def _raft_servers(state: State) -> list[tuple[NodeId, Any]]:
    return [(n, raft) for n, process in state.items() if (raft := _raft_state(process)) is not None]


def with_log_invariants(model: Model) -> Model:
    """Return the model with the replicated-log invariants and their history variable added."""
    others = [p for p in model.nodes.values() if not has_replicated_log(p)]
    raft = len(others) < len(model.nodes)
    model = model.but(properties=(*model.properties, *_machine_properties(model)))
    if any(has_chosen_log(process, beside_raft=raft) for process in others):
        chosen: tuple[Property, ...] = (
            always("one value a place", _check_chosen_values_agree),
            _chosen_is_final_property(),
            witness(
                "something is chosen", lambda state: any(map(len, _logs_of_chosen_values(state)))
            ),
        )
        if _count_servers(model, lambda process: has_role(process, "chosen")) > 1:
            chosen += (witness("two servers learn a value", _is_learned_twice),)
        model = model.but(properties=(*model.properties, *chosen))
        if not raft:
            return model
    properties: tuple[Property, ...] = (
        always("one leader a term, one entry an index", _recorded_violation, stable=True),
        always("leader completeness", _check_leader_completeness),
        always("log matching", _check_log_matching),
        each("bounds of the log", _check_index_bounds),
        witness("somebody leads", lambda state: bool(state.history.leaders)),
    )
    if _has_writes(model) and _count_servers(model, has_replicated_log) > 1:
        properties += (witness("a committed entry is on two servers", _is_commit_replicated),)
    elif _has_writes(model):
        properties += (witness("something is committed", lambda s: bool(s.history.committed)),)
    return model.but(
        history=LogHistory(),
        record=_update_log_history,
        history_commutes=True,
        properties=(*model.properties, *properties),
    )


def _count_servers(model: Model, is_server: Callable[[Any], bool]) -> int:
    return sum(is_server(p) for node, p in model.nodes.items() if node not in model.byzantine)


def _is_learned_twice(state: State) -> bool:
    return bool(sum(log.last_index > 0 for log in _logs_of_chosen_values(state)) > 1)


def _is_commit_replicated(state: State) -> bool:
    return any(
        sum(_term_at(server.log, index) in (term, None) for _, server in _raft_servers(state)) > 1
        for index, (term, _, _) in state.history.committed.items()
    )


def _has_writes(model: Model) -> bool:
    """Return whether a client may write. Otherwise the model is one of elections or reads."""
    machines = [p.machine for p in model.nodes.values() if has_role(p, "machine")]
    calls = (call for calls in model.operations.values() for call in calls)
    return any(all(may_write(call, machine) for machine in machines) for call in calls)


def _applied_states(processes: Iterable[Any]) -> list[tuple[int, Any]]:
    """Return ``last_applied`` and ``machine`` of the servers that have them."""
    return [
        (p.last_applied, p.machine)
        for p in processes
        if has_role(p, "machine") and has_role(p, "last_applied")
        if type(p.last_applied) is int and is_comparable(p.machine)
    ]


def _machine_properties(model: Model) -> tuple[Property, ...]:
    def compare_machines(state: State) -> str | None:
        for (index, one), (place, other) in combinations(_applied_states(state.processes), 2):
            if index == place and one != other:
                return f"two servers have different state machines at index {index}"
        return None

    def is_changed(state: State) -> bool:  # the first server to apply a write differs from the rest
        pairs = combinations(_applied_states(state.processes), 2)
        return any(one != other for (_, one), (_, other) in pairs)

    if _count_servers(model, _has_unindexed_machine) > 1 and _has_writes(model):
        return (_unindexed_machine_property(),)
    if len(_applied_states(model.nodes.values())) < 2 or not _has_writes(model):
        return ()
    return always(EQUAL_STATES, compare_machines), witness("a state machine changes", is_changed)


def _has_unindexed_machine(process: Any) -> bool:
    return (
        (has_replicated_log(process) or isinstance(field_of(process, "chosen"), Log))
        and has_role(process, "machine")
        and is_comparable(process.machine)
        and type(field_of(process, "last_applied")) is not int
    )


def _unindexed_machine_property() -> Property:
    """Compare state machines by commit index, as a run does. A difference is inconclusive."""

    def read_machine(step: Step) -> Iterator[Entry]:
        if _has_unindexed_machine(process := step.after):
            raft = _raft_state(process)
            commit = raft.commit_index if raft else count_chosen_slots(process.chosen)
            yield Entry("observation", step.node, MachineAtCommit(commit, process.machine))

    def find_doubt(entries: Entries) -> Unknown | None:
        record, evidence = MachineRecord(), Evidence()
        for entry in entries:
            record.record_unindexed(entry.node, entry.what.commit, entry.what.machine)
        record.report(evidence, MACHINES, 2, ())
        return found if isinstance(found := evidence.verdict(), Unknown) else None

    memory = HistoryVariable(read_machine, lambda a, b: a.node == b.node, bool, "no server ran")
    return always(EQUAL_STATES, find_doubt, stable=True, memory=memory)


def _logs_of_chosen_values(state: State) -> list[Any]:
    learners: list[Any] = [p for p in state.processes if has_role(p, "chosen")]
    for process in learners:
        if not isinstance(process.chosen, Log):
            given = type(process.chosen).__name__
            raise _unreadable_state_error(
                process, f"model checking needs `chosen` as a Log; got a {given}"
            )
    return [process.chosen for process in learners]


def _check_chosen_values_agree(state: State) -> str | None:
    for one, other in combinations(_logs_of_chosen_values(state), 2):
        place = one.shared_prefix(other) + 1
        if place <= min(one.last_index, other.last_index):
            return f"{one[place]} and {other[place]} were chosen for slot {place}"
    return None


def _chosen_is_final_property() -> Property:
    """Compare slots across time, since a crash hides or erases the values that a node learned."""

    def newly_chosen_entries(step: Step) -> Iterator[Entry]:
        old, new = (field_of(process, "chosen") for process in (step.before, step.after))
        if isinstance(new, Log) and new is not old:
            kept = new.shared_prefix(old) if isinstance(old, Log) else 0
            for slot in range(max(kept + 1, new.first), new.last_index + 1):
                yield Entry("observation", step.node, Chosen(slot, new[slot]))

    def find_violation(entries: Entries) -> str | None:
        first: dict[int, Any] = {}
        for entry in entries:
            slot, value = entry.what.slot, entry.what.value
            if first.setdefault(slot, value) != value:
                return f"{first[slot]} and {value} were chosen for slot {slot}"
        return None

    memory = HistoryVariable(newly_chosen_entries, lambda a, b: False, bool, "no value was chosen")
    return always("chosen values are final", find_violation, stable=True, memory=memory)


def _update_log_history(history: LogHistory, step: Step) -> LogHistory:
    after = _raft_state(step.after)
    if after is None:
        return history
    if after.role.name == "LEADER":
        history = _record_leader(history, after.current_term, step.node)
    old, new = step.before, step.after
    if old is None or new.commit_index > old.commit_index or new.log is not old.log:
        history = _record_commits(history, after)
        if history.problem:
            _raft_state(new, old)  # raises if the entries were compacted rather than replaced
    return history


def _record_leader(history: LogHistory, term: int, node: NodeId) -> LogHistory:
    known = history.leaders.get(term)
    if known is None:
        return replace(history, leaders=history.leaders.set(term, node))
    if known != node and not history.problem:
        a, b = sorted((known, node))
        return replace(history, problem=f"election safety (§5.2): {a} and {b} led term {term}")
    return history


def _record_commits(history: LogHistory, process: Any) -> LogHistory:
    committed, log = history.committed, process.log
    for index in range(log.first, min(process.commit_index, log.last_index) + 1):
        entry = log[index]
        known = committed.get(index)
        if known is not None and known[:2] != (entry.term, entry.command):
            why = f"state machine safety (§5.4.3): two entries were committed at index {index}"
            return replace(history, problem=history.problem or why)
        first = process.current_term if known is None else min(known[2], process.current_term)
        if known is None or first != known[2]:
            committed = committed.set(index, (entry.term, entry.command, first))
    return replace(history, committed=committed) if committed is not history.committed else history


def _recorded_violation(state: State) -> str | None:
    return state.history.problem or None


def _check_leader_completeness(state: State) -> str | None:
    """Check that each leader has every entry committed in an earlier term (Raft §5.4)."""
    for node, process in _raft_servers(state):
        if process.role.name != "LEADER":
            continue
        for index, (term, _, first) in state.history.committed.items():
            if process.current_term > first and _term_at(process.log, index) not in (term, None):
                return (
                    f"{node} leads term {process.current_term} without the committed entry at "
                    f"index {index}"
                )
    return None


def _term_at(log: Any, index: int) -> int | None:
    """Return the term of the entry at ``index``: 0 if there is none, None if compacted."""
    if index < log.first:
        return None
    return int(log[index].term) if index <= log.last_index else 0


def _check_log_matching(state: State) -> str | None:
    """Check that logs with the same term at an index are identical up to it (Raft §5.3)."""
    for (a, one), (b, other) in combinations(_raft_servers(state), 2):
        if (index := _find_log_matching_conflict(one.log, other.log)) is not None:
            return f"the logs of {a} and {b} agree at {index + 1} but not at {index}"
    return None


def _find_log_matching_conflict(one: Any, other: Any) -> int | None:
    agreed = False
    for index in range(min(one.last_index, other.last_index), max(one.first, other.first) - 1, -1):
        a, b = one[index], other[index]
        if agreed and (a.term, a.command) != (b.term, b.command):
            return index
        if a.term == b.term:
            if a.command != b.command:
                return index
            agreed = True
    return None


def _check_index_bounds(process: Any) -> str | None:
    if (process := _raft_state(process)) is None:
        return None
    log, commit = process.log, process.commit_index
    if commit > log.last_index:
        return f"committed index {commit}, but the log ends at {log.last_index}"
    applied = getattr(process, "last_applied", 0)
    if applied > commit:
        return f"applied index {applied}, but the commit index is {commit}"
    terms = [log[index].term for index in range(log.first, log.last_index + 1)]
    if terms != sorted(terms):
        return f"log terms decrease: {terms}"
    if terms and terms[-1] > process.current_term:
        return (
            f"the log has an entry of term {terms[-1]}, but the current term is "
            f"{process.current_term}"
        )
    return None
