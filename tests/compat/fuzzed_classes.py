"""Users' classes for ``fuzz_events.py``. The recorded digests depend on them, so do not edit."""

import splitbrain as sb
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.membership.swim import Swim


@sb.process
class SlowRaft(RaftServer):
    options: RaftOptions = RaftOptions(
        election_timeout_us=(400 * sb.MS, 800 * sb.MS), heartbeat_us=120 * sb.MS
    )


@sb.process
class SlowSwim(Swim):
    interval_us: int = 3 * sb.SECOND
    timeout_us: int = sb.SECOND


@sb.operation
class Census:
    pass


@sb.message
class RollCall:
    pass


@sb.message
class Present:
    pass


@sb.timer
class Deadline:
    pass


@sb.observation
class Counted:
    present: int


@sb.process
class Counter:
    """Counts the peers that answer within 80 ms of a call, and is silent between calls."""

    peers: tuple[sb.NodeId, ...]
    present: int = sb.volatile(0)

    @sb.on_operation(Census)
    def on_census(self, ctx, id, operation):
        self.present = 0
        for peer in self.peers:
            ctx.send(peer, RollCall())
        ctx.set_timer(Deadline(), after=80 * sb.MS)
        ctx.reply(id, sb.ok())

    @sb.on(RollCall)
    def on_roll_call(self, ctx, src, message):
        ctx.send(src, Present())

    @sb.on(Present)
    def on_present(self, ctx, src, message):
        self.present += 1

    @sb.on_timer(Deadline)
    def on_deadline(self, ctx, timer):
        ctx.observe(Counted(self.present))


@sb.process
class Broadcaster:
    """Sends to every member, including itself, every 100 ms."""

    members: tuple[sb.NodeId, ...]
    received: int = sb.volatile(0)

    def on_start(self, ctx):
        ctx.set_timer(Deadline(), after=100 * sb.MS)

    @sb.on_timer(Deadline)
    def on_deadline(self, ctx, timer):
        for member in self.members:
            ctx.send(member, Present())
        ctx.set_timer(timer, after=100 * sb.MS)

    @sb.on(Present)
    def on_present(self, ctx, src, message):
        self.received += 1
