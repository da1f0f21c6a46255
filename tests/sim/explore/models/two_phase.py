"""Two-phase commit as in TLA+'s TwoPhase and Stateright's 2pc: the same steps as processes.

Lamport, Gray, "Consensus on Transaction Commit", ACM TODS 31(1), 2006, §3 (TwoPhase.tla). A
resource manager prepares or aborts by itself; the transaction manager learns who is prepared, then
commits, or aborts at any time before; messages stay in the network for ever (network="set").
"""

from __future__ import annotations

from enum import Enum
from itertools import permutations

from splitbrain.protocols.api import (
    SECOND,
    Context,
    NodeId,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import always, sometimes
from splitbrain.sim.explore.state_space import StateSpace
from splitbrain.sim.explore.symmetry import Symmetry

ANY = (0, 10 * SECOND)


class Rm(Enum):
    WORKING = 1
    PREPARED = 2
    COMMITTED = 3
    ABORTED = 4


@message
class Prepared:
    pass


@message
class Commit:
    pass


@message
class Abort:
    pass


@timer
class Prepare:
    pass


@timer
class ChooseToAbort:
    pass


@timer
class CommitDue:
    pass


@timer
class AbortDue:
    pass


@process
class ResourceManager:
    me: NodeId
    tm: NodeId
    state: Rm = volatile(Rm.WORKING)

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer(Prepare(), after=ANY)
        ctx.set_timer(ChooseToAbort(), after=ANY)

    @on_timer(Prepare)
    def prepare(self, ctx: Context, t: Prepare) -> None:
        self.leave(ctx, Rm.PREPARED)
        ctx.send(self.tm, Prepared())

    @on_timer(ChooseToAbort)
    def choose_to_abort(self, ctx: Context, t: ChooseToAbort) -> None:
        self.leave(ctx, Rm.ABORTED)

    @on(Commit)
    def receive_commit(self, ctx: Context, src: NodeId, m: Commit) -> None:
        self.leave(ctx, Rm.COMMITTED)

    @on(Abort)
    def receive_abort(self, ctx: Context, src: NodeId, m: Abort) -> None:
        self.leave(ctx, Rm.ABORTED)

    def leave(self, ctx: Context, state: Rm) -> None:
        self.state = state
        ctx.cancel_timer(Prepare())
        ctx.cancel_timer(ChooseToAbort())


@process
class TransactionManager:
    me: NodeId
    rms: tuple[NodeId, ...]
    decision: Rm | None = volatile(None)
    prepared: frozenset[NodeId] = volatile(frozenset())

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer(AbortDue(), after=ANY)

    @on(Prepared)
    def receive_prepared(self, ctx: Context, src: NodeId, m: Prepared) -> None:
        if self.decision is None and src not in self.prepared:
            self.prepared = self.prepared | {src}
            if len(self.prepared) == len(self.rms):
                ctx.set_timer(CommitDue(), after=ANY)

    @on_timer(CommitDue)
    def commit(self, ctx: Context, t: CommitDue) -> None:
        self.decide(ctx, Rm.COMMITTED, Commit())

    @on_timer(AbortDue)
    def abort(self, ctx: Context, t: AbortDue) -> None:
        self.decide(ctx, Rm.ABORTED, Abort())

    def decide(self, ctx: Context, decision: Rm, told: Commit | Abort) -> None:
        self.decision = decision
        ctx.cancel_timer(CommitDue())
        ctx.cancel_timer(AbortDue())
        for rm in self.rms:
            ctx.send(rm, told)


def consistent(state) -> bool:
    """TCConsistent: no two resource managers decide differently."""
    seen = [p.state for p in state.processes[1:]]
    return not (Rm.COMMITTED in seen and Rm.ABORTED in seen)


def all_in(wanted):
    return lambda state: all(p.state is wanted for p in state.processes[1:])


def names(count: int) -> tuple[str, ...]:
    return tuple(f"rm{i}" for i in range(1, count + 1))


def two_phase(rms: int, **changes) -> Model:
    nodes = {"tm": TransactionManager(me="tm", rms=names(rms))}
    nodes.update({n: ResourceManager(me=n, tm="tm") for n in names(rms)})
    model = Model(
        nodes=nodes,
        network="set",
        properties=(
            always("consistent", consistent, stable=True),
            sometimes("all commit", all_in(Rm.COMMITTED)),
            sometimes("all abort", all_in(Rm.ABORTED)),
        ),
    )
    return model.but(**changes)


def orbits(model: Model) -> int:
    """Count the states up to permutation of the symmetric nodes, by brute force."""
    space = StateSpace(model)
    symmetry = Symmetry(space)
    orders = list(permutations(model.symmetric))
    seen, todo, found = set(), list(space.initial_states()), set()
    while todo:
        code = todo.pop()
        if code[0] not in seen:
            seen.add(code[0])
            found.add(min(symmetry._permuted_fingerprint(code, order) for order in orders))
            todo += space.successors(code, seen)
    return len(found)


@process
class Hasty(TransactionManager):
    """Commits as soon as the first resource manager is prepared."""

    @on(Prepared)
    def receive_prepared(self, ctx: Context, src: NodeId, m: Prepared) -> None:
        if self.decision is None:
            self.decide(ctx, Rm.COMMITTED, Commit())


def hasty(rms: int = 2, **changes):
    nodes = {"tm": Hasty(me="tm", rms=names(rms))}
    nodes.update({n: ResourceManager(me=n, tm="tm") for n in names(rms)})
    return two_phase(rms, nodes=nodes, **changes)
