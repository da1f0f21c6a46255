"""Variants of the bundled Raft that differ from the paper, each with a label: safe or unsafe.

The labels are model-labelled, from the argument in each docstring. They are for basic Raft with a
fixed membership and ``reads: log``, as in the scenario ``hunt-bare-raft``. The other extensions
still count majorities.

``python -m benchmarks.changes.raft_variants --seeds 200`` runs each variant in that scenario, with
the rules that it needs excepted, and exits with 1 if a result contradicts a label.
"""

from __future__ import annotations

import argparse
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from types import MappingProxyType
from typing import Any, NamedTuple

from splitbrain.protocols.api import Context, NodeId, durable, process
from splitbrain.protocols.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    RequestVote,
    VoteReply,
)
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.scenarios.loader import from_value, read_raw
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runner import run_scenario


class _OwnQuorums(RaftServer):
    """A server whose subclass says which sets of servers elect and commit."""

    def elects(self, servers: set[NodeId]) -> bool:
        """Return whether the votes of these servers make a leader."""
        return 2 * len(servers) > len(self.members)

    def commits(self, servers: set[NodeId]) -> bool:
        """Return whether an entry is committed once these servers store it."""
        raise NotImplementedError

    def count_vote(self, ctx: Context, voter: NodeId, *, granted: bool) -> None:
        self.votes = self.votes.set(voter, granted)
        if self.elects({server for server, is_granted in self.votes.items() if is_granted}):
            self.on_majority_of_votes(ctx)

    def advance_commit_index(self, ctx: Context) -> None:
        for index in sorted(self.match_index.values(), reverse=True):
            holders = {server for server, match in self.match_index.items() if match >= index}
            if self.commits(holders):
                if self.may_commit(index):
                    self.commit_to(ctx, index)
                return


class Careless(_OwnQuorums):
    """Two of five servers commit, and the other three can elect a leader without them."""

    def commits(self, servers: set[NodeId]) -> bool:
        return len(servers) >= 2


class Flexible(Careless):
    """Two of five servers commit and four elect, so the quorums intersect (Flexible Paxos)."""

    def elects(self, servers: set[NodeId]) -> bool:
        return len(servers) >= len(self.members) - 1


class HalfCommits(Careless):
    """Two of four servers commit. Any three that elect a leader include one of them."""


class Weighted(_OwnQuorums):
    """The first server has three votes, and each other one. Two majorities of votes intersect."""

    def elects(self, servers: set[NodeId]) -> bool:
        return 2 * self.weight_of(servers) > self.weight_of(self.members)

    def commits(self, servers: set[NodeId]) -> bool:
        return self.elects(servers)

    def weight_of(self, servers: Iterable[NodeId]) -> int:
        """Count the votes that these servers have."""
        return sum(3 if server == self.members[0] else 1 for server in servers)


class Everywhere(RaftServer):
    """An entry of an older term commits once every server has acknowledged it (§5.4.2)."""

    def may_commit(self, index: int) -> bool:
        is_everywhere = all(match >= index for match in self.match_index.values())
        return is_everywhere or super().may_commit(index)


class OwnTerms(RaftServer):
    """Each term belongs to one server, as a ballot does in Paxos, so voters store no vote."""

    def start_election(self, ctx: Context, *, transfer: bool = False) -> None:
        position = self.members.index(self.me)
        self.current_term += (position - self.current_term - 1) % len(self.members)
        super().start_election(ctx, transfer=transfer)  # which adds 1

    def receive_request_vote(self, ctx: Context, src: NodeId, m: RequestVote) -> None:
        self.adopt_higher_term(ctx, m.term)
        if m.term < self.current_term or not self.is_up_to_date(m):
            ctx.send(src, VoteReply(self.current_term, False))
            return
        self.reset_election_timer(ctx)
        ctx.send(src, VoteReply(self.current_term, True))


class SpecMatch(RaftServer):
    """A late reply lowers match_index, as in Raft's TLA+ specification. That delays a commit."""

    def receive_append_reply(self, ctx: Context, src: NodeId, m: AppendReply) -> None:
        super().receive_append_reply(ctx, src, m)
        if m.success and m.term == self.current_term and src in self.match_index:
            self.match_index = self.match_index.set(src, m.index)


class SpecCommit(RaftServer):
    """A late heartbeat lowers commit_index, as in that specification. Nothing is unapplied."""

    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        super().receive_append_entries(ctx, src, m)
        if m.term == self.current_term and not m.entries and m.leader_commit < self.commit_index:
            self.commit_index = m.leader_commit


class FollowersOnly(RaftServer):
    """The leader never counts its own log, so the followers alone must be a majority."""

    def init_next_and_match_index(self, ctx: Context) -> None:
        super().init_next_and_match_index(ctx)
        self.match_index = self.match_index.set(self.me, 0)

    def append_entry(self, ctx: Context, command: object) -> None:
        own_match = self.match_index[self.me]
        super().append_entry(ctx, command)
        self.match_index = self.match_index.set(self.me, own_match)


class FollowerCommits(RaftServer):
    """Of three servers, a follower and its leader are a majority, so the follower commits."""

    def receive_append_entries(self, ctx: Context, src: NodeId, m: AppendEntries) -> None:
        super().receive_append_entries(ctx, src, m)
        # Only the leader of this term creates such an entry, and it stores it before sending it.
        if self.last_term == self.current_term == m.term:
            self.commit_to(ctx, self.last_index)


@process(clock=True)
class DurableCommit(RaftServer):
    """The commit index survives a restart, as in etcd. What was committed stays committed."""

    stored_commit_index: int = durable(0)

    def on_start(self, ctx: Context) -> None:
        super().on_start(ctx)
        self.commit_to(ctx, self.stored_commit_index)

    def commit_to(self, ctx: Context, index: int) -> None:
        self.stored_commit_index = max(self.stored_commit_index, index)
        super().commit_to(ctx, index)


class Variant(NamedTuple):
    """A variant with its label.

    Attributes:
        nodes: The size of the cluster to which the label applies.
        excepted: The rules that it breaks by design, for the ``except`` of ``replicated-log``.
        needs_more_than_majority: Whether it may rightly stall although a majority is connected.
        unsupported: The overrides that switch off the options of ``fuzz-raft`` under which it
            fails.
    """

    server: Callable[..., RaftServer]
    is_safe: bool
    nodes: int
    excepted: tuple[str, ...] = ()
    needs_more_than_majority: bool = False
    unsupported: Mapping[str, Any] = MappingProxyType({})

    @property
    def name(self) -> str:
        """The name of its class."""
        return self.server.__name__

    @property
    def path(self) -> str:
        """The value of a scenario's key ``protocol``."""
        return f"benchmarks.changes.raft_variants:{self.name}"

    @property
    def check(self) -> dict[str, Any]:
        """The entry of a scenario's ``checks`` that leaves out the excepted rules."""
        return {"replicated-log": {"except": list(self.excepted)}}

    @property
    def settings(self) -> dict[str, Any]:
        """The overrides that keep ``fuzz-raft`` to what the label covers."""
        settings = {
            "nodes": self.nodes,
            "draw.membership": "off",
            "parameters.reads": "log",
            "checks.replicated-log.except": list(self.excepted),
            **self.unsupported,
        }
        if self.needs_more_than_majority:
            settings |= {
                "checks.recovers.tolerates": "none",
                "assumptions.crashes": "recover",
                "draw.bundled_lasting_faults": "off",
            }
        return settings

    def scenario(self, *, strict: bool = False) -> Scenario:
        """Load ``hunt-bare-raft`` for this variant. With ``strict``, no rule is excepted."""
        checks = ["replicated-log" if strict else self.check, "linearizable"]
        changes = {"protocol": self.path, "nodes": self.nodes, "checks": checks}
        return from_value({**read_raw("hunt-bare-raft"), **changes})


_COMMIT_MAJORITY = "committed entries are on a majority"
_ELECTION_MAJORITY = "leaders are elected by majorities"

VARIANTS = (
    Variant(Careless, is_safe=False, nodes=5, excepted=(_COMMIT_MAJORITY,)),
    Variant(
        Flexible, is_safe=True, nodes=5, excepted=(_COMMIT_MAJORITY,), needs_more_than_majority=True
    ),
    Variant(HalfCommits, is_safe=True, nodes=4, excepted=(_COMMIT_MAJORITY,)),
    Variant(
        Weighted,
        is_safe=True,
        nodes=5,
        excepted=(_COMMIT_MAJORITY, _ELECTION_MAJORITY),
        needs_more_than_majority=True,
    ),
    Variant(Everywhere, is_safe=True, nodes=5),
    Variant(
        OwnTerms,
        is_safe=True,
        nodes=5,
        excepted=(_ELECTION_MAJORITY,),
        # Initial logs come with stored votes, from which the check infers that all are stored.
        unsupported={"draw.disks_at_start": "off"},
    ),
    Variant(SpecMatch, is_safe=True, nodes=3, excepted=("match is monotone",)),
    Variant(
        SpecCommit,
        is_safe=True,
        nodes=3,
        excepted=("applied ≤ committed", "commit is monotone"),
        # With a lowered commit index, it installs a snapshot that is older than its state.
        unsupported={"parameters.snapshot_every": 0, "workload.10.times": 1},
    ),
    Variant(
        FollowersOnly,
        is_safe=True,
        nodes=5,
        excepted=("own match = last index",),
        needs_more_than_majority=True,
    ),
    Variant(FollowerCommits, is_safe=True, nodes=3),
    Variant(DurableCommit, is_safe=True, nodes=5),
)


def main() -> int:
    """Print each variant's verdicts, and return 1 if they contradict a label."""
    parser = argparse.ArgumentParser(description="Run the variants of Raft in hunt-bare-raft.")
    parser.add_argument("--seeds", type=int, default=20, help="the number of seeds for each")
    seeds = range(1, parser.parse_args().seeds + 1)
    is_contradicted = False
    for variant in VARIANTS:
        scenario = variant.scenario()
        results = (run_scenario(scenario, seed, trace=False).verdict for seed in seeds)
        counts = Counter(f"{result.verdict} {result.rule}".strip() for result in results)
        has_failed = any(outcome.startswith("violated") for outcome in counts)
        is_contradicted |= has_failed == variant.is_safe
        label = "safe" if variant.is_safe else "unsafe"
        print(f"{variant.name:<16}{label:<8}{dict(counts)}", flush=True)
    return int(is_contradicted)


if __name__ == "__main__":
    raise SystemExit(main())
