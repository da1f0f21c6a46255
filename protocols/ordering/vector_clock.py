"""Vector clocks: timestamps that characterize happened-before exactly.

Claim
  a happened before b if and only if V(a) < V(b). If neither is lower, they are concurrent.
Paper
  Fidge, "Timestamps in Message-Passing Systems That Preserve the Partial Ordering", 11th Australian
  Computer Science Conference, 1988; Mattern, "Virtual Time and Global States of Distributed
  Systems", Parallel and Distributed Algorithms, 1989.
Assumptions
  None about the network. A node that crashes must not forget its clock.
Left out
  Vector compression.
How to run it
  >>> one, other = VectorClock().tick("n1"), VectorClock().tick("n2")
  >>> one < other, one.is_concurrent_with(other), one < other.heard(one, "n2")
  (False, True, True)
"""

from __future__ import annotations

from splitbrain.protocols.value_class import value_class
from splitbrain.protocols.values import Map, NodeId

__all__ = ["VectorClock"]


@value_class
class VectorClock:
    """A vector clock: an event count per node, where a missing node counts as 0."""

    counts: Map[NodeId, int] = Map()

    def tick(self, me: NodeId) -> VectorClock:
        """Return the clock after a local or send event at node ``me``."""
        return VectorClock(self.counts.set(me, self.counts.get(me, 0) + 1))

    def heard(self, sent: VectorClock, me: NodeId) -> VectorClock:
        """Return the clock after node ``me`` receives a message with timestamp ``sent``."""
        newer = {n: count for n, count in sent.counts.items() if count > self.counts.get(n, 0)}
        return VectorClock(self.counts.update(newer)).tick(me)

    def __le__(self, other: VectorClock) -> bool:
        """Return whether every entry is at most the corresponding entry of ``other``."""
        return all(count <= other.counts.get(node, 0) for node, count in self.counts.items())

    def __lt__(self, other: VectorClock) -> bool:
        """Return whether this timestamp happened before ``other``."""
        return self != other and self <= other

    def is_concurrent_with(self, other: VectorClock) -> bool:
        """Return whether the two timestamps are incomparable."""
        return not (self <= other or other <= self)
