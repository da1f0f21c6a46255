"""Builds the dependency edges between transactions. T2 depends on T1 in four ways:

* ww: T2 overwrote T1's write, or appended after it.
* wr: T2 read T1's write.
* rw: T2 overwrote a version that T1 read (Adya's anti-dependency).
* time: T1 completed before T2 started. The strong-session levels use this within each client only.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise

from splitbrain.sim.check.transactions.dependency_graph import Graph, Reason
from splitbrain.sim.check.transactions.versions import INITIAL_WRITER, Key, Versions
from splitbrain.sim.history.operations import step_function


def build_write_dependency_graph(versions: Versions, reads: bool) -> Graph:
    """Build the graph of write-write dependencies, plus write-read ones if ``reads`` is set.

    This is all that read committed needs. Two writes of a register have a known order only if one
    transaction read the other's, which the write-read edge already expresses.
    """
    graph = Graph(len(versions.transactions))
    for key in versions.keys.values():
        ww = Reason("ww", key.name)
        for before, after in pairwise(key.order):
            graph.add_edge(before, after, ww)
        if key.order and key.others:
            add_all_to_all_edges(graph, key.order[-1:], key.others, ww)
        if reads:
            add_write_read_edges(graph, key)
    return graph


def add_read_then_write_edges(graph: Graph, versions: Versions) -> None:
    """Add a write-write dependency where a transaction read a register and then wrote it.

    This assumes that a write follows the version that its transaction has read. Only a committed
    transaction's last write counts: after any other, it may yet overwrite the reader's write.
    """
    transactions = versions.transactions
    attempts = Counter(
        (key, value) for t in transactions for key, values in t.writes.items() for value in values
    )
    committed = [(n, t) for n, t in enumerate(transactions) if t.operation.kind == "ok"]
    # The transaction behind each final register value that only one write could have produced.
    writers = {
        (key, values[-1]): number
        for number, transaction in committed
        for key, values in transaction.writes.items()
        if attempts[key, values[-1]] == 1 and values[-1] is not None
        if not versions.keys[key].listed
    }
    for number, transaction in committed:
        written_later = set()
        for name, key, value in reversed(transaction.steps):
            if step_function(name) != "r":
                written_later.add(key)
            elif key in written_later:
                writer = writers.get((key, value))
                if writer is not None and writer != number:
                    graph.add_edge(writer, number, Reason("ww", key))


def add_all_to_all_edges(
    graph: Graph, before: Sequence[int], after: Sequence[int], reason: Reason
) -> None:
    """Make every vertex in ``before`` precede every vertex in ``after`` in the dependency graph.

    The edges pass through one extra vertex, so that m + n edges suffice instead of m * n.
    """
    joint = graph.add_auxiliary_vertex()
    for point in before:
        graph.add_edge(point, joint, reason)
    for point in after:
        graph.add_edge(joint, point, None)


def add_write_read_edges(graph: Graph, key: Key) -> None:
    """Add a key's write-read dependencies to the graph."""
    wr = Reason("wr", key.name)
    for writer, readers in key.readers.items():
        if writer != INITIAL_WRITER:
            for reader in readers:
                graph.add_edge(graph.vertex_for_writes(writer), graph.vertex_for_reads(reader), wr)


def add_real_time_edges(graph: Graph, versions: Versions) -> None:
    """Add edges that order each transaction before those that started after it completed.

    To keep the graph small, the edges pass through a chain of auxiliary vertices, one per
    completion time.
    """
    time = Reason("time")
    ends, starts = defaultdict(list), defaultdict(list)
    for number, transaction in enumerate(versions.transactions):
        operation = transaction.operation
        if versions.happened[number]:
            starts[operation.start].append(number)
            if operation.kind == "ok" and operation.end is not None:
                ends[operation.end].append(number)
    for before, after in _session_order_pairs(versions):  # for other clients, a tie is concurrent
        if (
            versions.transactions[before].operation.end
            == versions.transactions[after].operation.start
        ):
            graph.add_edge(before, after, time)
    joint = None  # the auxiliary vertex of the latest completion time so far
    for moment in sorted({**starts, **ends}):
        if joint is not None:
            for number in starts.get(moment, ()):
                graph.add_edge(joint, number, None)
        if moment in ends:
            following = graph.add_auxiliary_vertex()
            if joint is not None:
                graph.add_edge(joint, following, None)
            joint = following
            for number in ends[moment]:
                graph.add_edge(number, joint, time)


def add_session_edges(graph: Graph, versions: Versions) -> None:
    """Order each transaction's snapshot after the commit of its client's previous transaction."""
    for before, after in _session_order_pairs(versions):
        graph.add_edge(
            graph.vertex_for_writes(before), graph.vertex_for_reads(after), Reason("time")
        )


def _session_order_pairs(versions: Versions) -> Iterator[tuple[int, int]]:
    """Pair each transaction with the same client's most recent transaction known to have committed.

    A transaction with an unknown outcome is never a predecessor, since it may commit at any later
    time.
    """
    last: dict[str, int] = {}
    for number, transaction in enumerate(versions.transactions):
        if transaction.client is not None and versions.happened[number]:
            before = last.get(transaction.client)
            if before is not None:
                yield before, number
            if transaction.operation.kind == "ok":
                last[transaction.client] = number
