"""Raft; see README.md."""

from typing import Any

import splitbrain as sb
from splitbrain.protocols.machines import MACHINES


@sb.message
class Entry:
    term: int
    command: Any  # such as the whole sb.Request


@sb.process
class Raft:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]  # the other servers
    initial: sb.Machine = MACHINES["kv"]()
    election_timeout_us: sb.Delay = (150 * sb.MS, 300 * sb.MS)
    heartbeat_us: int = 50 * sb.MS

    # TODO: which of these must be durable?
    current_term: int = sb.volatile(0)
    voted_for: sb.NodeId | None = sb.volatile(None)
    log: sb.Log[Entry] = sb.volatile(sb.Log())
    role: str = sb.volatile("follower")
    commit_index: int = sb.volatile(0)
    last_applied: int = sb.volatile(0)
    next_index: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    match_index: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    machine: Any = sb.volatile(None)

    def on_start(self, ctx: sb.Context) -> None:
        self.machine = self.initial
        # TODO: start the election timer.

    @sb.on(sb.Request)
    def receive_request(self, ctx: sb.Context, src: sb.NodeId, request: sb.Request) -> None:
        # TODO: replicate the request if this server is the leader.
        ctx.send(src, sb.Response(request.session, request.sequence, sb.fail(sb.NOT_LEADER)))
