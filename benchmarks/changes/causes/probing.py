"""A heartbeat detector that probes a peer before it suspects it."""

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import Expire, PushHeartbeat


@sb.message
class Probe:
    """Asks whether the receiver is alive."""

    detector: str


@sb.message
class ProbeReply:
    """The response to Probe."""

    detector: str


@sb.process(clock=True)
class ProbingHeartbeat(PushHeartbeat):
    """Suspects a peer only if its heartbeats are overdue and it does not answer a probe."""

    probe_timeout_us: int = 300 * sb.MS
    probing: frozenset[tuple[str, sb.NodeId]] = sb.volatile(frozenset())

    def on_suspicion_deadline(self, ctx, t):
        watch = (t.detector, t.peer)
        if watch in self.probing:
            self.probing = self.probing - {watch}
            super().on_suspicion_deadline(ctx, t)
            return
        self.probing = self.probing | {watch}
        ctx.send(t.peer, Probe(t.detector))
        ctx.set_timer(t, after=self.probe_timeout_us)

    @sb.on(Probe)
    def receive_probe(self, ctx, src, m):
        ctx.send(src, ProbeReply(m.detector))

    @sb.on(ProbeReply)
    def receive_probe_reply(self, ctx, src, m):
        watch = (m.detector, src)
        if watch not in self.probing:
            return
        self.probing = self.probing - {watch}
        ctx.cancel_timer(Expire(m.detector, src))

    def record_heartbeat(self, ctx, src, watch, number, now):
        self.probing = self.probing - {(name, src) for name, _ in self.detectors}
        super().record_heartbeat(ctx, src, watch, number, now)
