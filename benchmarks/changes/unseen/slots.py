"""Multi-Paxos in which a commit names its slot and ballot, and does not repeat the entry.

A node that is called becomes the leader, and stays so until it sees a higher ballot. An entry
may be chosen in more than one slot, and a slot may stay empty.
"""

import splitbrain as sb

Ballot = tuple[int, sb.NodeId]
Entry = tuple[int, str]  # a call's id and its text
Vote = tuple[Ballot, Entry]


@sb.operation
class Submit:
    text: str


@sb.message
class Prepare:
    ballot: Ballot


@sb.message
class Promise:
    ballot: Ballot
    votes: sb.Map[int, Vote]


@sb.message
class Accept:
    ballot: Ballot
    slot: int
    entry: Entry


@sb.message
class Accepted:
    ballot: Ballot
    slot: int


@sb.message
class Commit:
    ballot: Ballot
    slot: int


@sb.timer
class Retry:
    pass


def one_entry_per_slot(state: sb.State) -> None:
    """All nodes learn the same entry for a slot."""
    seen: dict[int, Entry] = {}
    for process in state.all:
        for slot, entry in process.learned.items():
            first = seen.setdefault(slot, entry)
            assert entry == first, f"slot {slot} holds both {first} and {entry}"


@sb.contract(always=[one_entry_per_slot])
@sb.assumes(early_timers=True)
@sb.process
class SlotParliament:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    ballot: Ballot = sb.durable((0, ""))
    promised: Ballot = sb.durable((0, ""))
    votes: sb.Map[int, Vote] = sb.durable(sb.Map())
    learned: sb.Map[int, Entry] = sb.durable(sb.Map())
    calls: sb.Map[int, str] = sb.volatile(sb.Map())
    promises: sb.Map[sb.NodeId, Promise] | None = sb.volatile(None)
    next_slot: int | None = sb.volatile(None)  # None until phase 1 of `ballot` is complete
    acks: frozenset[tuple[Accepted, sb.NodeId]] = sb.volatile(frozenset())

    def broadcast(self, ctx: sb.Context, message: Prepare | Accept | Commit) -> None:
        for node in self.members:
            ctx.send(node, message)

    def has_chosen_entry(self, commit: Commit) -> bool:
        # Every ballot from the one that chose an entry onwards proposes that entry.
        return commit.slot in self.votes and self.votes[commit.slot][0] >= commit.ballot

    @sb.on_operation(Submit)
    def submit(self, ctx: sb.Context, id: int, op: Submit) -> None:
        self.calls = self.calls.set(id, op.text)
        if self.next_slot is None or self.promised > self.ballot:
            self.campaign(ctx, Retry())
            return
        self.broadcast(ctx, Accept(self.ballot, self.next_slot, (id, op.text)))
        self.next_slot += 1
        ctx.set_timer(Retry(), after=(200 * sb.MS, 400 * sb.MS))

    @sb.on_timer(Retry)
    def campaign(self, ctx: sb.Context, timer: Retry) -> None:
        if self.calls:
            self.ballot = (max(self.ballot, self.promised)[0] + 1, self.me)
            self.promises, self.next_slot, self.acks = sb.Map(), None, frozenset()
            self.broadcast(ctx, Prepare(self.ballot))
            ctx.set_timer(timer, after=(200 * sb.MS, 400 * sb.MS))

    @sb.on(Prepare)
    def receive_prepare(self, ctx: sb.Context, src: sb.NodeId, m: Prepare) -> None:
        if m.ballot > self.promised:
            self.promised = m.ballot
            ctx.send(src, Promise(m.ballot, self.votes))

    @sb.on(Promise)
    def receive_promise(self, ctx: sb.Context, src: sb.NodeId, m: Promise) -> None:
        if m.ballot != self.ballot or self.promises is None:
            return
        self.promises = self.promises.set(src, m)
        if 2 * len(self.promises) <= len(self.members):
            return
        # In sorted order, a slot's highest vote comes last, and replaces the others.
        votes = sorted(item for p in self.promises.values() for item in p.votes.items())
        entries = {slot: entry for slot, (_, entry) in votes}
        for entry in self.calls.items():
            if entry not in entries.values():
                entries[max(entries, default=0) + 1] = entry
        self.promises, self.next_slot = None, max(entries, default=0) + 1
        for slot, entry in entries.items():
            self.broadcast(ctx, Accept(self.ballot, slot, entry))

    @sb.on(Accept)
    def receive_accept(self, ctx: sb.Context, src: sb.NodeId, m: Accept) -> None:
        if m.ballot >= self.promised:
            self.promised = m.ballot
            self.votes = self.votes.set(m.slot, (m.ballot, m.entry))
            ctx.send(src, Accepted(m.ballot, m.slot))

    @sb.on(Accepted)
    def receive_accepted(self, ctx: sb.Context, src: sb.NodeId, m: Accepted) -> None:
        self.acks |= {(m, src)}
        if 2 * sum(ack == m for ack, _ in self.acks) > len(self.members):
            self.broadcast(ctx, Commit(m.ballot, m.slot))

    @sb.on(Commit)
    def receive_commit(self, ctx: sb.Context, src: sb.NodeId, m: Commit) -> None:
        if m.slot not in self.learned and self.has_chosen_entry(m):
            id, text = self.votes[m.slot][1]
            self.learned = self.learned.set(m.slot, (id, text))
            if id in self.calls:
                self.calls = self.calls.delete(id)
                ctx.reply(id, sb.ok(m.slot))


class TrustingParliament(SlotParliament):
    """Bug: a commit applies to whatever the slot holds, even a vote of an older ballot."""

    def has_chosen_entry(self, commit: Commit) -> bool:
        return commit.slot in self.votes
