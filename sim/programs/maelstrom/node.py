"""The process that connects a Maelstrom program's stdin and stdout to the simulated network."""

from __future__ import annotations

import os

from splitbrain._runtime import shell
from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain.protocols.api import Context, assumes, on, on_timer, process, timer, volatile
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.sim.programs.lifecycle import CannotRun, ProgramNode, get_or_create_guest
from splitbrain.sim.programs.maelstrom.client import MaelstromClient, find_unexpected_field
from splitbrain.sim.programs.maelstrom.messages import (
    Forwarded,
    Message,
    format_message_line,
    message_from_body,
    node_of_context,
    parse_message_line,
    record_received_message,
    send_and_count_message,
    to_json_text,
)
from splitbrain.sim.programs.maelstrom.runtimes.guest import ExternalGuest
from splitbrain.sim.programs.maelstrom.runtimes.selection import resolve_command
from splitbrain.sim.programs.maelstrom.services import SERVICES
from splitbrain.sim.programs.maelstrom.topologies import Shape, neighbours
from splitbrain.sim.programs.output import Output
from splitbrain.sim.programs.program import Program, RuntimeName
from splitbrain.sim.programs.program_files import TRUST_VARIABLE, is_command_trusted
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError

SETUP_CLIENT = "c0"
"""The sender of ``init`` and ``topology``."""
INIT_TIMEOUT_US = 10 * SECOND
_SETUP_IDS = {"init": 1, "topology": 2}  # the `msg_id` of each setup request
_POLL_INTERVAL_US = 10 * MS  # of `AwaitPeers`


@timer
class Boot:
    """Start the program."""


@timer
class Wake:
    """The program's next timer is due or, in real time, it has printed something."""


@timer
class AwaitPeers:
    """Check again whether every node has answered ``init``."""


@timer
class SetupTimeout:
    """The reply to ``init`` or ``topology`` is overdue."""


@assumes(crashes="none")
@process(clock=True, client=MaelstromClient)
class MaelstromNode(ProgramNode):
    """Runs a program that speaks Maelstrom's protocol.

    Such programs keep their state in memory, so ``nemesis: auto`` does not crash them by default.

    Attributes:
        bin: The executable, script or ``.wasm`` file.
        args: Its arguments.
        topology: The neighbours to suggest after ``init``, for the broadcast workload.
        await_setup: Whether to wait as Maelstrom does: ``topology`` is sent only after every node
            has answered ``init``, and faults and operations begin only after every node's setup.
        max_messages: The run's message budget.
        max_cpu_us: The CPU budget of all the run's programs.
        read_interval_us: In virtual time, how long the program is busy after it has read input.
            The lines that arrive meanwhile reach it together.
        phase: ``boot`` before the program starts; ``init`` or ``topology`` while that request
            awaits its reply; ``waiting`` until the other nodes have answered ``init``; ``ready``.
        deferred: The messages that arrived too early, with their senders.
    """

    me: NodeId
    members: tuple[NodeId, ...]
    bin: str
    args: tuple[str, ...] = ()
    runtime: RuntimeName = "auto"
    topology: Shape | None = None
    init_timeout_us: int = INIT_TIMEOUT_US
    await_setup: bool = False
    max_messages: int = 1_000_000
    max_cpu_us: int = 600 * SECOND
    read_interval_us: int = 0

    phase: str = volatile("boot")
    deferred: tuple[tuple[NodeId, Message], ...] = volatile(())

    @property
    def program(self) -> Program:
        """The command and its limits. As in Maelstrom, a local file precedes one on the PATH."""
        local = os.path.isfile(self.bin) and not os.path.dirname(self.bin)
        path = os.path.join(os.curdir, self.bin) if local else self.bin
        return Program((path, *self.args), self.runtime, self.max_cpu_us / SECOND)

    def check_parameters(self) -> None:
        """Reject a missing or untrusted program, and node ids that Maelstrom reserves."""
        try:
            resolve_command(self.program)
        except CannotRun as error:
            raise FieldError(self.bin, "a program", path=("bin",), hint=str(error)) from None
        if not is_command_trusted(command := (self.bin, *self.args)):
            allowed = "a command that you have passed to `splitbrain maelstrom test` before"
            hint = f"review `{shell.join(command)}`, then pass --trust or set {TRUST_VARIABLE}=1"
            raise FieldError(self.bin, allowed, path=("bin",), hint=hint)
        for node in self.members:
            if node.startswith("c") or node in SERVICES:
                raise FieldError(node, "a node id that is no service and does not start with c")

    def _startup_timeout_us(self) -> int | None:
        if not self.await_setup:
            return None
        # The extra second lets `SetupTimeout` fire first, with its more specific error.
        return len(_SETUP_IDS) * self.init_timeout_us + SECOND

    def on_start(self, ctx: Context) -> None:
        """Boot after a random delay, so that nodes which seed an RNG from the clock differ."""
        self._get_or_create_guest(ctx)
        ctx.set_timer(Boot(), after=(0, 50 * MS))

    @on_timer(Boot)
    def boot(self, ctx: Context, _: Boot) -> None:
        """Start the program and send it ``init``."""
        ctx.set_timer(SetupTimeout(), after=self.init_timeout_us)
        self._send_setup_request(ctx, "init", node_id=self.me, node_ids=self.members)
        self._deliver_deferred(ctx)

    @on_timer(SetupTimeout)
    def on_setup_timeout(self, ctx: Context, _: SetupTimeout) -> None:
        """End the run, unless a fault may have delayed the program."""
        cluster = node_of_context(ctx).cluster
        # `lifecycle` is empty until a node crashes or pauses. No fault explains a missing newline.
        if not cluster.lifecycle or self._get_or_create_guest(ctx).unterminated_output:
            limit = format_duration(self.init_timeout_us)
            raise self._get_or_create_guest(ctx).make_overdue_reply_error(
                f"{self.phase}_ok within {limit}"
            )

    @on_timer(AwaitPeers)
    def _send_topology_after_all_inits(self, ctx: Context, _: AwaitPeers | None = None) -> None:
        cluster = node_of_context(ctx).cluster
        peers = (cluster.nodes[name].process for name in cluster.startup.awaited if name != self.me)
        if any(getattr(peer, "phase", "") in ("boot", "init") for peer in peers):
            if self.phase != "waiting":  # this node must not time out because another is slow
                ctx.cancel_timer(SetupTimeout())
            self.phase = "waiting"
            ctx.set_timer(AwaitPeers(), after=_POLL_INTERVAL_US)
            return
        if self.phase == "waiting":
            ctx.set_timer(SetupTimeout(), after=self.init_timeout_us)
        assert self.topology is not None
        self._send_setup_request(ctx, "topology", topology=neighbours(self.topology, self.members))

    @on_timer(Wake)
    def on_wake_timer(self, ctx: Context, _: Wake) -> None:
        """Let the program run without input."""
        self._step_program(ctx, "")

    @on(Message, Forwarded)
    def receive(self, ctx: Context, src: NodeId, message: Message) -> None:
        """Pass a message to the program, or defer it.

        During setup, only clients' messages wait: the program may call services and other nodes.
        """
        if self.phase != "ready" and (self.phase == "boot" or src.startswith("c")):
            self.deferred += ((src, message),)
        else:
            number = record_received_message(ctx, src, self.me, message)
            self._step_program(ctx, format_message_line(number, src, self.me, message))

    def _get_or_create_guest(self, ctx: Context) -> ExternalGuest:
        return get_or_create_guest(
            ctx, lambda node: ExternalGuest(node, self.program, Wake(), self.read_interval_us)
        )

    def _send_setup_request(self, ctx: Context, phase: str, **fields: object) -> None:
        self.phase = phase
        request = message_from_body({"type": phase, "msg_id": _SETUP_IDS[phase], **fields})
        self._step_program(ctx, format_message_line(0, SETUP_CLIENT, self.me, request))

    def _step_program(self, ctx: Context, line: str) -> None:
        guest, now = self._get_or_create_guest(ctx), ctx.now()
        slow_run_notice.node = self.me
        stdout, stderr, wake_us = guest.step(now, line)
        for text in stderr:
            ctx.observe(Output("stderr", text))
        messages = [self._parse_stdout_line(guest, text) for text in stdout]
        for dest, message in messages:
            if dest != SETUP_CLIENT:
                self._send(ctx, dest, message)
        if wake_us is not None:
            ctx.set_timer(Wake(), after=wake_us - now)
        elif Wake() in node_of_context(ctx).timers:  # keep needless effects out of the trace
            ctx.cancel_timer(Wake())
        # Setup replies come last. They step the program again, whose output must follow the above.
        for dest, message in messages:
            if dest == SETUP_CLIENT:
                self._continue_setup(ctx, message)

    def _parse_stdout_line(self, guest: ExternalGuest, line: str) -> tuple[NodeId, Message]:
        try:
            return parse_message_line(self.me, line)
        except ValueError as error:
            raise guest.make_program_error(
                f"printed {line[:200]!r}, which is not a message ({error}); expected one JSON "
                "object per line with only src, dest and body. Write logs to stderr"
            ) from None

    def _send(self, ctx: Context, dest: NodeId, message: Message) -> None:
        cluster = node_of_context(ctx).cluster
        for key, node in (("dest", dest), ("src", getattr(message, "src", self.me))):
            if node not in cluster.nodes:
                raise self._get_or_create_guest(ctx).make_program_error(
                    f"sent a message with the {key} {node[:80]!r}; expected a node "
                    f"({', '.join(self.members)}), a client or a service ({', '.join(SERVICES)})"
                )
        if cluster.network.sent >= self.max_messages:
            raise self._get_or_create_guest(ctx).make_program_error(
                f"exhausted the run's budget of {self.max_messages:,} messages; look for an "
                "endless exchange, or raise --max-messages (in a scenario: max_messages)",
                kind="budget",
            )
        send_and_count_message(ctx, self.me, dest, message)

    def _continue_setup(self, ctx: Context, reply: Message) -> None:
        if self.phase not in _SETUP_IDS or reply.body.get("in_reply_to") != _SETUP_IDS[self.phase]:
            return
        if reply.type != f"{self.phase}_ok":
            given = f"{reply.type} {to_json_text(reply.body)[:200]}"
            what = f"answered {self.phase} with {given}; expected {self.phase}_ok"
            raise self._get_or_create_guest(ctx).make_program_error(what)
        # Maelstrom checks the schema of `topology_ok`, but only the type of `init_ok`.
        if self.phase == "topology" and (problem := find_unexpected_field(reply)):
            what = f"answered topology with {to_json_text(reply.body)[:200]}: {problem}"
            raise self._get_or_create_guest(ctx).make_program_error(what)
        if self.phase == "init" and self.topology is not None:
            self._send_topology_after_all_inits(ctx)
        else:
            self.phase = "ready"
            ctx.cancel_timer(SetupTimeout())
            node_of_context(ctx).cluster.startup.record_ready(self.me)
            self._deliver_deferred(ctx)

    def _deliver_deferred(self, ctx: Context) -> None:
        deferred, self.deferred = self.deferred, ()
        for src, message in deferred:
            self.receive(ctx, src, message)
