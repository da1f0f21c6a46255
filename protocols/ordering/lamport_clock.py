"""Lamport clocks: scalar timestamps that are consistent with happened-before.

Claim
  If a happened before b, then C(a) < C(b) (the Clock Condition). The converse does not hold:
  concurrent events may be ordered either way.
Paper
  Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", Communications of the
  ACM 21(7), 1978: implementation rules IR1 and IR2, and the total order ⇒.
Assumptions
  None about the network. A node that crashes must not forget its clock: keep it in a durable field.
Left out
  The second half of the paper, which synchronizes physical clocks.
How to run it
  >>> sent = LamportClock().tick()
  >>> sent, LamportClock(7).heard(sent.time), LamportClock().heard(sent.time)
  (LamportClock(time=1), LamportClock(time=8), LamportClock(time=2))
"""

from __future__ import annotations

from splitbrain.protocols.value_class import value_class
from splitbrain.protocols.values import NodeId

__all__ = ["LamportClock", "Stamp"]


Stamp = tuple[int, NodeId]
"""A (Lamport time, node) pair, which orders all events totally."""


@value_class
class LamportClock:
    """A node's Lamport clock: the timestamp of its last event."""

    time: int = 0

    def tick(self) -> LamportClock:
        """Return the clock incremented for a local or send event (Lamport's rule IR1)."""
        return LamportClock(self.time + 1)

    def heard(self, time: int) -> LamportClock:
        """Return the clock advanced past a received timestamp, ``time`` (Lamport's rule IR2)."""
        return LamportClock(max(self.time, time) + 1)

    def unique_timestamp(self, me: NodeId) -> Stamp:
        """Return the current time paired with the node id ``me`` as a tie-breaker."""
        return self.time, me
