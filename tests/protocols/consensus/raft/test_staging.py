"""New voters are brought up to date first: dissertation §4.2.1."""

from __future__ import annotations

from typing import Any

from splitbrain.protocols.api import MS
from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.consensus.raft.configuration import AddVoter
from splitbrain.protocols.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    RequestVote,
    VoteReply,
)
from splitbrain.protocols.consensus.raft.server import Role
from splitbrain.protocols.consensus.raft.state import ElectionTimeout, HeartbeatDue
from splitbrain.protocols.seeded_bugs.raft.membership import StrangersDepose
from splitbrain.protocols.step import Reply, Send
from tests.protocols.consensus.raft.membership_changes import change, leader, voters
from tests.protocols.consensus.raft.single_server import accept, fire, hear, put, sent


def beats(s: Any, count: int) -> None:
    """Advance log time by ``count`` heartbeats of 50 ms, with the clock frozen."""
    for _ in range(count):
        fire(s, HeartbeatDue())


def staging(rounds: int) -> Any:
    """Return a leader that is catching up n4, with a limit of ``rounds`` rounds."""
    s = leader(catch_up_rounds=rounds)
    change(s, AddVoter("n4"))
    assert s.staging is not None
    return s


def test_a_new_voter_is_brought_up_to_date_before_the_change_is_proposed() -> None:
    """A server that is catching up counts towards no quorum."""
    s = leader(catch_up_rounds=10)
    effects = change(s, AddVoter("n4"))
    assert effects == (Send("n4", AppendEntries(1, 1, 1, (), 1, 0)),)
    assert (s.configuration, s.others) == (voters("n1", "n2", "n3"), ("n2", "n3", "n4"))
    assert change(s, AddVoter("n5"), number=8) == (Reply(8, fail("another change is under way")),)
    hear(s, "n4", AppendReply(1, False, 1, 0, 0, 0))
    accept(s, "n4", 1, now_us=99 * MS)
    assert s.configuration == voters("n1", "n2", "n3", "n4")
    accept(s, "n2", 2)
    assert Reply(7, ok()) in accept(s, "n4", 2)


def test_rounds_go_on_until_one_is_shorter_than_an_election_timeout() -> None:
    s = staging(3)
    hear(s, "c1", put(1))
    beats(s, 3)
    accept(s, "n4", 1)  # the first round took too long
    assert (s.staging.round, s.staging.target) == (2, 2)
    accept(s, "n4", 2)
    assert s.configuration == voters("n1", "n2", "n3", "n4")


def test_a_server_that_never_catches_up_does_not_become_a_voter() -> None:
    s = staging(2)
    for index in (1, 2):
        hear(s, "c1", put(index))
        beats(s, 3)
        effects = accept(s, "n4", index)
    assert Reply(7, fail("n4 can't keep up")) in effects
    assert s.others == ("n2", "n3")


def test_a_server_that_does_not_answer_is_given_up() -> None:
    """Catch-up times out after 2 × 300 ms, regardless of clock jumps."""
    s = staging(2)
    beats(s, 12)
    assert s.staging is not None
    assert Reply(7, fail("n4 can't be brought up to date")) in fire(s, HeartbeatDue())
    assert (s.staging, s.others) == (None, ("n2", "n3"))
    assert sent(fire(s, HeartbeatDue()), "n4") == []


def test_step_down_during_catch_up_fails_the_change() -> None:
    s = staging(2)
    assert Reply(7, fail("not-leader")) in hear(s, "n2", AppendReply(2, False, 0))
    assert s.others == ("n2", "n3")


# -- servers that were removed, and are in a later term -------------------------------------------


def test_non_member_term_does_not_depose_the_leader() -> None:
    s = leader()
    assert hear(s, "n4", AppendReply(9, False, 0)) == ()
    assert (s.role, s.current_term) == (Role.LEADER, 1)
    wrong = leader(kind=StrangersDepose)
    hear(wrong, "n4", AppendReply(9, False, 0))
    assert (wrong.role, wrong.current_term) == (Role.FOLLOWER, 9)


def overtaking() -> Any:
    """Return a leader that campaigns for term 10 because its new server is in term 9."""
    s = staging(2)
    effects = hear(s, "n4", AppendReply(9, False, 0))
    assert sent(effects, "n2") == [RequestVote(10, 1, 1, transfer=True)]
    assert sent(effects, "n4") == []
    return s


def test_leader_is_reelected_above_the_term_of_a_new_server() -> None:
    """The change waits until an entry of the new term is committed."""
    s = overtaking()
    hear(s, "n2", VoteReply(10, True))
    assert s.role is Role.LEADER
    accept(s, "n4", 2)
    assert s.configuration == voters("n1", "n2", "n3")
    accept(s, "n2", 2)
    assert s.configuration == voters("n1", "n2", "n3", "n4")
    accept(s, "n2", 3)
    assert Reply(7, ok()) in accept(s, "n4", 3)


def test_failed_reelection_aborts_the_change() -> None:
    s = overtaking()
    assert Reply(7, fail("not-leader")) in hear(s, "n2", AppendEntries(10, 1, 1, (), 1))
    assert Reply(7, fail("not-leader")) in fire(overtaking(), ElectionTimeout())
