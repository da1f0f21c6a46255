"""The transaction dependency graph and the search for its shortest cycles."""

from __future__ import annotations

from collections import deque
from typing import Any, NamedTuple

_MAX_EDGE_VISITS = 2_000_000
"""After this many edge visits, the search settles for the shortest cycle found so far."""

_BACK = -1
"""Sentinel for the start vertex when the cycle search reaches it again."""


class Reason(NamedTuple):
    """The label of a dependency edge between transactions: its ``kind`` and the key involved.

    The kind is ww (write-write), wr (write-read), rw (read-write) or time (real-time order). If the
    edge exists only under an assumed order of the key's versions, ``guess`` holds that assumption.
    """

    kind: str
    key: Any = None
    guess: tuple[int, int, int] | None = None


class Dependency(NamedTuple):
    """A dependency edge from transaction number ``before`` to transaction number ``after``."""

    before: int
    after: int
    reason: Reason


class Graph:
    """A directed graph of the dependencies between transactions.

    To save edges, many-to-many dependencies pass through extra hub vertices, called joints.

    If ``split`` is true, each transaction has a read vertex followed by a write vertex. The graph
    then contains only cycles without two adjacent anti-dependencies, which are exactly the cycles
    that snapshot isolation prohibits (Cerone, Gotsman, "Analysing Snapshot Isolation", PODC 2016).
    """

    def __init__(self, transactions: int, split: bool = False) -> None:
        self.points = 2 if split else 1
        self.transactions = transactions
        count = transactions * self.points
        self.after: list[list[int]] = [[] for _ in range(count)]
        self.reasons: list[list[Reason | None]] = [[] for _ in range(count)]
        if split:
            for first in range(0, count, 2):
                self.add_edge(first, first + 1, None)

    def vertex_for_reads(self, transaction: int) -> int:
        """Return the vertex that represents the transaction's reads."""
        return transaction * self.points

    def vertex_for_writes(self, transaction: int) -> int:
        """Return the vertex that represents the transaction's writes."""
        return transaction * self.points + self.points - 1

    def add_auxiliary_vertex(self) -> int:
        """Add and return a hub vertex, which represents no transaction.

        Routing dependencies through a hub connects m transactions to n others with m + n edges
        instead of m * n.
        """
        self.after.append([])
        self.reasons.append([])
        return len(self.after) - 1

    def add_edge(self, before: int, after: int, reason: Reason | None) -> None:
        """Add a dependency edge to the graph.

        An edge that leaves an auxiliary vertex (one that represents no transaction) is reported
        with the label of the edge that entered that vertex.
        """
        self.after[before].append(after)
        self.reasons[before].append(reason)

    def cyclic_components(self) -> list[list[int]]:
        """Return the strongly connected components that contain a cycle, each sorted."""
        in_degree = [0] * len(self.after)
        for following in self.after:
            for vertex in following:
                in_degree[vertex] += 1
        ready = [vertex for vertex, count in enumerate(in_degree) if not count]
        for vertex in ready:  # Kahn's algorithm: the list grows during iteration
            for later in self.after[vertex]:
                in_degree[later] -= 1
                if not in_degree[later]:
                    ready.append(later)
        if len(ready) == len(in_degree):
            return []
        import networkx as nx  # slow to import, and needed only if there is a cycle

        rest: nx.DiGraph[int] = nx.DiGraph()
        for vertex, count in enumerate(in_degree):
            if count:
                rest.add_edges_from((vertex, later) for later in self.after[vertex])
        found = nx.strongly_connected_components(rest)
        return sorted(sorted(component) for component in found if len(component) > 1)

    def shortest_cycle(self, component: list[int]) -> list[Dependency]:
        """Return the cycle with the fewest transactions in a strongly connected component."""
        return min(self.shortest_cycle_per_vertex(component, shortest=True), key=len)

    def shortest_cycle_per_vertex(
        self, component: list[int], shortest: bool = False
    ) -> list[list[Dependency]]:
        """Return the shortest cycle through each vertex of a strongly connected component.

        If ``shortest`` is true, a cycle is kept only if it is shorter than every cycle found before
        it. In a large component the search stops early, but still returns at least one cycle.
        """
        among = frozenset(component)
        found: list[list[Dependency]] = []
        visited = 0
        for begin in component:
            if begin < self.transactions * self.points:
                below = len(found[-1]) if found and shortest else 0
                cycle, edges = self._shortest_cycle_through(begin, among, below)
                visited += edges
                if cycle:
                    found.append(cycle)
                if found and (visited > _MAX_EDGE_VISITS or (shortest and len(cycle) == 2)):
                    break
        return found

    def _shortest_cycle_through(
        self, begin: int, among: frozenset[int], below: int
    ) -> tuple[list[Dependency], int]:
        """Return the shortest cycle through ``begin`` and the number of edges visited.

        If ``below`` is not 0, only cycles shorter than it are considered.
        """
        distances: dict[int, int] = {begin: 0}
        parents: dict[int, tuple[int, int]] = {}
        queue, visited = deque([begin]), 0
        while queue:
            vertex = queue.popleft()
            if vertex == _BACK:
                return self._trace_back_cycle(begin, parents), visited
            for place, later in enumerate(self.after[vertex]):
                visited += 1
                if later not in among:
                    continue
                distance = distances[vertex] + (step := self._edge_weight(vertex, later))
                later = _BACK if later == begin else later
                if distance < distances.get(later, distance + 1) and not (
                    below and distance >= below
                ):
                    distances[later], parents[later] = distance, (vertex, place)
                    (queue.append if step else queue.appendleft)(later)
        return [], visited

    def _edge_weight(self, vertex: int, later: int) -> int:
        """Return an edge's weight: 1 if it leads to another transaction, else 0."""
        if later >= self.transactions * self.points:
            return 0
        return int(later // self.points != vertex // self.points)

    def _trace_back_cycle(
        self, begin: int, parents: dict[int, tuple[int, int]]
    ) -> list[Dependency]:
        path, vertex = [], _BACK
        while vertex != begin:
            vertex, place = parents[vertex]
            path.append((vertex, self.after[vertex][place], self.reasons[vertex][place]))
        found: list[Dependency] = []
        since, why = begin // self.points, None
        for _, later, reason in reversed(path):
            why = why or reason
            if later < self.transactions * self.points:
                if later // self.points != since and why is not None:
                    found.append(Dependency(since, later // self.points, why))
                since, why = later // self.points, None
        return found
