"""Finds the suspicions of live nodes that a partition accounts for.

Suppose that a partition cuts off n2 at 0.1 s, and n1 suspects n2 at 0.2 s. If the partition has
dropped a heartbeat of n2 since n1 last heard from it, the timeline says::

    0.200s   n1 suspects n2 across the partition

If it has dropped none, n1 would have suspected n2 anyway, and the line is::

    0.200s   n1 wrongly suspects n2 until the end

Where nodes answer each other's messages, a dropped request of n1 counts too. All this assumes that
each node forms its suspicions itself. If any suspicion of the run follows a message from a third
node, as in gossip, the messages between two nodes prove nothing. We then only ask whether a
partition separates them at that time.
"""

from __future__ import annotations

from collections.abc import Collection
from itertools import islice
from typing import TYPE_CHECKING

import msgspec

from splitbrain.report.run_timeline.faults import cuts_at
from splitbrain.sim.reasons import decode_drop_reason

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord
    from splitbrain.sim.faults.records import FaultRecord


class _Event(msgspec.Struct):
    id: int = -1
    node: str | None = None
    kind: str = ""
    cause: int | None = None
    src: str | None = None
    reason: str = ""


class Separations:
    """Tells which partition kept a node from hearing a peer that it suspects.

    ``suspicions`` are the (event, peer) pairs that will be asked about.
    """

    def __init__(self, record: RunRecord, suspicions: Collection[tuple[int, str]]) -> None:
        self._record = record
        self._dropped_by: dict[tuple[int, str], FaultRecord] = {}
        # Whether nodes form their suspicions themselves, and never adopt one from a third node.
        self._is_direct = False
        cuts = {cut.index: cut for cut in record.partitions}
        if cuts and suspicions:
            self._read_trace(cuts, suspicions)

    def _read_trace(
        self, cuts: dict[int, FaultRecord], suspicions: Collection[tuple[int, str]]
    ) -> None:
        peers_at: dict[int, list[str]] = {}
        for number, peer in suspicions:
            peers_at.setdefault(number, []).append(peer)
        senders: dict[int | None, str] = {}  # by the event in which a message arrived
        # By (node, peer): the first partition to drop a message since the node last heard the peer.
        broken: dict[tuple[str | None, str | None], FaultRecord] = {}
        has_answers = False  # whether nodes reply to messages; then a lost request silences a peer
        lines = self._record.all_lines or self._record.lines
        for event in map(msgspec.json.Decoder(_Event).decode, islice(lines(), 1, None)):
            causing_sender = senders.get(event.cause, "")
            if event.src is not None and causing_sender == event.node:
                has_answers = True
            if event.kind == "message" and event.src:
                senders[event.id] = event.src
                broken.pop((event.node, event.src), None)
            elif event.kind == "drop" and (index := decode_drop_reason(event.reason).fault) in cuts:
                broken.setdefault((event.node, event.src), cuts[index])
                if has_answers:
                    broken.setdefault((event.src, event.node), cuts[index])
            for peer in peers_at.get(event.id, ()):
                # The sender of this event's message, or else of its cause's, or else the peer.
                informant = senders.get(event.id, senders.get(event.cause, peer))
                if informant != peer:
                    self._is_direct = False  # a third node brought the news, as in gossip
                    return
                self._is_direct = True
                if cut := broken.get((event.node, peer)):
                    self._dropped_by[event.id, peer] = cut

    def find(self, event: int, at: int, node: str, peer: str) -> FaultRecord | None:
        """Return the partition that dropped their messages since the node last heard the peer.

        If suspicions spread through third nodes, as in gossip, or if there is no trace, return the
        partition that separates the two nodes at the time ``at``.
        """
        if self._is_direct:
            return self._dropped_by.get((event, peer))
        cuts = (cut for cut in cuts_at(self._record, at) if separates(cut, node, peer))
        return min(cuts, key=lambda cut: cut.began_us, default=None)


def separates(cut: FaultRecord, node: str, peer: str) -> bool:
    """Return whether a partition blocks at least one direction between two nodes."""
    return cut.usage.cuts(node, peer) or cut.usage.cuts(peer, node)
