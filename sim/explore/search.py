"""Exhaustive state-space search: breadth-first, depth-first and iterative deepening.

Breadth first visits states in the order of their distance, so that the first violation found is
a shortest one. The order in which the steps out of a state are tried is fixed: the same model
gives the same counts and the same counterexample, in every interpreter.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import islice

from splitbrain.sim.explore.limits import Budget, BudgetExhausted, describe_depth_limit
from splitbrain.sim.explore.property_checker import PropertyChecker
from splitbrain.sim.explore.state import State
from splitbrain.sim.explore.state_space import EncodedState, StateSpace

BUDGET_CHECK_INTERVAL = 512  # states between checks of the limits
_NEVER = frozenset[int]()  # as the set of visited states: skip no successor
# Here, `code` is an `EncodedState`. Its first item is the fingerprint of the state.
Canonical = Callable[[EncodedState], int]


@dataclass(slots=True)
class SearchState:
    """The progress of a state-space search.

    ``parents`` maps the fingerprint of each visited state to the fingerprint of the state from
    which it was reached.
    """

    space: StateSpace
    checker: PropertyChecker
    budget: Budget
    canonical: Canonical | None = None
    parents: dict[int, int] = field(default_factory=dict)
    depth: int = 0
    why_not: str = ""  # why the search is incomplete, or ""
    may_end: bool = field(init=False)  # whether `should_skip_successors` must be called

    def __post_init__(self) -> None:
        self.may_end = self.checker.whole_steps or self.space.model.prune is not None
        self.space.locals.budget = self.budget

    def fingerprint(self, code: EncodedState) -> int:
        """Return a state's fingerprint, canonicalized if symmetry reduction is on."""
        return code[0] if self.canonical is None else self.canonical(code)

    def visit_initial_states(self) -> list[EncodedState]:
        """Visit, check and return the initial states."""
        initial = []
        for code in self.space.initial_states():
            fp = self.fingerprint(code)
            if fp not in self.parents:
                self.parents[fp] = -1
                initial.append(code)
                self.checker.check_state(code)
        return initial

    def should_skip_successors(self, code: EncodedState) -> bool:
        """Return whether the search must stop at this state instead of visiting its successors.

        It stops if the model prunes the state or a transition invariant is violated.
        """
        if self.checker.whole_steps and self.checker.check_step_invariants(code):
            return True
        prune = self.space.model.prune
        return prune is not None and bool(prune(State(self.space, code)))

    def expand(self, code: EncodedState) -> list[EncodedState]:
        """Check and return a state's unvisited successors, stopping early at a violation."""
        if self.may_end and self.should_skip_successors(code):
            return []
        if self.canonical is not None:
            return self._expand_with_symmetry(code)
        here = code[0]
        fresh = []
        checker, parents = self.checker, self.parents
        nothing_to_check = checker.has_nothing_to_check
        for new in self.space.successors(code, parents):
            if new[0] not in parents:
                parents[new[0]] = here
                fresh.append(new)
                if not nothing_to_check and checker.check_state(new):
                    break
        return fresh

    def _expand_with_symmetry(self, code: EncodedState) -> list[EncodedState]:
        fresh = []
        here = self.fingerprint(code)
        for new in self.space.successors(code, _NEVER):
            fp = self.fingerprint(new)
            if fp not in self.parents:
                self.parents[fp] = here
                fresh.append(new)
                if self.checker.check_state(new):
                    break
        return fresh

    def bytes_per_state(self) -> int:
        """Estimate the memory retained per expanded state: its table entry and fingerprint."""
        if not self.parents:
            return 0
        sizes = [sys.getsizeof(fp) for fp in islice(self.parents, 1000)]
        return round(sys.getsizeof(self.parents) / len(self.parents) + sum(sizes) / len(sizes))


def breadth_first_search(search: SearchState) -> None:
    """Visit all reachable states in breadth-first order."""
    level = search.visit_initial_states()
    budget, space, checker = search.budget, search.space, search.checker
    while level and not checker.has_violation():
        if budget.depth is not None and search.depth >= budget.depth:
            raise BudgetExhausted(describe_depth_limit(budget.depth, len(level)))
        following: list[EncodedState] = []
        for place, code in enumerate(level):
            if not place % BUDGET_CHECK_INTERVAL:
                budget.check_limits_and_report(len(search.parents), space.generated, search.depth)
            following += search.expand(code)
            if checker.has_violation():
                break
        if following:
            search.depth += 1
        level = following


def depth_first_search(search: SearchState) -> None:
    """Visit all reachable states in depth-first order, without a depth limit."""
    stack = [(code, 0) for code in reversed(search.visit_initial_states())]
    budget, space, checker = search.budget, search.space, search.checker
    count = 0
    while stack and not checker.has_violation():
        code, depth = stack.pop()
        if not count % BUDGET_CHECK_INTERVAL:
            budget.check_limits_and_report(len(search.parents), space.generated, search.depth)
        count += 1
        fresh = search.expand(code)
        if fresh:
            search.depth = max(search.depth, depth + 1)
            stack += [(new, depth + 1) for new in reversed(fresh)]


def iterative_deepening_search(search: SearchState) -> None:
    """Search by iterative deepening, which finds shortest counterexamples with a small frontier."""
    bound = 0
    max_depth = search.budget.depth
    while not search.checker.has_violation():
        bound += 1
        if not depth_limited_search(search, bound):
            return
        if max_depth is not None and bound >= max_depth:
            raise BudgetExhausted(f"depth limit of {max_depth} steps reached")


def depth_limited_search(search: SearchState, bound: int) -> bool:
    """Visit all states within ``bound`` steps; return whether deeper states exist.

    A state is expanded again if it is reached by a shorter path.
    """
    search.parents.clear()
    stack = [(code, 0) for code in reversed(search.visit_initial_states())]
    depths = dict.fromkeys(search.parents, 0)
    has_deeper_states = False
    count = 0
    while stack and not search.checker.has_violation():
        code, depth = stack.pop()
        if depths[search.fingerprint(code)] < depth:
            continue
        if not count % BUDGET_CHECK_INTERVAL:
            search.budget.check_limits_and_report(len(depths), search.space.generated, bound)
        count += 1
        if depth < bound:
            successors = _new_or_shallower_successors(search, code, depth, depths)
            stack += [(new, depth + 1) for new in reversed(successors)]
        elif not has_deeper_states:
            after = search.space.successors(code, _NEVER)
            has_deeper_states = any(search.fingerprint(new) not in depths for new in after)
    search.depth = max(search.depth, max(depths.values(), default=0))
    return has_deeper_states


def _new_or_shallower_successors(
    search: SearchState, code: EncodedState, depth: int, depths: dict[int, int]
) -> list[EncodedState]:
    """Return the successor states that are new, or are reached by a shorter path than before."""
    if search.should_skip_successors(code):
        return []
    nearer = []
    here = search.fingerprint(code)
    for new in search.space.successors(code, _NEVER):
        fp = search.fingerprint(new)
        before = depths.get(fp)
        if before is None or before > depth + 1:
            depths[fp] = depth + 1
            search.parents[fp] = here
            nearer.append(new)
            if before is None and search.checker.check_state(new):
                break
    return nearer
