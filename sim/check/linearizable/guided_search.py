"""Looks for a linearization near the order that a run recorded.

Suppose that twenty appends timed out, and a read then shows three of them. The general search may
try every order of every subset of the twenty before it finds those three. But the servers' log says
which of them took effect, and in which order. We call that list a *hint*.

A hint comes from the system under test, so it is never trusted. It only restricts the general
search: the indeterminate operations that it omits are dropped, and the others keep its order. The
search still enforces real-time order, and the model still checks every result. Since an
indeterminate operation may always be dropped, a linearization of the restricted history is one of
the whole history. If there is none, the hint may be wrong, so nothing follows.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from splitbrain.sim.check.linearizable.model import Call, Model
from splitbrain.sim.check.linearizable.search import Search
from splitbrain.sim.check.linearizable.search_input import SearchInput, Task

Hint = Callable[[], Sequence[int]]
"""Returns the ids of the operations that seem to have taken effect, in that order.

It is a function because only a hard history needs it.
"""


class _RankedValue(NamedTuple):
    """The argument of an indeterminate call, with the call's position in the hint."""

    rank: int
    value: Any


class _RankedState(NamedTuple):
    """A state of the model, with the lowest rank that may still be linearized."""

    next_rank: int
    state: Any


class GuidedSearch:
    """A resumable search for a linearization of one object that follows a hint."""

    def __init__(self, tasks: Sequence[Task], model: Model, hinted_ids: Sequence[int]) -> None:
        indeterminate = {task.operation.id for task in tasks if task.end is None}
        in_order = dict.fromkeys(each for each in hinted_ids if each in indeterminate)
        ranks = {operation_id: rank for rank, operation_id in enumerate(in_order)}
        self._indexes: list[int] = []  # where each task that is kept stands in `tasks`
        kept: list[Task] = []
        for index, task in enumerate(tasks):
            if task.end is not None:
                kept.append(task)
            elif task.operation.id in ranks:
                ranked = _RankedValue(ranks[task.operation.id], task.call.value)
                kept.append(task._replace(call=task.call._replace(value=ranked)))
            else:
                continue
            self._indexes.append(index)
        self._searches = _searches(kept, model) if indeterminate else iter(())
        self._search = next(self._searches, None)

    def run(self, steps: int) -> list[int] | None:
        """Continue for at most ``steps`` steps, and return a linearization if one was found.

        The linearization lists indexes into ``tasks``.
        """
        while self._search is not None and steps > 0:
            search = self._search
            steps_before = search.steps
            if search.run(steps):
                return [self._indexes[index] for index in search.current_linearization()]
            steps -= search.steps - steps_before
            if search.found is False:
                self._search = next(self._searches, None)
        return None


def _searches(tasks: Sequence[Task], model: Model) -> Iterator[Search]:
    """Yield a search that follows the hint exactly, and then a slower one that may skip calls.

    A committed command has no effect if, for example, its session has expired.
    """
    for may_skip in (False, True):
        yield Search(SearchInput(tasks, _ranked_model(model, may_skip=may_skip)))


def _ranked_model(model: Model, *, may_skip: bool) -> Model:
    """Restrict a model so that it accepts ranked calls only in the order of their ranks."""

    def step(before: _RankedState, call: Call, result: Any) -> tuple[bool, _RankedState]:
        next_rank = before.next_rank
        if isinstance(call.value, _RankedValue):
            rank, value = call.value
            is_in_order = rank >= next_rank if may_skip else rank == next_rank
            if not is_in_order:
                return False, before
            call = call._replace(value=value)
            next_rank = rank + 1
        is_legal, after = model.step(before.state, call, result)
        return is_legal, _RankedState(next_rank, after)

    return Model(model.name, _RankedState(0, model.initial), step, reads=model.reads)
