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
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from typing import NamedTuple, TypeAlias

from splitbrain.sim.check.consistency.analysis import ConsistencyAnalysis
from splitbrain.sim.check.consistency.budget import BudgetMeter
from splitbrain.sim.check.consistency.registers import (
    Registers,
    find_thin_air_read,
    operations_by_client,
)
from splitbrain.sim.check.consistency_models import MODELS
from splitbrain.sim.check.result import Result, Violated

_OPERATIONS_PER_STEP = 16  # operations processed per budget step


class RequiredWrite(NamedTuple):
    """A session guarantee's requirement that ``write`` be visible to ``read``.

    ``by`` is the earlier operation that gives rise to the requirement.
    """

    read: int
    write: int
    by: int


VisibilityRule: TypeAlias = Callable[[Registers, list[int]], Iterable[RequiredWrite]]
"""Yields the writes that must be visible to each read of a client; each writer's last suffices."""


def read_your_writes(analysis: ConsistencyAnalysis) -> Result:
    """Check that every read reflects its client's earlier writes."""
    text = "{read}, though its client had done {write} before"
    return _check_guarantee(analysis, "read-your-writes", _required_own_writes, text)


def monotonic_reads(analysis: ConsistencyAnalysis) -> Result:
    """Check that no client reads an older value than it has read before."""
    return _check_guarantee(
        analysis, "monotonic-reads", _previously_read_writes, "{read}, after {by}"
    )


def monotonic_writes(analysis: ConsistencyAnalysis) -> Result:
    """Check that a client that sees a write also sees its writer's earlier writes."""
    text = "{read}, though its client had seen {by}, whose client had done {write} before"
    return _check_guarantee(
        analysis, "monotonic-writes", partial(_dependencies_of_observed_writes, reads=False), text
    )


def writes_follow_reads(analysis: ConsistencyAnalysis) -> Result:
    """Check the writes-follow-reads session guarantee.

    A client that sees a write W must also see every write that W's author had read before W.
    """
    text = "{read}, though its client had seen {by}, whose client had seen {write} before"
    return _check_guarantee(
        analysis,
        "writes-follow-reads",
        partial(_dependencies_of_observed_writes, reads=True),
        text,
    )


def _check_guarantee(
    analysis: ConsistencyAnalysis, name: str, knowledge: VisibilityRule, text: str
) -> Result:
    def find_violation(registers: Registers, meter: BudgetMeter) -> Violated | None:
        why, clients = f"not {MODELS[name].title}", operations_by_client(registers, lost=True)
        if (strange := find_thin_air_read(registers, why)) is not None:
            return strange
        for number, own in enumerate(clients.values()):
            meter.spend(
                1 + len(own) // _OPERATIONS_PER_STEP, f"{number} of {len(clients)} clients checked"
            )
            bad = _find_unsatisfiable_reads(registers, own, knowledge(registers, own))
            if bad is not None:
                reasons = [text.format(**_describe_operations(registers, known)) for known in bad]
                reasons = reasons or ["a client read a value before writing it"]
                shown = [known.read for known in bad] or own
                return Violated(why, registers.build_counterexample(shown, "; ".join(reasons)))
        return None

    return analysis.check_register_history(name, find_violation)


def _describe_operations(registers: Registers, known: RequiredWrite) -> dict[str, str]:
    return {name: registers.describe_operation(number) for name, number in known._asdict().items()}


# -- writes that must be visible ----------------------------------------------------------------


def _required_own_writes(registers: Registers, own: list[int]) -> Iterator[RequiredWrite]:
    last: dict[int, int] = {}
    for number in own:
        which = registers.objects[number]
        if registers.is_write(number):
            if _is_completed(registers, number):
                last[which] = number
        elif which in last:
            yield RequiredWrite(number, last[which], last[which])


def _previously_read_writes(registers: Registers, own: list[int]) -> Iterator[RequiredWrite]:
    last: dict[int, int] = {}
    for number in own:
        which, source = registers.objects[number], registers.source[number]
        if source is not None and source != number:
            if which in last:
                before = registers.source[last[which]]
                assert before is not None
                yield RequiredWrite(number, before, last[which])
            last[which] = number


def _dependencies_of_observed_writes(
    registers: Registers, own: list[int], *, reads: bool
) -> Iterator[RequiredWrite]:
    """Yield the writes that a client must see because it has read a write that depends on them.

    If ``reads`` is true, a write depends on the writes that its author had read. Otherwise it
    depends on its author's earlier writes.
    """
    passed = bytearray(len(registers.tasks))
    known: dict[int, dict[str, RequiredWrite]] = {}
    for number in own:
        seen = registers.source[number]
        if seen is None or seen == number:
            continue
        earlier = registers.previous[seen]
        while earlier >= 0 and not passed[earlier]:
            passed[earlier] = True
            write = registers.source[earlier]
            task = None if write is None else registers.tasks[write]
            if write is not None and task is not None and (write != earlier) is reads:
                last = known.setdefault(registers.objects[write], {})
                client = task.operation.client
                if client not in last or last[client].write < write:
                    last[client] = RequiredWrite(number, write, seen)
            earlier = registers.previous[earlier]
        for one in known.get(registers.objects[number], {}).values():
            yield one._replace(read=number)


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
            if _is_completed(registers, number):
                read[which] = []
        elif source is not None:
            read.setdefault(which, []).append(source)


def _is_completed(registers: Registers, number: int) -> bool:
    task = registers.tasks[number]
    return task is not None and task.end is not None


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
