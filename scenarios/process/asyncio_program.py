"""The class form of an asyncio program, which can serve a scenario's ``traffic``."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import Context, NodeId, on, process
from splitbrain.protocols.client import fail
from splitbrain.protocols.clients.messages import NOT_LEADER, Request, Response
from splitbrain.protocols.clients.session_client import SessionClient
from splitbrain.sim.programs.host.machine import Machine
from splitbrain.sim.programs.python.handle import NodeHandle, await_call_as_outcome
from splitbrain.sim.programs.python.process import AsyncioProcess, call_hook


class ProgramClient(SessionClient):
    """A client of servers without sessions: it repeats a write only after a definite refusal."""

    def is_out_of_attempts(self) -> bool:
        """Return whether another attempt is forbidden, or could apply the command twice."""
        return not self.call_surely_had_no_effect() or super().is_out_of_attempts()

    def call_surely_had_no_effect(self) -> bool:
        """Return whether the call is a read, or every attempt was refused."""
        return not self.unrefused or self.is_command_read_only(self.current_command)

    def send_request(self, ctx: Context, server: NodeId) -> None:
        """Number each attempt, so that servers can tell it from a duplicate."""
        if self.attempts:
            self.sequence += 1
        super().send_request(ctx, server)

    def receive_response(self, ctx: Context, src: NodeId, m: Response) -> None:
        """Handle a response. Without a leader to follow, the next call goes to a random server."""
        super().receive_response(ctx, src, m)
        self.leader = None


def _latest_requests(machine: Machine) -> dict[NodeId, tuple[int, int]]:
    """Create a machine's table of the latest (session, sequence number) of each client."""
    return {}


@process(client=ProgramClient)
class Program(AsyncioProcess):
    """The base class for a Python program that runs as a node.

    Override `main` to start the program, `call` to serve the scenario's ``traffic``, and `probe` to
    expose its state in fields. A program that needs only `main` can be a plain ``async def``
    instead of a class. docs/programs-host.md describes the parameters.
    """

    async def call(self, node: NodeHandle, command: Any) -> Any:
        """Perform a command of the scenario's ``traffic``, once ``node.app`` is set.

        If you override it with a plain ``def``, each call runs in its own thread, and may block.

        Args:
            node: The handle that ``main`` received.
            command: A command such as ``Get(key)`` or ``Put(key, value)``.

        Returns:
            The result or an `Outcome`. After ``fail(NOT_LEADER)``, the client tries another node.
        """
        raise NotImplementedError

    @classmethod
    def _serves_traffic(cls) -> bool:
        return cls.call is not Program.call

    @on(Request)
    def _receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        # The link from the client is ours, so its duplicates must not reach the program.
        host = self._host
        latest = host.machine.get_or_create_component(_latest_requests)
        if (m.session, m.sequence) <= latest.get(m.client, (0, 0)):
            return
        latest[m.client] = m.session, m.sequence

        async def respond() -> None:
            node = host.get_or_create_component(NodeHandle)
            outcome = await await_call_as_outcome(call_hook(host, self.call, node, m.command))
            host.send(src, Response(m.session, m.sequence, outcome))

        if host.app is None:
            ctx.send(src, Response(m.session, m.sequence, fail(NOT_LEADER)))
        else:
            host.run_event_step(ctx, lambda: host.spawn_supervised_task(respond()))
