"""Checks a transaction history against each isolation level."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import Protocol
from weakref import WeakKeyDictionary

from splitbrain.sim.check.consistency_models import MODELS
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable import Budget, Model, ModelError, check
from splitbrain.sim.check.linearizable.activity import (
    OBSERVED,
    copy_activity,
    is_consistent,
    measure_activity,
)
from splitbrain.sim.check.linearizable.checker import LINEARIZABLE, NO_INVOCATIONS, REAL_TIME
from splitbrain.sim.check.linearizable.search_input import Task, operations_to_linearize
from splitbrain.sim.check.linearizable.transactions import TXN
from splitbrain.sim.check.result import Obligation, Ok, Result, Violated
from splitbrain.sim.check.transactions.anomalies import (
    COMMITTED,
    CYCLES,
    ISOLATIONS,
    REPEATABLE,
    RULED_OUT_BY,
    SERIALIZABLE,
    SESSION_LEVELS,
    SNAPSHOT,
    STRICT,
    UNCOMMITTED,
    Anomaly,
    describe_anomaly,
    is_anomaly_allowed,
)
from splitbrain.sim.check.transactions.dependencies import (
    add_read_then_write_edges,
    add_real_time_edges,
    add_session_edges,
    build_write_dependency_graph,
)
from splitbrain.sim.check.transactions.dependency_graph import Dependency, Graph
from splitbrain.sim.check.transactions.explain import classify_cycle, format_anomaly
from splitbrain.sim.check.transactions.read_write_sets import ReadWriteSets, UncheckableHistory
from splitbrain.sim.check.transactions.version_chains import (
    build_known_dependency_graph,
    build_version_chains,
    find_lost_updates,
)
from splitbrain.sim.check.transactions.version_order_search import VersionOrderSearch
from splitbrain.sim.check.transactions.versions import Versions
from splitbrain.sim.check.workloads.reporting import Finding, build_finding
from splitbrain.sim.history.operations import History, Operation

_COMMITS = Obligation(
    "committed-transactions",
    "committed transactions",
    if_none="no transaction committed: there is nothing to check",
)
_DEPENDENCIES = Obligation("known-dependencies")
_SESSIONS = Obligation("session-order")
_NO_SESSIONS = (
    "session order is unknown: the history names no processes, or a client's transactions overlap"
)


def isolation_obligations(isolation: str) -> tuple[Obligation, ...]:
    """Return what the check of a run against an isolation level can report."""
    base = SERIALIZABLE if isolation == REPEATABLE else SESSION_LEVELS.get(isolation, isolation)
    names = [name for name, level in RULED_OUT_BY.items() if level not in _stronger_levels(base)]
    if isolation in SESSION_LEVELS:
        names += [f"{name}-process" for name in CYCLES if name in names]
    rules = [_anomaly_rule(isolation, name) for name in (*names, LINEARIZABLE.id)]
    return (_COMMITS, OBSERVED, _DEPENDENCIES, _SESSIONS, MODELS[isolation].rule, *rules)


def _anomaly_rule(isolation: str, anomaly: str) -> Obligation:
    title = f"not {MODELS[isolation].title}"
    return Obligation(anomaly, title=title, kind=title, anomaly=True)


class HistoryUnderCheck(Protocol):
    """A history with the model and the search budget to check it with."""

    history: History
    model: Model
    budget: Budget


def strict_serializable(analysis: HistoryUnderCheck) -> Result:
    """Check that the transactions have a serial order that respects real time."""
    return _cached_isolation_checker(analysis).verdict(STRICT)


def serializable(analysis: HistoryUnderCheck) -> Result:
    """Check that the history is equivalent to some serial order of its transactions."""
    return _cached_isolation_checker(analysis).verdict(SERIALIZABLE)


def snapshot_isolation(analysis: HistoryUnderCheck) -> Result:
    """Check that each transaction read from one snapshot and had no write-write conflict."""
    return _cached_isolation_checker(analysis).verdict(SNAPSHOT)


def read_committed(analysis: HistoryUnderCheck) -> Result:
    """Check that transactions read only committed data."""
    return _cached_isolation_checker(analysis).verdict(COMMITTED)


def read_uncommitted(analysis: HistoryUnderCheck) -> Result:
    """Check read uncommitted: transactions' writes must be ordered consistently across keys.

    This rules out write cycles (Adya's anomaly G0).
    """
    return _cached_isolation_checker(analysis).verdict(UNCOMMITTED)


def repeatable_read(analysis: HistoryUnderCheck) -> Result:
    """Check repeatable read: transactions must have no dependency cycle over individual keys.

    This rules out Adya's anomalies G1 and G2-item.
    """
    return _cached_isolation_checker(analysis).verdict(REPEATABLE)


def strong_session_serializable(analysis: HistoryUnderCheck) -> Result:
    """Check serializability, also requiring each client's transactions to keep their order."""
    return _cached_isolation_checker(analysis).verdict("strong-session-serializable")


def strong_session_snapshot_isolation(analysis: HistoryUnderCheck) -> Result:
    """Check snapshot isolation, also requiring each client's transactions to keep their order."""
    return _cached_isolation_checker(analysis).verdict("strong-session-snapshot-isolation")


def strong_session_read_committed(analysis: HistoryUnderCheck) -> Result:
    """Check read committed, also requiring each client's transactions to keep their order."""
    return _cached_isolation_checker(analysis).verdict("strong-session-read-committed")


def strong_session_read_uncommitted(analysis: HistoryUnderCheck) -> Result:
    """Check read uncommitted, also requiring each client's transactions to keep their order."""
    return _cached_isolation_checker(analysis).verdict("strong-session-read-uncommitted")


_CHECKERS: WeakKeyDictionary[HistoryUnderCheck, IsolationChecker] = WeakKeyDictionary()


def _cached_isolation_checker(analysis: HistoryUnderCheck) -> IsolationChecker:
    """Return the history's ``IsolationChecker``, cached for reuse across isolation levels."""
    if analysis not in _CHECKERS:
        model = analysis.model
        if model.name != TXN.name:
            raise ModelError(
                f"isolation levels need a history of transactions, got model {model.name!r}"
            )
        _CHECKERS[analysis] = IsolationChecker(analysis.history, model, analysis.budget)
    return _CHECKERS[analysis]


class IsolationChecker:
    """Checks one history against isolation levels, sharing intermediate results between them."""

    def __init__(
        self, history: History, model: Model, budget: Budget, *, writes_follow_reads: bool = False
    ) -> None:
        """Create a checker; ``budget`` limits each search for a version order.

        With ``writes_follow_reads``, read uncommitted assumes that a transaction's write of a
        register is ordered after the version that it has read.
        """
        self._writes_follow_reads = writes_follow_reads
        self._history, self._model, self._budget = history, model, budget
        self._cycles: dict[str, list[Dependency] | UncheckableHistory] = {}

    def verdict(self, isolation: str) -> Result:
        """Check an isolation level; if dependencies are ambiguous, search for a serial order."""
        result = self.check_dependencies(isolation)
        if result.obligation != _DEPENDENCIES:  # the dependencies were not ambiguous
            return result
        title = MODELS[isolation].title
        serial = self._linearizability_search_result
        if is_consistent(serial):
            facts = serial.evidence if isinstance(serial, Ok) else ()
            evidence = self._evidence_without_anomalies(isolation)
            return evidence.verdict(f"{title}: a serial order explains every read", facts)
        if isinstance(serial, Violated) and isolation == STRICT:
            finding = Finding.of(serial)._replace(rule=_anomaly_rule(STRICT, LINEARIZABLE.id))
            return finding.record(copy_activity(result))
        return result

    @cached_property
    def _linearizability_search_result(self) -> Result:
        return check(replace(self._history, unclear=(), missing=()), self._model, self._budget)

    @cached_property
    def _tasks(self) -> list[Task]:
        return operations_to_linearize(self._history.operations, self._model)

    @cached_property
    def _activity(self) -> Result:
        return measure_activity(self._tasks, self._model, self._history, _COMMITS).verdict()

    def _evidence_without_anomalies(self, isolation: str) -> Evidence:
        """Return the evidence for a level, which is undecided if the history lacks data for it.

        Some levels need the real-time order of transactions, or their order within each client.
        """
        evidence = copy_activity(self._activity)
        missing = self._history.missing
        if isolation == STRICT and "invocations" in missing:
            evidence.undecided(REAL_TIME, NO_INVOCATIONS)
        if isolation in SESSION_LEVELS and (
            "processes" in missing or any(task.client is None for task in self._tasks)
        ):
            evidence.undecided(_SESSIONS, _NO_SESSIONS)
        return evidence

    def check_dependencies(self, isolation: str) -> Result:
        """Check for anomalies that the isolation level prohibits."""
        if not any(operation.kind == "ok" for operation in self._history):
            return Evidence(_COMMITS).verdict()
        evidence = copy_activity(self._activity)
        try:
            anomaly = self._find_anomaly(isolation)
        except UncheckableHistory as why:
            if (reader := self._find_bogus_empty_list_read()) is None:
                return evidence.undecided(_DEPENDENCIES, str(why))
            rule = _anomaly_rule(isolation, "unwritten-read")
            finding = build_finding(rule, "a register read [], which was never written", reader)
            return finding.record(evidence)
        if anomaly is None:
            facts = {"transactions": len(self._history), "keys": len(self._version_index.keys)}
            summary = f"{MODELS[isolation].title}: found no anomaly that this level prohibits"
            return self._evidence_without_anomalies(isolation).verdict(summary, facts)
        operations = tuple(self._history.operations[number] for number in anomaly.transactions)
        return Finding(
            _anomaly_rule(isolation, anomaly.name),
            f"{anomaly.name}, {describe_anomaly(anomaly.name)}",
            operations,
            format_anomaly(anomaly, self._version_index, self._history.unit),
            max(operation.end or operation.start for operation in operations),
            f"{anomaly.name}: {'; '.join(anomaly.text.splitlines())}",
            tuple(f"T{place}" for place in range(1, len(operations) + 1)),
        ).record(evidence)

    def decide_linearizability(self) -> Result | None:
        """Decide from the transaction dependency graph whether the history is linearizable.

        If the result is None or Unknown, the caller must run the general linearizability search.
        """
        result = self.check_dependencies(STRICT)
        if (
            is_consistent(result)
            and self._rw_sets.lists
            and self._rw_sets.nothing.value is not None
        ):
            # Dependencies take nil and [] for an unwritten list, whatever the initial value.
            initial = self._rw_sets.nothing.value
            for transaction in self._rw_sets.transactions:
                if not transaction.reads:
                    continue
                for _, key, value in transaction.steps:
                    if key in self._rw_sets.lists and value in (None, ()) and value != initial:
                        return None
        return result

    def _find_bogus_empty_list_read(self) -> Operation | None:
        """Find a transaction that read ``[]`` from a register to which ``[]`` was never written.

        The linearizability search accepts such a read, because it treats the key as an empty list.
        """
        try:
            transactions = self._rw_sets.transactions
        except UncheckableHistory:
            return None
        # The keys to which some transaction did write [].
        valid = {key for t in transactions for key, values in t.writes.items() if () in values}
        for transaction in transactions:
            if any(read.version == () and read.key not in valid for read in transaction.reads):
                return transaction.operation
        return None

    def _find_anomaly(self, isolation: str) -> Anomaly | None:
        base = SESSION_LEVELS.get(isolation)
        if base is None:
            return self._worst_anomaly(SERIALIZABLE if isolation == REPEATABLE else isolation)
        anomaly = self._worst_anomaly(base)
        if anomaly is not None or "processes" in self._history.missing:
            return anomaly
        if not (cycle := self._build_graph_and_find_cycle(base, sessions=True)):
            return None
        for level in ISOLATIONS[: ISOLATIONS.index(base)]:  # name it after the weakest level
            with suppress(UncheckableHistory):
                if weaker := self._build_graph_and_find_cycle(level, sessions=True):
                    cycle, base = weaker, level
                    break
        anomaly = classify_cycle(self._version_index, cycle, base)
        return anomaly._replace(name=f"{anomaly.name}-process")

    def _worst_anomaly(self, isolation: str) -> Anomaly | None:
        """Return the most severe anomaly that the level ``isolation`` prohibits, or None.

        The most severe anomaly is the one that violates the weakest isolation level.

        Raises `UncheckableHistory` if this cannot be determined.
        """
        direct = [a for a in self._non_cycle_anomalies if not is_anomaly_allowed(isolation, a)]
        # `cycle` is a cycle, [] if there is none, or the error that left the question open.
        cycle = [] if direct else self._find_prohibited_cycle(isolation)
        if not direct and cycle == []:
            return None
        for name in ISOLATIONS[: ISOLATIONS.index(isolation) + 1]:
            for anomaly in direct:
                if anomaly.weakest_prohibiting_level == name:
                    return anomaly
            cycle = self._find_prohibited_cycle(name)
            if isinstance(cycle, list) and cycle:
                return classify_cycle(self._version_index, cycle, name)
        assert isinstance(cycle, UncheckableHistory)
        raise cycle

    @cached_property
    def _rw_sets(self) -> ReadWriteSets:
        return ReadWriteSets(self._history, self._model, self._tasks)

    @cached_property
    def _version_index(self) -> Versions:
        return Versions(self._rw_sets)

    @cached_property
    def _non_cycle_anomalies(self) -> list[Anomaly]:
        """The anomalies found without a cycle search, such as aborted reads and lost updates."""
        anomalies = [
            *self._version_index.anomalies,
            *self._rw_sets.anomalies,
            *find_lost_updates(self._version_index),
        ]
        return list(dict.fromkeys(anomalies))

    def _find_prohibited_cycle(self, isolation: str) -> list[Dependency] | UncheckableHistory:
        """Return a dependency cycle that ``isolation`` prohibits, or [] if there is none."""
        if isolation not in self._cycles:
            # If a stronger level has no prohibited cycle, this one has none either.
            if any(self._cycles.get(name) == [] for name in _stronger_levels(isolation)):
                return []
            try:
                self._cycles[isolation] = self._build_graph_and_find_cycle(isolation)
            except UncheckableHistory as why:
                self._cycles[isolation] = why
        return self._cycles[isolation]

    def _build_graph_and_find_cycle(
        self, isolation: str, sessions: bool = False
    ) -> list[Dependency]:
        versions = self._version_index
        keys = []
        if isolation in (UNCOMMITTED, COMMITTED):
            graph = build_write_dependency_graph(versions, reads=isolation == COMMITTED)
            if self._writes_follow_reads and isolation == UNCOMMITTED:
                add_read_then_write_edges(graph, versions)
        else:
            keys = [build_version_chains(key) for key in versions.keys.values()]
            graph = build_known_dependency_graph(versions, keys, split=isolation == SNAPSHOT)
        if sessions:
            add_session_edges(graph, versions)
        if isolation == STRICT:
            add_real_time_edges(graph, versions)
        return (
            _shortest_cycle(graph)
            or VersionOrderSearch(graph, keys, versions, self._budget).find_unavoidable_cycle()
        )


def _stronger_levels(isolation: str) -> Sequence[str]:
    return ISOLATIONS[ISOLATIONS.index(isolation) + 1 :]


def _shortest_cycle(graph: Graph) -> list[Dependency]:
    """Return the graph's shortest cycle, or [] if it is acyclic."""
    cycles = [graph.shortest_cycle(component) for component in graph.cyclic_components()]
    return min(cycles, key=len, default=[])
