"""Initial logs and terms of Raft servers, for reproducing the figures of the paper.

In a scenario file::

    parameters:
      logs: {n1: [1, 1, 4], n2: [1, 1]}  # the terms of no-op entries
      terms: {n1: 7}                     # current terms

The scenario's loader then corrects the default terms; see ``scenarios/process/initial_terms.py``.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.consensus.raft.entries import NOOP, Entry
from splitbrain.protocols.values import Log, Map, NodeId

_NONE: Map[NodeId, Any] = Map()


def scenario_start(
    parameters: object,
    nodes: tuple[NodeId, ...],
    *,
    logs: Map[NodeId, tuple[int, ...]] = _NONE,
    terms: Map[NodeId, int] = _NONE,
) -> dict[NodeId, dict[str, Any]]:
    """Return the initial durable fields of the nodes named in ``logs`` or ``terms``.

    Args:
        parameters: The scenario's parameters.
        nodes: The servers.
        logs: Each server's initial log, as the terms of its no-op entries: ``{n1: [1, 1, 4]}``.
        terms: Each server's initial term: ``{n1: 7}``. Default: the term of its last entry. If
            no majority would then have reached the highest term in any log, the majority with the
            most up-to-date logs starts in that term.

    Raises:
        ValueError: For an unknown node or a state that Raft cannot reach.
    """
    for name, node in [*(("logs", node) for node in logs), *(("terms", node) for node in terms)]:
        if node not in nodes:
            raise ValueError(
                f"{name} of {node!r} is invalid, expected: one of the nodes {', '.join(nodes)}; an "
                "initial log or term can be set only for a node of the cluster"
            )
    start: dict[NodeId, dict[str, Any]] = {}
    for node in (node for node in nodes if node in logs or node in terms):
        held = logs.get(node, ())
        if held != tuple(sorted(held)) or min(held, default=1) < 1:
            raise ValueError(
                f"logs {list(held)} of {node} is invalid, expected: the terms of its entries, from "
                "1 and non-decreasing, such as [1, 1, 4]. An initial Raft log is written as a "
                "list with one term per entry"
            )
        last = held[-1] if held else 0
        term = terms.get(node, last)
        if term < last:
            raise ValueError(
                f"terms {term} of {node} is invalid, expected: at least {last}, its last log term, "
                "because a node's current term cannot be lower than the term of an entry in its "
                "log"
            )
        start[node] = {"current_term": term, "log": Log(Entry(term, NOOP) for term in held)}
    return start
