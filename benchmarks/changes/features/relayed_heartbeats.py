"""A heartbeat detector that fetches an overdue heartbeat through a third node.

Suppose that only the link from n3 to n1 fails. When a heartbeat is half an interval late, n1 sends
a probe through a random relay, and n3 returns its latest heartbeat the same way. n1 probes once per
interval until it hears from n3 or suspects it. A relayed heartbeat is checked for staleness like a
direct one, and a probe postpones no deadline, so a crash is detected as soon as before.

Source: the indirect probes of ringpop (ringpop-node #59) and memberlist (DE-labtory/swim #60).
"""

from __future__ import annotations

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
from splitbrain.protocols.detectors.heartbeat import Expire, Heartbeat, PushHeartbeat, Watch


@message
class HeartbeatProbe:
    """A request for the latest heartbeat of ``target``. ``id`` is unique across restarts."""

    monitor: NodeId
    target: NodeId
    id: tuple[int, int]


@message
class RelayedHeartbeat:
    """The target's answer to ``probe``."""

    probe: HeartbeatProbe
    heartbeat: Heartbeat


@timer
class HeartbeatOverdue:
    """Time to probe ``peer`` through a relay."""

    peer: NodeId


@process(clock=True)
class RelayedHeartbeatDetector(PushHeartbeat):
    """A heartbeat detector that tolerates the failure of a single link."""

    probes_sent: int = volatile(0)
    open_probes: Map[NodeId, HeartbeatProbe] = volatile(Map())  # by target

    def record_heartbeat(
        self, ctx: Context, src: NodeId, watch: Watch, number: tuple[int, int], now: int
    ) -> None:
        """Record the heartbeat, and schedule a probe in case the next one is late."""
        self.close_probe(src)
        super().record_heartbeat(ctx, src, watch, number, now)
        ctx.set_timer(HeartbeatOverdue(src), after=self.interval_us + self.interval_us // 2)

    def close_probe(self, peer: NodeId) -> None:
        """Stop accepting answers to the last probe of ``peer``."""
        if peer in self.open_probes:
            self.open_probes = self.open_probes.delete(peer)

    @on_timer(HeartbeatOverdue)
    def probe_through_relay(self, ctx: Context, t: HeartbeatOverdue) -> None:
        """Probe a silent peer, unless every detector already suspects it."""
        self.close_probe(t.peer)
        relays = [node for node in self.peers if node not in (t.peer, self.me)]
        if not relays or all((name, t.peer) in self.suspected for name, _ in self.detectors):
            return
        self.probes_sent += 1
        probe = HeartbeatProbe(self.me, t.peer, (self.generation, self.probes_sent))
        self.open_probes = self.open_probes.set(t.peer, probe)
        ctx.send(ctx.choose(relays), probe)
        ctx.set_timer(t, after=self.interval_us)

    @on(HeartbeatProbe)
    def receive_probe(self, ctx: Context, src: NodeId, m: HeartbeatProbe) -> None:
        """Forward a probe as the relay, or answer it as the target."""
        if m.target != self.me:
            self.send_if_peer(ctx, m.target, m)
        elif self.sequence:
            heartbeat = Heartbeat(self.generation, self.sequence)
            self.send_if_peer(ctx, src, RelayedHeartbeat(m, heartbeat))

    @on(RelayedHeartbeat)
    def receive_relayed_heartbeat(self, ctx: Context, src: NodeId, m: RelayedHeartbeat) -> None:
        """Forward an answer as the relay, or accept it as the monitor if its probe is open."""
        if m.probe.monitor != self.me:
            self.send_if_peer(ctx, m.probe.monitor, m)
        elif self.open_probes.get(m.probe.target) == m.probe:
            self.accept_relayed_heartbeat(ctx, src, m)

    def accept_relayed_heartbeat(self, ctx: Context, relay: NodeId, m: RelayedHeartbeat) -> None:
        """Handle the heartbeat as if the target had sent it directly."""
        self.receive_heartbeat(ctx, m.probe.target, m.heartbeat)

    def send_if_peer(self, ctx: Context, node: NodeId, m: object) -> None:
        """Send ``m`` if the topology has a link to ``node``."""
        if node in self.peers:
            ctx.send(node, m)


class CreditsHeartbeatToRelay(RelayedHeartbeatDetector):
    """Records a relayed heartbeat under the node that delivered it."""

    def accept_relayed_heartbeat(self, ctx: Context, relay: NodeId, m: RelayedHeartbeat) -> None:
        """Handle the heartbeat as the relay's own."""
        self.receive_heartbeat(ctx, relay, m.heartbeat)


class DefersSuspicionWhileProbing(RelayedHeartbeatDetector):
    """Awaits the open probe before it suspects a peer, although another probe always follows."""

    def suspect_peer_or_postpone(self, ctx: Context, name: str, peer: NodeId) -> None:
        """Postpone the suspicion by an interval if a probe is open."""
        if peer in self.open_probes:
            ctx.set_timer(Expire(name, peer), after=self.interval_us)
        else:
            super().suspect_peer_or_postpone(ctx, name, peer)
