"""Checks that the final value of a counter, set or list reflects every acknowledged update."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from splitbrain.sim.check.linearizable import Model
from splitbrain.sim.check.linearizable.builtin_models import builtin_model_name
from splitbrain.sim.check.linearizable.search_input import Task
from splitbrain.sim.check.result import Obligation
from splitbrain.sim.check.workloads.counters_and_banks import check_counter
from splitbrain.sim.check.workloads.reporting import Finding, build_finding, format_elements
from splitbrain.sim.check.workloads.sets_and_queues import LOST, UNEXPECTED

LIST_RESULT = Obligation("list-result")


def find_wrong_final_value(
    model: Model, updates: Sequence[Task], reads: Sequence[Task]
) -> Finding | None:
    """Return a violation if a final read misses an acknowledged update or contains unwritten data.

    ``reads`` are the read operations that started after all updates to the object.
    """
    name = builtin_model_name(model)
    if name == "counter":
        operations = sorted((t.operation for t in (*updates, *reads)), key=lambda o: o.start)
        result = check_counter(operations, model.initial)
        return result if isinstance(result, Finding) else None
    if name in ("set", "append"):
        return _find_lost_or_extra_elements(model, updates, reads)
    return None


def _find_lost_or_extra_elements(
    model: Model, updates: Sequence[Task], reads: Sequence[Task]
) -> Finding | None:
    adds = [task for task in updates if task.call.op != "remove"]
    allowed = Counter([*model.initial, *(task.call.value for task in adds)])
    required = Counter([*model.initial, *(t.call.value for t in adds if t.end is not None)])
    if model.name == "set":
        # Whether an add or a remove wins depends on the set's conflict resolution.
        removed = {task.call.value for task in updates if task.call.op == "remove"}
        allowed = Counter(allowed.keys())
        required = Counter(element for element in required if element not in removed)
    for read in reads:
        if read.call.op == "contains":
            element = read.call.value
            present = Counter([element] if read.result else [])
            lost = Counter({element: required[element]}) - present
        elif isinstance(read.result, tuple | frozenset | None):
            present = Counter(read.result or ())
            lost = required - present
        else:
            return build_finding(LIST_RESULT, "a read did not return a list", read.operation)
        if lost:
            found = build_finding(LOST, format_elements(lost), read.operation)
            return found.about_lost(next(iter(lost)))
        if extra := [element for element, count in present.items() if count > allowed[element]]:
            return build_finding(UNEXPECTED, format_elements(extra), read.operation).about(extra[0])
    return None
