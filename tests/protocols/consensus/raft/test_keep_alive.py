"""The option ``keep_alive``, and variants of Raft whose messages leave before their writes."""

from __future__ import annotations

from dataclasses import astuple, dataclass, fields, make_dataclass

import pytest

import splitbrain as sb
from splitbrain.protocols.api import MS, SECOND
from splitbrain.protocols.consensus.raft.keep_alive import (
    KeepAlive,
    KeepAliveDue,
    KeepAliveExpired,
    KeepAliveReply,
)
from splitbrain.protocols.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    RequestVote,
    VoteReply,
)
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.consensus.raft.server import RaftServer, Role
from splitbrain.protocols.consensus.raft.state import QuorumDue
from splitbrain.protocols.step import CancelTimer, Send, SetTimer, snapshot
from splitbrain.scenarios.loader import from_value, load_scenario
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.cluster.early_messages import EarlySends
from tests.protocols.consensus.raft.parallel_writes import WritesInParallel
from tests.protocols.consensus.raft.single_server import WAIT, accept, elected, fire, hear, server

# -- the rules ------------------------------------------------------------------------------------


def test_reply_to_an_ordinary_message_restarts_the_keep_alives():
    leader = elected(server(keep_alive_us=SECOND))
    assert accept(leader, "n2", 0)[:2] == (
        SetTimer(KeepAliveDue("n2"), 50 * MS),
        SetTimer(KeepAliveExpired("n2"), SECOND),
    )
    assert fire(leader, KeepAliveDue("n2")) == (
        Send("n2", KeepAlive(1)),
        SetTimer(KeepAliveDue("n2"), 50 * MS),
    )
    assert fire(leader, KeepAliveExpired("n2")) == (CancelTimer(KeepAliveDue("n2")),)


def test_option_is_off_by_default():
    assert not [one for one in accept(elected(server()), "n2", 0) if isinstance(one, SetTimer)]


def test_deposed_leader_sends_no_keep_alives():
    leader = elected(server(keep_alive_us=SECOND))
    hear(leader, "n2", KeepAliveReply(2))
    assert (leader.role, leader.current_term) == (Role.FOLLOWER, 2)
    assert fire(leader, KeepAliveDue("n2")) == ()


def test_keep_alive_postpones_the_election_unless_its_term_is_over():
    follower = server(term=2)
    assert hear(follower, "n2", KeepAlive(1)) == (Send("n2", KeepAliveReply(2)),)
    assert hear(follower, "n3", KeepAlive(2)) == (WAIT, Send("n3", KeepAliveReply(2)))
    assert follower.leader == "n3"


def test_reply_counts_for_check_quorum_and_changes_nothing_else():
    """In particular it confirms no read, extends no lease and does not prolong the keep-alives."""
    leader = elected(server(keep_alive_us=SECOND, reads="lease", clock_drift_ppm=0))
    before = snapshot(leader)
    assert hear(leader, "n2", KeepAliveReply(1)) == ()
    assert leader.active == {"n2"}
    fire(leader, QuorumDue())  # which clears `active`
    assert leader.role is Role.LEADER
    assert snapshot(leader) == before


# -- options that were recorded before the field existed ------------------------------------------


@dataclass(frozen=True, slots=True, kw_only=True)
class FlagOptions(RaftOptions):
    keep_alive: bool = False


def test_options_subclass_that_release_0_7_recorded_is_still_decoded():
    codec = pytest.importorskip("splitbrain.grpc_demo.codec")
    old_fields = [
        (one.name, one.type, one.default)
        for one in fields(FlagOptions)
        if one.name not in ("keep_alive_us", "chunk_timeout_us")
    ]
    old = make_dataclass("FlagOptions", old_fields, frozen=True, slots=True)
    old.__module__ = __name__
    data = codec.Codec([old]).encode(old(window=7, keep_alive=True))
    assert codec.Codec([FlagOptions]).decode(data) == FlagOptions(window=7, keep_alive=True)


# -- messages that leave early --------------------------------------------------------------------


@sb.message(depends_on=("current_term",))
class EarlyAppendReply(AppendReply):
    pass


@sb.message(depends_on=("current_term",))
class EarlyVoteReply(VoteReply):
    pass


@sb.message(depends_on=())
class EarlyRequestVote(RequestVote):
    pass


@sb.message(depends_on=())
class EarlyKeepAlive(KeepAlive):
    pass


class Replacing:
    """A context that sends the messages of one class as its early subclass."""

    def __init__(self, ctx, early):
        self.ctx, self.early = ctx, early

    def __getattr__(self, name):
        return getattr(self.ctx, name)

    def send(self, dst, message):
        if type(message) is self.early.__base__:
            message = self.early(*astuple(message))
        self.ctx.send(dst, message)


class LeaksEntry(RaftServer):
    def receive_append_entries(self, ctx, src, m):
        super().receive_append_entries(Replacing(ctx, EarlyAppendReply), src, m)

    @sb.on(EarlyAppendReply)
    def receive_early(self, ctx, src, m):
        self.receive_append_reply(ctx, src, m)


class LeaksVote(RaftServer):
    def receive_request_vote(self, ctx, src, m):
        super().receive_request_vote(Replacing(ctx, EarlyVoteReply), src, m)

    @sb.on(EarlyVoteReply)
    def receive_early(self, ctx, src, m):
        self.receive_vote_reply(ctx, src, m)


class LeaksTerm(RaftServer):
    """Campaigns and announces its victory in a term that is not on its disk."""

    def start_election(self, ctx, *, transfer=False):
        super().start_election(Replacing(ctx, EarlyRequestVote), transfer=transfer)

    def become_leader(self, ctx):
        super().become_leader(ctx)
        for peer in self.others:
            ctx.send(peer, EarlyKeepAlive(self.current_term))

    @sb.on(EarlyRequestVote)
    def receive_early_request(self, ctx, src, m):
        self.receive_request_vote(ctx, src, m)

    @sb.on(EarlyKeepAlive)
    def receive_early_keep_alive(self, ctx, src, m):
        self.receive_keep_alive(ctx, src, m)


@sb.message(depends_on=("current_term",))
class Wrapped:
    request: AppendEntries


class WrapsEntries(RaftServer):
    """Like `WritesInParallel`, but its early message is not a subclass of AppendEntries."""

    def append_entry(self, ctx, command):
        stored = self.match_index[self.me]
        super().append_entry(ctx, command)
        self.match_index = self.match_index.set(self.me, stored)
        for peer in self.others:
            ctx.send(peer, Wrapped(self.build_append_entries(self.last_index)))

    @sb.on(Wrapped)
    def receive_wrapped(self, ctx, src, m):
        self.receive_append_entries(ctx, src, m.request)


class CountsRefusals(WritesInParallel):
    def count_vote(self, ctx, voter, *, granted):
        super().count_vote(ctx, voter, granted=True)


class VotesForAnyLog(WritesInParallel):
    def is_up_to_date(self, m):
        return True


def run(cls, faults, **parameters):
    """Run three servers, of which only those that a fault fires start an election for 1 s."""
    raw = {
        "protocol": f"{cls.__module__}:{cls.__name__}",
        "parameters": {"election_timeout": "1s..1200ms", "pre_vote": False, **parameters},
        "nodes": 3,
        "link": "5ms",
        "traffic": {"clients": 1, "machine": "counter", "think": "50ms", "from": "50ms"},
        "faults": faults,
        "checks": ["replicated-log"],
        "duration": "900ms",
    }
    return run_scenario(from_value(raw), 1, trace=False)


def hang(node, at):
    return {"at": at, "disk": node, "fault": "slow", "delay": "1h"}


def test_leaked_entry_is_caught():
    faults = [{"at": "10ms", "fire": "n1"}, hang("n2", "25ms"), {"at": "25ms", "crash": "n3"}]
    assert run(RaftServer, faults, keep_alive="1h").verdict.verdict != "violated"
    assert "committed index 1, which only n1 holds" in run(LeaksEntry, faults).verdict.why


def test_leaked_vote_is_caught():
    # n2 is already in term 2 and has not voted, so a vote for n1 changes only `voted_for`.
    start = {"terms": {"n1": 1, "n2": 2, "n3": 1}}
    faults = [hang("n2", "1ms"), {"at": "1ms", "crash": "n3"}, {"at": "10ms", "fire": "n1"}]
    assert run(RaftServer, faults, keep_alive="1h", **start).verdict.verdict != "violated"
    assert "leads term 2 with the votes of n1" in run(LeaksVote, faults, **start).verdict.why


def test_leaked_term_is_caught():
    # n1 wins term 1 with the vote of n2, forgets it in a crash, and helps n3 to win term 1 too.
    faults = [
        {**hang("n1", "1ms"), "until": "150ms"},
        {"at": "1ms", "until": "200ms", "partition": {"isolate": "n3"}, "optional": True},
        {"at": "10ms", "fire": "n1"},
        {"at": "100ms", "until": "200ms", "crash": "n1"},
        {"at": "250ms", "fire": "n3"},
    ]
    assert run(RaftServer, faults, keep_alive="1h").verdict.verdict == "ok"
    assert "n3 leads term 1, as n1 did" in run(LeaksTerm, faults).verdict.why


def test_leader_that_replicates_before_its_election_is_durable_is_not_convicted():
    # The term is durable at 10 ms. The votes arrive at 20 ms, when the disk hangs.
    faults = [{"at": "10ms", "fire": "n1"}, {**hang("n1", "15ms"), "until": "500ms"}]
    result = run(WritesInParallel, faults)
    assert result.cluster.get_or_create_shared_state(EarlySends).senders == {"n1"}
    assert result.verdict.verdict == "ok", result.verdict


def test_leader_that_wraps_its_early_entries_may_count_itself_late():
    faults = [{"at": "10ms", "fire": "n1"}, {**hang("n1", "15ms"), "until": "500ms"}]
    result = run(WrapsEntries, faults)
    assert result.verdict.verdict != "violated", result.verdict


def test_election_that_never_becomes_durable_needs_a_majority():
    # n1 has the shortest log, so both peers refuse their votes.
    start = {"logs": {"n1": [], "n2": [1], "n3": [1]}, "terms": {"n1": 1, "n2": 1, "n3": 1}}
    faults = [{"at": "10ms", "fire": "n1"}, hang("n1", "15ms")]
    why = run(CountsRefusals, faults, **start).verdict.why
    assert "follows n1, which leads term 2 with the votes of n1" in why


def test_election_that_never_becomes_durable_needs_the_committed_entries():
    faults = [
        {"at": "1ms", "until": "200ms", "crash": "n3"},
        {"at": "10ms", "fire": "n1"},
        {"at": "200ms", "crash": "n1"},
        {"at": "250ms", "fire": "n3"},
        hang("n3", "255ms"),
    ]
    why = run(VotesForAnyLog, faults, sticky_leader=False, terms={"n3": 1}).verdict.why
    assert "follows n3, which leads term 2 with a different entry at the committed index 1" in why


@pytest.mark.slow
def test_parallel_writes_survive_the_power_loss_that_catches_the_seeded_bug():
    buggy = load_scenario("hunt-hung-disk", ["mistake=entries-overtake-disk"])
    assert run_scenario(buggy, 2, trace=False).verdict.verdict == "violated"
    scenario = load_scenario("hunt-hung-disk", [f"protocol={__name__}:WritesInParallel"])
    assert run_scenario(scenario, 2, trace=False).verdict.verdict == "ok"
