"""Checker for sequential consistency.

Lamport ("How to make a multiprocessor computer that correctly executes multiprocess programs", IEEE
Trans. Computers C-28(9), 1979): the result is as if the operations of all processors were executed
in some sequential order that respects each one's program order. Unlike linearizability it ignores
real time: a client may read stale state, as long as it never goes backwards. It is also not local:
two keys can each be consistent while together they are not, so all objects are checked together.
"""

from __future__ import annotations

from splitbrain.sim.check.consistency.analysis import ConsistencyAnalysis
from splitbrain.sim.check.consistency.budget import BudgetExhausted, BudgetMeter
from splitbrain.sim.check.consistency.order_constraints import Order
from splitbrain.sim.check.consistency.program_order import (
    Programs,
    UncheckableHistory,
    build_program_order,
    format_operation_briefly,
)
from splitbrain.sim.check.consistency.registers import (
    Registers,
    build_register_history,
    find_thin_air_read,
)
from splitbrain.sim.check.consistency.search import Search, pruning_hints
from splitbrain.sim.check.consistency.vector_clocks import Clocks
from splitbrain.sim.check.consistency_models import MODELS
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable.activity import measure_activity
from splitbrain.sim.check.linearizable.model import Model
from splitbrain.sim.check.result import Result
from splitbrain.sim.check.workloads.reporting import Finding

_STEPS_PER_TIME_CHECK = 1 << 11  # search steps between deadline checks
_STEPS_PER_OBJECT = 10_000  # budget for checking one object in isolation
_MAX_LISTED = 4
_RULE, _WHY = MODELS["sequential"].rule, "not sequentially consistent"


def check_sequential(analysis: ConsistencyAnalysis) -> Result:
    """Check whether the history is sequentially consistent."""
    evidence = analysis.new_evidence("sequential")
    meter = analysis.new_budget_meter()
    try:
        programs = analysis.operations_in_program_order
    except UncheckableHistory as why:
        return evidence.undecided(_RULE, str(why))
    return search_for_sequential_order(programs, analysis.model, meter, evidence)


def search_for_sequential_order(
    programs: Programs, model: Model, meter: BudgetMeter, evidence: Evidence | None = None
) -> Result:
    """Search for a legal total order of all operations; Unknown if the budget runs out."""
    if evidence is None:
        evidence = measure_activity(programs.tasks, model, (t.operation for t in programs.tasks))
    try:
        violation = _find_violation(programs, model, meter) if programs.completed_count else None
    except BudgetExhausted as why:
        return evidence.undecided(_RULE, str(why))
    if violation is not None:
        return violation.record(evidence)
    facts = {"model": model.name, "returned": programs.completed_count, "steps": meter.steps}
    return evidence.verdict(f"sequentially consistent by model {model.name!r}", facts)


def _find_violation(programs: Programs, model: Model, meter: BudgetMeter) -> Finding | None:
    hints = None
    try:
        order = _infer_order_constraints(build_register_history(programs, model), meter)
        if isinstance(order, Finding):
            return order
        hints = pruning_hints(order)
    except UncheckableHistory:  # not a register with unique values: search without hints
        violation = _find_single_object_violation(programs, model, meter)
        if violation is not None:
            return violation
    search = Search(programs, model, hints)
    _run_search_within_budget(search, meter, meter.steps_left)
    if search.found is None:
        raise BudgetExhausted(f"{meter}: {_format_progress(search, programs)} were ordered")
    return None if search.found else _describe_dead_end(search, programs)


def _infer_order_constraints(registers: Registers, meter: BudgetMeter) -> Order | Finding:
    """Infer ordering constraints from read results; return a violation if they conflict."""
    breach = find_thin_air_read(registers, _WHY)
    if breach is not None:
        return breach
    order = Order(registers, Clocks(registers), meter)
    order.add_read_constraints(
        order.read_indexes(), total=True, progress="ordering constraints are incomplete"
    )
    return order.build_cycle_violation(_RULE, _WHY) if order.cycle else order


def _find_single_object_violation(
    programs: Programs, model: Model, meter: BudgetMeter
) -> Finding | None:
    """Search briefly for an object that violates sequential consistency on its own."""
    objects = range(len(programs.keys))
    share = min(_STEPS_PER_OBJECT, meter.steps_left // (2 * len(objects)))
    if len(objects) == 1:
        return None
    for which in objects:
        pairs = zip(programs.tasks, programs.objects, strict=True)
        own = build_program_order([task for task, about in pairs if about == which], model)
        search = Search(own, model)
        _run_search_within_budget(search, meter, share)
        if search.found is False:
            return _describe_dead_end(search, own, f" of {programs.keys[which]!r}")
    return None


def _run_search_within_budget(search: Search, meter: BudgetMeter, steps: int) -> None:
    """Run the search for at most ``steps`` steps, and deduct the steps used from the budget."""
    while search.found is None and search.steps < steps and meter.steps_left:
        before = search.steps
        search.run(min(_STEPS_PER_TIME_CHECK, steps - before, meter.steps_left))
        meter.steps += search.steps - before


def _format_progress(search: Search, programs: Programs, of: str = "") -> str:
    placed_count, _ = search.best
    return f"{placed_count:,} of the {programs.completed_count:,} completed operations{of}"


def _describe_dead_end(search: Search, programs: Programs, of: str = "") -> Finding:
    placed = _format_progress(search, programs, of)
    _, candidates = search.best
    tasks = [programs.tasks[number] for number in candidates]
    named = [format_operation_briefly(task) for task in tasks[:_MAX_LISTED]]
    if len(tasks) > _MAX_LISTED:
        named.append(f"{len(tasks) - _MAX_LISTED} more")
    text = f"at most {placed} can be ordered; none of these can come next: {'; '.join(named)}"
    operations = tuple(task.operation for task in tasks)
    return Finding(_RULE, _WHY, operations, text, min(task.end or 0 for task in tasks), text)
