"""Seeded bugs for SWIM (Das et al. 2002) and Lifeguard (Dadgar et al. 2018)."""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, process
from splitbrain.protocols.membership.lifeguard import Lifeguard
from splitbrain.protocols.membership.swim import News, State, Swim

__all__ = [
    "BelievesOneAccuser",
    "KeepsAccusationsSecret",
    "NeverFeelsWell",
    "RefutesInTheSameIncarnation",
]


@process
class KeepsAccusationsSecret(Swim):
    """Does not tell a member that it has been declared failed (section 4.2).

    A recovered member cannot refute the failure, and stays dead to the others (memberlist issue
    311).
    """

    def should_tell_member_its_status(self, member: NodeId) -> bool:
        return False


@process
class RefutesInTheSameIncarnation(Swim):
    """Refutes a suspicion without incrementing its incarnation number (section 4.2).

    The refutation is ignored as stale, and a healthy member is removed.
    """

    def refute_false_update_about_self(self, ctx: Context, news: News) -> None:
        if not self.gone and news.state is not State.ALIVE:
            self.queue_own_state_for_gossip(State.ALIVE)


@process(clock=True)
class NeverFeelsWell(Lifeguard):
    """Never lowers its Local Health Multiplier after a successful probe (section IV-A).

    After a transient fault, its probe interval and timeout stay long, which delays crash detection.
    """

    def on_probe_success(self, ctx: Context) -> None:
        self.waiting = 0


@process(clock=True)
class BelievesOneAccuser(Lifeguard):
    """Counts repeated suspicions from one member as independent confirmations (section IV-B).

    Gossip delivers duplicates, so one slow member confirms its own suspicion and a healthy member
    has no time to refute it.
    """

    def on_stale_update(self, ctx: Context, news: News, old: News) -> None:
        same = news.state is old.state is State.SUSPECTED and news.incarnation == old.incarnation
        accusers = self.accusers.get(news.member, ())
        if same and 0 < len(accusers) <= self.confirmations:
            self.accusers = self.accusers.set(news.member, (*accusers, news.by))
            self.reset_suspicion_timer(ctx, news.member)
