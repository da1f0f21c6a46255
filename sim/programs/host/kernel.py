"""What a machine does on the network while its process is paused or has been killed.

While the process runs, packets and TCP's timers are handled in its own steps. Otherwise the cluster
passes them to the `Kernel`, which runs the same network stack but none of the program's code.

Checks still see the node as down or paused during the kernel's steps, which neither set off
triggered faults nor take the scenario's ``service`` time. A running process has no such steps, so
``service`` and a ``slow`` fault delay its TCP acknowledgements too.

A twin boots with a copy of its node's files. A peer that can reach both sends its datagrams to
both, but a TCP connection goes to whichever answers first.
"""

from __future__ import annotations

from typing import Protocol

from splitbrain.protocols.api import Context, timer
from splitbrain.protocols.step import Event, Fire, Receive
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.programs.host.machine_host import MachineHost, Wake
from splitbrain.sim.programs.host.net.deadlines import NEVER
from splitbrain.sim.programs.host.net.packets import Packet
from splitbrain.sim.programs.host.net.tcp_sockets import TcpSocket


@timer
class Continue:
    """A pause has ended, and the process finds what its kernel has received in the meantime."""


class _Machine(Protocol):
    node: Node
    host: MachineHost | None

    def create_dead_host(self) -> MachineHost: ...


class Kernel:
    """The network stack of a machine, as far as it works without the process.

    Attributes:
        powered: False from a power loss until the next boot.
    """

    def __init__(self, machine: _Machine) -> None:
        self._machine = machine
        self._node = machine.node
        self.powered = True
        self._idle: MachineHost | None = None  # see `_idle_host`
        self._continue_queued = False  # whether a `Continue` waits for the end of the pause

    def _idle_host(self) -> MachineHost:
        """Return the host without a program that holds the connections of a killed process."""
        if self._idle is None:
            self._idle = self._machine.create_dead_host()
        self._idle.clock.sync_to_simulated_time()
        return self._idle

    def _unsent_packet_ids(self) -> frozenset[int]:
        """Identify the packets that the process has not really sent, as its fsync is unfinished.

        The disk model runs a step to its end and delays its output instead. If the kernel sent that
        output, a peer could hear of a write that a crash then undoes.
        """
        return frozenset(id(one.message) for one in self._node.unsent_messages())

    # -- steps ----------------------------------------------------------------------------

    def handles(self, event: Event) -> bool:
        """Return whether the event is a packet or a deadline that the kernel attends to."""
        if type(event) is Fire:
            return type(event.timer) is Wake
        if type(event) is Receive and isinstance(event.message, Packet):
            return self.powered and (self._node.up or not self._other_copy_answers(event.src))
        return False

    def _other_copy_answers(self, peer: str) -> bool:
        """Return whether this node, which is down, has a running twin that hears the peer too.

        The kernel must then stay silent, or its resets would end the twin's connections.
        """
        cluster, name = self._node.cluster, self._node.alias or self._node.id
        twin = cluster.twins.copies.get(name)
        if twin is None or not cluster.twins.reaches_both_copies(peer, name):
            return False
        return twin.up or cluster.nodes[name].up

    def handle(self, ctx: Context, event: Event) -> None:
        """Receive a packet or run TCP's timers, and set a timer for their next deadline."""
        node = self._node
        host = self._machine.host or self._idle_host()
        host.ctx, host.net.withheld = ctx, self._unsent_packet_ids()
        try:
            if self._machine.host is None:
                _run_network_stack(host, event)
            else:
                host.call_in_context(_run_network_stack, host, event)
        finally:
            host.ctx, host.net.withheld = None, frozenset()
        _set_wake_timer(ctx, host)
        if host.alive and not self._continue_queued:
            self._continue_queued = True
            node.deliver_or_queue(Fire(Continue()), node.step_cause)

    def continue_process(self, ctx: Context, host: MachineHost) -> None:
        """Run the first step after a pause.

        The step sets the `Wake` timer anew, since the kernel may have consumed it during the pause.
        """
        self._continue_queued = False
        host.run_event_step(ctx, host.mark_wake_timer_unset)

    # -- crashes and boots ----------------------------------------------------------------

    def close_connections(self, ctx: Context, host: MachineHost) -> None:
        """Take over the connections of a killed process, and close them right after the crash."""
        unsent = self._unsent_packet_ids()
        host.clock.sync_to_simulated_time()
        sockets = (one for one in host.net.sockets.values() if isinstance(one, TcpSocket))
        aborted = {one.id for sock in sockets for one in sock.connections_reset_by_close()}
        remote = [one for one in host.net.connections.values() if one.peer != host.name]
        if remote:
            idle = self._idle_host()
            for connection in remote:
                connection.move_to(idle.net)
                connection.abandon(unsent, reset=connection.id in aborted)
            idle.wake_us = NEVER
            _set_wake_timer(ctx, idle)

    def on_crash(self, power_loss: bool) -> None:
        """Note that the process is gone, and with a power loss the kernel too."""
        self.powered = not power_loss
        self._continue_queued = False
        if power_loss:
            self._idle = None

    def boot(self, host: MachineHost) -> None:
        """Let a new incarnation's host finish closing the connections of the previous one."""
        self.powered = True
        if self._idle is not None:
            for connection in list(self._idle_host().net.connections.values()):
                connection.move_to(host.net)
            self._idle = None


def _run_network_stack(host: MachineHost, event: Event) -> None:
    if type(event) is Receive:
        host.net.receive_packet(event.src, event.message)
    else:
        host.mark_wake_timer_unset()


def _set_wake_timer(ctx: Context, host: MachineHost) -> None:
    if (due_us := host.net.deadlines.earliest_us(host.wake_us)) < host.wake_us:
        host.wake_us = due_us
        ctx.set_timer(Wake(), after=max(0, due_us - host.clock.now_us) + 1)
