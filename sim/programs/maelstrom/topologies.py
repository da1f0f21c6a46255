"""The neighbours that the broadcast workload suggests. Every node can still reach every other."""

from __future__ import annotations

from collections.abc import Sequence
from math import isqrt
from typing import Literal

from splitbrain.protocols.values import NodeId

Shape = Literal["grid", "line", "total", "tree", "tree2", "tree3", "tree4"]


def neighbours(shape: Shape, nodes: Sequence[NodeId]) -> dict[NodeId, list[NodeId]]:
    """Return each node's neighbours."""
    side = isqrt(len(nodes) - 1) + 1

    def are_linked(low: int, high: int) -> bool:
        if shape == "grid":
            return high - low == side or (high - low == 1 and high % side > 0)
        if shape == "line":
            return high - low == 1
        if shape == "total":
            return True
        children = int(shape.removeprefix("tree") or 2)
        return (high - 1) // children == low  # `low` is the parent of `high`, as in a heap

    return {
        node: [
            other for b, other in enumerate(nodes) if a != b and are_linked(min(a, b), max(a, b))
        ]
        for a, node in enumerate(nodes)
    }
