"""Checker for eventual consistency: once updates stop, all reads converge.

Vogels ("Eventually consistent", Comm. ACM 52(1), 2009): if no new updates are made to the object,
eventually all accesses will return the last updated value. A finite history needs a deadline in
place of "eventually": all reads that start more than ``within`` after the last update must agree.
For a register, the value they return must also have been written. A counter, set or list must
reflect every acknowledged update, and no update that was never attempted. A register's value, or a
set's element, must not be one that its own writer replaced much later; see `final_writes`.

Jepsen's ``:time`` is read as nanoseconds. If a history has no times, ``within`` counts events.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from splitbrain.sim.check.consistency.analysis import ConsistencyAnalysis
from splitbrain.sim.check.consistency.final_values import find_wrong_final_value
from splitbrain.sim.check.consistency.final_writes import (
    NO_FAULTS,
    Conditions,
    find_overwrite,
    is_never_written,
    origins,
)
from splitbrain.sim.check.consistency.registers import THIN_AIR_READ
from splitbrain.sim.check.consistency_models import MODELS, OVERWRITE_NOTE
from splitbrain.sim.check.evidence import Evidence, format_trace_value
from splitbrain.sim.check.linearizable.activity import measure_activity
from splitbrain.sim.check.linearizable.builtin_models import builtin_model_name
from splitbrain.sim.check.linearizable.model import Model
from splitbrain.sim.check.linearizable.search_input import Task
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.workloads.reporting import Finding, build_finding, end_time_or_start
from splitbrain.sim.history.operations import Operation, stable_repr
from splitbrain.sim.units import format_duration

_MAX_LISTED = 3
_RULE = MODELS["eventual"].rule
LOST_OVERWRITE = Obligation(
    "lost-overwrite", text="the final value is not one that its own writer has long since replaced"
)


def check_eventual(analysis: ConsistencyAnalysis) -> Result:
    """Check that the final reads of each object agree."""
    return check_reads_converge(
        analysis.possibly_applied_operations,
        analysis.model,
        analysis.within,
        analysis.unit,
        analysis.event_times_ns,
        analysis.new_evidence("eventual"),
        conditions=analysis.conditions,
        knows_clients="processes" not in analysis.history.missing,
    )


def check_reads_converge(
    tasks: Sequence[Task],
    model: Model,
    within: int,
    unit: str = "us",
    event_times_ns: Sequence[float] = (),
    evidence: Evidence | None = None,
    *,
    conditions: Conditions = NO_FAULTS,
    knows_clients: bool = True,
) -> Result:
    """Check that each object's reads agree once updates have stopped.

    The result is Unknown for an object with fewer than two such reads.
    """
    if evidence is None:
        evidence = measure_activity(tasks, model, (task.operation for task in tasks))
    if not model.reads:
        why = f"model {model.name!r} has no read-only operation, so convergence cannot be checked"
        return evidence.undecided(_RULE, why)
    objects: dict[Any, list[Task]] = {}
    for task in tasks:
        objects.setdefault(model.object_accessed_by(task.call), []).append(task)
    time = format_duration(within) if unit == "us" else f"{within:,} events"
    after = f"more than {time} after" if within else "after"

    def convergence_deadline(last_update: int) -> int:
        if not event_times_ns:
            return last_update + within
        # The number of the last event that is at most `within` µs after the update.
        return bisect_right(event_times_ns, event_times_ns[last_update] + 1000 * within) - 1

    note = ""
    for key, own in objects.items():
        history = _ObjectHistory(key, own, model, convergence_deadline, after)
        violation = history.check_convergence(evidence)
        if violation is None and knows_clients:
            violation = history.check_overwrites(conditions)
        if violation is not None:
            return violation.record(evidence)
        note = note or history.note
    why = f"all reads that began {after} the last update agree"
    facts: dict[str, object] = {"objects": len(objects), "reads": evidence[_RULE]}
    if note:
        facts[OVERWRITE_NOTE] = note
    return evidence.verdict(why, facts)


class _ObjectHistory:
    """The updates of one object, and its reads that start after the convergence deadline.

    Attributes:
        note: What `check_overwrites` found, if that is no violation.
    """

    def __init__(
        self,
        key: Any,
        tasks: Sequence[Task],
        model: Model,
        deadline: Callable[[int], int],
        after: str,
    ) -> None:
        self.note = ""
        self._model = model
        self._long_after = after
        self._deadline = deadline
        self._agreed_reads: list[Task] = []  # one for each call, once they are known to agree
        self._of_key = "" if key is None else f" of {key!r}"
        self._updates = [task for task in tasks if task.call.op not in model.reads]
        self._last = max(
            (end_time_or_start(task.operation) for task in self._updates), default=None
        )
        self._due = 0 if self._last is None else deadline(self._last)
        self._reads = [
            task
            for task in tasks
            if task.call.op in model.reads
            and (self._last is None or task.start > deadline(self._last))
        ]

    def check_convergence(self, evidence: Evidence) -> Finding | None:
        """Check that all reads of this object after the convergence deadline agree."""
        evidence.count(_RULE, len(self._reads))
        seen: dict[Any, Task] = {}  # the first read for each (call, result)
        is_set = builtin_model_name(self._model) == "set"
        for task in self._reads:
            result = task.result
            if is_set and task.call.op == "read":  # ignore the order, but not duplicates
                result = frozenset(result or ()), len(result or ())
            seen.setdefault((task.call, result), task)
        distinct = list(seen.values())
        # Whether the same call has had two different results.
        differ = len(seen) > len({call for call, _ in seen})
        wrong = find_wrong_final_value(self._model, self._updates, distinct)
        if wrong is not None:
            title = f"the last reads{self._of_key} {'differ' if differ else 'are wrong'}"
            # A failure kind must not contain a key.
            return wrong.under(title).under("") if self._of_key else wrong.under(title, title)
        indeterminate = next((task for task in self._updates if task.end is None), None)
        if len(self._reads) < 2:
            too_few_reads = "only one read" if self._reads else "no read"
            evidence.undecided(
                _RULE,
                f"cannot check convergence: {too_few_reads}{self._of_key} began "
                f"{self._long_after} the last update",
                due_us=self._due,
            )
        elif differ and indeterminate is not None:
            evidence.undecided(
                _RULE,
                f"the last reads{self._of_key} differ, but {indeterminate.operation} may have "
                "taken effect between them (its outcome is unknown), so convergence "
                "cannot be decided",
            )
        elif differ:
            why = f"the last reads{self._of_key} differ, {self._long_after} the last update"
            return _describe_reads(_RULE, why, distinct)
        elif strange := [t for t in distinct if is_never_written(self._model, self._updates, t)]:
            why = f"the last reads{self._of_key} agree on a value that was never written"
            return _describe_reads(THIN_AIR_READ, why, strange[:1])
        else:
            self._agreed_reads = distinct
        return None

    def check_overwrites(self, conditions: Conditions) -> Finding | None:
        """Check that the reads do not agree on something that its own writer has replaced."""
        converged_by = partial(conditions.converged_by, deadline=self._deadline)
        for origin in origins(self._model, self._updates, self._agreed_reads):
            overwrite = find_overwrite(origin, converged_by)
            if overwrite is None:
                continue
            source = overwrite.source
            rival = overwrite.rival
            what = (
                f"the last reads{self._of_key} reflect {_describe_call(source.operation)} by "
                f"client {source.operation.client}, and not its later "
                f"{_describe_call(rival.operation)}"
            )
            if overwrite.certain and not conditions.has_clock_skew:
                why = f"{what}, which began {self._long_after} the first"
                operations = source.operation, rival.operation, origin.read.operation
                return build_finding(LOST_OVERWRITE, why, *operations)
            if overwrite.certain:
                excuse = "a clock was wrong"
            elif source.end is None or rival.end is None:
                excuse = "they were not both acknowledged"
            elif rival.start > self._deadline(source.end):
                excuse = "a fault may have kept the first from spreading before the second began"
            else:
                excuse = f"the second did not begin {self._long_after} the first"
            self.note = self.note or f"{what}; `eventual` allows that, because {excuse}"
        return None


def _describe_call(operation: Operation) -> str:
    arguments = (part for part in (operation.key, operation.value) if part is not None)
    return f"{operation.op}({', '.join(map(stable_repr, arguments))})"


def _describe_reads(rule: Obligation, why: str, reads: Sequence[Task]) -> Finding:
    named = "; ".join(str(task.operation) for task in reads[:_MAX_LISTED])
    operations = tuple(task.operation for task in reads)
    results = ", ".join(f"{o.client} read {format_trace_value(o.result)}" for o in operations[:2])
    time_us = max(task.end or 0 for task in reads)
    return Finding(rule, why, operations, named, time_us, f"{why}: {results}")
