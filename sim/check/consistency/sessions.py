"""Checkers for the four session guarantees.

Terry, Demers, Petersen, Spreitzer, Theimer and Welch ("Session guarantees for weakly consistent
replicated data", PDIS 1994). Each guarantee names writes that must be visible to a client's read:

* read your writes: the client's own earlier writes;
* monotonic reads: the writes it has read before;
* monotonic writes: earlier writes by the author of a write it has seen;
* writes follow reads: writes that such an author had read before writing.

A write is visible if the read returns its value or a newer one. The history does not give the
version order, so a guarantee holds if, for each client, some order of each object's writes makes
all required writes visible. That order must respect each writer's program order, and put a value
that the client read before the value it wrote next.

Each guarantee alone is weaker than PRAM (the first three) or causal memory (all four), which need a
single order for everything.

A guarantee is Unknown if the history has no read that it constrains. That requirement is waived if
a stronger model is checked too and reaches a verdict. It is also waived if such reads cannot be
counted: if written values are not unique, or if the number of clients times the number of
operations exceeds the search budget.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise

from splitbrain.sim.check.consistency.analysis import ConsistencyAnalysis
from splitbrain.sim.check.consistency.budget import BudgetMeter
from splitbrain.sim.check.consistency.registers import (
    Registers,
    find_thin_air_read,
    operations_by_client,
)
from splitbrain.sim.check.consistency.visibility import VISIBILITY_RULES, RequiredWrite
from splitbrain.sim.check.consistency_models import MODELS
from splitbrain.sim.check.result import Result
from splitbrain.sim.check.workloads.reporting import Finding

_OPERATIONS_PER_STEP = 16  # operations processed per budget step


def read_your_writes(analysis: ConsistencyAnalysis) -> Result:
    """Check that every read reflects its client's earlier writes."""
    text = "{read}, though its client had done {write} before"
    return _check_guarantee(analysis, "read-your-writes", text)


def monotonic_reads(analysis: ConsistencyAnalysis) -> Result:
    """Check that no client reads an older value than it has read before."""
    return _check_guarantee(analysis, "monotonic-reads", "{read}, after {by}")


def monotonic_writes(analysis: ConsistencyAnalysis) -> Result:
    """Check that a client that sees a write also sees its writer's earlier writes."""
    text = "{read}, though its client had seen {by}, whose client had done {write} before"
    return _check_guarantee(analysis, "monotonic-writes", text)


def writes_follow_reads(analysis: ConsistencyAnalysis) -> Result:
    """Check the writes-follow-reads session guarantee.

    A client that sees a write W must also see every write that W's author had read before W.
    """
    text = "{read}, though its client had seen {by}, whose client had seen {write} before"
    return _check_guarantee(analysis, "writes-follow-reads", text)


def _check_guarantee(analysis: ConsistencyAnalysis, name: str, text: str) -> Result:
    def find_violation(registers: Registers, meter: BudgetMeter) -> Finding | None:
        why, clients = f"not {MODELS[name].title}", operations_by_client(registers, lost=True)
        if (strange := find_thin_air_read(registers, why)) is not None:
            return strange
        for number, own in enumerate(clients.values()):
            meter.spend(
                1 + len(own) // _OPERATIONS_PER_STEP, f"{number} of {len(clients)} clients checked"
            )
            bad = _find_unsatisfiable_reads(registers, own, VISIBILITY_RULES[name](registers, own))
            if bad is not None:
                reasons = [text.format(**_describe_operations(registers, known)) for known in bad]
                reasons = reasons or ["a client read a value before writing it"]
                shown = [known.read for known in bad] or own
                found = registers.build_finding(MODELS[name].rule, why, shown, "; ".join(reasons))
                return _with_premises(found, registers, bad)
        return None

    return analysis.check_register_history(name, find_violation)


def _with_premises(found: Finding, registers: Registers, bad: list[RequiredWrite]) -> Finding:
    """Put the writes that the reads missed, and what required them, before the reads."""
    tasks = (registers.tasks[n] for known in bad for n in (known.write, known.by))
    premises = {task.operation: None for task in tasks if task is not None}
    earlier = (operation for operation in premises if operation not in found.operations)
    found = found._replace(operations=(*earlier, *found.operations))
    return registers.name_missed_write(found, bad[0].write, bad[0].read) if len(bad) == 1 else found


def _describe_operations(registers: Registers, known: RequiredWrite) -> dict[str, str]:
    return {name: registers.describe_operation(number) for name, number in known._asdict().items()}


# -- existence of a version order ---------------------------------------------------------------


def _find_unsatisfiable_reads(
    registers: Registers, own: list[int], knowledge: Iterable[RequiredWrite]
) -> list[RequiredWrite] | None:
    """Check whether some order of writes lets a client's reads see every write they must see.

    Return None if so, and otherwise the requirements that contradict each other.
    """
    pairs: dict[tuple[int, int], RequiredWrite] = {}
    for known in knowledge:
        answered = registers.source[known.read]
        assert answered is not None
        if answered != known.write:
            pairs.setdefault((known.write, answered), known)
    order: TopologicalSorter[int] = TopologicalSorter()
    for earlier, later in [*pairs, *_overwrite_edges(registers, own)]:
        order.add(later, earlier)
    for earlier, later in _program_order_write_edges(
        registers, [*pairs, *_overwrite_edges(registers, own)]
    ):
        order.add(later, earlier)
    try:
        order.prepare()
    except CycleError as error:
        return [pairs[step] for step in pairwise(error.args[1]) if step in pairs]
    return None


def _overwrite_edges(registers: Registers, own: list[int]) -> Iterator[tuple[int, int]]:
    """Yield ordering edges for the values that a client read and then overwrote.

    Each edge leads from the write that was read to the client's next write to the same object.
    """
    read: dict[int, list[int]] = {}
    for number in own:
        which, source = registers.objects[number], registers.source[number]
        if source == number:
            yield from ((earlier, number) for earlier in read.get(which, ()))
            if registers.is_completed(number):
                read[which] = []
        elif source is not None:
            read.setdefault(which, []).append(source)


def _program_order_write_edges(
    registers: Registers, pairs: Iterable[tuple[int, int]]
) -> Iterator[tuple[int, int]]:
    """Yield program-order edges among the writes in ``pairs``, separately for each object."""
    last: dict[tuple[int, str], int] = {}
    for write in sorted({write for pair in pairs for write in pair}):
        task, which = registers.tasks[write], registers.objects[write]
        if task is not None:
            whose = which, task.operation.client
            yield last.get(whose, which), write
            if task.end is not None:
                last[whose] = write
