"""Lifeguard: SWIM with local health awareness, to reduce false positives.

Claim
  A slow or badly connected member no longer causes healthy members to be declared failed. Real
  crashes are detected almost as quickly as with SWIM.
Paper
  Dadgar, Phillips, Currey, "Lifeguard: Local Health Awareness for More Accurate Failure Detection",
  DSN Workshops 2018 (arXiv 1707.00788).
Assumptions
  As :mod:`~splitbrain.protocols.membership.swim`.
Left out
  Nothing. ``probe``, ``slow_suspicion`` and ``buddy`` switch its three parts off one by one.
Invariants
  0 ≤ ``awareness`` < ``max_awareness``. A suspicion never expires before the minimum timeout.
Differences
  The suspicion timeout reaches its minimum after 3 confirmations by default; memberlist expects 2.
How to run it
  ``Lifeguard(me="n1", members=("n1", "n2", "n3"))`` on three nodes.
"""

from __future__ import annotations

from math import log
from typing import Any, ClassVar

from splitbrain.protocols.api import (
    Context,
    Map,
    NodeId,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.membership.swim import (
    Ack,
    News,
    PingRequest,
    State,
    SuspicionDue,
    Swim,
    suspicion_timeout_us,
)
from splitbrain.protocols.membership.swim import check_parameters as check_swim_parameters
from splitbrain.protocols.spec import check_parameter_minimums


@message
class Nack:
    """A proxy's report that the target of an indirect probe has not responded to it either."""

    number: int


@timer
class NackDue:
    """Timer for sending a Nack for the indirect probe ``number`` of ``asker``."""

    number: int
    asker: NodeId


@process(clock=True)
class Lifeguard(Swim):
    """A SWIM member with Lifeguard's three extensions.

    Attributes:
        probe: Enables LHA-Probe (section IV-A): missed acks stretch the probe interval and timeout,
            by a factor of up to ``max_awareness``.
        slow_suspicion: Enables LHA-Suspicion (IV-B): the suspicion timeout starts at
            ``max_suspicion_multiplier`` times the minimum, and shrinks to it with ``confirmations``
            independent suspicions.
        buddy: Enables the Buddy System (IV-C): a ping to a suspect always carries the suspicion.
    """

    probe: bool = True
    slow_suspicion: bool = True
    buddy: bool = True
    most_awareness: int = 8
    confirmations: int = 3
    patience: int = 6
    detector: str = "lifeguard"
    __aliases__: ClassVar = {
        "max_awareness": "most_awareness",
        "max_suspicion_multiplier": "patience",
    }

    awareness: int = volatile(0)  # the Local Health Multiplier; 0 is healthy
    waiting: int = volatile(0)  # proxies that have not responded
    began_us: Map[NodeId, int] = volatile(Map())  # local start time of each suspicion
    accusers: Map[NodeId, tuple[NodeId, ...]] = volatile(Map())

    # -- LHA-Probe ----------------------------------------------------------------------------

    def protocol_period_us(self) -> int:
        return self.interval_us * (self.awareness + 1)

    def probe_timeout_us(self) -> int:
        return self.timeout_us * (self.awareness + 1)

    def adjust_local_health(self, change: int) -> None:
        """Add ``change`` to the Local Health Multiplier, clamped to its allowed range.

        The multiplier lengthens probe intervals and timeouts when this member itself seems slow.
        """
        if self.probe:
            self.awareness = min(max(self.awareness + change, 0), self.most_awareness - 1)

    def on_probe_success(self, ctx: Context) -> None:
        self.waiting = 0
        self.adjust_local_health(-1)

    def on_probe_failure(self, ctx: Context, member: NodeId) -> None:
        """Raise the Local Health Multiplier for a failed probe and for each missed Nack."""
        self.adjust_local_health(1 + self.waiting)
        self.waiting = 0
        super().on_probe_failure(ctx, member)

    def refute_false_update_about_self(self, ctx: Context, news: News) -> None:
        """Refute a suspicion about this member, and raise the Local Health Multiplier."""
        before = self.incarnation
        super().refute_false_update_about_self(ctx, news)
        if self.incarnation > max(before, news.incarnation):  # not merely relearned
            self.adjust_local_health(1)

    def send_ping_request(self, ctx: Context, proxy: NodeId, target: NodeId) -> None:
        self.waiting += 1
        super().send_ping_request(ctx, proxy, target)

    @on(PingRequest)
    def receive_ping_request(self, ctx: Context, src: NodeId, m: PingRequest) -> None:
        super().receive_ping_request(ctx, src, m)
        ctx.set_timer(NackDue(m.number, src), after=self.timeout_us * 4 // 5)

    @on_timer(NackDue)
    def send_nack(self, ctx: Context, t: NackDue) -> None:
        ctx.send(t.asker, Nack(t.number))

    @on(Nack)
    def receive_nack(self, ctx: Context, src: NodeId, m: Nack) -> None:
        if m.number == self.number:
            self.waiting = max(0, self.waiting - 1)

    @on(Ack)
    def receive_ack(self, ctx: Context, src: NodeId, m: Ack) -> None:
        if m.asker != self.me:
            ctx.cancel_timer(NackDue(m.number, m.asker))
        super().receive_ack(ctx, src, m)

    # -- LHA-Suspicion ------------------------------------------------------------------------

    def start_suspicion_timer(self, ctx: Context, news: News) -> None:
        """Start a suspicion timer with the maximum timeout."""
        if not self.slow_suspicion:
            super().start_suspicion_timer(ctx, news)
            return
        self.began_us = self.began_us.set(news.member, ctx.now())
        self.accusers = self.accusers.set(news.member, (news.by,))
        self.reset_suspicion_timer(ctx, news.member)

    def on_stale_update(self, ctx: Context, news: News, old: News) -> None:
        """Shorten a suspicion's timeout when another member confirms the suspicion.

        The confirmation is gossiped to the other members.
        """
        same = news.state is old.state is State.SUSPECTED and news.incarnation == old.incarnation
        accusers = self.accusers.get(news.member, ())
        if same and news.by not in accusers and 0 < len(accusers) <= self.confirmations:
            self.accusers = self.accusers.set(news.member, (*accusers, news.by))
            self.known = self.known.set(news.member, news)
            self.spreading = self.spreading.set(news.member, 0)
            self.reset_suspicion_timer(ctx, news.member)

    def reset_suspicion_timer(self, ctx: Context, member: NodeId) -> None:
        """Reset the suspicion timer of ``member`` according to its number of confirmations."""
        group_size = len(self.members)
        min_us = suspicion_timeout_us(self.suspicion, group_size, self.interval_us)
        after_us = remaining_suspicion_us(
            len(self.accusers[member]) - 1,
            self.confirmations if group_size - 2 >= self.confirmations else 0,
            max(0, ctx.now() - self.began_us[member]),  # the clock may have been set back
            min_us,
            min_us * self.patience,
        )
        ctx.set_timer(SuspicionDue(member), after=max(0, after_us))

    # -- Buddy System -------------------------------------------------------------------------

    def should_tell_member_its_status(self, member: NodeId) -> bool:
        suspected = self.latest_update(member).state is State.SUSPECTED
        return super().should_tell_member_its_status(member) or (self.buddy and suspected)


def remaining_suspicion_us(
    confirmed: int, wanted: int, passed_us: int, min_us: int, max_us: int
) -> int:
    """Return the remaining suspicion timeout after ``confirmed`` confirmations.

    This is memberlist's ``remainingSuspicionTime``. A negative result means that it has expired.

    See the Lifeguard paper, section IV-B.
    """
    share = log(confirmed + 1) / log(wanted + 1) if wanted else 1.0
    whole_ms = int((max_us - (max_us - min_us) * share) / 1000)
    return max(min_us, whole_ms * 1000) - passed_us


def check_parameters(process: Lifeguard) -> None:
    """Raise ValueError if a parameter of SWIM or Lifeguard is below its minimum."""
    check_swim_parameters(process)
    check_parameter_minimums(process, most_awareness=1, confirmations=0)


def only_the_unwell_fail(state: Any) -> str | None:
    """No live, healthy member is declared failed.

    Use this predicate with the `always` check, in runs where no node pauses or recovers.
    """
    for node, one in state.items():
        for news in () if one is None else one.known.values():
            if news.state is State.FAILED:
                other = state[news.member]
                if other is not None and not getattr(other, "awareness", 0):  # Swim has none
                    return f"{node} declared the healthy member {news.member} failed"
    return None
