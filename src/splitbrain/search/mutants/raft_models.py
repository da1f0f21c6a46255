"""Small Raft models in which clients call servers directly, as in TLA+ specifications of Raft.

The models and invariants follow those with which SandTable found bugs in Raft libraries (Tang et
al., "SandTable: Scalable Distributed System Model Checking with Specification-Level State
Exploration", EuroSys 2024, table 2). `splitbrain reproduce searches` compares counterexample depths
and state counts with the paper's.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from splitbrain.protocols.api import Context, on_operation, process
from splitbrain.protocols.client import Outcome
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.raft import quorum
from splitbrain.protocols.consensus.raft.messages import PreVoteReply, VoteReply
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.consensus.raft.server import RaftServer, Role
from splitbrain.protocols.machines import COMMANDS
from splitbrain.protocols.machines.kv import Get, Put
from splitbrain.protocols.step import Send
from splitbrain.sim.explore.history_properties import linearizable
from splitbrain.sim.explore.log_invariants import with_log_invariants
from splitbrain.sim.explore.model import Model, without
from splitbrain.sim.explore.properties import Property, always, each, on_step, witness
from splitbrain.sim.explore.state import State
from splitbrain.sim.explore.steps import Step

IGNORED_RAFT_FIELDS = ("round", "boots", "heard_us", "acked", "active", "time_us", "log_clock")
"""Raft fields ignored when comparing states: they only grow, and matter only to pending reads."""


def with_direct_calls(server: type[RaftServer]) -> type[RaftServer]:
    """Subclass a Raft server so that clients call it directly, without any messages."""

    @process(clock=True)
    class AskedAtOnce(server):  # type: ignore[valid-type, misc]
        @on_operation(*COMMANDS)
        def receive_call(self, ctx: Context, id: int, command: object) -> None:
            self.receive_request(ctx, self.me, Request(self.me, 1, id, command, 0))

        def respond(self, ctx: Context, request: Request, outcome: Outcome) -> None:
            if request.client == self.me:
                ctx.reply(request.sequence, outcome)

    return AskedAtOnce


# -- invariants -----------------------------------------------------------------------------------


def _held_by_majority(state: State) -> str | None:
    """Check that every committed entry is in the logs of a majority."""
    servers = state.processes
    for one in servers:
        for index in range(one.log.first, one.commit_index + 1):
            same = sum(_holds(other, index, one.log[index]) for other in servers)
            if 2 * same <= len(servers):
                return f"{one.me} committed index {index}, but only {same} servers hold that entry"
    return None


def _holds(server: RaftServer, index: int, entry: object) -> bool:
    log = server.log
    return log.first <= index <= log.last_index and log[index] == entry


def _match_grows(before: State, after: State, step: Step) -> str | None:
    """Check that a leader's match_index never decreases within a term (Raft, figure 2)."""
    was, now = step.before, step.after
    if not (_is_leader(was) and _is_leader(now)) or was.current_term != now.current_term:
        return None
    for peer, index in was.match_index.items():
        if now.match_index.get(peer, 0) < index:
            return f"match_index of {peer} fell from {index} to {now.match_index.get(peer, 0)}"
    return None


def _commit_grows(before: State, after: State, step: Step) -> str | None:
    """Check that commit_index never decreases (Raft, figure 2)."""
    was, now = step.before, step.after
    if was is None or now is None or now.commit_index >= was.commit_index:
        return None
    return f"commit_index fell from {was.commit_index} to {now.commit_index}"


def _commits_own_term(before: State, after: State, step: Step) -> str | None:
    """Check that a leader commits only current-term entries by counting replicas (Raft §5.4.2)."""
    was, now = step.before, step.after
    if not _is_leader(now) or now.commit_index <= was.commit_index:
        return None
    term = now.term_at(now.commit_index)
    return None if term == now.current_term else f"the leader commits an entry of old term {term}"


def _votes_for_nobody(before: State, after: State, step: Step) -> str | None:
    """Check that a leader, having voted for itself, grants no vote or pre-vote (Raft §5.2)."""
    if not _is_leader(step.after):
        return None
    sent = [effect.message for effect in step.effects if isinstance(effect, Send)]
    granted = any(isinstance(m, (VoteReply, PreVoteReply)) and m.granted for m in sent)
    return "the leader grants its vote to another server" if granted else None


def _commits_what_it_can(server: Any) -> str | None:
    """Check that a leader commits a current-term entry once a majority has it (Raft, figure 2)."""
    if not _is_leader(server):
        return None
    index = quorum.committed_index(server.configuration, server.match_index)
    if index <= server.commit_index or server.term_at(index) != server.current_term:
        return None
    return f"a majority holds the leader's entry {index}, but commit_index is {server.commit_index}"


def _next_after_match(server: Any) -> str | None:
    """Check that a Raft leader's next_index exceeds its match_index for every follower.

    Otherwise the leader would resend entries that the follower already has (Raft, figure 2).
    """
    if not _is_leader(server):
        return None
    wrong = [p for p in server.others if server.next_index[p] <= server.match_index[p]]
    return f"next_index ≤ match_index of {', '.join(wrong)}" if wrong else None


def _is_leader(server: Any) -> bool:
    return server is not None and server.role is Role.LEADER


# -- models ---------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class RaftModelSpec:
    """A Raft model definition: the property, cluster size, operations per server, and budgets."""

    demand: Property | Callable[[Model], Model]
    nodes: int = 2
    calls: Mapping[str, Sequence[object]] = field(default_factory=dict)
    options: Mapping[str, Any] = field(default_factory=dict)
    budgets: Mapping[str, Any] = field(default_factory=dict)

    def model(self, server: type[RaftServer]) -> Model:
        """Build the model with the given server class, either correct or with a seeded bug."""
        names = tuple(f"n{number}" for number in range(1, self.nodes + 1))
        cls, options = with_direct_calls(server), replace(_BARE, **self.options)
        model = Model(
            nodes={name: cls(me=name, members=names, options=options) for name in names},
            operations=self.calls,
            view=without(*IGNORED_RAFT_FIELDS),
            **{"timeouts": 2, "messages": 6, "limits": {"current_term": 2}, **self.budgets},
        )
        if isinstance(self.demand, Property):
            return model.but(properties=(*model.properties, self.demand, _SOMEBODY_LEADS))
        return self.demand(model)


_BARE = RaftOptions(
    pre_vote=False, check_quorum=False, sticky_leader=False, noop=False, fast_backup=False
)
_SOMEBODY_LEADS = witness("somebody leads", lambda state: any(map(_is_leader, state.processes)))
_WRITE = {"n1": (Put("k", "a"),)}


RAFT_MODELS: Mapping[str, RaftModelSpec] = {
    "votes-for-others-too": RaftModelSpec(
        on_step("a leader votes for nobody", _votes_for_nobody),
        options={"pre_vote": True},
        budgets={"network": "fifo"},
    ),
    "stale-grant-counted": RaftModelSpec(
        with_log_invariants, nodes=3, budgets={"network": "fifo", "messages": 8}
    ),
    "heartbeat-erases": RaftModelSpec(
        always("what is committed is held by a majority", _held_by_majority), calls=_WRITE
    ),
    "match-goes-back": RaftModelSpec(on_step("match_index grows", _match_grows), calls=_WRITE),
    "reads-at-any-server": RaftModelSpec(
        linearizable("kv"),
        nodes=3,
        calls={"n1": (Get("k"),), "n2": (Put("k", "a"),)},
        options={"noop": True},
        budgets={"network": "fifo", "timeouts": 1, "limits": {"current_term": 1}},
    ),
    "commit-goes-back": RaftModelSpec(
        on_step("commit_index grows", _commit_grows),
        options={"noop": True},
        budgets={"network": "fifo"},
    ),
    "commits-old-terms": RaftModelSpec(
        on_step("a leader commits entries of its own term", _commits_own_term),
        nodes=3,
        options={"noop": True, "max_batch": 1},
        budgets={"network": "fifo", "timeouts": {"n1": 2, "n2": 1}},
    ),
    "waits-for-own-entries": RaftModelSpec(
        each("a leader commits what it can", _commits_what_it_can),
        calls={"n1": (Put("k", "a"),), "n2": (Put("k", "b"),)},
    ),
    "next-below-match": RaftModelSpec(
        each("next_index > match_index", _next_after_match), calls=_WRITE, options={"noop": True}
    ),
}
"""Maps each seeded Raft bug to the model in which the model checker finds it."""
