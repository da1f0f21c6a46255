"""Infers the partial version order that snapshot isolation and stronger levels imply.

A transaction that reads a version and writes the same key creates the very next version, so
versions form chains. The chain that starts at the initial version comes first; for a list it
continues in the order that reads observed. The order of the other chains is unknown.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import pairwise

from splitbrain.sim.check.transactions.anomalies import Anomaly
from splitbrain.sim.check.transactions.dependencies import (
    add_all_to_all_edges,
    add_write_read_edges,
)
from splitbrain.sim.check.transactions.dependency_graph import Graph, Reason
from splitbrain.sim.check.transactions.formatting import format_edn
from splitbrain.sim.check.transactions.versions import INITIAL_WRITER, Key, Versions


@dataclass(slots=True)
class Chains:
    """The transactions that wrote a key, grouped into chains that wrote consecutive versions.

    The chain ``first`` starts at the key's initial version. The chains in ``others`` come after it,
    in unknown order.
    """

    key: Key
    first: list[int]
    others: list[list[int]] = field(default_factory=list)

    def readers_of_version(self, writer: int, next_writer: int) -> list[int]:
        """Return the transactions that read the version written by transaction ``writer``.

        The transaction ``next_writer`` is excluded.
        """
        return [r for r in self.key.readers.get(writer, ()) if r != next_writer]


def build_version_chains(key: Key) -> Chains:
    """Group a key's writers into chains of consecutive versions, assuming no lost updates."""
    unchained = dict.fromkeys([*key.order, *key.others])  # the writers in no chain yet
    # Maps each writer to the transaction that read its version and then overwrote it.
    overwritten_by = {
        before: reader
        for before, readers in key.readers.items()
        for reader in readers
        if reader in unchained
    }
    chains = Chains(key, [INITIAL_WRITER, *key.order])
    for writer in chains.first:
        unchained.pop(writer, None)
    _extend_chain(chains.first, overwritten_by, unchained)
    # Start chains at the writers that follow no other writer. Any that remain after that form
    # cycles, which are cut at an arbitrary writer.
    successors = frozenset(overwritten_by.values())
    heads = [writer for writer in unchained if writer not in successors]
    possible_heads = [*heads, *unchained]
    for head in possible_heads:
        if head in unchained:  # no earlier chain has taken it
            del unchained[head]
            chains.others.append([head])
            _extend_chain(chains.others[-1], overwritten_by, unchained)
    return chains


def _extend_chain(
    chain: list[int], overwritten_by: dict[int, int], unchained: dict[int, None]
) -> None:
    # INITIAL_WRITER is never in `unchained`, so it ends the chain.
    while (following := overwritten_by.get(chain[-1], INITIAL_WRITER)) in unchained:
        del unchained[following]
        chain.append(following)


def find_lost_updates(versions: Versions) -> list[Anomaly]:
    """Find transactions that read and overwrote the same version, at most one pair per key."""
    anomalies = []
    for key in versions.keys.values():
        writers = frozenset([*key.order, *key.others])
        for readers in key.readers.values():
            updates = [reader for reader in readers if reader in writers]
            if len(updates) > 1:
                reads = versions.transactions[updates[0]].reads
                version = next(format_edn(read.version) for read in reads if read.key == key.name)
                upto = "up to" if key.listed else "="
                why = (
                    f"T1 and T2 both read {format_edn(key.name)} "
                    f"{upto} {version}, and both wrote it"
                )
                anomalies.append(Anomaly("lost-update", why, (updates[0], updates[1])))
                break
    return anomalies


def build_known_dependency_graph(versions: Versions, keys: list[Chains], split: bool) -> Graph:
    """Build the graph of the dependencies that hold under every possible version order."""
    # With `split`, for snapshot isolation, a transaction has a vertex for its start (its reads) and
    # one for its commit (its writes). Writers of one key cannot overlap, so a ww edge leads from
    # the commit of one to the start of the next. Without `split`, the two vertices are the same.
    graph = Graph(len(versions.transactions), split)
    for chains in keys:
        key, last = chains.key, chains.first[-1]
        add_write_read_edges(graph, key)
        ww, rw = Reason("ww", key.name), Reason("rw", key.name)
        later_chains = chains.others
        for chain in (chains.first, *later_chains):
            for before, after in pairwise(chain):
                add_overwrite_edges(graph, chains, before, after, ww, rw)
        observed = frozenset(key.order)
        unordered_writers = key.others
        for writer in unordered_writers:
            if writer in observed:  # its unread appends follow those of later writers: a G0 cycle
                graph.add_edge(
                    graph.vertex_for_writes(key.order[-1]), graph.vertex_for_reads(writer), ww
                )
        if later_chains:  # each of them comes after the last version of the first chain
            heads = [chain[0] for chain in later_chains]
            if last != INITIAL_WRITER:
                add_all_to_all_edges(
                    graph,
                    [graph.vertex_for_writes(last)],
                    [graph.vertex_for_reads(head) for head in heads],
                    ww,
                )
            readers = [graph.vertex_for_reads(reader) for reader in key.readers.get(last, ())]
            add_all_to_all_edges(
                graph, readers, [graph.vertex_for_writes(head) for head in heads], rw
            )
    return graph


def add_overwrite_edges(
    graph: Graph, chains: Chains, before: int, after: int, ww: Reason, rw: Reason
) -> None:
    """Add the dependencies that arise if transaction ``after`` overwrites ``before``'s version.

    These are write-write (ww) and read-write (rw) edges.
    """
    if before != INITIAL_WRITER:
        graph.add_edge(graph.vertex_for_writes(before), graph.vertex_for_reads(after), ww)
    for reader in chains.readers_of_version(before, after):
        graph.add_edge(graph.vertex_for_reads(reader), graph.vertex_for_writes(after), rw)
