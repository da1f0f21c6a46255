"""A client of Raft or Multi-Paxos to embed in any process."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, Map, NodeId, on_timer, process, timer, volatile
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.clients.component import Callback, Component
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.clients.session_client import SessionClient


@timer
class CallbackDue:
    """Timer without delay that passes the finished calls to the outer process."""


@process
class ServiceClient(Component, SessionClient):
    """An inner process that submits commands to a replicated state machine, such as Raft's.

    It finds the leader and retries within a session, so a command takes effect at most once::

        client: ServiceClient = inner(lambda w: ServiceClient(me=w.me, servers=w.store))

    Commands run one at a time, in order. If the calling node crashes, its pending commands are
    dropped, and their callbacks never run. The parameter ``options`` takes `ClientOptions`.
    """

    callbacks: Map[int, tuple[str, Any]] = volatile(Map())
    finished: tuple[tuple[int, Outcome], ...] = volatile(())

    def on_start(self, ctx: Context) -> None:
        """Leave the new session to the first call, which the outer ``on_start`` may have made."""

    def call(self, ctx: Context, command: Any, then: Callback | None = None) -> None:
        """Submit a command.

        Args:
            ctx: The context of the calling handler.
            command: A command of the servers' machine.
            then: A method of the calling process, called later as ``then(ctx, command, outcome)``.
                The outcome is ``ok(result)``, ``fail`` (no effect) or ``info`` (indeterminate).
        """
        own = self._build_inner_context(ctx)
        if not self.issued:
            self.session += 1
        self.issued += 1
        self.callbacks = self.callbacks.set(
            self.issued, (self._validated_callback_name(then), command)
        )
        self.invoke(own, self.issued, command)

    def send(self, ctx: Context, server: NodeId, request: Request) -> None:
        """Send the request without an envelope, as any other client would."""
        self._require_inner_context(ctx).outer_ctx.send(server, request)

    def _report_outcome(self, ctx: Context, id: int, outcome: Outcome) -> None:
        # A callback may call again, so it must not run while the queue is being updated.
        self.finished = (*self.finished, (id, outcome))
        ctx.set_timer(CallbackDue(), after=0)

    @on_timer(CallbackDue)
    def _run_callbacks(self, ctx: Context, t: CallbackDue) -> None:
        finished, self.finished = self.finished, ()
        for id, outcome in finished:
            name, command = self.callbacks[id]
            self.callbacks = self.callbacks.delete(id)
            self._invoke_callback(ctx, name, command, outcome)
