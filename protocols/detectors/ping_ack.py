"""A ping-ack failure detector, which suspects a peer after several unanswered pings.

Algorithm
  1. Once per interval, ping every peer (`begin_ping_round`).
  2. If a ping times out, send another. Suspect the peer once ``retries + 1`` pings in a row remain
     unanswered (`on_ack_timeout`).
  3. Trust the peer again at its next ack (`receive_ack`).
Claim
  A crash is noticed at most interval + (retries + 1)·timeout after it, plus the delay of an ack
  that was in flight.
Paper
  The probe of SWIM (Das, Gupta, Motivala, DSN 2002, §3.1) without its indirect part; the adaptive
  timeout is Jacobson's (SIGCOMM 1988). One ping at a time is timed (RFC 6298, §3), until it or a
  later one is answered, however late: else a peer that became slower would never be measured.
Assumptions
  A local clock with a steady rate. Links may lose, duplicate, delay and reorder.
Left out
  Indirect probes and dissemination: see SWIM.
Invariants
  Each peer has at most one probe in progress, with exactly one AnswerDue timer. Duplicate acks and
  acks for earlier incarnations are ignored. A late ack for an earlier ping of the same probe
  counts.
How to run it
  ``PingAck(me="n1", peers=("n2", "n3"), interval_us=SECOND, timeout_us=500 * MS, retries=2)``.
"""

from __future__ import annotations

import warnings
from dataclasses import dataclass, replace
from typing import ClassVar

from splitbrain.protocols.api import (
    MS,
    SECOND,
    Context,
    Delay,
    Map,
    NodeId,
    durable,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.detectors.jacobson import RoundTrip
from splitbrain.protocols.detectors.observations import Suspect, Trust
from splitbrain.protocols.round_trips import RoundTrips

__all__ = ["Ack", "AnswerDue", "Ping", "PingAck", "PingDue", "Probe"]

_UNKNOWN = RoundTrip()


@message
class Ping:
    """A liveness probe, identified by the sender's incarnation and a sequence number."""

    generation: int
    number: int


@message
class Ack:
    """The response to the Ping with the same ``generation`` and ``number``."""

    generation: int
    number: int


@timer
class PingDue:
    """Timer for the next round of pings."""


@timer
class AnswerDue:
    """The timeout for an ack from ``peer``."""

    peer: NodeId


@dataclass(frozen=True, slots=True)
class Probe:
    """The probing state of one peer.

    ``asked`` and ``answered`` are the highest ping numbers sent and acknowledged. ``tries`` counts
    the pings of the current probe, and is 0 between probes. ``sent_us`` is the send time of the
    ping being timed.
    """

    asked: int = 0
    answered: int = 0
    tries: int = 0
    sent_us: int = 0
    round_trip: RoundTrip = _UNKNOWN


@process(clock=True)
class PingAck:
    """A failure detector that pings every peer each ``interval_us``.

    A ping that is unanswered after ``timeout_us`` is retried up to ``retries`` times. If
    ``adaptive`` is true, the timeout is estimated from measured round trips and kept between
    ``timeout_min_us`` and ``timeout_us``. ``first_ping_us`` is the delay before the first ping, and
    ``detector`` is the name under which suspicions are reported.
    """

    me: NodeId
    peers: tuple[NodeId, ...]
    interval_us: int = SECOND
    timeout_us: int = 500 * MS
    retries: int = 2
    adaptive: bool = False
    timeout_min_us: int = 10 * MS
    first_ping_us: Delay | None = None
    detector: str = "ping-ack"
    __round_trips__: ClassVar = {  # a late ack still counts during the retries
        "timeout_us": RoundTrips(allowed_us=lambda self: (self.retries + 1) * self.timeout_us)
    }

    generation: int = durable(0)
    probes: Map[NodeId, Probe] = volatile(Map())
    timed: Map[NodeId, int] = volatile(Map())  # number of the ping being timed, by peer
    suspected: frozenset[NodeId] = volatile(frozenset())

    def on_start(self, ctx: Context) -> None:
        """Start a new incarnation that trusts all peers, and schedule the first pings."""
        self.generation += 1
        if self.generation > 1:
            for peer in self.peers:
                ctx.observe(Trust(self.detector, peer))
        self.probes = Map((peer, Probe()) for peer in self.peers)
        first = (0, self.interval_us) if self.first_ping_us is None else self.first_ping_us
        ctx.set_timer(PingDue(), after=first)

    @on_timer(PingDue)
    def begin_ping_round(self, ctx: Context, t: PingDue) -> None:
        """Ping every peer that has no probe in progress."""
        # Suspected peers are pinged too: only an ack can correct a false suspicion.
        for peer in self.peers:
            if not self.probes[peer].tries:
                self.send_ping(ctx, peer, self.probes[peer])
        ctx.set_timer(t, after=self.interval_us)

    def send_ping(self, ctx: Context, peer: NodeId, probe: Probe) -> None:
        """Send the next ping to ``peer`` and start its timeout."""
        asked = replace(probe, asked=probe.asked + 1, tries=probe.tries + 1)
        if peer not in self.timed:
            self.timed = self.timed.set(peer, asked.asked)
            asked = replace(asked, sent_us=ctx.now())
        self.probes = self.probes.set(peer, asked)
        ctx.send(peer, Ping(self.generation, asked.asked))
        ctx.set_timer(AnswerDue(peer), after=self.ack_timeout_us(probe.round_trip))

    @on(Ping)
    def receive_ping(self, ctx: Context, src: NodeId, m: Ping) -> None:
        ctx.send(src, Ack(m.generation, m.number))

    @on(Ack)
    def receive_ack(self, ctx: Context, src: NodeId, m: Ack) -> None:
        """Trust the peer and update its round-trip estimate, unless the ack is stale."""
        probe = self.probes.get(src)
        if probe is None or m.generation != self.generation:
            return
        if not probe.answered < m.number <= probe.asked:
            return
        timed = self.timed.get(src)
        # The ack names its ping, so a retry cannot make the sample ambiguous, as it does in TCP.
        if m.number == timed:
            round_trip = probe.round_trip.with_sample(ctx.now() - probe.sent_us)
            probe = replace(probe, round_trip=round_trip)
        if timed is not None and m.number >= timed:
            self.timed = self.timed.delete(src)
        self.probes = self.probes.set(src, replace(probe, answered=m.number, tries=0))
        ctx.cancel_timer(AnswerDue(src))
        if src in self.suspected:
            self.suspected = self.suspected - {src}
            ctx.observe(Trust(self.detector, src))

    @on_timer(AnswerDue)
    def on_ack_timeout(self, ctx: Context, t: AnswerDue) -> None:
        """Retry a timed-out ping, or suspect the peer after the last retry."""
        probe = self.probes[t.peer]
        if probe.tries <= self.retries:
            self.send_ping(ctx, t.peer, probe)
            return
        self.probes = self.probes.set(t.peer, replace(probe, tries=0))
        if t.peer not in self.suspected:
            self.suspected = self.suspected | {t.peer}
            ctx.observe(Suspect(self.detector, t.peer))

    def ack_timeout_us(self, round_trip: RoundTrip) -> int:
        """Return the ack timeout, either fixed or derived from the round-trip estimate."""
        estimated = round_trip.timeout_us() if self.adaptive else None
        if estimated is None:
            return self.timeout_us
        return min(max(estimated, self.timeout_min_us), self.timeout_us)


def check_parameters(process: PingAck) -> None:
    """Warn if the ping timeout is so short that no ack can arrive in time."""
    if not process.timeout_us:
        warnings.warn(
            "timeout is 0, so live peers are suspected; choose more than the round-trip time",
            stacklevel=2,
        )
