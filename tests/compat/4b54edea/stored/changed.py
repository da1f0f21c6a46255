"""Subclasses with defaults of their own, to which ``fuzz-*`` is fitted, and with bugs."""

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.heartbeat import BeatDue, PushHeartbeat

IS_FIXED = False


@sb.process
class SlowRaft(RaftServer):
    """Is correct, and has timers that are five times those of ``fuzz-raft``."""

    options: RaftOptions = RaftOptions(
        election_timeout_us=(500 * sb.MS, sb.SECOND), heartbeat_us=100 * sb.MS
    )


@sb.process
class SlowAndQuiet(PushHeartbeat):
    """Has its own timers, and sends no heartbeats after a restart."""

    interval_us: int = 3 * sb.SECOND

    def on_start(self, ctx):
        super().on_start(ctx)
        if self.generation > 1 and not IS_FIXED:
            ctx.cancel_timer(BeatDue())


class LogsLess(TwoPhaseCommit):
    """Does not log its participants under presumed commit, so its failure needs that option."""

    def must_log_participants(self):
        return super().must_log_participants() if IS_FIXED else self.presume == "nothing"
