"""Starter: all nodes converge on the highest number that any client has proposed.

Claim
  Once no more numbers are proposed and the network lets messages through, all nodes that are up
  hold the same number: the highest that was accepted.
Paper
  (Name the paper and the figure that your protocol follows, and use its names for classes and
  messages.)
Assumptions
  Messages may be lost, delayed, duplicated and reordered; nodes crash and recover with their disk.
Left out
  (Parts of the paper that this file does not implement.)
Invariants
  ``highest`` of a node never decreases, not even in a crash.
How to run it
  ``splitbrain run starter.yaml``; ``splitbrain fuzz starter.yaml``; ``pytest test_starter.py``.

The rules: fields hold immutable values and change by assignment; handlers act only through ``ctx``;
no wall clock, randomness or I/O. The seed then determines the whole run, so it can be replayed,
shrunk and model-checked.
"""

from __future__ import annotations

import splitbrain as sb


@sb.message
class Highest:
    """The highest number that the sender knows."""

    number: int


@sb.timer
class Announce:
    """Time to send the number again: earlier messages may have been lost."""


@sb.operation
class Propose:
    """A client proposes ``number``; the reply is the highest number so far."""

    number: int


@sb.process
class Starter:
    """One node. ``interval_us``: how often it sends its number to its peers."""

    # Parameters: fixed for the run. ``me`` and ``peers`` are given by the runtime, the others by
    # the scenario, under ``parameters:`` (``interval: 500ms`` there is ``interval_us`` here).
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    interval_us: int = sb.SECOND

    # Durable: on disk before any message of the same step leaves, and kept through a crash. Write
    # ``volatile`` instead, and the crash test fails: a number that was acknowledged to a client
    # is lost.
    highest: int = sb.durable(0)
    # Volatile: reset to this value by a crash.
    agreeing: frozenset[sb.NodeId] = sb.volatile(frozenset())

    def on_start(self, ctx: sb.Context) -> None:
        """Start the timer. Called at boot and after every crash recovery."""
        # The runtime draws a time from the range, so that the nodes do not all send at once.
        ctx.set_timer(Announce(), after=(0, self.interval_us))

    @sb.on_timer(Announce)
    def announce(self, ctx: sb.Context, t: Announce) -> None:
        """Send the number to all peers, and set the timer again."""
        for peer in self.peers:
            ctx.send(peer, Highest(self.highest))
        ctx.set_timer(t, after=self.interval_us)

    @sb.on(Highest)
    def receive_highest(self, ctx: sb.Context, src: sb.NodeId, m: Highest) -> None:
        """Adopt a higher number, and record the peers that agree with ours."""
        self.learn(m.number)
        if m.number == self.highest:
            self.agreeing = self.agreeing | {src}

    @sb.on_operation(Propose)
    def accept(self, ctx: sb.Context, id: int, op: Propose) -> None:
        """Accept a client's proposal and reply with the highest number."""
        self.learn(op.number)
        ctx.reply(id, sb.ok(self.highest))

    def learn(self, number: int) -> None:
        """Adopt ``number`` if it is higher, and reset the set of agreeing peers."""
        if number > self.highest:
            self.highest = number
            self.agreeing = frozenset()
