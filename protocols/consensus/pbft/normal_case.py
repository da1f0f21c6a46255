"""Normal-case operation: request, pre-prepare, prepare, commit and reply (§4.1 and §4.2).

Within a view, at most one request prepares for a sequence number, because any two quorums share a
correct replica. A request is executed only once a quorum has prepared it, so that every later view
change learns of it from a correct replica.
"""

from __future__ import annotations

from splitbrain.protocols.api import Context, Map, NodeId, Signed, on
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.pbft.messages import (
    ClientRequest,
    Commit,
    Phase,
    Prepare,
    PrePrepare,
    Proposal,
    Reply,
    Vote,
)
from splitbrain.protocols.consensus.pbft.pending_requests import PendingRequests
from splitbrain.protocols.consensus.pbft.state import Ballots
from splitbrain.protocols.consensus.raft.sessions import (
    FRESH,
    classify_request,
    execute_unless_duplicate,
)
from splitbrain.protocols.election.leading import Role

NO_VOTES: Map[NodeId, Signed[Vote]] = Map()


class NormalCase(PendingRequests):
    """Orders requests in three phases, and executes them."""

    # -- request and reply (§4.1) -------------------------------------------------------------

    @on(ClientRequest)
    def receive_request(self, ctx: Context, src: NodeId, m: ClientRequest) -> None:
        """Handle a signed client request.

        If the request was already executed, resend the cached reply. Otherwise the primary assigns
        it a sequence number, and a backup relays it to the primary.
        """
        request = m.signed.value
        if m.signed.by != request.client:
            return
        verdict = classify_request(self.sessions, request, 0, 0)
        if verdict.kind == "known":
            self.reply(ctx, request, verdict.answer)
        elif verdict is FRESH:
            self.add_pending_request(ctx, m.signed)
            if src == request.client and self.primary != self.me:
                ctx.send(self.primary, m)
            self.send_pre_prepares(ctx)

    def reply(self, ctx: Context, request: Request, result: object) -> None:
        """Send a request's result to its client."""
        ctx.send(request.client, Reply(self.view, request.session, request.sequence, result))

    # -- the three phases (§4.2) --------------------------------------------------------------

    def send_pre_prepares(self, ctx: Context) -> None:
        """As primary, multicast pre-prepares for the pending requests, in order of arrival."""
        if self.role is not Role.LEADER:
            return
        ordered = [order.value.proposal.request for order in self.orders.values()]
        for request in [self.waiting[first.client] for first in self.queue]:
            if (
                self.numbered < self.high_watermark
                and request not in ordered
                and self.is_new_request(request.value)
            ):
                proposal = Proposal(request, ctx.now())
                vote = Vote(Phase.PRE_PREPARE, self.view, self.numbered + 1, proposal)
                order = ctx.sign(vote)
                self.multicast(ctx, PrePrepare(order))
                self.accept_pre_prepare(ctx, order)

    @on(PrePrepare)
    def receive_pre_prepare(self, ctx: Context, src: NodeId, m: PrePrepare) -> None:
        """Accept the primary's first pre-prepare for a sequence number between the watermarks."""
        vote, request = m.signed.value, m.signed.value.proposal.request
        if (
            (self.is_in_normal_operation, self.view, self.primary) == (True, vote.view, m.signed.by)
            and vote.phase is Phase.PRE_PREPARE
            and self.low_watermark < vote.sequence <= self.high_watermark
            and vote.sequence not in self.orders
            and (request is None or request.by == request.value.client)
        ):
            self.accept_pre_prepare(ctx, m.signed)

    def accept_pre_prepare(self, ctx: Context, order: Signed[Vote]) -> None:
        """Log a PRE-PREPARE and, if this replica is a backup, multicast a matching PREPARE."""
        vote, request = order.value, order.value.proposal.request
        self.orders = self.orders.set(vote.sequence, order)
        self.numbered = max(self.numbered, vote.sequence)
        if request is not None and self.is_new_request(request.value):
            self.add_pending_request(ctx, request)
        if order.by != self.me:
            mine = ctx.sign(Vote(Phase.PREPARE, vote.view, vote.sequence, vote.proposal))
            self.prepares = add_signed_vote(self.prepares, mine)
            self.multicast(ctx, Prepare(mine))
        self.send_commit_if_prepared(ctx, vote.sequence)

    @on(Prepare)
    def receive_prepare(self, ctx: Context, src: NodeId, m: Prepare) -> None:
        """Log a valid PREPARE and check whether its request has prepared."""
        if self.is_valid_vote(m.signed, Phase.PREPARE) and not self.has_prepared(m.signed.value):
            self.prepares = add_signed_vote(self.prepares, m.signed)
            self.send_commit_if_prepared(ctx, m.signed.value.sequence)

    def is_valid_vote(self, signed: Signed[Vote], phase: Phase) -> bool:
        """Return whether a vote is signed by a member, in ``phase`` and between the watermarks."""
        between = self.low_watermark < signed.value.sequence <= self.high_watermark
        return between and signed.value.phase is phase and signed.by in self.members

    def has_prepared(self, vote: Vote) -> bool:
        """Return whether a request with the vote's sequence number is prepared at this replica.

        It must have prepared in the vote's view or in a later view.
        """
        votes = self.prepared.get(vote.sequence)
        return votes is not None and votes[0].value.view >= vote.view

    def send_commit_if_prepared(self, ctx: Context, sequence: int) -> None:
        """Enter the commit phase for ``sequence`` when 2f PREPAREs match its PRE-PREPARE.

        Do nothing if the request has already prepared.
        """
        order = self.orders.get(sequence)
        if not self.is_in_normal_operation or order is None or self.has_prepared(order.value):
            return
        match = Vote(Phase.PREPARE, self.view, sequence, order.value.proposal)
        votes = self.prepares.get(sequence, NO_VOTES).values()
        prepares = tuple(vote for vote in votes if vote.value == match and vote.by != order.by)
        if 1 + len(prepares) >= self.quorum_size:
            self.prepared = self.prepared.set(sequence, (order, *prepares))
            self.send_commit(ctx, order.value)

    def send_commit(self, ctx: Context, vote: Vote) -> None:
        """Multicast a COMMIT for a prepared request."""
        commit = ctx.sign(Vote(Phase.COMMIT, vote.view, vote.sequence, vote.proposal))
        self.multicast(ctx, Commit(commit))
        self.commit_if_quorum(ctx, commit)

    @on(Commit)
    def receive_commit(self, ctx: Context, src: NodeId, m: Commit) -> None:
        """Count a valid COMMIT for a request that has not been executed."""
        if (
            self.is_valid_vote(m.signed, Phase.COMMIT)
            and m.signed.value.sequence > self.last_applied
        ):
            self.commit_if_quorum(ctx, m.signed)

    def commit_if_quorum(self, ctx: Context, commit: Signed[Vote]) -> None:
        """Commit a request once 2f + 1 replicas have sent matching COMMIT messages.

        This applies even if the messages are from another view, or the request has not prepared at
        this replica.
        """
        self.commits = add_signed_vote(self.commits, commit)
        sequence = commit.value.sequence
        votes = self.commits[sequence].values()
        if sequence > self.last_applied and (
            sum(vote.value == commit.value for vote in votes) >= self.quorum_size
        ):
            self.committed = self.committed.set(sequence, commit.value.proposal)
            self.execute_committed(ctx)

    def execute_committed(self, ctx: Context) -> None:
        """Execute committed requests in sequence order and reply to their clients."""
        before = self.last_applied
        while (sequence := self.last_applied + 1) in self.committed:
            proposal = self.committed[sequence]
            self.committed = self.committed.delete(sequence)
            self.chosen = self.chosen.append(proposal)
            self.time_us = max(self.time_us, proposal.time_us)
            if proposal.request is not None:
                request = proposal.request.value
                self.machine, self.sessions, outcome = execute_unless_duplicate(
                    self.machine, self.sessions, request, self.time_us, 0
                )
                if outcome is not None and outcome.kind == "ok":
                    self.reply(ctx, request, outcome.value)
            if not sequence % self.checkpoint_every:
                self.take_checkpoint(ctx)
        if self.last_applied > before:
            self.drop_executed_requests(ctx)

    def take_checkpoint(self, ctx: Context) -> None:
        """Save a checkpoint of the state so far. `Checkpoints` implements this."""


def add_signed_vote(ballots: Ballots, signed: Signed[Vote]) -> Ballots:
    """Return ``ballots`` with a signed vote added.

    The vote is ignored if its signer has already voted in the same view or a later view.
    """
    votes = ballots.get(signed.value.sequence, NO_VOTES)
    before = votes.get(signed.by)
    if before is not None and before.value.view >= signed.value.view:
        return ballots
    return ballots.set(signed.value.sequence, votes.set(signed.by, signed))
