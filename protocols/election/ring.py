"""Chang-Roberts ring election: ids circulate, and only the highest returns to its owner.

Claim
  The node with the highest id is elected, and all nodes learn of it. If all n nodes initiate and
  are in random order, this takes n·Hₙ messages on average (Hₙ is the n-th harmonic number) and
  n(n+1)/2 at worst, plus n for the announcement.
Paper
  Chang, Roberts, "An improved algorithm for decentralized extrema-finding in circular
  configurations of processes", Communications of the ACM 22(5), 1979.
Assumptions
  A unidirectional ring without loss or crashes. One lost message can stall the election. Messages
  may be delayed, duplicated and reordered.
Left out
  Ring repair and failure detection. Only a restarted initiator causes another election.
Invariants
  An id is forwarded only by nodes with lower ids. Without crashes, a node keeps its leader.
How to run it
  ``ChangRoberts(me="n1", members=("n1", "n2", "n3"))`` on three nodes.
"""

from __future__ import annotations

from typing import Any, ClassVar

from splitbrain.protocols.api import Context, NodeId, message, on, process
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.election.leading import Electing, Role

__all__ = ["ChangRoberts", "Elected", "Number"]


@message
class Number:
    """An election message that carries the highest node id seen so far."""

    number: int


@message
class Elected:
    """The announcement that ``leader`` has won, forwarded around the ring."""

    leader: NodeId
    term: int


@assumes(crashes="none", loss=False)
@process
class ChangRoberts(Electing):
    """A node of the ring formed by ``members`` in order.

    ``number`` is its unique id, by default its index in ``members``. If ``initiator`` is false, it
    joins the election only when a message reaches it.
    """

    number: int | None = None
    begins: bool = True
    __aliases__: ClassVar = {"initiator": "begins"}

    def on_start(self, ctx: Context) -> None:
        """Start an election if this node is an initiator."""
        if self.begins:
            self.start_election(ctx)

    @property
    def own_id(self) -> int:
        """This node's election id."""
        return self.members.index(self.me) if self.number is None else self.number

    @property
    def successor(self) -> NodeId:
        """This node's successor on the ring."""
        return self.members[(self.members.index(self.me) + 1) % len(self.members)]

    def start_election(self, ctx: Context) -> None:
        """Become a candidate and send this node's id to its successor."""
        self.become_candidate(ctx)
        ctx.send(self.successor, Number(self.own_id))

    @on(Number)
    def receive_candidate_id(self, ctx: Context, src: NodeId, m: Number) -> None:
        """Forward a higher id, win on this node's own, and drop or replace a lower one.

        An id that arrives after the election is late, or comes from a restarted node. Followers
        relay it without forgetting the leader, which repeats its announcement.
        """
        if self.role is Role.LEADER and m.number <= self.own_id:
            ctx.send(self.successor, Elected(self.me, self.term))
        elif self.leader not in (None, self.me) and m.number != self.own_id:
            ctx.send(self.successor, Number(max(m.number, self.own_id)))
        elif m.number > self.own_id:
            self.become_candidate(ctx)
            ctx.send(self.successor, m)
        elif m.number == self.own_id:
            self.accept_leader(ctx, self.me, self.term + 1)
            ctx.send(self.successor, Elected(self.me, self.term))
        elif self.role is not Role.CANDIDATE:
            self.start_election(ctx)

    @on(Elected)
    def receive_elected(self, ctx: Context, src: NodeId, m: Elected) -> None:
        """Follow the elected leader and forward the announcement around the ring."""
        if m.leader != self.me:
            self.accept_leader(ctx, m.leader, m.term)
            ctx.send(self.successor, m)


def elects_once(state: Any) -> str | None:
    """No node takes part in another election once it knows the leader.

    Use this predicate with the `always` check.
    """
    for node, one in state.items():
        if one.term > 1 or (one.term and one.leader is None):
            return f"{node} takes part in a second election"
    return None


def the_highest_number_wins(state: Any) -> str | None:
    """No node follows any leader but the one with the highest id.

    Use this predicate with the `always` check. It compares the configured ids, because `own_id` is
    part of the code under test.
    """
    numbers = {
        node: one.members.index(node) if one.number is None else one.number
        for node, one in state.items()
    }
    if not numbers:
        return None
    highest = max(numbers, key=numbers.__getitem__)
    for node, one in state.items():
        if one.leader in numbers and one.leader != highest:
            return (
                f"{node} takes {one.leader} (id {numbers[one.leader]}) for the leader, "
                f"although {highest} has id {numbers[highest]}"
            )
    return None
