"""Register histories with unique written values, where each read identifies its write.

Bouajjani and others (POPL 2017) call such histories *differentiated*. Checking causal consistency
is NP-complete in general, but takes polynomial time for differentiated histories.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from splitbrain.sim.check.consistency.program_order import (
    Programs,
    UncheckableHistory,
    format_operation_briefly,
)
from splitbrain.sim.check.evidence import format_trace_value
from splitbrain.sim.check.linearizable.model import Model
from splitbrain.sim.check.linearizable.search_input import Task
from splitbrain.sim.check.result import Obligation
from splitbrain.sim.check.workloads.reporting import Finding

THIN_AIR_READ = Obligation("thin-air-read")


@dataclass(frozen=True, slots=True)
class Registers:
    """The numbered reads and writes of a register history, with the reads-from relation.

    The first entries stand for the initial values, one per object; their ``tasks`` are None.
    ``source[n]`` is the write that read ``n`` returned (None if the value was never written), or
    ``n`` itself for a write. ``previous`` and ``objects`` are as in `Programs`, and ``numbers[n]``
    is the operation's number there.
    """

    tasks: Sequence[Task | None]
    source: Sequence[int | None]
    previous: Sequence[int]
    objects: Sequence[int]
    numbers: Sequence[int]
    programs: Programs
    initial: Any

    def is_write(self, number: int) -> bool:
        """Return whether the operation is a write; initial values count as writes."""
        return self.source[number] == number

    def is_completed(self, number: int) -> bool:
        """Return whether the operation completed successfully; initial values did not."""
        task = self.tasks[number]
        return task is not None and task.end is not None

    def describe_operation(self, number: int) -> str:
        """Format an operation or initial value for a message."""
        task = self.tasks[number]
        if task is not None:
            return format_operation_briefly(task)
        key = self.programs.keys[number]
        name = "the register" if key is None else repr(key)
        return f"{name} initially holding {self.initial!r}"

    def build_finding(self, rule: Obligation, why: str, shown: Sequence[int], text: str) -> Finding:
        """Describe a violation with the given witness operations and explanation."""
        candidates = [self.tasks[number] for number in shown]
        tasks = [task for task in candidates if task is not None]
        time = max(task.start if task.end is None else task.end for task in tasks)
        return Finding(rule, why, tuple(task.operation for task in tasks), text, time, text)

    def name_missed_write(self, found: Finding, write: int, read: int) -> Finding:
        """Note in a violation that ``read`` had to see ``write``, and returned an older value."""
        missed = self.tasks[write]
        stale = self.tasks[read]
        if missed is None or stale is None or stale.operation != found.operations[-1]:
            return found
        value = missed.operation.value
        witnesses = [operation for operation in found.operations if operation.result == value]
        roles = dict.fromkeys(witnesses, "saw that write")
        roles[missed.operation] = "the missed write"
        roles[stale.operation] = f"expected {format_trace_value(value)} or a later value"
        named = tuple(roles.get(operation, "") for operation in found.operations)
        return found.about(value, key=stale.operation.key, roles=named)._replace(summary="")


def build_register_history(programs: Programs, model: Model) -> Registers:
    """Match each read in a register history to the write whose value it returned.

    A write with an unknown outcome is dropped if its value was never read. This is safe, because no
    result depends on such a write.

    Raises:
        UncheckableHistory: If this is not a register history, or a value is written twice.
    """
    written = _writes_by_value(programs, model)
    objects = programs.objects
    values_read = {
        (objects[number], task.result)
        for number, task in enumerate(programs.tasks)
        if task.end is not None and not _is_write(task, model)
    }
    kept = [
        number
        for number, task in enumerate(programs.tasks)
        if task.end is not None or (objects[number], task.call.value) in values_read
    ]
    # The initial values come first, so the operations get new numbers.
    register_count = len(programs.keys)
    initial_values = list(range(register_count))
    renumbered = {old: new for new, old in enumerate(kept, start=register_count)}
    source: list[int | None] = list(initial_values)
    for old in kept:
        task = programs.tasks[old]
        if _is_write(task, model):
            source.append(renumbered[old])
        elif task.result == model.initial:
            source.append(objects[old])
        else:
            write = written.get((objects[old], task.result))
            source.append(None if write is None else renumbered.get(write))
    tasks: list[Task | None] = [None] * register_count
    tasks += [programs.tasks[old] for old in kept]
    previous = [-1] * register_count
    previous += [renumbered.get(programs.previous[old], -1) for old in kept]
    return Registers(
        tasks=tasks,
        source=source,
        previous=previous,
        objects=initial_values + [objects[old] for old in kept],
        numbers=[-1] * register_count + kept,
        programs=programs,
        initial=model.initial,
    )


def operations_by_client(registers: Registers, *, lost: bool = False) -> dict[str, list[int]]:
    """Return each client's operations in program order.

    Operations that never completed are included only if ``lost`` is true.
    """
    clients: dict[str, list[int]] = {}
    for number, task in enumerate(registers.tasks):
        if task is not None and (lost or task.end is not None):
            clients.setdefault(task.operation.client, []).append(number)
    return clients


def find_thin_air_read(registers: Registers, why: str) -> Finding | None:
    """Return a violation if a read returned a value that was never written."""
    for number, source in enumerate(registers.source):
        if source is None:
            text = f"{registers.describe_operation(number)}, a value that was never written"
            return registers.build_finding(THIN_AIR_READ, why, [number], text)
    return None


def _is_write(task: Task, model: Model) -> bool:
    if model.register is None:
        return False
    _, write_name = model.register
    return task.call.op == write_name


def _writes_by_value(programs: Programs, model: Model) -> dict[tuple[int, Any], int]:
    """Map each (object, value) pair to the unique write of that value."""
    if model.register is None:
        raise UncheckableHistory(f"model {model.name!r} is not a read/write register")
    writes: dict[tuple[int, Any], int] = {}
    for number, task in enumerate(programs.tasks):
        if task.call.op not in model.register:
            raise UncheckableHistory(
                f"{format_operation_briefly(task)} is neither a read nor a write, and this "
                "checker supports no other operations"
            )
        if not _is_write(task, model):
            continue
        if task.call.value == model.initial:
            raise UncheckableHistory(
                f"{format_operation_briefly(task)} writes the initial value, so reads of that "
                "value are ambiguous"
            )
        key = (programs.objects[number], task.call.value)
        other = programs.tasks[writes.setdefault(key, number)]
        if other is not task:
            raise UncheckableHistory(
                f"{format_operation_briefly(other)} and {format_operation_briefly(task)} write "
                "the same value, but this checker needs unique written values"
            )
    return writes
