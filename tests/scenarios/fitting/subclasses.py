"""Subclasses that set defaults of their own. Only those whose docstring says so have a bug."""

from dataclasses import dataclass

from splitbrain import MS, SECOND
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.protocols.machines import MACHINES


class PlainRaft(RaftServer):
    pass


class SlowRaft(RaftServer):
    options = RaftOptions(election_timeout_us=(SECOND, 2 * SECOND), heartbeat_us=300 * MS)


class SlowRaftWithoutQuorum(SlowRaft):
    """Has a bug: it commits what only the leader has stored."""

    def advance_commit_index(self, ctx):
        index = max(self.match_index.values())
        if index > self.commit_index and self.may_commit(index):
            self.commit_to(ctx, index)


class FastRaft(RaftServer):
    options = RaftOptions(election_timeout_us=(12 * MS, 24 * MS), heartbeat_us=6 * MS)


class QuietRaft(RaftServer):
    options = RaftOptions(heartbeat_us=400 * MS)


class PatientRaft(RaftServer):
    options = RaftOptions(election_timeout_us=(100 * MS, SECOND))


class LeasedRaft(RaftServer):
    options = RaftOptions(reads="lease", clock_drift_ppm=500)


class CountingRaft(RaftServer):
    initial = MACHINES["counter"]()


class HoardingRaft(RaftServer):
    options = RaftOptions(batch_us=60 * SECOND)


class HoardingRaftWithoutQuorum(SlowRaftWithoutQuorum):
    """Has the same bug, and the parameters of `HoardingRaft`."""

    options = HoardingRaft.options


@dataclass(frozen=True, slots=True, kw_only=True)
class ExtendedOptions(RaftOptions):
    check_quorum: bool = True
    patience: int = 3


class ExtendedRaft(RaftServer):
    options: ExtendedOptions = ExtendedOptions(window=8)


class SlowHeartbeat(PushHeartbeat):
    interval_us = 5 * SECOND


class SlowDeafHeartbeat(SlowHeartbeat):
    """Has a bug: it suspects nobody."""

    def on_suspicion_deadline(self, ctx, t):
        pass


class FastHeartbeat(PushHeartbeat):
    interval_us = 200 * MS


class OwnTimeout(PushHeartbeat):
    detectors = (("patient", FixedTimeout(20 * SECOND)),)


class OwnDeafTimeout(SlowDeafHeartbeat):
    """Has the same bug, and the parameters of `OwnTimeout`."""

    interval_us = SECOND
    detectors = OwnTimeout.detectors


class LongGrace(PushHeartbeat):
    initial_grace_us = 20 * SECOND


class StartupGrace(PushHeartbeat):
    detectors = (("node", FixedTimeout(10 * SECOND)),)
    initial_grace_us = 60 * SECOND


class Hasty(PushHeartbeat):
    """Has a bug: its timeout is shorter than the interval."""

    detectors = (("node", FixedTimeout(300 * MS)),)


class GuardedHeartbeat(PushHeartbeat):
    max_local_pause_us = 3 * SECOND


class SlowCommit(TwoPhaseCommit):
    vote_timeout_us = 2 * SECOND
    resend_us = 4 * SECOND


class QuickRetries(TwoPhaseCommit):
    vote_timeout_us = 30 * SECOND
    inquire_us = SECOND
    resend_us = 500 * MS


class CooperativeCommit(TwoPhaseCommit):
    cooperative = True


class OneContact(RumorMongering):
    k = 1


class FiveContacts(RumorMongering):
    k: int = 5


class EndlessRumor(RumorMongering):
    k = None


class Pulling(RumorMongering):
    mode = "pull"


class Pushing(RumorMongering):
    mode = "push"  # as in the bundled class


class InheritsPulling(Pulling):
    pass
