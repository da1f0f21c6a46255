"""The chain replication master, which detects failed servers and reconfigures the chain.

Claim
  The chain stays available as long as one member that has the data is up. The first chain consists
  of all servers that have pinged by then. A server that was removed rejoins at the tail.
Paper
  van Renesse, Schneider, "Chain Replication for Supporting High Throughput and Availability", OSDI
  2004, section 3. The servers are in
  :mod:`splitbrain.protocols.chain.server`.
Assumptions
  Clock rates differ by at most the ratio ``lease_pings`` : ``dead_pings``.
Differences
  The paper assumes fail-stop servers and perfect failure detection. Here a silent server may merely
  be partitioned, so each ping response grants a lease that expires before the master removes the
  server. ``lease_pings=None`` disables leases, as in the paper.
Invariants
  Chains are numbered without gaps. Servers leave anywhere and join at the tail, so those that stay
  keep their order. The head of a new chain has the data.
Parameters
  A server is declared dead after ``dead_pings`` missed pings. The servers have their own parameter
  ``ping_interval``, so if you change it here, change it there too. The master must stay up, because
  it renews the leases.
How to run it
  ``splitbrain run chain-replication``.
"""

from __future__ import annotations

from typing import ClassVar, Final

from splitbrain.protocols.api import (
    MINUTE,
    MS,
    Context,
    Map,
    NodeId,
    durable,
    message,
    observation,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.round_trips import RoundTrips
from splitbrain.protocols.spec import check_parameter_minimums

__all__ = ["Chain", "Master", "Member", "NewChain", "Ping", "Pong", "TickDue", "check_parameters"]

UNLIMITED_LEASE_US: Final = 1_000_000 * MINUTE


@message
class Member:
    """A server in the chain. ``since`` numbers the configuration in which the server joined."""

    server: NodeId
    since: int


@message
class Chain:
    """A chain configuration: its number, counted from 1, and its members from head to tail."""

    number: int = 0
    members: tuple[Member, ...] = ()


@message
class Ping:
    """A server's heartbeat to the master.

    Attributes:
        data: The number of the configuration in which the server joined the chain, or 0 if the
            server does not hold the replicated state.
        sent_us: The send time on the server's clock.
    """

    data: int
    sent_us: int


@message
class Pong:
    """The master's response to a ping, with the current chain.

    It grants a lease that lasts until ``until_us`` on the receiver's clock.
    """

    chain: Chain
    until_us: int


@observation
class NewChain:
    """The master installed a new chain configuration."""

    number: int
    servers: tuple[NodeId, ...]


@timer
class TickDue:
    """Timer for the master's periodic check for failed and joining servers."""


@process
class Master:
    """The chain's master. It removes a server that misses more than ``dead_pings`` pings."""

    me: NodeId
    ping_interval_us: int = 100 * MS
    dead_pings: int = 5
    lease_pings: int | None = 4  # lease length in ping intervals; None: unlimited
    __round_trips__: ClassVar = {
        "ping_interval_us": RoundTrips(allowed_us=lambda self: self.lease_us())
    }

    chain: Chain = durable(Chain())
    missed: Map[NodeId, int] = volatile(Map())
    """The number of ping intervals since each server's last ping."""
    data: Map[NodeId, int] = volatile(Map())
    """The `Ping.data` that each server last reported."""

    def on_start(self, ctx: Context) -> None:
        """Assume that all members are alive until they have had time to ping."""
        self.missed = Map((member.server, 0) for member in self.chain.members)
        ctx.set_timer(TickDue(), after=self.ping_interval_us)

    @on(Ping)
    def receive_ping(self, ctx: Context, src: NodeId, m: Ping) -> None:
        """Record the heartbeat and renew the server's lease."""
        self.missed = self.missed.set(src, 0)
        self.data = self.data.set(src, m.data)
        ctx.send(src, Pong(self.chain, m.sent_us + self.lease_us()))

    def lease_us(self) -> int:
        """Return the duration in µs of the lease that the master grants in response to a ping."""
        return (
            UNLIMITED_LEASE_US
            if self.lease_pings is None
            else self.lease_pings * self.ping_interval_us
        )

    @on_timer(TickDue)
    def reconfigure_if_needed(self, ctx: Context, t: TickDue) -> None:
        """Reconfigure the chain if a server has failed or joined.

        See van Renesse and Schneider (2004), section 3.2.
        """
        self.missed = Map((server, missed + 1) for server, missed in self.missed.items())
        number = self.chain.number + 1
        members = self.next_chain_members(number)
        # Leave chain 1 promptly: in it, a server that lost its disk installs the initial state.
        initialized = self.chain.number == 1 and all(map(self.member_has_state, members))
        if initialized or members != self.chain.members:
            self.chain = Chain(number, members)
            ctx.observe(NewChain(number, tuple(member.server for member in members)))
            for member in members:
                ctx.send(member.server, Pong(self.chain, 0))
        ctx.set_timer(TickDue(), after=self.ping_interval_us)

    def next_chain_members(self, number: int) -> tuple[Member, ...]:
        """Return the members of the next chain: the survivors, followed by joining servers."""
        living = [server for server, missed in self.missed.items() if missed <= self.dead_pings]
        if not self.chain.members:
            return tuple(Member(server, number) for server in living)
        stay = tuple(member for member in self.chain.members if member.server in living)
        # Only chain 1 lets a server start from the initial state, so no survivor may skip it.
        needed = stay if self.chain.number == 1 else stay[:1]
        if not stay or not all(map(self.member_has_state, needed)):
            return self.chain.members  # wait for a live server with the data
        known = [member.server for member in stay]
        return (*stay, *(Member(server, number) for server in living if server not in known))

    def member_has_state(self, member: Member) -> bool:
        """Return whether ``member`` has reported that it holds the replicated state."""
        return self.data.get(member.server) == member.since


def check_parameters(process: Master) -> None:
    """Raise ValueError for non-positive parameters, or a lease longer than the failure timeout."""
    check_parameter_minimums(process, ping_interval_us=1, dead_pings=1, lease_pings=1)
    if process.lease_pings is not None and process.lease_pings > process.dead_pings:
        raise ValueError(
            f"lease_pings {process.lease_pings} is invalid, expected: at most dead_pings "
            f"({process.dead_pings}), so that a server's lease expires before the master removes "
            "the server from the chain"
        )
