"""Checks linearizability with a specialized checker where one applies, and by search otherwise.

The search is exponential in the number of operations whose outcome is unknown. A workload's
invariant (such as "no element of the set is lost") is weaker than linearizability: breaking it
proves a violation, but satisfying it does not prove that the history is linearizable.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Any

from splitbrain.sim.check.linearizable import Analysis, Budget, Model, analyse_history
from splitbrain.sim.check.linearizable.builtin_models import builtin_model_name
from splitbrain.sim.check.linearizable.input_ambiguity import downgrade_if_ambiguous
from splitbrain.sim.check.linearizable.search_input import Task, operations_to_linearize
from splitbrain.sim.check.result import Ok, Result, Unknown, Violated
from splitbrain.sim.check.transactions.checker import IsolationChecker
from splitbrain.sim.check.workloads.checker import check_invariant_per_key
from splitbrain.sim.check.workloads.grow_only_linearizability import check_without_search
from splitbrain.sim.history.operations import History

_BRIEF_STEPS = 5_000
"""The budget of the search for per-object details, once the verdict is known."""
_MAX_SEARCH_BITS = 4 * 10**9
"""Each search step stores a bit per indeterminate update of its object."""
_WORKLOADS = {"set": "set", "counter": "counter", "queue": "total-queue"}


def analyse_linearizability(history: History, model: Model, budget: Budget) -> Analysis:
    """Check whether a history is linearizable, and return the analysis with its verdict.

    The per-object results in ``parts`` are present only if the verdict came from the general search
    rather than from a specialized checker.
    """
    result = _decide_without_search(history, model, budget)
    if result is None:
        return analyse_history(history, model, _limit_budget_to_memory(history, model, budget))
    analysis = Analysis(result, model.name, ())
    if len(history) <= _BRIEF_STEPS:
        brief = replace(budget, steps=min(budget.steps, _BRIEF_STEPS))
        searched = analyse_history(replace(history, unclear=()), model, brief)
        if searched.result.verdict == result.verdict:
            analysis = searched

    def check_alternative_history(history: History, model: Model) -> Result:
        return analyse_linearizability(history, model, replace(budget, explain=0)).result

    return replace(
        analysis,
        result=downgrade_if_ambiguous(analysis.result, history, model, check_alternative_history),
    )


def _limit_budget_to_memory(history: History, model: Model, budget: Budget) -> Budget:
    """Lower the default search budget if the linearizability search could run out of memory.

    This applies to a set or counter with thousands of updates whose outcome is unknown.
    """
    if budget.steps != Budget().steps or builtin_model_name(model) not in ("set", "counter"):
        return budget
    timeouts = Counter(o.key for o in history if o.kind == "info" and o.op not in model.reads)
    steps = _MAX_SEARCH_BITS // max(timeouts.values(), default=1)
    return replace(budget, steps=min(budget.steps, steps))


def _decide_without_search(history: History, model: Model, budget: Budget) -> Result | None:
    name = builtin_model_name(model)
    result: Result | None
    if name == "txn":
        result = IsolationChecker(history, model, budget).decide_linearizability()
    else:
        result = _try_workload_checker(history, model) if name in _WORKLOADS else None
    title = f"linearizable by model {name!r}"
    if isinstance(result, Violated):
        return replace(result, why=f"not {title}: {result.why.removeprefix(f'{name}: ')}")
    if isinstance(result, Ok):
        return Ok(title, {"model": name, "operations": len(history)})
    return result if isinstance(result, Unknown) and "invocations" in history.missing else None


def _try_workload_checker(history: History, model: Model) -> Result | None:
    tasks = operations_to_linearize(sorted(history, key=lambda o: o.start), model)
    if any(o.op in ("remove", "contains") for o in history) or all(t.end is None for t in tasks):
        return None
    invariant = check_invariant_per_key(history, _WORKLOADS[model.name], model.initial)
    if isinstance(invariant, Violated):
        return invariant
    if model.name == "queue":
        return None
    objects: dict[Any, list[Task]] = {}
    for task in tasks:
        objects.setdefault(task.call.key, []).append(task)
    results = [check_without_search(own, model) for own in objects.values()]
    violations = (result for result in results if isinstance(result, Violated))
    return next(violations, None if None in results else results[0])
