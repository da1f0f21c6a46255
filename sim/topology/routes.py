"""Shortest-path routing over a graph, computed lazily per destination.

One backward search from the destination gives a compact next-hop table for all nodes. Ties go to
the next hop that is first in node order, so routes do not depend on how the graph was built.
"""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from fractions import Fraction
from heapq import heappop, heappush

Cost = int | Fraction
_TABLES_BYTES_MAX = 256 * 2**20


class Routes:
    """Shortest routes between nodes numbered from 0.

    ``successors[u]`` lists, in ascending order, the nodes that u has a link to. ``costs[u]`` gives
    the exact, positive cost of each of those links. If ``costs`` is None, all links cost the same.
    """

    def __init__(
        self,
        successors: Sequence[Sequence[int]],
        costs: Sequence[Sequence[Cost]] | None = None,
    ) -> None:
        self._successors, self._costs = successors, costs
        self._predecessors = _incoming_edges(successors)
        degree_max = max(map(len, successors), default=0)
        # A table gives each node's next hop as a slot: an index into that node's successors. It has
        # the smallest array type that fits, whose largest value means "no route".
        self._code = "B" if degree_max < 255 else "H" if degree_max < 65_535 else "L"
        self._none = (1 << 8 * array(self._code).itemsize) - 1
        self._tables: dict[int, array[int]] = {}
        table_bytes = max(1, len(successors)) * array(self._code).itemsize
        self._tables_max = max(1, _TABLES_BYTES_MAX // table_bytes)

    def path(self, src: int, dst: int) -> list[int] | None:
        """Return the nodes from `src` to `dst` inclusive, or None if there is no route."""
        table = self._tables.get(dst) or self._next_hop_table(dst)
        path = [src]
        while src != dst:
            slot = table[src]
            if slot == self._none:
                return None
            src = self._successors[src][slot]
            path.append(src)
        return path

    def _next_hop_table(self, dst: int) -> array[int]:
        """Compute and cache the next-hop table for `dst`, evicting the oldest if necessary."""
        if len(self._tables) >= self._tables_max:
            del self._tables[next(iter(self._tables))]
        search = self._next_hops_by_hop_count if self._costs is None else self._next_hops_by_cost
        table = self._tables[dst] = search(dst)
        return table

    def _next_hops_by_hop_count(self, dst: int) -> array[int]:
        table = array(self._code, [self._none]) * len(self._successors)
        seen = bytearray(len(self._successors))
        seen[dst] = 1
        frontier = [dst]
        while frontier:
            reached: list[int] = []
            for node in frontier:  # ascending, so ties go to the lowest-numbered next hop
                for predecessor, slot in self._predecessors[node]:
                    if not seen[predecessor]:
                        seen[predecessor] = 1
                        table[predecessor] = slot
                        reached.append(predecessor)
            reached.sort()
            frontier = reached
        return table

    def _next_hops_by_cost(self, dst: int) -> array[int]:
        distance = self._shortest_distances_to(dst)
        table = array(self._code, [self._none]) * len(self._successors)
        for node, successors in enumerate(self._successors):
            if node in distance and node != dst:
                costs = self._outgoing_edge_costs(node)
                table[node] = next(
                    slot
                    for slot, successor in enumerate(successors)
                    if successor in distance and costs[slot] + distance[successor] == distance[node]
                )
        return table

    def _shortest_distances_to(self, dst: int) -> dict[int, Cost]:
        """Compute all distances to `dst` with Dijkstra's algorithm (1959) on reversed edges."""
        distance: dict[int, Cost] = {}
        heap: list[tuple[Cost, int]] = [(0, dst)]
        while heap:
            cost, node = heappop(heap)
            if node in distance:
                continue
            distance[node] = cost
            for predecessor, slot in self._predecessors[node]:
                if predecessor not in distance:
                    edge_cost = self._outgoing_edge_costs(predecessor)[slot]
                    heappush(heap, (cost + edge_cost, predecessor))
        return distance

    def _outgoing_edge_costs(self, node: int) -> Sequence[Cost]:
        assert self._costs is not None
        return self._costs[node]


def _incoming_edges(successors: Sequence[Sequence[int]]) -> list[list[tuple[int, int]]]:
    """List each node's incoming edges.

    An edge is a pair of its source node and its index in that source's list of outgoing edges.
    """
    incoming: list[list[tuple[int, int]]] = [[] for _ in successors]
    for node, outgoing in enumerate(successors):
        for slot, successor in enumerate(outgoing):
            incoming[successor].append((node, slot))
    return incoming
