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
from splitbrain.sim.check.linearizable.activity import (
    copy_activity,
    is_consistent,
    measure_activity,
)
from splitbrain.sim.check.linearizable.builtin_models import builtin_model_name
from splitbrain.sim.check.linearizable.guided_search import Hint
from splitbrain.sim.check.linearizable.input_ambiguity import downgrade_if_ambiguous
from splitbrain.sim.check.linearizable.search_input import Task, operations_to_linearize
from splitbrain.sim.check.result import Result, Violated
from splitbrain.sim.check.workloads.checker import check_invariant_per_key
from splitbrain.sim.check.workloads.grow_only_linearizability import check_without_search
from splitbrain.sim.check.workloads.reporting import Finding
from splitbrain.sim.history.operations import History

_BRIEF_STEPS = 5_000
"""The budget of the search for per-object details, once the verdict is known."""
_MAX_SEARCH_BITS = 4 * 10**9
"""Each search step stores a bit per indeterminate update of its object."""
# The workload invariant that applies to each data type.
_WORKLOADS = {"set": "set", "counter": "counter", "queue": "total-queue"}


def analyse_linearizability(
    history: History,
    model: Model,
    budget: Budget,
    *,
    orders: bool = False,
    hint: Hint | None = None,
) -> Analysis:
    """Check whether a history is linearizable, and return the analysis with its verdict.

    The per-object results in ``parts`` are present only if the verdict came from the general search
    rather than from a specialized checker. ``orders`` and ``hint`` are as for `analyse_history`.
    """
    result = _decide_without_search(history, model, budget)
    if result is None:
        limited = _limit_budget_to_memory(history, model, budget)
        return analyse_history(history, model, limited, orders=orders, hint=hint)
    analysis = Analysis(result, model.name, ())
    # The verdict is known, but only a search has per-object details. Use them if it agrees.
    if len(history) <= _BRIEF_STEPS:
        brief = replace(budget, steps=min(budget.steps, _BRIEF_STEPS), defer_after=None)
        searched = analyse_history(replace(history, unclear=()), model, brief, orders=orders)
        same_verdict = searched.result.verdict == result.verdict
        if same_verdict and is_consistent(searched.result) == is_consistent(result):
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
    """Return the verdict of a specialized checker, or None if a search is needed."""
    name = builtin_model_name(model)
    title = f"linearizable by model {name!r}"
    facts = {"model": name, "operations": len(history)}
    if name == "txn":
        from splitbrain.sim.check.transactions.checker import IsolationChecker

        result = IsolationChecker(history, model, budget).decide_linearizability()
        if isinstance(result, Violated):
            return Finding.of(result).under(f"not {title}").record(copy_activity(result))
        if result is not None and is_consistent(result):
            return copy_activity(result).verdict(title, facts)
        return result if "invocations" in history.missing else None
    if name not in _WORKLOADS:
        return None
    tasks = operations_to_linearize(sorted(history, key=lambda o: o.start), model)
    decision = _try_workload_checker(history, tasks, model)
    if decision is False:
        return None
    evidence = measure_activity(tasks, model, history)
    if decision is True:
        return evidence.verdict(title, facts)
    return decision.under(f"not {title}").record(evidence)


def _try_workload_checker(history: History, tasks: list[Task], model: Model) -> Finding | bool:
    """Return a violation, or whether the history is known to be linearizable."""
    if any(o.op in ("remove", "contains") for o in history) or all(t.end is None for t in tasks):
        return False
    invariant = check_invariant_per_key(history, _WORKLOADS[model.name], model.initial)
    if isinstance(invariant, Violated):
        finding = Finding.of(invariant)
        # The message already names the model; only total-queue has a name of its own.
        if model.name == "queue":
            return finding
        return finding._replace(rule=finding.rule._replace(title=""))
    if model.name == "queue":
        return False
    objects: dict[Any, list[Task]] = {}
    for task in tasks:
        objects.setdefault(task.call.key, []).append(task)
    results = [check_without_search(own, model) for own in objects.values()]
    for result in results:
        if isinstance(result, Finding):
            return result
    return all(results)
