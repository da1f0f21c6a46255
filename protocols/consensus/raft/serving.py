"""Client requests, executed exactly once through sessions (§8; dissertation §6.2 and §6.3).

A client that gets no response retries, so the log may hold its command twice. Every server looks a
command up in the session table (see ``sessions``) when it applies the entry. All servers therefore
skip the same duplicates, whichever leader accepted them.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, NodeId, on
from splitbrain.protocols.client import Outcome, fail, info, ok
from splitbrain.protocols.clients.messages import (
    NOT_LEADER,
    OVERLOADED,
    SESSION_EXPIRED,
    STEPPED_DOWN,
    Request,
    Response,
)
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.messages import Forward
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.sessions import (
    EXPIRED,
    FRESH,
    STALE,
    classify_request,
    execute_unless_duplicate,
    expire_sessions,
)
from splitbrain.protocols.consensus.raft.state import LEADER, HeartbeatDue


class Serving(Replication):
    """Accepts client requests, applies them to the state machine, and responds."""

    # -- accepting a request --------------------------------------------------------------

    @on(Request)
    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        """Serve a client request as the leader, or redirect it to the leader."""
        if self.role is LEADER:
            self.serve_as_leader(ctx, m)
        else:
            self.serve_as_follower(ctx, m)

    def serve_as_follower(self, ctx: Context, request: Request) -> None:
        """Forward a request to the leader, or reject it with a leader hint."""
        if self.leader is not None and self.options.forward:
            ctx.send(self.leader, Forward(request))
        else:
            self.respond(ctx, request, fail(NOT_LEADER))

    @on(Forward)
    def receive_forwarded_request(self, ctx: Context, src: NodeId, m: Forward) -> None:
        """Serve a forwarded request. Forwarding it again could loop between stale followers."""
        if self.role is LEADER:
            self.serve_as_leader(ctx, m.request)
        else:
            self.respond(ctx, m.request, fail(NOT_LEADER))

    def serve_as_leader(self, ctx: Context, request: Request) -> None:
        """Propose a new command, or answer a duplicate with its cached response."""
        if self.transfer is not None:  # the successor's log could otherwise never catch up
            self.respond(ctx, request, fail(NOT_LEADER))
            return
        # A cached response is final, because the table holds only committed commands. A command
        # that looks fresh may still be in the log; `execute_unless_duplicate` finds that out when
        # it is applied.
        lifetime_us = self.options.session_lifetime_us
        verdict = classify_request(self.sessions, request, self.last_entry_time_us, lifetime_us)
        # So may a command that renews a session which looks expired: a new leader's table can be
        # as old as its snapshot.
        if verdict is FRESH or (verdict is EXPIRED and self.last_applied < self.last_index):
            self.propose_request(ctx, request)
        elif verdict is EXPIRED:
            self.respond(ctx, request, fail(SESSION_EXPIRED))
        elif verdict is not STALE:
            self.respond(ctx, request, ok(verdict.answer))

    def propose_request(self, ctx: Context, request: Request) -> None:
        """Propose a new request, unless too many entries are uncommitted."""
        limit = self.options.max_uncommitted
        # Always admit the first entry of a term. Inherited entries commit only together with it
        # (§5.4.2), and after a restart they are the whole log, because commit_index is volatile.
        is_full = limit and self.last_index - self.commit_index >= limit
        if is_full and self.last_term == self.current_term:
            self.respond(ctx, request, fail(OVERLOADED))
        else:
            self.propose(ctx, request)

    # -- applying it and responding -------------------------------------------------------

    def apply_entry(self, ctx: Context, entry: Entry) -> None:
        """Apply the entry at last_applied, and now and then discard expired sessions."""
        if type(entry.command) is Request:
            self.apply_request(ctx, entry, entry.command)
        lifetime_us = self.options.session_lifetime_us
        if lifetime_us and self.last_applied % self.options.session_sweep == 0:
            self.sessions = expire_sessions(self.sessions, entry.time_us, lifetime_us)

    def apply_request(self, ctx: Context, entry: Entry, request: Request) -> None:
        """Execute a committed request. The leader that accepted it also responds."""
        outcome = self.execute_unless_duplicate(request, entry.time_us)
        if self.role is LEADER and entry.term == self.current_term and outcome is not None:
            self.respond(ctx, request, outcome)

    def execute_unless_duplicate(self, request: Request, now_us: int) -> Outcome | None:
        """Apply a command to the state machine, unless it is a duplicate, and return its outcome.

        Return None for a duplicate whose response the client has already acknowledged.
        """
        lifetime_us = self.options.session_lifetime_us
        self.machine, self.sessions, outcome = execute_unless_duplicate(
            self.machine, self.sessions, request, now_us, lifetime_us
        )
        return outcome

    def respond(self, ctx: Context, request: Request, outcome: Outcome) -> None:
        """Respond to a client, with a leader hint."""
        leader = self.leader
        if self.transfer is not None:
            leader = self.transfer.to
        elif leader == self.me and self.role is not LEADER:
            leader = None
        message = Response(request.session, request.sequence, outcome, leader)
        ctx.send(request.client, message)

    def step_down(self, ctx: Context) -> None:
        """Report the uncommitted requests of this term as indeterminate."""
        super().step_down(ctx)
        # They have not failed: the next leader may hold them, and then commits them.
        for index in range(self.commit_index + 1, self.last_index + 1):
            entry = self.log[index]
            if entry.term == self.current_term and isinstance(entry.command, Request):
                self.respond(ctx, entry.command, info(STEPPED_DOWN))

    # -- log time -------------------------------------------------------------------------
    # Servers must agree on when a session or a lock expires, so they use the timestamps in the
    # entries instead of their own clocks.

    def become_leader(self, ctx: Context) -> None:
        """Continue log time from the last entry."""
        self.log_clock = (self.last_entry_time_us or ctx.now(), ctx.now())
        super().become_leader(ctx)

    def on_heartbeat_timeout(self, ctx: Context, t: HeartbeatDue) -> None:
        """Advance log time by at least one heartbeat interval."""
        self.log_clock = (self.new_entry_time_us(ctx, self.options.heartbeat_us), ctx.now())
        super().on_heartbeat_timeout(ctx, t)

    def new_entry_time_us(self, ctx: Context, least_us: int = 0) -> int:
        """Return the current log time, which is at least ``least_us`` after the last heartbeat."""
        # Between heartbeats, log time follows the leader's clock for at most two intervals. A clock
        # jump can therefore neither stop log time nor expire every session at once.
        then_us, clock_us = self.log_clock
        passed_us = min(max(least_us, ctx.now() - clock_us), 2 * self.options.heartbeat_us)
        return max(then_us + passed_us, self.last_entry_time_us)
