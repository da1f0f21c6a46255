"""Single-decree Paxos: the servers agree on one of the proposed values.

Claim
  Only a proposed value is chosen, only one is, and a server never learns that a value was chosen
  unless it was (Lamport 2001, §2.1). Some value is chosen while a majority is up, if one proposer
  runs uncontested for long enough; duelling proposers may livelock (§2.4).
Paper
  Lamport, "Paxos Made Simple", ACM SIGACT News 32(4), 2001. Messages named
  as in Stateright's example ``paxos``.
Assumptions
  Crash-recovery with stable storage; messages may be lost, delayed, duplicated and reordered.
Left out
  Electing a distinguished proposer, separate learners, a log (see Multi-Paxos and Raft).
Invariants
  Until a server learns the chosen value, its ``ballot`` never decreases and is at least the ballot
  of ``accepted``.
Retries
  By default, a proposer tries only once. The retry timeouts do not grow, so choose ``retry_max``
  well above two round trips, or two proposers may preempt each other indefinitely.
How to run it
  ``PaxosServer(me="n1", peers=("n2", "n3"))`` on three nodes, and ``Propose("a")`` at any; or a
  ``RegisterClient``: its Put proposes its value, its Get is answered once a value is known to be
  chosen.
"""

from __future__ import annotations

import warnings
from dataclasses import dataclass
from typing import Any, ClassVar

from splitbrain.protocols.api import (
    Context,
    Map,
    NodeId,
    durable,
    message,
    observation,
    on,
    on_operation,
    on_timer,
    operation,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.assumptions import assumes
from splitbrain.protocols.client import ok
from splitbrain.protocols.contract import contract
from splitbrain.protocols.replication.register import Get, GetOk, Put, PutOk
from splitbrain.protocols.round_trips import RoundTrips
from splitbrain.protocols.values import Payload

__all__ = [
    "Accept",
    "Accepted",
    "Ballot",
    "Chosen",
    "Decided",
    "PaxosServer",
    "Prepare",
    "Prepared",
    "Proposal",
    "Propose",
    "Proposed",
    "RetryDue",
    "check_parameters",
    "votes_are_remembered",
]

Ballot = tuple[int, NodeId]
"""A proposal number: no two proposers use the same."""
NO_BALLOT: Ballot = (0, "")


@dataclass(frozen=True, slots=True, order=True)
class Proposal:
    """A proposed value, with the request id and the client that submitted it.

    The client is the empty string if the value came from a `Propose` operation at the server.
    """

    request: int
    client: NodeId
    value: Any


Vote = tuple[Ballot, Proposal]
"""An accepted proposal with the ballot in which it was accepted."""


@operation
class Propose:
    """Propose ``value``. Returns the chosen value, which may be a different one."""

    value: Payload[Any]


@message
class Prepare:
    """Phase 1a: a proposer asks an acceptor to promise to reject ballots below this one."""

    ballot: Ballot


@message
class Prepared:
    """Phase 1b: a promise, with the acceptor's most recently accepted proposal."""

    ballot: Ballot
    last: Vote | None


@message
class Accept:
    """Phase 2a: a proposer asks an acceptor to accept a proposal."""

    ballot: Ballot
    proposal: Proposal


@message
class Accepted:
    """Phase 2b: the sender accepted the proposal of ``ballot``."""

    ballot: Ballot


@message
class Decided:
    """Notification to learners that ``proposal`` is chosen."""

    ballot: Ballot
    proposal: Proposal


@timer
class RetryDue:
    """Timer for retrying with a higher ballot."""

    ballot: Ballot


@observation
class Proposed:
    """The server proposed a client's value."""

    value: Any


@observation
class Chosen:
    """The server knows that ``value`` is chosen."""

    value: Any
    ballot: Ballot


@contract(emits=("Proposed", "Chosen"))
@assumes(early_timers=True)
@process
class PaxosServer:
    """A Paxos server, acting as proposer, acceptor and learner.

    A proposer retries with a higher ballot after a random timeout between ``retry_min_us`` and
    ``retry_max_us``. When a higher ballot preempts it, it retries after a random delay of up to
    ``backoff_us``. None disables either kind of retry.
    """

    me: NodeId
    peers: tuple[NodeId, ...]
    retry_least_us: int | None = None
    retry_most_us: int | None = None
    backoff_us: int | None = None
    __aliases__: ClassVar = {"retry_min_us": "retry_least_us", "retry_max_us": "retry_most_us"}
    __round_trips__: ClassVar = {
        "retry_least_us": RoundTrips(
            2, "majority", lambda self: None if self.retry_most_us else self.retry_least_us
        ),
        "retry_most_us": RoundTrips(
            2, "majority", lambda self: self.retry_least_us and self.retry_most_us
        ),
    }

    # Acceptor (§2.2): what was promised and accepted, on stable storage.
    ballot: Ballot = durable(NO_BALLOT)
    accepted: Vote | None = durable(None)
    # Proposer.
    proposal: Proposal | None = volatile(None)
    prepares: Map[NodeId, Vote | None] = volatile(Map())
    accepts: frozenset[NodeId] = volatile(frozenset())
    operations: tuple[int, ...] = volatile(())
    # Learner.
    is_decided: bool = durable(False)

    @property
    def majority_size(self) -> int:
        """The number of servers in a majority."""
        return (len(self.peers) + 1) // 2 + 1

    # -- proposer ---------------------------------------------------------------------------

    @on_operation(Propose)
    def propose(self, ctx: Context, id: int, op: Propose) -> None:
        """Propose a value, or return the value that is already chosen."""
        if self.is_decided and self.accepted is not None:
            ctx.reply(id, ok(self.accepted[1].value))
            return
        self.operations = (*self.operations, id)
        self.begin_ballot_unless_proposing(ctx, Proposal(id, "", op.value))

    @on(Put)
    def receive_put(self, ctx: Context, src: NodeId, m: Put) -> None:
        """Propose a register client's value. Each server makes at most one proposal."""
        if not self.is_decided:
            self.begin_ballot_unless_proposing(ctx, Proposal(m.request, src, m.value))

    @on(Get)
    def receive_get(self, ctx: Context, src: NodeId, m: Get) -> None:
        """Reply with the chosen value if this server knows it.

        Otherwise do not reply, because other servers may already have chosen a value.
        """
        if self.is_decided and self.accepted is not None:
            ctx.send(src, GetOk(m.request, self.accepted[1].value))

    def begin_ballot_unless_proposing(self, ctx: Context, proposal: Proposal) -> None:
        """Start a ballot for ``proposal``, unless this server already has a proposal."""
        if self.proposal is None:
            ctx.observe(Proposed(proposal.value))
            self.proposal = proposal
            self.begin_ballot(ctx)

    def begin_ballot(self, ctx: Context) -> None:
        """Phase 1a: start a ballot higher than any seen, counting this server's own promise."""
        self.ballot = (self.ballot[0] + 1, self.me)
        self.prepares = Map({self.me: self.accepted})
        self.accepts = frozenset()
        if self.retry_least_us is not None:
            max_us = self.retry_most_us or self.retry_least_us
            ctx.set_timer(RetryDue(self.ballot), after=(self.retry_least_us, max_us))
        for peer in self.peers:
            ctx.send(peer, Prepare(self.ballot))
        self.send_accept_if_quorum(ctx)

    @on(Prepared)
    def receive_promise(self, ctx: Context, src: NodeId, m: Prepared) -> None:
        """Record a promise for the current ballot."""
        if m.ballot != self.ballot or self.is_decided or self.proposal is None:
            return
        self.prepares = self.prepares.set(src, m.last)
        self.send_accept_if_quorum(ctx)

    def send_accept_if_quorum(self, ctx: Context) -> None:
        """Phase 2a: send Accept once a majority, including this server, has promised."""
        if self.proposal is not None and len(self.prepares) == self.majority_size:
            self.proposal = self.choose_proposal(self.proposal)
            self.accepted = (self.ballot, self.proposal)
            self.accepts = frozenset((self.me,))
            for peer in self.peers:
                ctx.send(peer, Accept(self.ballot, self.proposal))
            self.decide_if_quorum(ctx)

    def choose_proposal(self, own: Proposal) -> Proposal:
        """Return the highest-ballot accepted proposal, or ``own`` if there is none.

        See "Paxos Made Simple", §2.2.
        """
        votes = [vote for vote in self.prepares.values() if vote is not None]
        return max(votes, key=lambda vote: vote[0])[1] if votes else own

    @on(Accepted)
    def receive_accepted(self, ctx: Context, src: NodeId, m: Accepted) -> None:
        """Count an acceptance for the current ballot."""
        if m.ballot != self.ballot or self.is_decided or not self.accepts:
            return
        self.accepts = self.accepts | {src}
        self.decide_if_quorum(ctx)

    def decide_if_quorum(self, ctx: Context) -> None:
        """Announce the proposal as chosen once a majority has accepted it."""
        if self.proposal is not None and len(self.accepts) == self.majority_size:
            self.learn(ctx, self.ballot, self.proposal)
            for peer in self.peers:
                ctx.send(peer, Decided(self.ballot, self.proposal))
            if self.proposal.client:
                ctx.send(self.proposal.client, PutOk(self.proposal.request))

    @on_timer(RetryDue)
    def retry_with_higher_ballot(self, ctx: Context, t: RetryDue) -> None:
        """Retry with a higher ballot unless a value has been chosen."""
        if not self.is_decided and self.proposal is not None:
            self.begin_ballot(ctx)

    def back_off_after_preemption(self, ctx: Context) -> None:
        """Schedule a retry after a random backoff when a higher ballot preempts this one.

        See "Paxos Made Simple", §2.2.
        """
        if self.proposal is not None and self.backoff_us is not None:
            ctx.cancel_timer(RetryDue(self.ballot))
            ctx.set_timer(RetryDue(NO_BALLOT), after=(0, self.backoff_us))

    # -- acceptor ---------------------------------------------------------------------------

    @on(Prepare)
    def receive_prepare(self, ctx: Context, src: NodeId, m: Prepare) -> None:
        """Phase 1b: promise the ballot, unless an equal or higher ballot was already seen."""
        if self.is_decided:
            self.send_chosen_value(ctx, src)
        elif self.ballot < m.ballot:
            self.back_off_after_preemption(ctx)
            self.ballot = m.ballot
            ctx.send(src, Prepared(m.ballot, self.accepted))

    @on(Accept)
    def receive_accept(self, ctx: Context, src: NodeId, m: Accept) -> None:
        """Phase 2b: accept, unless a higher ballot was promised."""
        if self.is_decided:
            self.send_chosen_value(ctx, src)
        elif self.ballot <= m.ballot:
            if self.ballot < m.ballot:
                self.back_off_after_preemption(ctx)
            self.ballot = m.ballot
            self.accepted = (m.ballot, m.proposal)
            ctx.send(src, Accepted(m.ballot))

    # -- learner ----------------------------------------------------------------------------

    def send_chosen_value(self, ctx: Context, src: NodeId) -> None:
        """Send the chosen value to a proposer that has not learned it, if retries are enabled."""
        tries_again = self.retry_least_us is not None or self.backoff_us is not None
        if tries_again and self.accepted is not None:
            ctx.send(src, Decided(*self.accepted))

    @on(Decided)
    def receive_decided(self, ctx: Context, src: NodeId, m: Decided) -> None:
        """Learn the chosen value from another server."""
        if not self.is_decided:
            self.learn(ctx, m.ballot, m.proposal)

    def learn(self, ctx: Context, ballot: Ballot, proposal: Proposal) -> None:
        """Record the chosen value and complete all pending operations."""
        self.ballot, self.accepted = ballot, (ballot, proposal)
        self.is_decided = True
        ctx.observe(Chosen(proposal.value, ballot))
        for id in self.operations:
            ctx.reply(id, ok(proposal.value))
        self.operations = ()


def check_parameters(process: PaxosServer) -> None:
    """Raise ValueError for a retry timeout that is always zero or whose range is empty."""
    min_us, max_us = process.retry_least_us, process.retry_most_us
    if min_us is None:
        if max_us is not None:
            warnings.warn("retry_max_us has no effect without retry_min_us", stacklevel=2)
    elif max_us and max_us < min_us:
        raise ValueError(
            f"retry_max_us {max_us} is invalid, expected: at least retry_min_us ({min_us} µs), "
            "because the longest retry delay cannot be below the shortest"
        )
    elif not min_us and not max_us:
        raise ValueError(
            "retry_min_us 0 is invalid, expected: above 0, because it is the shortest delay "
            "before a proposer retries; omit it for no retries"
        )


def votes_are_remembered(state: Any) -> str | None:
    """An acceptor that voted in a ballot holds a vote of that ballot or a higher one.

    Phase 1b relies on this to report the highest-numbered accepted proposal (§2.2, P2c). A server
    that knows the chosen value no longer takes part in phase 1. For the check `always`.
    """
    undecided = {node: one for node, one in state.items() if one and not one.is_decided}
    for node, proposer in undecided.items():
        if proposer.ballot[1] != node:  # preempted, so `accepts` belongs to an earlier ballot
            continue
        for voter, acceptor in undecided.items():
            held = acceptor.accepted[0] if acceptor.accepted else NO_BALLOT
            if voter in proposer.accepts and held < proposer.ballot:
                return f"{voter} voted in ballot {proposer.ballot}, but holds a vote of {held}"
    return None
