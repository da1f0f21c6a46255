"""A small DPLL SAT solver for finding the order in which a key's versions were written.

Each variable says which of two version chains (runs of consecutive versions) comes first.

It uses unit propagation, branches on the most likely literal and backtracks on conflict (Davis,
Logemann and Loveland, CACM 5(7), 1962).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

Pair = tuple[int, int, int]
"""A SAT literal ``(key, a, b)``, meaning that version chain a of the key precedes chain b."""


def negate_literal(pair: Pair) -> Pair:
    """Negate a SAT literal: turn "version chain A precedes B" into "B precedes A"."""
    key, earlier, later = pair
    return key, later, earlier


def _undo_last_decision(taken: dict[Pair, None], trail: list[tuple[Pair, bool]]) -> Pair | None:
    """Retract the last decision and the literals that it forced; return it, or None if none."""
    while trail:
        literal, is_decision = trail.pop()
        del taken[literal]
        if is_decision:
            return literal
    return None


class OrderSolver:
    """A SAT solver whose literals say that one chain of versions precedes another.

    Groups of clauses that share no variables are solved separately.
    """

    def __init__(self, doubt: Callable[[Pair], int]) -> None:
        """Create a SAT solver.

        The function ``doubt`` scores how implausible a literal is. Literals with lower scores are
        tried first.
        """
        self._doubt = doubt
        self._clauses: dict[tuple[Pair, ...], None] = {}
        self.steps = 0

    def add_clause(self, pairs: Iterable[Pair]) -> tuple[Pair, ...]:
        """Add a SAT clause, and return its literals deduplicated, most plausible first."""
        kept = tuple(sorted(dict.fromkeys(pairs), key=self._doubt))
        self._clauses[kept] = None
        return kept

    def solve(self, max_steps: int) -> dict[Pair, None] | list[tuple[Pair, ...]]:
        """Solve the clauses added so far.

        If they are satisfiable, return an assignment as a dict. Otherwise return a list of clauses
        that cannot all be satisfied.

        The solver gives up when ``steps`` reaches about ``max_steps``; the result is then
        meaningless.
        """
        taken: dict[Pair, None] = {}
        for part in self._independent_components():
            assignment = self._find_satisfying_assignment(part, max_steps)
            if assignment is None:
                return part
            taken |= assignment
        return taken

    def _independent_components(self) -> list[list[tuple[Pair, ...]]]:
        """Group the clauses into components connected by shared variables."""
        # The clauses that use each variable, which is named by the smaller of its two literals.
        using: dict[Pair, list[tuple[Pair, ...]]] = {}
        for pairs in self._clauses:
            for pair in pairs:
                using.setdefault(min(pair, negate_literal(pair)), []).append(pairs)
        parts = []
        left = dict(self._clauses)
        while left:
            first_clause, _ = left.popitem()
            part = [first_clause]
            for pairs in part:  # the list grows during iteration
                for pair in pairs:
                    for other in using.pop(min(pair, negate_literal(pair)), ()):
                        if other in left:
                            del left[other]
                            part.append(other)
            parts.append(part)
        return parts

    def _find_satisfying_assignment(
        self, clauses: list[tuple[Pair, ...]], max_steps: int
    ) -> dict[Pair, None] | None:
        # For each literal, the clauses that contain its negation, and so may become unit clauses.
        against: dict[Pair, list[tuple[Pair, ...]]] = {}
        for pairs in clauses:
            for pair in pairs:
                against.setdefault(negate_literal(pair), []).append(pairs)
        taken: dict[Pair, None] = {}  # the literals assigned true, as an ordered set
        order: list[tuple[Pair, bool]] = []  # the trail: (literal, whether it is a decision)
        forced = [pairs[0] for pairs in clauses if len(pairs) == 1]
        while self.steps < max_steps:
            if self._propagate_units(forced, taken, order, against):
                free = self._next_decision(clauses, taken)
                if free is None:
                    return taken
                taken[free] = None
                order.append((free, True))
                forced = self._forced_literals(free, taken, against)
                continue
            decision = _undo_last_decision(taken, order)
            if decision is None:
                return None
            forced = [negate_literal(decision)]
        return taken

    def _propagate_units(
        self,
        forced: list[Pair],
        taken: dict[Pair, None],
        order: list[tuple[Pair, bool]],
        against: dict[Pair, list[tuple[Pair, ...]]],
    ) -> bool:
        """Run unit propagation from the forced literals; return False on conflict."""
        for pair in forced:  # the list grows during iteration
            if negate_literal(pair) in taken:
                return False
            if pair not in taken:
                taken[pair] = None
                order.append((pair, False))
                forced += self._forced_literals(pair, taken, against)
        return True

    def _forced_literals(
        self, pair: Pair, taken: dict[Pair, None], against: dict[Pair, list[tuple[Pair, ...]]]
    ) -> list[Pair]:
        """Return the literals that unit propagation forces once the literal ``pair`` is true.

        If there is a conflict, the result includes a literal that is already false.
        """
        forced = []
        for pairs in against.get(pair, ()):
            self.steps += 1
            if not any(other in taken for other in pairs):
                left = [other for other in pairs if negate_literal(other) not in taken]
                if not left:  # a conflict: every literal of the clause is false
                    forced.append(pairs[0])
                elif len(left) == 1:
                    forced.append(left[0])
        return forced

    def _next_decision(
        self, clauses: list[tuple[Pair, ...]], taken: dict[Pair, None]
    ) -> Pair | None:
        """Choose the next literal for the SAT solver to branch on, or return None if none is left.

        The choice is the most plausible unassigned literal of a clause that is not yet satisfied.
        """
        for pairs in clauses:
            self.steps += 1
            if not any(pair in taken for pair in pairs):
                return next(pair for pair in pairs if negate_literal(pair) not in taken)
        return None
