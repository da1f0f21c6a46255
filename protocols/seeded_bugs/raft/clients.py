"""Seeded bugs in Raft's client interaction."""

from __future__ import annotations

from dataclasses import replace

from splitbrain.protocols.api import Context
from splitbrain.protocols.client import Outcome, ok
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.raft.server import RaftServer

__all__ = ["AnswersBeforeCommit", "LogTimeFromClock", "RetryAppliedTwice", "StepDownSaysFailed"]


class RetryAppliedTwice(RaftServer):
    """Applies duplicate requests again, ignoring client sessions (§8; dissertation §6.3).

    A command that is retried after a lost response takes effect twice.
    """

    def execute_unless_duplicate(self, request: Request, now_us: int) -> Outcome | None:
        self.machine, answer = self.machine.apply(request.command, now_us)
        return ok(answer)


class AnswersBeforeCommit(RaftServer):
    """The leader responds as soon as it appends a command, before it is committed (§5.3).

    A leader change can lose the acknowledged write.
    """

    def propose_request(self, ctx: Context, request: Request) -> None:
        super().propose_request(ctx, request)
        _, answer = self.machine.apply(request.command, self.last_entry_time_us)
        self.respond(ctx, request, ok(answer))


class StepDownSaysFailed(RaftServer):
    """A deposed leader reports pending commands as failed instead of indeterminate (§8).

    The next leader may still commit them.
    """

    def respond(self, ctx: Context, request: Request, outcome: Outcome) -> None:
        kind = "fail" if outcome.kind == "info" else outcome.kind
        super().respond(ctx, request, replace(outcome, kind=kind))


class LogTimeFromClock(RaftServer):
    """Takes log timestamps directly from the leader's wall clock (dissertation §6.3).

    A brief one-hour jump expires all sessions and locks, then freezes log time for an hour, so that
    neither leases nor the catch-up of new voters time out.
    """

    def new_entry_time_us(self, ctx: Context, least_us: int = 0) -> int:
        return max(ctx.now(), self.last_entry_time_us)
