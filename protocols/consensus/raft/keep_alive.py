"""Keep-alives: heartbeats that do not wait for the leader's log, as in hashicorp/raft.

They spare the cluster an election when the leader's disk stalls briefly. But a heartbeat proves
only what it depends on. A leader whose disk hangs commits nothing, while its followers hear from it
and it hears from them, so that neither their election timers nor CheckQuorum replace it. The
keep-alives to a follower therefore end ``keep_alive_us`` after its last reply to a message that did
wait for the disk.

They cannot affect safety. One carries only a term that is on disk, and its only other effect is to
postpone elections. A reply echoes no heartbeat round, and so confirms no read and extends no lease.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, message, on, on_timer, timer
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.state import FOLLOWER


@message(depends_on=("current_term",))
class KeepAlive:
    """A heartbeat that says nothing about the leader's log, and so need not wait for it."""

    term: int


@message
class KeepAliveReply:
    """The response to KeepAlive."""

    term: int


@timer
class KeepAliveDue:
    """Time for the next KeepAlive to ``peer``."""

    peer: NodeId


@timer
class KeepAliveExpired:
    """Timer that ends the keep-alives to ``peer``, because replication to it has stalled."""

    peer: NodeId


class KeepAlives(Replication):
    """Fills the gaps between a follower's ordinary heartbeats, for up to ``keep_alive_us``."""

    def restart_keep_alives(self, ctx: Context, peer: NodeId) -> None:
        """Start over, because ``peer`` has answered a message that waited for the disk."""
        ctx.set_timer(KeepAliveDue(peer), after=self.options.heartbeat_us)
        ctx.set_timer(KeepAliveExpired(peer), after=self.options.keep_alive_us)

    @on_timer(KeepAliveDue)
    def on_keep_alive_due(self, ctx: Context, t: KeepAliveDue) -> None:
        """Repeat the keep-alive for as long as this server leads that follower."""
        if t.peer in self.match_index:
            ctx.send(t.peer, KeepAlive(self.current_term))
            ctx.set_timer(t, after=self.options.heartbeat_us)

    @on_timer(KeepAliveExpired)
    def on_keep_alive_expired(self, ctx: Context, t: KeepAliveExpired) -> None:
        """Fall silent, so that the followers elect a leader that can write."""
        ctx.cancel_timer(KeepAliveDue(t.peer))

    @on(KeepAlive)
    def receive_keep_alive(self, ctx: Context, src: NodeId, m: KeepAlive) -> None:
        """Postpone the election, unless the sender's term is over."""
        if m.term >= self.current_term:
            if m.term > self.current_term or self.leader != src or self.role is not FOLLOWER:
                self.become_follower(ctx, m.term, src)
            self.postpone_election(ctx)
        ctx.send(src, KeepAliveReply(self.current_term))

    @on(KeepAliveReply)
    def receive_keep_alive_reply(self, ctx: Context, src: NodeId, m: KeepAliveReply) -> None:
        """Count the reply for CheckQuorum, but not for the reads or the lease."""
        if m.term != self.current_term or src not in self.match_index:
            self.handle_wrong_term_or_peer_reply(ctx, src, m.term)
        elif src not in self.active:
            self.active = self.active | {src}
