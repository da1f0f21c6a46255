"""Chain replication: the head accepts updates, each server forwards them, the tail replies.

Claim
  The client history is linearizable despite crashes and lost, delayed or duplicated messages. All
  but one of the chain's members may crash. A server that joins or rejoins counts only once its
  state transfer is complete.
Paper
  van Renesse, Schneider, "Chain Replication for Supporting High Throughput and Availability", OSDI
  2004. The master is in :mod:`splitbrain.protocols.chain.master`.
Assumptions
  Crash-recovery with stable storage. For leases, see the master. A server compensates for a clock
  that is set back, unless it pauses or crashes between the pings before and after the jump.
Differences
  Links may lose and reorder messages, so updates are numbered and retransmitted. A new tail joins
  before its state transfer, and reads wait for it; in the paper the old tail keeps serving.
  The head timestamps each update, for state machines that depend on time.
Left out
  Incremental state transfer, and partitioning the data over several chains (section 5).
Invariants
  A server's history is a prefix of its predecessor's (Update Propagation). ``sent`` holds the
  updates that the tail may not have applied (Inprocess Requests). After a reconfiguration a server
  resends them to its new successor, so none is lost.
How to run it
  ``splitbrain run chain-replication``.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import (
    MS,
    Context,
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
from splitbrain.protocols.chain.client import ChainClient
from splitbrain.protocols.chain.master import Chain, Member, Ping, Pong
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.clients.messages import NOT_LEADER, Request, Response
from splitbrain.protocols.clients.timestamps import add_timestamp, split_timestamp
from splitbrain.protocols.consensus.raft.sessions import Session, execute_unless_duplicate
from splitbrain.protocols.differences import describe_difference
from splitbrain.protocols.machines import KeyValueStore, Machine, is_read_only
from splitbrain.protocols.spec import check_parameter_minimums

__all__ = [
    "Ack",
    "ChainServer",
    "Data",
    "DataWanted",
    "PingDue",
    "ResendDue",
    "Update",
    "check_parameters",
    "updates_propagate",
]


@message
class Update:
    """A numbered update, forwarded to the successor. ``chain`` is the configuration number."""

    chain: int
    number: int
    request: Request


@message
class Ack:
    """Acknowledgement that the tail has applied all updates up to ``number``."""

    chain: int
    number: int


@message
class DataWanted:
    """A new member's request for a state transfer from its predecessor."""

    chain: int


@message
class Data:
    """A state transfer to a new successor."""

    chain: int
    machine: Machine
    sessions: Map[NodeId, Session]
    done: int
    sent: Map[int, Request]


@timer
class PingDue:
    """Timer for the next heartbeat to the master."""


@timer
class ResendDue:
    """Retransmission timer for unacknowledged updates and state transfer requests."""


@process(clock=True, client=ChainClient)
class ChainServer:
    """A chain replication server: the head, the tail, a middle server or a non-member."""

    me: NodeId
    master: NodeId
    initial: Machine = KeyValueStore()
    ping_interval_us: int = 100 * MS
    resend_us: int = 50 * MS

    chain: Chain = durable(Chain())
    machine: Machine | None = durable(None)
    """The replicated state machine, or None before the state transfer."""
    sessions: Map[NodeId, Session] = durable(Map())
    done: int = durable(0)
    """The sequence number of the last applied update: the length of the paper's Hist."""
    sent: Map[int, Request] = durable(Map())
    """The paper's Sent list: updates applied here that the tail has not acknowledged."""
    early: Map[int, Request] = volatile(Map())
    """Updates that arrived out of order, by sequence number."""
    until_us: int = volatile(0)
    """The lease's expiry time on the lease clock, which is the local clock plus ``set_back_us``."""
    set_back_us: int = durable(0)
    """The total of the local clock's backward jumps, which must not extend a lease."""
    next_ping_us: int = volatile(0)
    """The earliest time on the lease clock at which the ping timer can fire."""

    # -- chain membership (section 3.2) ------------------------------------------------------

    def on_start(self, ctx: Context) -> None:
        """Ping the master, and resume forwarding if this server is still a member."""
        self.ping_master(ctx, PingDue())
        self.resend_updates_or_request_state(ctx)

    @on_timer(PingDue)
    def ping_master(self, ctx: Context, t: PingDue) -> None:
        """Send the master a heartbeat that says whether this server holds the replicated state."""
        since = 0 if self.machine is None else self.joined_configuration_number(self.chain)
        now_us = ctx.now() + self.set_back_us
        if now_us < self.next_ping_us:  # timers measure elapsed time, so the clock was set back
            self.set_back_us += self.next_ping_us - now_us
            now_us = self.next_ping_us
        self.next_ping_us = now_us + self.ping_interval_us
        ctx.send(self.master, Ping(since, now_us))
        ctx.set_timer(t, after=self.ping_interval_us)

    @on(Pong)
    def receive_pong(self, ctx: Context, src: NodeId, m: Pong) -> None:
        """Renew the lease and adopt a newer chain. A server that was removed discards its state."""
        self.until_us = max(self.until_us, m.until_us)
        if m.chain.number <= self.chain.number:
            return
        if self.joined_configuration_number(m.chain) != self.joined_configuration_number(
            self.chain
        ):
            self.machine, self.sessions, self.done, self.sent = None, Map(), 0, Map()
            if m.chain.number == 1:
                self.machine = self.initial
        self.chain, self.early = m.chain, Map()
        self.resend_updates_or_request_state(ctx)

    @on_timer(ResendDue)
    def on_resend_timeout(self, ctx: Context, t: ResendDue) -> None:
        """Retransmit unacknowledged updates or the state transfer request after a timeout."""
        self.resend_updates_or_request_state(ctx)

    def resend_updates_or_request_state(self, ctx: Context) -> None:
        """Resend unacknowledged updates, or request a state transfer if there is no local state."""
        predecessor = self.neighbour_at_offset(-1)
        if self.machine is not None:
            self.forward_updates(ctx, self.sent)
        elif predecessor is not None:
            ctx.send(predecessor, DataWanted(self.chain.number))
            ctx.set_timer(ResendDue(), after=self.resend_us)

    def joined_configuration_number(self, chain: Chain) -> int:
        """Return the configuration number at which this server joined, or 0 for a non-member."""
        return next((one.since for one in chain.members if one.server == self.me), 0)

    def neighbour_at_offset(self, step: int) -> NodeId | None:
        """Return the successor (``step=1``) or predecessor (``step=-1``), if there is one."""
        servers = [member.server for member in self.chain.members]
        position = servers.index(self.me) + step if self.me in servers else -1
        return servers[position] if 0 <= position < len(servers) else None

    def can_serve(self, ctx: Context) -> bool:
        """Return whether this server may serve clients.

        It must hold the replicated state and a valid lease from the master.
        """
        pinged_us = self.next_ping_us - self.ping_interval_us
        now_us = ctx.now() + self.set_back_us
        return self.machine is not None and pinged_us <= now_us < self.until_us

    # -- clients (section 2) -----------------------------------------------------------------

    @on(Request)
    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        """Serve queries at the tail and updates at the head; otherwise redirect the client."""
        queries = is_read_only(m.command)
        ends: tuple[Member, ...] = self.chain.members[-1:] if queries else self.chain.members[:1]
        wanted = ends[0].server if ends else None
        if wanted != self.me or not self.can_serve(ctx):
            hint = None if wanted == self.me else wanted
            ctx.send(src, Response(m.session, m.sequence, fail(NOT_LEADER), hint))
        elif queries:
            self.answer_query(ctx, m)
        else:
            self.apply_update(ctx, add_timestamp(m, ctx.now(), self.machine))

    def answer_query(self, ctx: Context, request: Request) -> None:
        """Answer a query from the local state machine."""
        assert self.machine is not None
        _, answer = self.machine.apply(request.command)
        ctx.send(request.client, Response(request.session, request.sequence, ok(answer), self.me))

    def answer_update(self, ctx: Context, request: Request) -> None:
        """Send the client the result of an update that has been applied."""
        assert self.machine is not None
        _, _, outcome = execute_unless_duplicate(
            self.machine, self.sessions, *split_timestamp(request), 0
        )
        if outcome is not None:
            head = self.chain.members[0].server
            ctx.send(request.client, Response(request.session, request.sequence, outcome, head))

    # -- updates ------------------------------------------------------------------------------

    @on(Update)
    def receive_update(self, ctx: Context, src: NodeId, m: Update) -> None:
        """Apply updates in sequence order, buffering those that arrive early."""
        if m.chain != self.chain.number or self.machine is None:
            return
        if m.number <= self.done:
            if m.number not in self.sent:  # the acknowledgement was lost
                ctx.send(src, Ack(m.chain, next(iter(self.sent), self.done + 1) - 1))
            return
        self.early = self.early.set(m.number, m.request)
        while self.done + 1 in self.early:
            request = self.early[self.done + 1]
            self.early = self.early.delete(self.done + 1)
            self.apply_update(ctx, request)

    def apply_update(self, ctx: Context, request: Request) -> None:
        """Apply the next update to the state machine and pass the update down the chain."""
        assert self.machine is not None
        self.machine, self.sessions, _ = execute_unless_duplicate(
            self.machine, self.sessions, *split_timestamp(request), 0
        )
        self.done += 1
        self.sent = self.sent.set(self.done, request)
        self.forward_updates(ctx, Map({self.done: request}))

    def forward_updates(self, ctx: Context, updates: Map[int, Request]) -> None:
        """Forward updates to the next server in the chain. The tail replies to the clients instead.

        See van Renesse and Schneider (2004), section 2.
        """
        successor = self.neighbour_at_offset(1)
        if successor is None and self.can_serve(ctx):
            for request in self.sent.values():
                self.answer_update(ctx, request)
            self.propagate_ack(ctx, self.done)
            return
        if successor is not None:
            for number, request in updates.items():
                ctx.send(successor, Update(self.chain.number, number, request))
        if len(updates) == len(self.sent) > 0:
            ctx.set_timer(ResendDue(), after=self.resend_us)

    @on(Ack)
    def receive_ack(self, ctx: Context, src: NodeId, m: Ack) -> None:
        if m.chain == self.chain.number:
            self.propagate_ack(ctx, m.number)

    def propagate_ack(self, ctx: Context, number: int) -> None:
        """Stop retransmitting updates up to ``number``, and pass the ack to the predecessor."""
        before = len(self.sent)
        for done in self.sent:
            if done > number:
                break
            self.sent = self.sent.delete(done)
        if not self.sent:
            ctx.cancel_timer(ResendDue())
        elif len(self.sent) < before:
            ctx.set_timer(ResendDue(), after=self.resend_us)
        if (predecessor := self.neighbour_at_offset(-1)) is not None:
            ctx.send(predecessor, Ack(self.chain.number, number))

    # -- a new tail ---------------------------------------------------------------------------

    @on(DataWanted)
    def receive_state_request(self, ctx: Context, src: NodeId, m: DataWanted) -> None:
        """Send this server's full state to its new successor."""
        if m.chain == self.chain.number and self.machine is not None:
            ctx.send(src, Data(m.chain, self.machine, self.sessions, self.done, self.sent))

    @on(Data)
    def receive_state_transfer(self, ctx: Context, src: NodeId, m: Data) -> None:
        """Install the predecessor's state and start processing updates."""
        if m.chain == self.chain.number and self.machine is None:
            self.machine, self.sessions = m.machine, m.sessions
            self.done, self.sent = m.done, m.sent
            self.resend_updates_or_request_state(ctx)


def check_parameters(process: ChainServer) -> None:
    """Raise ValueError unless the ping and retransmission intervals are positive."""
    check_parameter_minimums(process, ping_interval_us=1, resend_us=1)


def updates_propagate(state: Any) -> str | None:
    """Update Propagation (section 3): a server holds only updates that its predecessor applied.

    This includes updates that are buffered out of order. For the check `always`.
    """
    servers = {n: one for n, one in state.items() if getattr(one, "machine", None) is not None}
    for node, one in servers.items():
        predecessor = servers.get(one.neighbour_at_offset(-1))
        if predecessor is None or predecessor.chain.number != one.chain.number:
            continue
        if (last := max((one.done, *one.early))) > predecessor.done:
            return f"{node} holds update {last}, which its predecessor {predecessor.me} lacks"
        if one.done == predecessor.done and one.sessions != predecessor.sessions:
            where = describe_difference(
                "sessions", node, one.sessions, predecessor.me, predecessor.sessions
            )
            return f"{node} and {predecessor.me} differ after {one.done} updates: {where}"
    return None
