"""The Wing-Gong linearizability search, with Lowe's memoization (WGL).

Wing and Gong ("Testing and verifying concurrent objects", J. Parallel and Distributed Computing 17,
1993) try each operation whose predecessors are all linearized, and backtrack when stuck. Lowe
("Testing for linearizability", Concurrency and Computation 29(4), 2017) caches each configuration
(set of linearized operations, state) so that none is explored twice.

This version differs in three ways. The candidates for each point of the history are precomputed
(:mod:`~splitbrain.sim.check.linearizable.search_input`) instead of kept in a linked list. The
linearized set is one small integer, because it contains every operation that completed before the
first unlinearized completion. And these rules prune the search without losing solutions:

* An indeterminate operation is not linearized where it would leave the state unchanged.
* Of several indeterminate operations with equal calls, only the earliest is tried. It can replace a
  later one in any order, since it started earlier and has no end.
* Once every completed operation is linearized, the rest may be omitted.
* A completed read whose result matches the state is linearized at once, with no alternatives. It
  changes no state, so it can be moved here in any order that has it later.

One budget step enters or leaves one configuration.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain, islice

from splitbrain.sim.check.linearizable.search_input import Entry, SearchInput


class Search:
    """A resumable linearizability search for one object.

    ``found`` is True if a linearization exists, False if none does, and None while undecided.
    ``furthest`` is the number of completions in the longest prefix linearized so far. If ``found``
    is False, no longer prefix is linearizable, given the eventual results of pending operations.
    """

    __slots__ = ("_mask", "_stack", "_state", "_tries", "found", "furthest", "problem", "steps")

    def __init__(self, problem: SearchInput) -> None:
        self.problem = problem
        self.found: bool | None = None if problem.returns else True
        self.furthest = self.steps = 0
        self._mask = self._state = 0
        # For each operation linearized so far: the candidates left to try instead of it, the mask
        # and the state id before it, and its index.
        self._stack: list[tuple[Iterator[Entry], int, int, int]] = []
        self._tries = self._next_candidates(0)

    def _next_candidates(self, at: int) -> Iterator[Entry]:
        """Return the operations that may be linearized next.

        ``at`` is the search's position in the history, as an index into the completion events.

        Operations in progress come first, followed by operations with an unknown outcome.
        """
        problem = self.problem
        if at >= len(problem.returns):
            return iter(())
        pending = problem.available[at]
        if not pending:
            return iter(problem.open[at])
        return chain(problem.open[at], islice(problem.waiting, pending))

    def run(self, steps: int) -> bool | None:
        """Continue the search for at most ``steps`` steps.

        Return whether the history is linearizable, or None if the search has not finished.

        This is deliberately one long function, because its inner loop is the hot path.
        """
        if self.found is not None:
            return self.found
        problem = self.problem
        opened, available, waiting = problem.open, problem.available, problem.waiting
        due, shift, places = problem.due, problem.shift, problem.space.places
        # `SearchInput` describes the layout of a mask, and `Entry` the fields of a candidate.
        n_completions = len(problem.returns)
        one_completion = 1 << shift  # adding this to a mask moves it to the next completion
        stack, tries, mask, state = self._stack, self._tries, self._mask, self._state
        furthest, at = self.furthest, mask >> shift
        push, pop = stack.append, stack.pop
        used = 0
        for used in range(1, steps + 1):  # noqa: B007
            for care, need, bit, row, task in tries:
                if mask & care != need:
                    continue
                after = row[state]
                if after < 0:  # the result is illegal in this state
                    continue
                new = mask | bit
                if bit == due[at]:
                    # Pass each completion whose operation is linearized, and free its bit.
                    while new & due[at]:
                        new += one_completion - due[at]
                        at += 1
                    if at > furthest:
                        furthest = at
                seen = places[after]  # the masks already explored with this state
                if new in seen:
                    at = mask >> shift
                    if row.eager:  # a matching read has no alternatives, so backtrack
                        tries = iter(())
                        break
                    continue
                seen.add(new)
                if row.eager:
                    tries = iter(())
                push((tries, mask, state, task))
                mask, state = new, after
                if at == n_completions:
                    self.found = True
                elif available[at]:  # `_next_candidates`, inlined for speed
                    tries = chain(opened[at], islice(waiting, available[at]))
                else:
                    tries = iter(opened[at])
                break
            else:  # no candidate is left: backtrack
                if not stack:
                    self.found = False
                    break
                tries, mask, state, _ = pop()
                at = mask >> shift
            if self.found:
                break
        self._tries, self._mask, self._state, self.furthest = tries, mask, state, furthest
        self.steps += used
        return self.found

    def current_linearization(self) -> list[int]:
        """Return the operations linearized so far, in order; after success, a linearization."""
        return [task for _, _, _, task in self._stack]

    def final_state(self) -> object:
        """Return the model state after the operations linearized so far."""
        return self.problem.space.states[self._state]
