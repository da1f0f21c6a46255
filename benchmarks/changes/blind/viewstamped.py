"""Viewstamped Replication with its recovery protocol, and one seeded bug.

Follows §4 of Liskov and Cowling, *Viewstamped Replication Revisited* (2012). The log is only in
memory. The view number is on disk, because the paper's recovery is unsafe without that (Michael,
Ports, Sharma and Szekeres, DISC 2017). A Prepare carries the whole log, so it also serves as
StartView and as state transfer. If a majority is recovering at once, the group stops for good.
"""

from typing import Any

import splitbrain as sb

NORMAL, VIEW_CHANGE, RECOVERING = "normal", "view-change", "recovering"

Log = tuple[str, ...]


@sb.operation
class Submit:
    value: sb.Payload[str]


@sb.message
class Forward:
    value: str


@sb.message
class Prepare:
    view: int
    log: Log
    commit: int


@sb.message
class PrepareOk:
    view: int
    length: int


@sb.message
class StartViewChange:
    view: int


@sb.message
class DoViewChange:
    view: int
    last_normal_view: int
    log: Log


@sb.message
class Recovery:
    nonce: int
    view: int


@sb.message
class RecoveryResponse:
    nonce: int
    view: int
    log: Log


@sb.timer
class Timeout:
    pass


@sb.timer
class Heartbeat:
    pass


def same_order(state: Any) -> None:
    """All replicas execute the same operation at each position."""
    for node, process in state.items():
        longest = state.memory.get("longest", ())
        for mine, first in zip(process.executed, longest, strict=False):
            assert mine == first, f"{node} executed {mine} in place of {first}"
        state.memory["longest"] = max(longest, process.executed, key=len)


@sb.contract(always=[same_order])
@sb.assumes(early_timers=True)
@sb.process
class Replica:
    """A primary or a backup. A call returns once its replica has executed the value."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    peers: tuple[sb.NodeId, ...]

    view: int = sb.durable(0)
    incarnation: int = sb.durable(0)  # also the nonce of a recovery

    status: str = sb.volatile(RECOVERING)
    last_normal_view: int = sb.volatile(0)
    log: Log = sb.volatile(())
    executed: Log = sb.volatile(())
    calls: sb.Map[int, str] = sb.volatile(sb.Map())
    acked: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    changing: frozenset[sb.NodeId] = sb.volatile(frozenset())
    reports: sb.Map[sb.NodeId, DoViewChange] = sb.volatile(sb.Map())
    responses: sb.Map[sb.NodeId, RecoveryResponse] = sb.volatile(sb.Map())

    def on_start(self, ctx: sb.Context) -> None:
        self.incarnation += 1
        if self.incarnation == 1:
            self.enter_view(ctx, 0, ())
        else:
            self.time_out(ctx, Timeout())

    def quorum(self) -> int:
        return len(self.members) // 2 + 1

    def primary_of(self, view: int) -> sb.NodeId:
        return self.members[view % len(self.members)]

    def is_primary(self) -> bool:
        return self.status == NORMAL and self.primary_of(self.view) == self.me

    def send_to_peers(self, ctx: sb.Context, m: Prepare | StartViewChange | Recovery) -> None:
        for peer in self.peers:
            ctx.send(peer, m)

    def reset_timeout(self, ctx: sb.Context) -> None:
        ctx.set_timer(Timeout(), after=(200 * sb.MS, 300 * sb.MS))

    def enter_view(self, ctx: sb.Context, view: int, log: Log) -> None:
        self.status, self.view, self.last_normal_view = NORMAL, view, view
        self.log, self.acked = log, sb.Map()
        self.reset_timeout(ctx)
        self.heartbeat(ctx, Heartbeat())

    @sb.on_timer(Timeout)
    def time_out(self, ctx: sb.Context, timer: Timeout) -> None:
        self.reset_timeout(ctx)
        if self.status == RECOVERING:
            self.send_to_peers(ctx, Recovery(self.incarnation, self.view))
        elif not self.is_primary():
            self.start_view_change(ctx, self.view + 1)

    # Normal operation (§4.1)

    @sb.on_operation(Submit)
    def submit(self, ctx: sb.Context, id: int, op: Submit) -> None:
        self.calls = self.calls.set(id, op.value)
        ctx.send(self.primary_of(self.view), Forward(op.value))

    @sb.on(Forward)
    def receive_forward(self, ctx: sb.Context, src: sb.NodeId, m: Forward) -> None:
        if self.is_primary() and m.value not in self.log:
            self.log += (m.value,)
            self.send_to_peers(ctx, Prepare(self.view, self.log, len(self.executed)))

    @sb.on_timer(Heartbeat)
    def heartbeat(self, ctx: sb.Context, timer: Heartbeat) -> None:
        if not self.is_primary():
            return
        for value in self.calls.values():
            self.receive_forward(ctx, self.me, Forward(value))
        self.send_to_peers(ctx, Prepare(self.view, self.log, len(self.executed)))
        ctx.set_timer(timer, after=50 * sb.MS)

    @sb.on(Prepare)
    def receive_prepare(self, ctx: sb.Context, src: sb.NodeId, m: Prepare) -> None:
        if self.status == RECOVERING or m.view < self.view:
            return
        if m.view > self.view or self.status == VIEW_CHANGE:
            self.enter_view(ctx, m.view, m.log)
        self.log = max(self.log, m.log, key=len)  # within a view, the log only grows
        self.reset_timeout(ctx)
        self.execute(ctx, m.commit)
        ctx.send(src, PrepareOk(m.view, len(self.log)))
        for value in self.calls.values():
            ctx.send(src, Forward(value))

    @sb.on(PrepareOk)
    def receive_prepare_ok(self, ctx: sb.Context, src: sb.NodeId, m: PrepareOk) -> None:
        if not self.is_primary() or m.view != self.view:
            return
        self.acked = self.acked.set(src, max(m.length, self.acked.get(src, 0)))
        lengths = sorted([len(self.log), *self.acked.values()], reverse=True)
        if len(lengths) >= self.quorum():
            self.execute(ctx, lengths[self.quorum() - 1])

    def execute(self, ctx: sb.Context, commit: int) -> None:
        self.executed += self.log[len(self.executed) : commit]
        for id, value in self.calls.items():
            if value in self.executed:
                ctx.reply(id, sb.ok(None))
        self.calls = sb.Map({i: v for i, v in self.calls.items() if v not in self.executed})

    # View changes (§4.2)

    def may_change_view(self) -> bool:
        # A recovering replica has forgotten what it acknowledged, so a quorum that counts it need
        # not contain every committed operation.
        return self.status != RECOVERING

    def start_view_change(self, ctx: sb.Context, view: int) -> None:
        self.status, self.view = VIEW_CHANGE, view
        self.changing, self.reports = frozenset({self.me}), sb.Map()
        self.reset_timeout(ctx)
        self.send_to_peers(ctx, StartViewChange(view))

    def join_view_change(self, ctx: sb.Context, view: int) -> bool:
        """Move to ``view`` if it is new, and return whether we are changing to it."""
        if view > self.view and self.may_change_view():
            self.start_view_change(ctx, view)
        return self.status == VIEW_CHANGE and view == self.view

    @sb.on(StartViewChange)
    def receive_start_view_change(
        self, ctx: sb.Context, src: sb.NodeId, m: StartViewChange
    ) -> None:
        if not self.join_view_change(ctx, m.view):
            return
        self.changing |= {src}
        if len(self.changing) >= self.quorum():
            report = DoViewChange(m.view, self.last_normal_view, self.log)
            ctx.send(self.primary_of(m.view), report)

    @sb.on(DoViewChange)
    def receive_do_view_change(self, ctx: sb.Context, src: sb.NodeId, m: DoViewChange) -> None:
        if not self.join_view_change(ctx, m.view):
            return
        self.reports = self.reports.set(src, m)
        if len(self.reports) >= self.quorum():
            best = max(self.reports.values(), key=lambda r: (r.last_normal_view, len(r.log)))
            self.enter_view(ctx, m.view, best.log)

    # Recovery (§4.3)

    @sb.on(Recovery)
    def receive_recovery(self, ctx: sb.Context, src: sb.NodeId, m: Recovery) -> None:
        if self.status != NORMAL:
            return
        if m.view > self.view:  # the sender cannot return to our view
            self.start_view_change(ctx, m.view)
        else:
            ctx.send(src, RecoveryResponse(m.nonce, self.view, self.log))

    @sb.on(RecoveryResponse)
    def receive_recovery_response(
        self, ctx: sb.Context, src: sb.NodeId, m: RecoveryResponse
    ) -> None:
        if self.status != RECOVERING or m.nonce != self.incarnation:
            return
        self.responses = self.responses.set(src, m)
        latest = max(response.view for response in self.responses.values())
        from_primary = self.responses.get(self.primary_of(latest))
        if len(self.responses) >= self.quorum() and from_primary and from_primary.view == latest:
            self.enter_view(ctx, latest, from_primary.log)


@sb.process
class ChangesViewWhileRecovering(Replica):
    """Bug: a recovering replica joins a view change, and reports its empty log."""

    def may_change_view(self) -> bool:
        return True
