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
        self.points = 2 if split else 1  # vertices per transaction
        self.transactions = transactions
        count = transactions * self.points
        # after[v] lists the successors of vertex v, and reasons[v] the labels of those edges.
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
        components = nx.strongly_connected_components(rest)
        return sorted(sorted(component) for component in components if len(component) > 1)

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
        cycles: list[list[Dependency]] = []
        visited = 0
        for begin in component:
            if self._is_auxiliary(begin):
                continue
            # Look only for cycles shorter than this; 0 means that there is no limit.
            below = len(cycles[-1]) if cycles and shortest else 0
            cycle, edges = self._shortest_cycle_through(begin, among, below)
            visited += edges
            if cycle:
                cycles.append(cycle)
            if shortest and len(cycle) == 2:  # no cycle is shorter
                break
            if cycles and visited > _MAX_EDGE_VISITS:
                break
        return cycles

    def _is_auxiliary(self, vertex: int) -> bool:
        return vertex >= self.transactions * self.points

    def _shortest_cycle_through(
        self, begin: int, among: frozenset[int], below: int
    ) -> tuple[list[Dependency], int]:
        """Return the shortest cycle through ``begin`` and the number of edges visited.

        If ``below`` is not 0, only cycles shorter than it are considered.
        """
        distances: dict[int, int] = {begin: 0}
        parents: dict[int, tuple[int, int]] = {}  # vertex → its parent, and the index of that edge
        queue = deque([begin])
        visited = 0
        while queue:
            vertex = queue.popleft()
            if vertex == _BACK:
                return self._trace_back_cycle(begin, parents), visited
            for edge_index, later in enumerate(self.after[vertex]):
                visited += 1
                if later not in among:
                    continue
                weight = self._edge_weight(vertex, later)
                distance = distances[vertex] + weight
                target = _BACK if later == begin else later
                if target in distances and distances[target] <= distance:
                    continue
                if below and distance >= below:
                    continue
                distances[target] = distance
                parents[target] = (vertex, edge_index)
                # With weights of 0 and 1, this keeps the queue sorted by distance.
                if weight:
                    queue.append(target)
                else:
                    queue.appendleft(target)
        return [], visited

    def _edge_weight(self, vertex: int, later: int) -> int:
        """Return an edge's weight: 1 if it leads to another transaction, else 0."""
        if later >= self.transactions * self.points:
            return 0
        return int(later // self.points != vertex // self.points)

    def _trace_back_cycle(
        self, begin: int, parents: dict[int, tuple[int, int]]
    ) -> list[Dependency]:
        """Follow ``parents`` around the cycle, and join its edges into dependencies."""
        edges = []  # the target and the label of each, last first
        vertex = _BACK
        while vertex != begin:
            vertex, edge_index = parents[vertex]
            edges.append((self.after[vertex][edge_index], self.reasons[vertex][edge_index]))
        cycle: list[Dependency] = []
        transaction = begin // self.points
        reason: Reason | None = None  # the first label since that transaction
        for target, label in reversed(edges):
            if reason is None:
                reason = label
            if self._is_auxiliary(target):
                continue
            next_transaction = target // self.points
            if next_transaction != transaction and reason is not None:
                cycle.append(Dependency(transaction, next_transaction, reason))
            transaction = next_transaction
            reason = None
        return cycle
