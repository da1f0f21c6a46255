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
        why = f"not {MODELS[name].title}"
        clients = operations_by_client(registers, lost=True)
        thin_air_read = find_thin_air_read(registers, why)
        if thin_air_read is not None:
            return thin_air_read
        for checked, operations in enumerate(clients.values()):
            steps = 1 + len(operations) // _OPERATIONS_PER_STEP
            meter.spend(steps, f"{checked} of {len(clients)} clients checked")
            requirements = VISIBILITY_RULES[name](registers, operations)
            conflict = _find_unsatisfiable_reads(registers, operations, requirements)
            if conflict is None:
                continue
            if conflict:
                shown = [required.read for required in conflict]
                reason = "; ".join(_describe(registers, required, text) for required in conflict)
            else:  # the client's own operations form a cycle, without any requirement
                shown = operations
                reason = "a client read a value before writing it"
            finding = registers.build_finding(MODELS[name].rule, why, shown, reason)
            return _with_premises(finding, registers, conflict)
        return None

    return analysis.check_register_history(name, find_violation)


def _with_premises(
    finding: Finding, registers: Registers, conflict: list[RequiredWrite]
) -> Finding:
    """Put the writes that the reads missed, and what required them, before the reads."""
    numbers = [number for required in conflict for number in (required.write, required.by)]
    tasks = [registers.tasks[number] for number in numbers]
    premises = dict.fromkeys(task.operation for task in tasks if task is not None)
    earlier = [operation for operation in premises if operation not in finding.operations]
    finding = finding._replace(operations=(*earlier, *finding.operations))
    if len(conflict) == 1:
        return registers.name_missed_write(finding, conflict[0].write, conflict[0].read)
    return finding


def _describe(registers: Registers, required: RequiredWrite, template: str) -> str:
    """Fill in a template whose placeholders are the fields of `RequiredWrite`."""
    descriptions = {
        role: registers.describe_operation(number) for role, number in required._asdict().items()
    }
    return template.format(**descriptions)


# -- existence of a version order ---------------------------------------------------------------


def _find_unsatisfiable_reads(
    registers: Registers, operations: list[int], requirements: Iterable[RequiredWrite]
) -> list[RequiredWrite] | None:
    """Check whether some order of writes lets a client's reads see every write they must see.

    Return None if so, and otherwise the requirements that contradict each other.
    """
    # A write that a read must see is older than the one whose value it returned.
    required_edges: dict[tuple[int, int], RequiredWrite] = {}
    for required in requirements:
        source = registers.source[required.read]
        assert source is not None
        if source != required.write:
            required_edges.setdefault((required.write, source), required)
    edges = [*required_edges, *_overwrite_edges(registers, operations)]
    order: TopologicalSorter[int] = TopologicalSorter()
    for earlier, later in [*edges, *_program_order_write_edges(registers, edges)]:
        order.add(later, earlier)
    try:
        order.prepare()
    except CycleError as error:
        cycle = error.args[1]
        return [required_edges[edge] for edge in pairwise(cycle) if edge in required_edges]
    return None


def _overwrite_edges(registers: Registers, operations: list[int]) -> Iterator[tuple[int, int]]:
    """Yield ordering edges for the values that a client read and then overwrote.

    Each edge leads from the write that was read to the client's next write to the same object.
    """
    writes_read: dict[int, list[int]] = {}  # by register, since the client's last write to it
    for number in operations:
        register = registers.objects[number]
        source = registers.source[number]
        if source == number:  # a write
            for earlier in writes_read.get(register, ()):
                yield earlier, number
            if registers.is_completed(number):
                writes_read[register] = []
        elif source is not None:
            writes_read.setdefault(register, []).append(source)


def _program_order_write_edges(
    registers: Registers, edges: Iterable[tuple[int, int]]
) -> Iterator[tuple[int, int]]:
    """Yield program-order edges among the writes in ``edges``, separately for each object."""
    last_writes: dict[tuple[int, str], int] = {}  # by register and client
    for write in sorted({write for edge in edges for write in edge}):
        task = registers.tasks[write]
        if task is None:
            continue
        register = registers.objects[write]
        initial_value = register  # a register has the number of its initial value
        client = task.operation.client
        yield last_writes.get((register, client), initial_value), write
        if task.end is not None:
            last_writes[register, client] = write
