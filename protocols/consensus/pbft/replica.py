"""PBFT: state machine replication that tolerates Byzantine replicas.

Claim
  Of n = 3f + 1 replicas, f may be Byzantine. The others execute the same requests in the same
  order, and completed requests survive. Clients get replies if messages are eventually delivered.
Paper
  Castro, Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999; "thesis": Castro,
  MIT 2001.
Assumptions
  Signatures (``ctx.sign``) are unforgeable. Links may lose, delay, duplicate, reorder and corrupt
  messages. Safety does not depend on clocks. Correct replicas recover with stable storage.
The paper's parts
  The client (§4.1)          :mod:`splitbrain.protocols.consensus.pbft.client`
  The messages               :mod:`splitbrain.protocols.consensus.pbft.messages`
  Pre-prepare (§4.2)         ``send_pre_prepares``, ``receive_pre_prepare``
  Prepare (§4.2)             ``accept_pre_prepare``, ``receive_prepare``,
                             ``send_commit_if_prepared``
  Commit (§4.2)              ``receive_commit``, ``execute_committed``
  Checkpoints (§4.3)         ``take_checkpoint``, ``receive_checkpoint``,
                             ``adopt_stable_checkpoint``
  Watermarks (§4.3)          ``low_watermark``, ``high_watermark``
  View change (§4.4)         ``suspect_primary``, ``start_view_change``, ``receive_view_change``
  New view (§4.4)            ``send_new_view``, ``receive_new_view``, ``enter_view``
  Retransmission (thesis)    ``send_status_if_idle``, ``receive_status``
Left out
  The optimizations of §5: authenticators, digests, tentative execution, read-only requests and
  batching. Backups do not validate the primary's timestamps.
Invariants
  ``low_watermark`` ≤ executed ≤ ``high_watermark``. A replica signs one vote at most for each
  phase, view and number.
Byzantine faults
  Requests and votes are signed, so an equivocating replica is modelled by a twin. Replies to
  clients are not signed, so a link that corrupts messages models a replica that lies to them.
How to run it
  ``Pbft(me="n1", members=("n1", "n2", "n3", "n4"))`` on four nodes; the machines are those of Raft.
"""

from __future__ import annotations

from typing import ClassVar, TypeVar

from splitbrain.protocols.api import (
    MS,
    Context,
    Log,
    Map,
    NodeId,
    Signed,
    durable,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.protocols.canonical import digest
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.pbft.certificates import (
    Proof,
    Votes,
    is_valid_checkpoint_proof,
    is_valid_new_view,
    is_valid_view_change,
    latest_checkpoint_proof,
    new_view_proposals,
    primary_of,
    stable_sequence_number,
)
from splitbrain.protocols.consensus.pbft.client import PbftClient
from splitbrain.protocols.consensus.pbft.messages import (
    Checkpoint,
    ClientRequest,
    Commit,
    Mark,
    NewView,
    Opening,
    Phase,
    Prepare,
    PrePrepare,
    Proposal,
    Reply,
    Report,
    State,
    Status,
    Transfer,
    ViewChange,
    Vote,
)
from splitbrain.protocols.consensus.raft.sessions import (
    FRESH,
    Session,
    classify_request,
    execute_unless_duplicate,
)
from splitbrain.protocols.election.leading import Role
from splitbrain.protocols.election.observations import BecameLeader, SteppedDown
from splitbrain.protocols.machines.kv import KeyValueStore
from splitbrain.protocols.machines.machine import Machine
from splitbrain.protocols.round_trips import RoundTrips
from splitbrain.protocols.spec import check_parameter_minimums

__all__ = ["Pbft", "check_parameters", "shared_parameters"]

V = TypeVar("V")
Ballots = Map[int, Map[NodeId, Signed[Vote]]]
"""The votes of one phase: each replica's latest vote, by sequence number."""
NO_VOTES: Map[NodeId, Signed[Vote]] = Map()


@timer
class PrimaryLate:
    """The view-change timer: a request or a new view is overdue."""


@timer
class StatusDue:
    """Timer for the periodic status message that triggers retransmissions."""


@process(clock=True, client=PbftClient)
class Pbft:
    """A PBFT replica.

    Attributes:
        initial: The initial state machine.
        quorum: The quorum size, or None for n - f.
        checkpoint_every: The checkpoint period K, in requests.
        view_timeout_us: The view-change timeout T. It doubles with each view that executes nothing.
        status_us: The interval at which a stalled replica requests retransmissions.
    """

    me: NodeId
    members: tuple[NodeId, ...]
    initial: Machine = KeyValueStore()
    quorum: int | None = None
    checkpoint_every: int = 16
    view_timeout_us: int = 500 * MS
    status_us: int = 100 * MS
    __round_trips__: ClassVar = {"view_timeout_us": RoundTrips(1, "majority")}

    # The view, and the NEW-VIEW and VIEW-CHANGE messages that justify it.
    view: int = durable(0)
    role: Role = durable(Role.FOLLOWER)  # leader: the primary; candidate: it waits for the view
    opening: Signed[Opening] | None = durable(None)
    reports: Map[NodeId, Signed[Report]] = durable(Map())  # the latest of each replica
    # The message log, above the low watermark.
    orders: Map[int, Signed[Vote]] = durable(Map())  # the pre-prepares accepted in this view
    prepares: Ballots = durable(Map())
    commits: Ballots = durable(Map())
    prepared: Map[int, Votes] = durable(Map())  # the latest certificate of each request
    committed: Map[int, Proposal] = durable(Map())  # but not executed yet
    numbered: int = durable(0)  # the highest sequence number assigned in this view
    # The state.
    chosen: Log[Proposal] = durable(Log())  # what was executed since the stable checkpoint
    time_us: int = durable(0)
    machine: Machine = durable(KeyValueStore())  # set at the start
    sessions: Map[NodeId, Session] = durable(Map())
    # Checkpoints.
    stable: Proof = durable(())
    marks: Map[NodeId, Signed[Mark]] = durable(Map())  # the latest of each replica
    states: Map[int, State] = durable(Map())  # at the stable checkpoint and after it
    # Pending requests and timeouts.
    waiting: Map[NodeId, Signed[Request]] = volatile(Map())  # the latest of each client
    queue: tuple[Request, ...] = volatile(())  # the first of each client, in order of arrival
    idle_views: int = volatile(0)  # timeouts since the head of the queue was last executed
    timed_view: int = volatile(0)  # the latest view change for which the timer was started
    told: int = volatile(-1)  # last_applied at the previous StatusDue

    def on_start(self, ctx: Context) -> None:
        """Start in view 0, or resume from stable storage."""
        if not self.last_applied:
            self.machine = self.initial
        if self.is_in_normal_operation:
            self.become_primary_or_backup(ctx)
        self.join_or_advance_view_change(ctx)
        ctx.set_timer(StatusDue(), after=self.status_us)

    @property
    def quorum_size(self) -> int:
        """The quorum size, 2f + 1 of 3f + 1. Any two quorums share a correct replica."""
        size = len(self.members)
        return size - (size - 1) // 3 if self.quorum is None else self.quorum

    @property
    def primary(self) -> NodeId:
        """The primary of the present view."""
        return primary_of(self.view, self.members)

    @property
    def is_in_normal_operation(self) -> bool:
        """Whether the replica is in normal operation rather than in a view change."""
        return self.role is not Role.CANDIDATE

    @property
    def last_applied(self) -> int:
        """The sequence number of the last executed request."""
        return self.chosen.last_index

    @property
    def low_watermark(self) -> int:
        """The low watermark: the last stable checkpoint."""
        return stable_sequence_number(self.stable)

    @property
    def high_watermark(self) -> int:
        """The high watermark: the highest sequence number that this replica accepts."""
        return self.low_watermark + 2 * self.checkpoint_every

    def multicast(self, ctx: Context, message: object) -> None:
        """Send ``message`` to all other replicas."""
        for node in self.members:
            if node != self.me:
                ctx.send(node, message)

    # -- requests (§4.1, §4.2) ----------------------------------------------------------------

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

    def add_pending_request(self, ctx: Context, request: Signed[Request]) -> None:
        """Record a pending request; if it is the only one, start the view-change timer.

        See the PBFT paper, §4.4.
        """
        new, before = request.value, self.waiting.get(request.value.client)
        if self.is_in_normal_operation and not self.waiting:
            self.start_view_change_timer(ctx)
        if before is None:
            self.queue = (*self.queue, new)
        elif (new.session, new.sequence) < (before.value.session, before.value.sequence):
            return
        self.waiting = self.waiting.set(new.client, request)

    def is_new_request(self, request: Request) -> bool:
        """Return whether ``request`` is neither executed nor acknowledged by its client."""
        return classify_request(self.sessions, request, 0, 0) is FRESH

    def start_view_change_timer(self, ctx: Context) -> None:
        """Start the view-change timer, doubled for each view that made no progress.

        See the PBFT paper, §4.5.2.
        """
        ctx.set_timer(PrimaryLate(), after=self.view_timeout_us << self.idle_views)

    # -- the normal case (§4.2) ---------------------------------------------------------------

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

    def drop_executed_requests(self, ctx: Context) -> None:
        """Remove executed requests from the queue of pending client requests.

        Restart the view-change timer only if the oldest pending request was executed (Castro's
        thesis, §2.3.5). Otherwise a primary could starve one client by serving the others.
        """
        self.waiting = Map(
            item for item in self.waiting.items() if self.is_new_request(item[1].value)
        )
        queue = {
            first.client: first
            for first in self.queue
            if first.client in self.waiting and self.is_new_request(first)
        }
        served = not self.queue or self.queue[0].client not in queue
        for client, request in self.waiting.items():
            queue.setdefault(client, request.value)
        self.queue = tuple(queue.values())
        if self.is_in_normal_operation and served:
            self.idle_views = 0
            if self.waiting:
                self.start_view_change_timer(ctx)
            else:
                ctx.cancel_timer(PrimaryLate())

    # -- checkpoints (§4.3) -------------------------------------------------------------------

    def take_checkpoint(self, ctx: Context) -> None:
        """Save a checkpoint and multicast its digest."""
        state = State(self.last_applied, self.time_us, self.machine, self.sessions)
        self.states = self.states.set(state.sequence, state)
        mark = ctx.sign(Mark(state.sequence, digest(state)))
        self.multicast(ctx, Checkpoint(mark))
        self.record_checkpoint_vote(ctx, mark)

    @on(Checkpoint)
    def receive_checkpoint(self, ctx: Context, src: NodeId, m: Checkpoint) -> None:
        """Count a CHECKPOINT that is newer than its signer's previous one."""
        before = self.marks.get(m.signed.by)
        if before is None or before.value.sequence < m.signed.value.sequence:
            self.record_checkpoint_vote(ctx, m.signed)

    def record_checkpoint_vote(self, ctx: Context, mark: Signed[Mark]) -> None:
        """Record a CHECKPOINT, which becomes stable once 2f + 1 replicas sign the same digest."""
        self.marks = self.marks.set(mark.by, mark)
        proof = tuple(one for one in self.marks.values() if one.value == mark.value)
        if is_valid_checkpoint_proof(proof, self.members, self.quorum_size):
            self.adopt_stable_checkpoint(ctx, proof)

    def adopt_stable_checkpoint(self, ctx: Context, proof: Proof) -> None:
        """Garbage-collect the log up to a stable checkpoint, if this replica has reached it."""
        stable = stable_sequence_number(proof)
        if stable <= self.low_watermark or stable not in self.states:
            return
        self.stable = proof
        self.orders, self.prepares = (
            entries_after(self.orders, stable),
            entries_after(self.prepares, stable),
        )
        self.commits, self.prepared = (
            entries_after(self.commits, stable),
            entries_after(self.prepared, stable),
        )
        self.states = entries_after(self.states, stable - 1)
        self.chosen = self.chosen.discard(stable)
        self.send_pre_prepares(ctx)

    @on(Transfer)
    def receive_state(self, ctx: Context, src: NodeId, m: Transfer) -> None:
        """Adopt a stable checkpoint, and install its state if that is ahead of this replica."""
        state = m.state
        if not m.stable or not is_valid_checkpoint_proof(m.stable, self.members, self.quorum_size):
            return
        if state.sequence <= self.last_applied:
            self.adopt_stable_checkpoint(ctx, m.stable)
        elif m.stable[0].value == Mark(state.sequence, digest(state)):
            self.chosen = Log(first=state.sequence + 1)
            self.time_us, self.machine, self.sessions = state.time_us, state.machine, state.sessions
            self.committed = entries_after(self.committed, state.sequence)
            self.states = self.states.set(state.sequence, state)
            self.adopt_stable_checkpoint(ctx, m.stable)
            self.drop_executed_requests(ctx)
            self.execute_committed(ctx)

    # -- view changes (§4.4) ------------------------------------------------------------------

    @on_timer(PrimaryLate)
    def suspect_primary(self, ctx: Context, t: PrimaryLate) -> None:
        """Start a view change when the view-change timer expires."""
        self.idle_views += 1
        self.start_view_change(ctx, self.view + 1)

    def start_view_change(self, ctx: Context, view: int) -> None:
        """Stop participating in older views and multicast a VIEW-CHANGE for ``view``."""
        self.step_down(ctx)
        self.view, self.role, self.orders = view, Role.CANDIDATE, Map()
        ctx.cancel_timer(PrimaryLate())
        report = ctx.sign(Report(view, self.stable, self.prepared_certificates()))
        self.reports = self.reports.set(self.me, report)
        self.multicast(ctx, ViewChange(report))
        self.join_or_advance_view_change(ctx)

    def prepared_certificates(self) -> tuple[Votes, ...]:
        """Return P, the certificates of all requests prepared since the stable checkpoint."""
        return tuple(self.prepared.values())

    @on(ViewChange)
    def receive_view_change(self, ctx: Context, src: NodeId, m: ViewChange) -> None:
        """Record a valid VIEW-CHANGE that is newer than its signer's previous one."""
        by, report = m.signed.by, m.signed.value
        before = self.reports.get(by)
        newer = before is None or before.value.view < report.view
        if (
            newer
            and by in self.members
            and is_valid_view_change(report, self.members, self.quorum_size)
        ):
            self.reports = self.reports.set(by, m.signed)
            self.join_or_advance_view_change(ctx)

    def join_or_advance_view_change(self, ctx: Context) -> None:
        """Count the VIEW-CHANGE messages received so far, and act on them (PBFT paper, §4.5.2).

        If f + 1 replicas have moved to later views, join their view change. Once 2f + 1 replicas
        support the pending view, start the view-change timer; the new primary also sends NEW-VIEW.
        """
        views = [report.value.view for report in self.reports.values()]
        ahead = sorted(view for view in views if view > self.view)
        if len(ahead) > len(self.members) - self.quorum_size:
            self.start_view_change(ctx, ahead[0])
        elif not self.is_in_normal_operation:
            # Start the timer once, or a Byzantine replica could postpone it with every report.
            if self.timed_view < self.view and self.has_view_change_quorum(views):
                self.timed_view = self.view
                self.start_view_change_timer(ctx)
            if self.primary == self.me and views.count(self.view) >= self.quorum_size:
                self.send_new_view(ctx)

    def has_view_change_quorum(self, views: list[int]) -> bool:
        """Return whether 2f + 1 replicas have asked to move to this replica's view or beyond.

        Later views count because a replica retransmits only its latest VIEW-CHANGE, so its message
        for this view may never arrive.
        """
        return sum(view >= self.view for view in views) >= self.quorum_size

    def send_new_view(self, ctx: Context) -> None:
        """As the new primary, multicast NEW-VIEW and enter the view."""
        reports = tuple(one for one in self.reports.values() if one.value.view == self.view)
        orders = tuple(
            ctx.sign(Vote(Phase.PRE_PREPARE, self.view, sequence, proposal))
            for sequence, proposal in new_view_proposals(reports)
        )
        opening = ctx.sign(Opening(self.view, reports, orders))
        self.multicast(ctx, NewView(opening))
        self.enter_view(ctx, opening)

    @on(NewView)
    def receive_new_view(self, ctx: Context, src: NodeId, m: NewView) -> None:
        """Enter a newer view if its NEW-VIEW message is valid."""
        new = m.signed.value.view > self.view or (
            m.signed.value.view == self.view and not self.is_in_normal_operation
        )
        if new and is_valid_new_view(m.signed, self.members, self.quorum_size):
            self.enter_view(ctx, m.signed)

    def enter_view(self, ctx: Context, opening: Signed[Opening]) -> None:
        """Enter the view and process the pre-prepares of its NEW-VIEW message."""
        self.step_down(ctx)
        self.view, self.opening = opening.value.view, opening
        self.become_primary_or_backup(ctx)
        stable = latest_checkpoint_proof(opening.value.reports)
        self.orders = Map((order.value.sequence, order) for order in opening.value.orders)
        self.numbered = max(self.orders, default=stable_sequence_number(stable))
        self.adopt_stable_checkpoint(ctx, stable)
        if self.waiting:
            self.start_view_change_timer(ctx)
        else:
            ctx.cancel_timer(PrimaryLate())
        for order in self.orders.values():
            self.accept_pre_prepare(ctx, order)
        self.send_pre_prepares(ctx)

    def step_down(self, ctx: Context) -> None:
        """Emit SteppedDown if this replica is the primary."""
        if self.role is Role.LEADER:
            ctx.observe(SteppedDown(self.view))

    def become_primary_or_backup(self, ctx: Context) -> None:
        """Become the primary or a backup, as the current view dictates."""
        self.role = Role.LEADER if self.primary == self.me else Role.FOLLOWER
        if self.role is Role.LEADER:
            ctx.observe(BecameLeader(self.view))

    # -- retransmission (thesis, §5.2) --------------------------------------------------------

    @on_timer(StatusDue)
    def send_status_if_idle(self, ctx: Context, t: StatusDue) -> None:
        """Multicast a status message if nothing was executed during the last interval."""
        ctx.set_timer(t, after=self.status_us)
        if self.last_applied == self.told:
            status = Status(
                self.view, self.is_in_normal_operation, self.last_applied, self.low_watermark
            )
            self.multicast(ctx, status)
        self.told = self.last_applied

    @on(Status)
    def receive_status(self, ctx: Context, src: NodeId, m: Status) -> None:
        """Answer a replica's status report by retransmitting the messages and certificates it
        lacks.
        """
        if m.stable < self.low_watermark:
            ctx.send(src, Transfer(self.stable, self.states[self.low_watermark]))
        if self.me in self.marks and self.marks[self.me].value.sequence > m.stable:
            ctx.send(src, Checkpoint(self.marks[self.me]))
        if not self.is_in_normal_operation and m.view <= self.view:
            ctx.send(src, ViewChange(self.reports[self.me]))
        elif self.opening is not None and (m.view, m.active) < (
            self.view,
            self.is_in_normal_operation,
        ):
            ctx.send(src, NewView(self.opening))
        if self.role is Role.LEADER:
            for order in entries_after(self.orders, m.executed).values():
                ctx.send(src, PrePrepare(order))
        for kind, ballots in ((Prepare, self.prepares), (Commit, self.commits)):
            for votes in entries_after(ballots, m.executed).values():
                if self.me in votes:
                    ctx.send(src, kind(votes[self.me]))


def add_signed_vote(ballots: Ballots, signed: Signed[Vote]) -> Ballots:
    """Return ``ballots`` with a signed vote added.

    The vote is ignored if its signer has already voted in the same view or a later view.
    """
    votes = ballots.get(signed.value.sequence, NO_VOTES)
    before = votes.get(signed.by)
    if before is not None and before.value.view >= signed.value.view:
        return ballots
    return ballots.set(signed.value.sequence, votes.set(signed.by, signed))


def entries_after(log: Map[int, V], sequence: int) -> Map[int, V]:
    """Return the entries of ``log`` with sequence numbers above ``sequence``."""
    return Map((number, value) for number, value in log.items() if number > sequence)


def shared_parameters() -> tuple[str, ...]:
    """Return the parameters that must be equal on all nodes."""
    return ("quorum", "checkpoint_every")


def check_parameters(process: Pbft) -> None:
    """Raise ValueError for an impossible quorum size or a non-positive interval."""
    size = len(process.members)
    if process.quorum is not None and not 0 < process.quorum <= size:
        raise ValueError(f"quorum {process.quorum} is invalid, expected: from 1 to {size} replicas")
    check_parameter_minimums(process, checkpoint_every=1, view_timeout_us=1, status_us=1)
