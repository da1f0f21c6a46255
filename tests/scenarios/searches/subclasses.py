"""Subclasses of the protocols outside the core. Only those whose docstring says so have a bug."""

from splitbrain import MS, SECOND
from splitbrain.protocols.api import on, on_observation
from splitbrain.protocols.broadcast.observations import Delivered
from splitbrain.protocols.client import ok
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.commit.paxos_commit import PaxosCommit
from splitbrain.protocols.commit.three_phase import ThreePhaseCommit
from splitbrain.protocols.consensus.ben_or import BenOr
from splitbrain.protocols.consensus.multi_paxos import MultiPaxos
from splitbrain.protocols.consensus.paxos import PaxosServer, Prepared
from splitbrain.protocols.consensus.pbft.replica import Pbft
from splitbrain.protocols.detectors.gossip_heartbeat import GossipHeartbeat
from splitbrain.protocols.detectors.ping_ack import PingAck
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.election.leading import Role
from splitbrain.protocols.machines import MACHINES, is_read_only
from splitbrain.protocols.primary_backup.server import PrimaryBackup
from splitbrain.protocols.primary_backup.view_service import ViewService
from splitbrain.protocols.replication.commutative import Commutative
from splitbrain.protocols.replication.dynamo import Dynamo
from splitbrain.protocols.replication.web_caches import WebServer
from splitbrain.protocols.training.job import TrainingScheduler, TrainingWorker
from splitbrain.scenarios.process.registry import PROTOCOLS


def empty(protocol):
    """Return the ``module:Class`` of a subclass that changes nothing."""
    return f"{__name__}:Empty_{protocol.replace('-', '_')}"


def __getattr__(name):
    """Define an `empty` subclass on demand, also in a campaign's worker."""
    if not name.startswith("Empty_"):
        raise AttributeError(name)
    base = PROTOCOLS[name.removeprefix("Empty_").replace("_", "-")].cls
    return globals().setdefault(name, type(name, (base,), {"__module__": __name__}))


class PaxosCountsOldPromises(PaxosServer):
    """Has a bug: it takes a promise for an earlier ballot for one for the current ballot."""

    @on(Prepared)
    def receive_promise(self, ctx, src, m):
        if self.ballot[1] == self.me and not self.accepts:
            super().receive_promise(ctx, src, Prepared(self.ballot, m.last))


class MultiPaxosReadsLocally(MultiPaxos):
    """Has a bug: a leader answers reads without making sure that it still leads."""

    @on(Request)
    def receive_request(self, ctx, src, m):
        if self.role is not Role.LEADER or not is_read_only(m.command):
            super().receive_request(ctx, src, m)
            return
        _, value = self.machine.apply(m.command)
        self.respond(ctx, m, ok(value))


class _WithoutReadLocks:
    def acquire_locks(self, record):
        self.locks = self.locks.acquire(record.tx, (), dict(record.writes))


class ThreePhaseWithoutReadLocks(_WithoutReadLocks, ThreePhaseCommit):
    """Has a bug: it allows write skew."""


class PaxosCommitWithoutReadLocks(_WithoutReadLocks, PaxosCommit):
    """Has a bug: it allows write skew."""


class CounterIgnoresDecrements(Commutative):
    """Has a bug, although the replicas converge."""

    @on_observation(Delivered)
    def apply_delivered_operation(self, ctx, delivered):
        before = self.data
        super().apply_delivered_operation(ctx, delivered)
        if self.kind == "counter":
            self.data = max(self.data, before)


class DynamoWithOneAck(Dynamo):
    """Has a bug: R + W = N."""

    w = 1


class SlowDynamoWithOneAck(DynamoWithOneAck):
    """Has the same bug."""

    give_up_us = 2500 * MS


class DynamoThatReadsAll(Dynamo):
    r = 3
    w = 1


class MultiPaxosWithPairs(MultiPaxos):
    phase_1 = 2
    phase_2 = 2


class SlowMultiPaxos(MultiPaxos):
    election_timeout_us = (SECOND, 2 * SECOND)


class SlowPaxos(PaxosServer):
    retry_least_us = SECOND
    retry_most_us = 2 * SECOND


class SlowThreePhase(ThreePhaseCommit):
    answer_timeout_us = SECOND
    inquire_us = 5 * SECOND


class PbftBank(Pbft):
    initial = MACHINES["bank"]()


class TolerantBenOr(BenOr):
    bears = 3


class SlowPingAck(PingAck):
    interval_us = 10 * SECOND
    timeout_us = 5 * SECOND


class PatientGossip(GossipHeartbeat):
    detectors = (("patient", FixedTimeout(40 * SECOND)),)


class SlowPrimaryBackup(PrimaryBackup):
    ping_interval_us = SECOND


class PatientViewService(ViewService):
    dead_pings = 30


class WebServerWithSixCaches(WebServer):
    caches = 6


class SchedulerOfFiveRanks(TrainingScheduler):
    ranks = 5


class SlowlySavingWorker(TrainingWorker):
    heartbeat_us = SECOND
    checkpoint_steps = 1
    save_us = 1500 * MS


CORRECT = (
    DynamoThatReadsAll,
    MultiPaxosWithPairs,
    SlowMultiPaxos,
    SlowPaxos,
    SlowThreePhase,
    TolerantBenOr,
    SlowPingAck,
    PatientGossip,
    SlowPrimaryBackup,
    PatientViewService,
    WebServerWithSixCaches,
    SchedulerOfFiveRanks,
)
