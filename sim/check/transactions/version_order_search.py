"""Searches for a cycle-free version order when the reads do not determine one.

For registers this is NP-complete (Papadimitriou, J. ACM 26(4), 1979). The search starts from the
real-time order of each key's versions. If that gives a dependency cycle, at least one assumed
ordering in the cycle must be reversed. There is a violation only if every order has a cycle.
"""

from __future__ import annotations

from collections.abc import Iterable
from heapq import heapify, heappop, heappush
from itertools import pairwise
from time import monotonic

from splitbrain.sim.check.linearizable import Budget
from splitbrain.sim.check.transactions.dependency_graph import Dependency, Graph, Reason
from splitbrain.sim.check.transactions.read_write_sets import UncheckableHistory
from splitbrain.sim.check.transactions.sat_solver import OrderSolver, Pair, negate_literal
from splitbrain.sim.check.transactions.version_chains import Chains, add_overwrite_edges
from splitbrain.sim.check.transactions.versions import INITIAL_WRITER, Versions

_EDGES_PER_STEP = 16
"""The number of graph edges processed per budget step."""


class VersionOrderSearch:
    """Searches for an order of each key's versions that gives no transaction dependency cycle."""

    def __init__(
        self, graph: Graph, keys: list[Chains], versions: Versions, budget: Budget
    ) -> None:
        self._graph, self._budget = graph, budget
        self._keys = [chains for chains in keys if self._can_order_affect_verdict(chains)]
        self._chain_times = [
            [_estimate_chain_time(chain, chains, versions) for chain in chains.others]
            for chains in self._keys
        ]

    def _can_order_affect_verdict(self, chains: Chains) -> bool:
        """Return whether the order of the writes to a key can affect the isolation verdict.

        The order of versions that nobody read matters only under snapshot isolation, which forbids
        concurrent writers.
        """
        if len(chains.others) < 2:
            return False
        unread = all(len(c) == 1 and c[0] not in chains.key.readers for c in chains.others)
        is_snapshot_isolation = self._graph.points == 2  # only its graph splits each transaction
        return is_snapshot_isolation or not unread

    def find_unavoidable_cycle(self) -> list[Dependency]:
        """Search for a version order that leaves the dependency graph acyclic.

        Return [] if one exists. Otherwise return a representative dependency cycle.

        Each cycle found adds a clause that reverses at least one of its assumed orderings. Raises
        `UncheckableHistory` if the budget runs out.
        """
        solver = OrderSolver(self._real_time_inversion_score)
        cycle_by_clause: dict[tuple[Pair, ...], list[Dependency]] = {}
        deadline = monotonic() + (self._budget.seconds or 0)
        steps = min(self._budget.steps, self._budget.defer_after or self._budget.steps)
        decided: dict[Pair, None] = {}
        while cycles := self._cycles_under_order(decided):
            for cycle in cycles:
                guesses = [d.reason.guess for d in cycle if d.reason.guess is not None]
                clause = solver.add_clause(map(negate_literal, guesses))
                cycle_by_clause.setdefault(clause, cycle)
            solver.steps += 1 + sum(map(len, self._graph.after)) // _EDGES_PER_STEP
            solution = solver.solve(steps)
            self._budget.checkpoint(solver.steps)
            is_late = self._budget.seconds is not None and monotonic() > deadline
            if solver.steps >= self._budget.steps or is_late:
                raise UncheckableHistory(
                    "search budget exhausted: too few reads to infer the version order; "
                    "use a list-append workload, whose reads reveal the order of the "
                    "writes"
                )
            if isinstance(solution, list):  # unsatisfiable clauses: every order has a cycle
                return min(
                    (cycle_by_clause[pairs] for pairs in solution), key=self._explanation_cost
                )
            decided = solution
        return []

    def _real_time_inversion_score(self, pair: Pair) -> int:
        """Score how strongly an assumed order of two version chains contradicts real time.

        A higher score means that the order is less plausible.
        """
        key, first, second = pair
        return self._chain_times[key][first] - self._chain_times[key][second]

    def _explanation_cost(self, cycle: list[Dependency]) -> tuple[int, int, int, int]:
        """Return a sort key for choosing which dependency cycle to report.

        Cycles rank better if they assume fewer version orders, especially orders that contradict
        real time.
        """
        guesses = [d.reason.guess for d in cycle if d.reason.guess is not None]
        against = [pair for pair in guesses if self._real_time_inversion_score(pair) > 0]
        overwrites = [d for d in cycle if d.reason.kind == "ww"]
        return len(against), len(guesses), len(cycle), len(overwrites)

    def _cycles_under_order(self, decided: Iterable[Pair]) -> list[list[Dependency]]:
        """Return the transaction dependency cycles that arise under an assumed version order.

        ``decided`` holds the assumed pairwise orderings.
        """
        after, reasons = self._graph.after, self._graph.reasons
        # The assumed edges are added to the shared graph, and cut off again before returning.
        lengths = [len(points) for points in after]
        by_key: dict[int, list[Pair]] = {}
        for pair in decided:
            by_key.setdefault(pair[0], []).append(pair)
        for place, chains in enumerate(self._keys):
            pairs = by_key.get(place, [])
            order = _sort_chains_by_time(self._chain_times[place], pairs)
            for first, second in pairwise(order):
                self._add_assumed_edges(chains, (place, first, second))
            for pair in pairs:
                self._add_assumed_edges(chains, pair)
        components = self._graph.cyclic_components()
        cycles = [
            cycle
            for component in components
            for cycle in self._graph.shortest_cycle_per_vertex(component)
        ]
        for point, length in enumerate(lengths):
            del after[point][length:], reasons[point][length:]
        return cycles

    def _add_assumed_edges(self, chains: Chains, pair: Pair) -> None:
        _, first, second = pair
        ww, rw = (Reason(kind, chains.key.name, pair) for kind in ("ww", "rw"))
        last_writer = chains.others[first][-1]
        next_writer = chains.others[second][0]
        add_overwrite_edges(self._graph, chains, last_writer, next_writer, ww, rw)


def _estimate_chain_time(chain: list[int], chains: Chains, versions: Versions) -> int:
    """Return a sort key that estimates when a chain of versions was current.

    The key is the earliest end time plus the latest start time of the transactions that wrote or
    read those versions.

    For a linearizable register, sorting by this gives a valid write order (the zones of Gibbons and
    Korach, SIAM J. Computing 26(4), 1997).
    """
    among = [n for writer in chain for n in (writer, *chains.key.readers.get(writer, ()))]
    operations = [versions.transactions[n].operation for n in among if n != INITIAL_WRITER]
    start: int = max(operation.start for operation in operations)
    ends = [o.end for o in operations if o.kind == "ok" and o.end is not None]
    return start + min(ends, default=start)


def _sort_chains_by_time(times: list[int], pairs: list[Pair]) -> list[int]:
    """Sort chains of consecutive versions by when they were probably written.

    The result respects the ordering constraints in ``pairs``.
    """
    order = sorted(range(len(times)), key=times.__getitem__)
    if not pairs:
        return order
    later: dict[int, list[int]] = {}
    n_predecessors = [0] * len(times)
    for _, first, second in pairs:
        later.setdefault(first, []).append(second)
        n_predecessors[second] += 1
    ready = [(times[chain], chain) for chain in order if not n_predecessors[chain]]
    heapify(ready)
    sorted_chains = []
    while ready:
        _, chain = heappop(ready)
        sorted_chains.append(chain)
        for following in later.get(chain, ()):
            n_predecessors[following] -= 1
            if not n_predecessors[following]:
                heappush(ready, (times[following], following))
    if len(sorted_chains) != len(times):
        return order  # the pairs contradict each other, which the graph will show
    return sorted_chains
