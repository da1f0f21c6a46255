"""Multi-Paxos: a replicated log in which each slot is decided by an instance of Paxos.

Claim
  The servers choose one command for each slot of the log, and apply the commands in its order.
  Requests are answered while a quorum can talk to each other and one server leads long enough.
  Answered commands survive, take effect once, and reads are linearizable.
Paper
  Lamport, "Paxos Made Simple", ACM SIGACT News 32(4), 2001: section 2 for one slot, section 3 for
  the log. Quorums of two sizes: Howard, Malkhi, Spiegelman, "Flexible Paxos: Quorum
  Intersection Revisited", OPODIS 2016.
Assumptions
  Crash-recovery with stable storage; links may lose, delay, duplicate and reorder. Safety rests on
  no clock.
The paper's parts
  Phase 1 (§2.2)     ``become_candidate``, ``receive_prepare``, ``receive_promise``
  Phase 2 (§2.2)     ``propose``, ``receive_accept``, ``receive_accepted``
  Learning (§2.3)    ``learn``, ``receive_heartbeat``, ``receive_catch_up_request``
  One leader (§2.4)  ``on_election_timeout``, ``on_heartbeat_timeout``
  The log (§3)       ``become_leader``: what was accepted is proposed again, and gaps are filled
Left out
  Log compaction, membership changes, reads that bypass the log.
Invariants
  ``chosen`` only grows. ``accepted`` has only slots after it, and no ballot above ``ballot``
  (`votes_match_ballots`).
How to run it
  ``MultiPaxos(me="n1", members=("n1", "n2", "n3"))`` on three nodes, with the clients and state
  machines of Raft.
"""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import (
    MS,
    Context,
    Log,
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
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.client import Outcome, fail, info
from splitbrain.protocols.clients.messages import NOT_LEADER, STEPPED_DOWN, Request, Response
from splitbrain.protocols.consensus.paxos import NO_BALLOT, Ballot
from splitbrain.protocols.consensus.raft.sessions import Session, execute_unless_duplicate
from splitbrain.protocols.differences import describe_difference
from splitbrain.protocols.election.leading import Role
from splitbrain.protocols.election.observations import BecameLeader, SteppedDown
from splitbrain.protocols.machines.kv import KeyValueStore
from splitbrain.protocols.machines.machine import Machine
from splitbrain.protocols.spec import check_parameter_minimums

__all__ = ["MultiPaxos", "check_parameters", "shared_parameters", "votes_match_ballots"]

LONG_BACKLOG = 32
"""With this many undecided slots, a leader ignores a retry of a request that one of them holds."""


@message
class Value:
    """The value proposed for a slot: a client request (None for a no-op) and a timestamp."""

    request: Request | None
    time_us: int = 0


@message
class Vote:
    """A value that an acceptor accepted, and the ballot in which it did so."""

    ballot: Ballot
    value: Value


@message
class Prepare:
    """Phase 1a: a prepare request for all slots from ``first`` onwards.

    See "Paxos Made Simple", §3.
    """

    ballot: Ballot
    first: int


@message
class Promise:
    """Phase 1b: an acceptor's promise to reject lower ballots.

    It carries the values that the acceptor has accepted or knows to be chosen, from slot ``first``
    onwards.
    """

    ballot: Ballot
    accepted: Map[int, Vote]
    first: int
    chosen: tuple[Value, ...]


@message
class Accept:
    """Phase 2a: a request to accept ``value`` for the log slot whose index is ``place``."""

    ballot: Ballot
    place: int
    value: Value


@message
class Accepted:
    """Phase 2b: the sender accepted this ballot's value for the slot ``place``."""

    ballot: Ballot
    place: int


@message
class Refused:
    """The sender has promised a higher ballot."""

    ballot: Ballot


@message
class Heartbeat:
    """The leader's heartbeat. All slots up to ``last`` are chosen."""

    ballot: Ballot
    last: int


@message
class Missing:
    """A heartbeat response. ``first`` is the first slot that the follower has not learned."""

    ballot: Ballot
    first: int


@message
class Chosen:
    """The chosen values of consecutive slots, starting at ``first``."""

    first: int
    values: tuple[Value, ...]


@timer
class ElectionTimeout:
    """Timer that fires when no leader was heard from, or no quorum responded."""


@timer
class HeartbeatDue:
    """Time for the leader's next heartbeat."""


@assumes(early_timers=True)
@process(clock=True)
class MultiPaxos:
    """A Multi-Paxos server, acting as proposer, acceptor and learner.

    ``initial`` is the initial state machine, and ``election_timeout_us`` the range of the
    randomized election timeout. ``phase_1`` and ``phase_2`` are the quorum sizes, including this
    server; None means a majority.
    """

    me: NodeId
    members: tuple[NodeId, ...]
    initial: Machine = KeyValueStore()
    election_timeout_us: tuple[int, int] = (150 * MS, 300 * MS)
    heartbeat_us: int = 50 * MS
    phase_1: int | None = None
    phase_2: int | None = None

    # Acceptor: the promised ballot, and the accepted values of undecided slots.
    ballot: Ballot = durable(NO_BALLOT)
    accepted: Map[int, Vote] = durable(Map())
    # Learner.
    chosen: Log[Value] = durable(Log())
    machine: Machine = volatile(KeyValueStore())  # set at the start
    sessions: Map[NodeId, Session] = volatile(Map())
    last_applied: int = volatile(0)
    # Proposer.
    role: Role = volatile(Role.FOLLOWER)
    leader: NodeId | None = volatile(None)
    promises: Map[NodeId, Map[int, Vote]] = volatile(Map())
    accepts: Map[int, frozenset[NodeId]] = volatile(Map())  # acceptors of each undecided slot
    heard: frozenset[NodeId] = volatile(frozenset())  # responders since the last quorum check

    def on_start(self, ctx: Context) -> None:
        """Apply the chosen log entries and start the election timer."""
        self.machine = self.initial
        self.apply_chosen_commands(ctx)
        self.reset_election_timer(ctx)

    @property
    def other_servers(self) -> tuple[NodeId, ...]:
        """All servers but this one."""
        return tuple(node for node in self.members if node != self.me)

    def is_quorum(self, count: int, size: int | None) -> bool:
        """Return whether ``count`` reaches the quorum ``size``, which defaults to a majority."""
        return count >= (len(self.members) // 2 + 1 if size is None else size)

    # -- one leader (§2.4) ------------------------------------------------------------------

    def reset_election_timer(self, ctx: Context) -> None:
        """Reset the election timer."""
        ctx.set_timer(ElectionTimeout(), after=self.election_timeout_us)

    @on_timer(ElectionTimeout)
    def on_election_timeout(self, ctx: Context, t: ElectionTimeout) -> None:
        """Handle an election timeout.

        A non-leader starts an election; a leader steps down unless a quorum has responded.
        """
        if self.role is Role.LEADER and self.is_quorum(len(self.heard) + 1, self.phase_2):
            self.heard = frozenset()
            self.reset_election_timer(ctx)
        elif self.role is Role.LEADER:
            self.become_follower(ctx, self.ballot, None)
        else:
            self.become_candidate(ctx)

    def become_follower(self, ctx: Context, ballot: Ballot, leader: NodeId | None) -> None:
        """Become a follower in ``ballot``, stepping down if this server is the leader."""
        if self.role is Role.LEADER:
            ctx.observe(SteppedDown(self.ballot[0]))
            ctx.cancel_timer(HeartbeatDue())
            for slot in self.accepts:
                self.respond(ctx, self.accepted[slot].value.request, info(STEPPED_DOWN))
        self.ballot, self.role, self.leader = ballot, Role.FOLLOWER, leader
        self.promises, self.accepts = Map(), Map()
        self.reset_election_timer(ctx)

    @on(Refused)
    def receive_refusal(self, ctx: Context, src: NodeId, m: Refused) -> None:
        """Become a follower on learning of a higher ballot."""
        if m.ballot > self.ballot:
            self.become_follower(ctx, m.ballot, None)

    # -- phase 1 ----------------------------------------------------------------------------

    def become_candidate(self, ctx: Context) -> None:
        """Phase 1a: start a ballot higher than any seen, counting this server's own promise."""
        self.ballot = (self.ballot[0] + 1, self.me)
        self.role, self.leader = Role.CANDIDATE, None
        self.promises = Map({self.me: self.accepted})
        for node in self.other_servers:
            ctx.send(node, Prepare(self.ballot, self.chosen.last_index + 1))
        self.reset_election_timer(ctx)
        self.become_leader_if_quorum(ctx)

    @on(Prepare)
    def receive_prepare(self, ctx: Context, src: NodeId, m: Prepare) -> None:
        """Phase 1b: promise the ballot, unless an equal or higher ballot was already promised."""
        if m.ballot <= self.ballot:
            ctx.send(src, Refused(self.ballot))
            return
        self.become_follower(ctx, m.ballot, None)
        chosen = tuple(self.chosen[m.first :])
        ctx.send(src, Promise(m.ballot, self.accepted, m.first, chosen))

    @on(Promise)
    def receive_promise(self, ctx: Context, src: NodeId, m: Promise) -> None:
        """Record a promise and learn the chosen values that it carries."""
        if m.ballot == self.ballot and self.role is Role.CANDIDATE:
            self.learn(ctx, m.first, m.chosen)
            self.promises = self.promises.set(src, m.accepted)
            self.become_leader_if_quorum(ctx)

    def become_leader_if_quorum(self, ctx: Context) -> None:
        """Become leader once a phase 1 quorum has promised."""
        if self.is_quorum(len(self.promises), self.phase_1):
            self.become_leader(ctx)

    def become_leader(self, ctx: Context) -> None:
        """Become leader: re-propose possibly chosen values and fill the gaps with no-ops.

        See "Paxos Made Simple", §3.
        """
        self.role, self.leader = Role.LEADER, self.me
        ctx.observe(BecameLeader(self.ballot[0]))
        self.heard = frozenset()
        self.reset_election_timer(ctx)  # phase 1 has used up part of the candidate's timeout
        votes = self.highest_ballot_votes()
        for slot in range(self.chosen.last_index + 1, max(votes, default=0) + 1):
            self.propose(ctx, slot, votes[slot].value if slot in votes else Value(None))
        self.on_heartbeat_timeout(ctx, HeartbeatDue())

    def highest_ballot_votes(self) -> dict[int, Vote]:
        """Return the highest-ballot vote reported for each slot.

        See "Paxos Made Simple", §2.2, P2c.
        """
        votes: dict[int, Vote] = {}
        for accepted in self.promises.values():
            for slot, vote in accepted.items():
                if slot not in votes or votes[slot].ballot < vote.ballot:
                    votes[slot] = vote
        return votes

    # -- phase 2 ----------------------------------------------------------------------------

    def propose(self, ctx: Context, place: int, value: Value) -> None:
        """Phase 2a: accept ``value`` locally and ask the other servers to accept it."""
        self.accepted = self.accepted.set(place, Vote(self.ballot, value))
        self.accepts = self.accepts.set(place, frozenset((self.me,)))
        for node in self.other_servers:
            ctx.send(node, Accept(self.ballot, place, value))
        self.learn_values_accepted_by_quorum(ctx)

    @on(Accept)
    def receive_accept(self, ctx: Context, src: NodeId, m: Accept) -> None:
        """Phase 2b: accept, unless a higher ballot was promised."""
        if m.ballot < self.ballot:
            ctx.send(src, Refused(self.ballot))
            return
        self.on_leader_contact(ctx, src, m.ballot)
        if m.place > self.chosen.last_index:
            self.accepted = self.accepted.set(m.place, Vote(m.ballot, m.value))
        ctx.send(src, Accepted(m.ballot, m.place))

    def on_leader_contact(self, ctx: Context, leader: NodeId, ballot: Ballot) -> None:
        """Follow the leader of ``ballot`` and reset the election timer."""
        if (ballot, leader) == (self.ballot, self.leader):
            self.reset_election_timer(ctx)
        else:
            self.become_follower(ctx, ballot, leader)

    @on(Accepted)
    def receive_accepted(self, ctx: Context, src: NodeId, m: Accepted) -> None:
        """Count an acceptance for the current ballot."""
        if m.ballot != self.ballot or self.role is not Role.LEADER:
            return
        self.heard = self.heard | {src}
        if m.place in self.accepts:
            self.accepts = self.accepts.set(m.place, self.accepts[m.place] | {src})
            self.learn_values_accepted_by_quorum(ctx)

    def learn_values_accepted_by_quorum(self, ctx: Context) -> None:
        """Learn, in log order, the values that a phase 2 quorum has accepted."""
        chosen, slot = [], self.chosen.last_index + 1
        while self.is_quorum(len(self.accepts.get(slot, ())), self.phase_2):
            chosen.append(self.accepted[slot].value)
            slot += 1
        self.learn(ctx, self.chosen.last_index + 1, tuple(chosen))

    # -- learning (§2.3) --------------------------------------------------------------------

    def learn(self, ctx: Context, first: int, values: tuple[Value, ...]) -> None:
        """Record and apply chosen values, starting at slot ``first``."""
        new = values[self.chosen.last_index + 1 - first :]
        if not new or first > self.chosen.last_index + 1:
            return
        self.chosen = self.chosen.extend(new)
        for slot in self.accepted:
            if slot > self.chosen.last_index:
                break
            self.accepted = self.accepted.delete(slot)
        self.apply_chosen_commands(ctx)
        for slot in self.accepts:
            if slot > self.chosen.last_index:
                break
            self.accepts = self.accepts.delete(slot)

    def apply_chosen_commands(self, ctx: Context) -> None:
        """Apply newly chosen commands and, as leader, respond to their clients."""
        while self.last_applied < self.chosen.last_index:
            self.last_applied += 1
            value = self.chosen[self.last_applied]
            if value.request is not None:
                self.machine, self.sessions, outcome = execute_unless_duplicate(
                    self.machine, self.sessions, value.request, value.time_us, 0
                )
                if outcome is not None and self.last_applied in self.accepts:
                    self.respond(ctx, value.request, outcome)

    @on_timer(HeartbeatDue)
    def on_heartbeat_timeout(self, ctx: Context, t: HeartbeatDue) -> None:
        """Send heartbeats and retransmit unacknowledged Accept messages."""
        ctx.set_timer(t, after=self.heartbeat_us)
        for node in self.other_servers:
            ctx.send(node, Heartbeat(self.ballot, self.chosen.last_index))
        for slot, nodes in self.accepts.items():
            for node in self.other_servers:
                if node not in nodes:
                    ctx.send(node, Accept(self.ballot, slot, self.accepted[slot].value))

    @on(Heartbeat)
    def receive_heartbeat(self, ctx: Context, src: NodeId, m: Heartbeat) -> None:
        """Learn from the leader's heartbeat which slots are chosen.

        Values that this server accepted in the leader's ballot are learned directly; the other
        values are requested from the leader.
        """
        if m.ballot < self.ballot:
            ctx.send(src, Refused(self.ballot))
            return
        self.on_leader_contact(ctx, src, m.ballot)
        values, slot = [], self.chosen.last_index + 1
        while slot <= m.last and self.was_accepted_in_ballot(self.accepted.get(slot), m.ballot):
            values.append(self.accepted[slot].value)
            slot += 1
        self.learn(ctx, self.chosen.last_index + 1, tuple(values))
        ctx.send(src, Missing(m.ballot, self.chosen.last_index + 1))

    def was_accepted_in_ballot(self, vote: Vote | None, ballot: Ballot) -> bool:
        """Return whether this server accepted ``vote`` in the leader's ``ballot``.

        A value accepted in an older ballot may differ from the chosen value.
        """
        return vote is not None and vote.ballot == ballot

    @on(Missing)
    def receive_catch_up_request(self, ctx: Context, src: NodeId, m: Missing) -> None:
        """Send a follower the chosen values that it lacks."""
        if m.ballot == self.ballot and self.role is Role.LEADER:
            self.heard = self.heard | {src}
            if m.first <= self.chosen.last_index:
                ctx.send(src, Chosen(m.first, tuple(self.chosen[m.first :])))

    @on(Chosen)
    def receive_chosen(self, ctx: Context, src: NodeId, m: Chosen) -> None:
        """Learn chosen values from any sender, since a chosen value never changes."""
        self.learn(ctx, m.first, m.values)

    # -- clients ----------------------------------------------------------------------------

    @on(Request)
    def receive_request(self, ctx: Context, src: NodeId, m: Request) -> None:
        """Propose the request for the next slot, or redirect the client to the leader."""
        if self.role is not Role.LEADER:
            self.respond(ctx, m, fail(NOT_LEADER))
            return
        # A retry in a second slot is harmless, because the sessions skip it. But each heartbeat
        # resends all undecided slots, so while nothing is chosen, retries would flood the network.
        if len(self.accepts) >= LONG_BACKLOG and self.is_proposed(m):
            return
        last = max(self.chosen.last_index, max(self.accepts, default=0))
        before = self.accepted[last].value if last in self.accepted else None
        if before is None and last:
            before = self.chosen[last]
        time_us = ctx.now() if before is None else max(ctx.now(), before.time_us)
        self.propose(ctx, last + 1, Value(m, time_us))

    def is_proposed(self, request: Request) -> bool:
        """Return whether an undecided slot holds ``request``. Choosing that slot answers it."""
        return any(self.accepted[slot].value.request == request for slot in self.accepts)

    def respond(self, ctx: Context, request: Request | None, outcome: Outcome) -> None:
        """Respond to a client, with a leader hint."""
        if request is not None:
            leader = None if self.leader == self.me else self.leader
            answer = Response(request.session, request.sequence, outcome, leader)
            ctx.send(request.client, answer)


def shared_parameters() -> tuple[str, ...]:
    """Return the parameters that must be equal on all nodes."""
    return ("phase_1", "phase_2")


def check_parameters(process: MultiPaxos) -> None:
    """Raise ValueError if phase 1 and 2 quorums could be disjoint or a timeout is not positive."""
    size = len(process.members)
    first, second = (size // 2 + 1 if q is None else q for q in (process.phase_1, process.phase_2))
    if not (0 < first <= size and 0 < second <= size):
        raise ValueError(
            f"phase_1 {first} and phase_2 {second} are invalid, expected: quorums from 1 to {size} "
            "servers; these parameters are the quorum sizes of the two Paxos phases"
        )
    if first + second <= size:
        raise ValueError(
            f"phase_1 {first} and phase_2 {second} are invalid, expected: intersecting quorums, "
            f"together more than {size} servers in phases 1 and 2. Otherwise a new leader could "
            "miss a chosen value; increase one of the quorum sizes"
        )
    check_parameter_minimums(process, heartbeat_us=1)
    low, high = process.election_timeout_us
    if not 0 < low <= high:
        raise ValueError(
            f"election_timeout_us {low}..{high} is invalid, expected: a range whose minimum "
            "is positive and no greater than its maximum"
        )


def votes_match_ballots(state: Any) -> str | None:
    """No acceptor has voted above its promise, and each ballot has one value per slot.

    For the check `always`. An acceptor whose promise is below its vote would let an older ballot
    overwrite that vote, but a second value is chosen only after several more faults.
    """
    first: dict[tuple[int, Ballot], tuple[NodeId, Value]] = {}
    for node, server in state.items():
        for slot, vote in server.accepted.items():
            if vote.ballot > server.ballot:
                return f"{node} accepted {vote.ballot} for slot {slot} but promised {server.ballot}"
            other, value = first.setdefault((slot, vote.ballot), (node, vote.value))
            if value != vote.value:
                where = describe_difference("value", node, vote.value, other, value)
                return f"{node} accepted a second value in {vote.ballot} for slot {slot}: {where}"
    return None
