"""Checks linearizability per object, interleaving the searches within a shared budget."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from time import monotonic
from typing import Any, Literal

from splitbrain.sim.check.linearizable.activity import COMPLETED, measure_activity
from splitbrain.sim.check.linearizable.explain import Failure, explain_violation
from splitbrain.sim.check.linearizable.guided_search import GuidedSearch, Hint
from splitbrain.sim.check.linearizable.input_ambiguity import downgrade_if_ambiguous
from splitbrain.sim.check.linearizable.model import Model
from splitbrain.sim.check.linearizable.model_selection import select_model
from splitbrain.sim.check.linearizable.search import Search
from splitbrain.sim.check.linearizable.search_input import (
    SearchInput,
    Task,
    operations_to_linearize,
)
from splitbrain.sim.check.linearizable.strict_booleans import to_plain_value
from splitbrain.sim.check.linearizable.unique_write_registers import Zones, can_use_zone_check
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.check.search_progress import search_progress
from splitbrain.sim.history.operations import History, Operation

_FIRST_TURN = 256  # steps of the first turn of each object; every later turn is twice as long
_LONGEST_TURN = 1 << 14
_TIMED_TURN = 1 << 11  # the longest turn when there is a time limit
_EASY_STEPS_PER_OPERATION = 4  # a search that takes more steps than this also tries the hint
_EXPLAIN_AT_LEAST = 20_000  # the lowest default step limit of a search that explains a violation

LINEARIZABLE = Obligation("linearizable")
REAL_TIME = Obligation("real-time-order")
NO_INVOCATIONS = (
    "the history has no invocations, so real-time order cannot be checked; "
    "use --consistency serializable or another level below strict"
)


class SearchDeferred(Exception):
    """A search was abandoned at its budget's ``defer_after``, before the budget was exhausted."""


@dataclass(frozen=True, slots=True)
class Budget:
    """Resource limits for checking a history. Invalid limits raise ValueError.

    Attributes:
        steps: Total search steps.
        seconds: Wall-clock limit. With None, the verdict is the same on every machine.
        explain: The step limit for each of the extra searches that explain a violation once it is
            found. None allows twice the steps that finding it took. With 0, the explanation says
            only where the search got stuck.
        defer_after: Raise ``SearchDeferred`` if a search needs more than about this many steps.
            Campaigns use this to postpone hard histories until the easy ones are checked. It never
            changes a verdict.
    """

    steps: int = 2_000_000
    seconds: float | None = None
    explain: int | None = None
    defer_after: int | None = field(default=None, repr=False, kw_only=True)

    def __post_init__(self) -> None:
        if self.steps < 1:
            raise ValueError(f"budget steps must be at least 1, got {self.steps}")
        if self.seconds is not None and not self.seconds > 0:
            raise ValueError(f"budget seconds must be positive or None, got {self.seconds}")
        if self.explain is not None and self.explain < 0:
            raise ValueError(
                f"Budget.explain, the step limit for explaining a violation, must be at "
                f"least 0 or None, got {self.explain}"
            )

    def checkpoint(self, steps: int) -> None:
        """Internal. Record the steps of an unfinished search, and defer it if that is due."""
        search_progress.steps = steps
        search_progress.limit = self.steps
        self.defer_if_spent(steps)

    def defer_if_spent(self, steps: int) -> None:
        """Raise ``SearchDeferred`` if an unfinished search has taken ``defer_after`` steps."""
        if self.defer_after is not None and self.defer_after <= steps < self.steps:
            raise SearchDeferred


@dataclass(frozen=True, slots=True)
class Part:
    """The linearizability verdict and search statistics for one object.

    Attributes:
        returned: The number of completed operations.
        ordered: How many of them are known to be linearizable.
        method: "zones" (unique writes, no search needed), "search", or "" if not started.
        order: A linearization, if one was requested and exists.
    """

    key: Any
    operations: int
    returned: int
    verdict: Literal["ok", "violated", "unknown"]
    ordered: int
    steps: int
    method: Literal["zones", "search", ""]
    order: tuple[Operation, ...] | None = None


@dataclass(frozen=True, slots=True)
class Analysis:
    """The result of a linearizability check, with per-object details in ``parts``.

    ``failures`` normally explains only the first violation. If the caller asked for each object's
    linearization order, it has one entry per non-linearizable object.
    """

    result: Result
    model: str
    parts: tuple[Part, ...]
    failures: tuple[Failure, ...] = ()

    @property
    def failure(self) -> Failure | None:
        """The details of the linearizability violation in ``result``, or None if it has none."""
        return self.failures[0] if self.failures else None

    @property
    def search_step_count(self) -> int:
        """Total search steps, excluding those spent on explaining a violation."""
        return sum(part.steps for part in self.parts)


def check(
    history: History | Iterable[Operation],
    model: Model | str | None = None,
    budget: Budget | None = None,
) -> Result:
    """Check whether a history is linearizable.

    Args:
        history: The operations to check.
        model: A :class:`Model` or the name of a built-in one. Defaults to the model that the
            history names, or else the only one that fits its operations.
        budget: Search limits. The result is ``Unknown`` if they are exhausted, or if no result
            tests the state, as in a history without reads.

    Raises:
        ModelError: If the history does not fit the model.
    """
    return analyse_history(history, model, budget).result


def analyse_history(
    history: History | Iterable[Operation],
    model: Model | str | None = None,
    budget: Budget | None = None,
    *,
    orders: bool = False,
    hint: Hint | None = None,
) -> Analysis:
    """Check linearizability like :func:`check`, and return per-object details.

    If ``orders`` is true, each object's linearization is kept and checking continues past the first
    violation. For an ambiguous history, the verdict may be ``Unknown`` even though a failure is
    listed; that failure applies to the default interpretation of the file.

    A ``hint`` may speed up the search for a linearization. A wrong one changes no verdict, and the
    steps spent on following it are not taken from the budget.
    """
    if not isinstance(history, History):
        history = History.of(history)
    chosen = select_model(history, model)
    budget = budget or Budget()
    analysis = _Checker(history, chosen, budget, orders, hint).analyse_objects()
    quick = replace(budget, explain=0)

    def recheck(history: History, model: Model) -> Result:
        return _Checker(history, model, quick, orders=False).analyse_objects().result

    return replace(
        analysis, result=downgrade_if_ambiguous(analysis.result, history, chosen, recheck)
    )


class _ObjectCheck:
    """The resumable linearizability check of one object."""

    def __init__(self, key: Any, tasks: Sequence[Task], model: Model, keep: bool) -> None:
        self.key = key
        self.tasks = tasks
        self._model = model
        self._keep = keep  # whether to store the linearization
        self._order: tuple[Operation, ...] | None = None
        self.returned = sum(task.end is not None for task in tasks)
        self.verdict: bool | None = None
        self.ordered = self.steps = 0
        self.method: Literal["zones", "search", ""] = ""
        self._search: Search | None = None
        self._guided: GuidedSearch | None = None

    def run(self, steps: int) -> None:
        """Continue checking this object for at most ``steps`` steps."""
        if self.method == "" and can_use_zone_check(self.tasks, self._model):
            self.method = "zones"
            zones = Zones(self.tasks, self._model)
            self.verdict = zones.linearizable
            self.ordered = self.returned if self.verdict else self._count_linearizable_prefix_ops()
            self._store_linearization(zones.build_linearization)
            return
        if self._search is None:
            self.method = "search"
            self._search = Search(SearchInput(self.tasks, self._model))
        self.verdict = self._search.run(steps)
        self.steps, self.ordered = self._search.steps, self._search.furthest
        self._store_linearization(self._search.current_linearization)

    def follow_hint(self, hint: Hint, steps: int) -> None:
        """Follow the hint for at most ``steps`` steps, if the general search finds this hard."""
        is_hard = self.steps > _FIRST_TURN + _EASY_STEPS_PER_OPERATION * len(self.tasks)
        if self.verdict is not None or not is_hard:
            return
        if self._guided is None:
            self._guided = GuidedSearch(self.tasks, self._model, hint())
        order = self._guided.run(steps)
        if order is not None:
            self.verdict = True
            self.ordered = self.returned
            self._store_linearization(lambda: order)

    def _store_linearization(self, order: Callable[[], list[int]]) -> None:
        if self._keep and self.verdict:
            self._order = tuple(self.tasks[number].operation for number in order())

    def _count_linearizable_prefix_ops(self) -> int:
        """Count the completed operations in the history's longest linearizable prefix."""

        def prefix_fails(returns: int) -> bool:
            return not Zones(self.tasks, self._model, returns + 1).linearizable

        return bisect_left(range(self.returned), True, key=prefix_fails)

    def release_search_memory(self) -> None:
        """Free the search's memory."""
        self._search = None
        self._guided = None

    def summary(self) -> Part:
        """Return this object's current verdict and statistics."""
        words: dict[bool | None, Literal["ok", "violated", "unknown"]]
        words = {True: "ok", False: "violated", None: "unknown"}
        return Part(
            key=to_plain_value(self.key),
            operations=len(self.tasks),
            returned=self.returned,
            verdict=words[self.verdict],
            ordered=self.ordered,
            steps=self.steps,
            method=self.method,
            order=self._order,
        )


class _Checker:
    """Checks the linearizability of all objects in a history, taking turns between them.

    An object that is slow to check therefore cannot delay finding a violation in another object.
    """

    def __init__(
        self, history: History, model: Model, budget: Budget, orders: bool, hint: Hint | None = None
    ) -> None:
        self._history, self._model, self._budget = history, model, budget
        self._orders = orders
        self._hint = None if hint is None else cache(hint)
        operations = sorted(history.operations, key=lambda o: o.start)
        self._tasks = operations_to_linearize(operations, model)
        self._objects = _partition_by_object(self._tasks, model, orders)
        self._left = budget.steps  # the steps not yet spent
        self._until = None if budget.seconds is None else monotonic() + budget.seconds

    def analyse_objects(self) -> Analysis:
        """Check the objects, explain any violations and return the analysis."""
        failures = tuple(map(self._explain_failure, self._find_failing_objects()))
        parts = tuple(each.summary() for each in self._objects)
        result = self._build_result(failures[0] if failures else None, parts)
        return Analysis(result, self._model.name, parts, failures)

    def _find_failing_objects(self) -> list[_ObjectCheck]:
        """Check the objects in turn, and return those that are not linearizable.

        Each round allows more search steps than the previous one. Checking stops at the first
        violation, unless the caller asked for every object's linearization order.
        """
        undecided, turn = self._objects, _FIRST_TURN
        bad: list[_ObjectCheck] = []
        while undecided:
            for each in undecided:
                if self._is_budget_exhausted():
                    return bad
                self._budget.checkpoint(self._budget.steps - self._left)
                before = each.steps
                each.run(min(turn, self._left))
                self._left -= each.steps - before
                if self._hint is not None:
                    each.follow_hint(self._hint, turn)
                if each.verdict is False:
                    bad.append(each)
                    if not self._orders:
                        return bad
                if each.verdict:
                    each.release_search_memory()
            undecided = [each for each in undecided if each.verdict is None]
            turn = min(2 * turn, _LONGEST_TURN if self._until is None else _TIMED_TURN)
        return bad

    def _is_budget_exhausted(self) -> bool:
        return self._left <= 0 or (self._until is not None and monotonic() >= self._until)

    def _explain_failure(self, bad: _ObjectCheck) -> Failure:
        """Explain why an object's history is not linearizable.

        This runs several more searches, so it may take longer than finding the violation did.
        """
        steps = self._budget.explain
        if steps is None:
            steps = max(_EXPLAIN_AT_LEAST, min(2 * bad.steps, self._budget.steps))
        bad.release_search_memory()
        return explain_violation(bad.key, bad.tasks, self._model, bad.ordered, steps)

    def _build_result(self, failure: Failure | None, parts: tuple[Part, ...]) -> Result:
        evidence = measure_activity(self._tasks, self._model, self._history)
        if failure is not None:
            last = failure.operation
            of = "" if failure.key is None else f" of {failure.key!r}"
            why = f"not linearizable by model {self._model.name!r}: the operations{of}"
            # The latest update explains the state that the result contradicts.
            updates = [o for o in failure.prefix or () if o.op not in self._model.reads]
            return evidence.violate(
                LINEARIZABLE,
                f"{why} have no order that explains their results",
                (last.client,),
                last.end or 0,
                operations=(*updates[-1:], last),
                explanation=failure.summary_sentence(),
            )
        if undecided := [part for part in parts if part.verdict == "unknown"]:
            evidence.undecided(LINEARIZABLE, self._describe_exhausted_budget(undecided, len(parts)))
        if parts and "invocations" in self._history.missing:
            evidence.undecided(REAL_TIME, NO_INVOCATIONS)
        facts = {
            "model": self._model.name,
            "operations": len(self._history),
            "returned": evidence[COMPLETED],
            "objects": len(parts),
            "steps": sum(part.steps for part in parts),
        }
        return evidence.verdict(f"linearizable by model {self._model.name!r}", facts)

    def _describe_exhausted_budget(self, undecided: list[Part], objects: int) -> str:
        worst = min(undecided, key=lambda part: part.ordered / max(1, part.returned))
        of = "" if worst.key is None else f" of {worst.key!r}"
        spent = f"{self._budget.steps:,} steps" if self._left <= 0 else f"{self._budget.seconds} s"
        return (
            f"search budget of {spent} exhausted: {len(undecided):,} of {objects:,} "
            "objects undecided; "
            f"{worst.ordered:,} of the {worst.returned:,} completed operations{of} were linearized"
        )


def _partition_by_object(tasks: Iterable[Task], model: Model, keep: bool) -> list[_ObjectCheck]:
    """Partition operations by object, skipping objects with no completed operation."""
    members: dict[Any, list[Task]] = {}
    for task in tasks:
        members.setdefault(model.object_accessed_by(task.call), []).append(task)
    objects = [_ObjectCheck(key, own, model, keep) for key, own in members.items()]
    return [each for each in objects if each.returned]
