"""Membership changes: §6; dissertation §4."""

from __future__ import annotations

from splitbrain.protocols.api import MS
from splitbrain.protocols.client import fail, info, ok
from splitbrain.protocols.consensus.raft.configuration import (
    AddLearner,
    AddVoter,
    Configuration,
    Remove,
)
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    RequestVote,
    VoteReply,
)
from splitbrain.protocols.consensus.raft.observations import ConfigurationChanged, SteppedDown
from splitbrain.protocols.consensus.raft.server import Role
from splitbrain.protocols.consensus.raft.state import ElectionTimeout, QuorumDue
from splitbrain.protocols.seeded_bugs.raft.membership import NoTimeForNewVoters
from splitbrain.protocols.step import Observe, Reply, Send, SetTimer
from tests.protocols.consensus.raft.membership_changes import change, leader, voters
from tests.protocols.consensus.raft.single_server import (
    WAIT,
    accept,
    append,
    crashed,
    elected,
    fire,
    hear,
    sent,
    server,
)

# -- one server at a time, §4.1 ---------------------------------------------------------------


def test_a_server_uses_the_latest_configuration_in_its_log_at_once() -> None:
    """A configuration takes effect whether or not it is committed (dissertation §4.1)."""
    s = leader()
    new = voters("n1", "n2", "n3", "n4")
    effects = change(s, AddVoter("n4"))
    assert s.configuration == new
    assert sorted(effect.dst for effect in effects if isinstance(effect, Send)) == ["n2", "n3"]
    assert s.match_index["n4"] == 0  # it is counted, and has nothing yet
    accept(s, "n2", 2)
    assert s.commit_index == 1  # two of four
    assert accept(s, "n3", 2)[:2] == (Observe(ConfigurationChanged(2, new)), Reply(7, ok()))


def test_followers_adopt_a_configuration_on_append_and_revert_on_truncation() -> None:
    s = server(1)
    new = voters("n1", "n2")
    hear(s, "n2", AppendEntries(1, 1, 1, (Entry(1, new),), 0))
    assert (s.configuration, s.others) == (new, ("n2",))
    assert crashed(s).configuration == new  # §4.1
    hear(s, "n3", append(2, (1, 1), 2))
    assert (s.configuration, s.others) == (voters("n1", "n2", "n3"), ("n2", "n3"))


def test_new_voters_get_time_to_reply_before_a_quorum_is_asked_for() -> None:
    """CheckQuorum gives new voters a full election timeout (dissertation §6.2)."""
    again = SetTimer(QuorumDue(), 150 * MS)
    assert again in change(leader(), AddVoter("n4"))
    assert again not in change(leader(kind=NoTimeForNewVoters), AddVoter("n4"))


def test_one_change_at_a_time() -> None:
    s = leader()
    change(s, AddVoter("n4"))
    assert change(s, AddVoter("n5"), number=8) == (Reply(8, fail("another change is under way")),)
    accept(s, "n2", 2)
    accept(s, "n3", 2)
    assert change(s, AddVoter("n5"), number=9) != ()


def test_no_change_before_an_entry_of_the_own_term_is_committed() -> None:
    """The safety bug of single-server changes: without this, two majorities need not meet."""
    s = elected(server())
    early = fail("the leader has committed nothing in its term yet")
    assert change(s, AddVoter("n4")) == (Reply(7, early),)
    accept(s, "n2", 1)
    assert change(s, AddVoter("n4")) != ()


def test_invalid_change_is_rejected() -> None:
    s = leader(1)
    (reply,) = change(s, Remove("n1"))
    assert (reply.id, reply.outcome.kind) == (7, "fail")
    assert "removed all voters" in reply.outcome.value
    (reply,) = change(s, AddVoter("n2"), AddVoter("n3"), joint=False)
    assert "joint" in reply.outcome.value


def test_only_the_leader_changes_the_membership() -> None:
    assert change(server(), AddVoter("n4")) == (Reply(7, fail("not-leader")),)


def test_a_leader_that_removes_itself_leads_until_that_is_committed_and_not_counted() -> None:
    """A leader that removes itself steps down at the commit (dissertation §4.2.2)."""
    s = leader(4)
    change(s, Remove("n1"))
    new = voters("n2", "n3", "n4")
    accept(s, "n2", 2)
    assert (s.role, s.commit_index) == (Role.LEADER, 1)  # its own copy does not count
    effects = accept(s, "n3", 2)
    assert effects[:3] == (
        *(Observe(ConfigurationChanged(2, new)), Reply(7, ok())),
        Observe(SteppedDown(1)),
    )
    assert s.role is Role.FOLLOWER


def test_removed_server_campaigns_until_its_removal_is_committed() -> None:
    """§4.2.2, figure 4.6: nobody else may have a log that wins. Its own vote does not count."""
    for new in (voters("n2"), Configuration(("n2",), ("n1",))):
        s = server(1, n=2, pre_vote=False)
        hear(s, "n2", AppendEntries(1, 1, 1, (Entry(1, new),), 1))
        assert sent(fire(s, ElectionTimeout()), "n2") == [RequestVote(2, 2, 1)]
        assert s.role is Role.CANDIDATE
        hear(s, "n2", VoteReply(2, True))
        assert s.role is Role.LEADER
        accept(s, "n2", 3)
        assert (s.role, s.commit_index) == (Role.FOLLOWER, 3)
        assert fire(s, ElectionTimeout()) == (WAIT,)


def test_learner_never_campaigns() -> None:
    """A learner's log never causes a vote to be rejected, so it never needs to be leader."""
    s = server(1, given={"learners": ("n1",)})
    hear(s, "n2", AppendEntries(1, 1, 1, (Entry(1, voters("n2", "n3")),), 0))
    assert fire(s, ElectionTimeout()) == (WAIT,)


def test_a_removed_server_gets_no_more_entries() -> None:
    s = leader()
    change(s, Remove("n3"))
    assert s.others == ("n2",)
    assert "n3" not in s.match_index
    assert hear(s, "n3", AppendReply(1, True, 2, 0)) == ()


def test_pending_change_is_indeterminate_after_step_down() -> None:
    s = leader()
    change(s, AddVoter("n4"))
    assert Reply(7, info("stepped-down")) in hear(s, "n2", AppendReply(2, False, 0))


# -- learners, §4.2.1 -------------------------------------------------------------------------


def test_a_learner_gets_entries_and_does_not_count() -> None:
    s = leader()
    change(s, AddLearner("n4"))
    accept(s, "n4", 2)
    assert s.commit_index == 1
    accept(s, "n2", 2)
    assert s.commit_index == 2


# -- joint consensus, §4.3 --------------------------------------------------------------------


def test_two_changes_go_through_a_joint_configuration() -> None:
    """§6, figure 11: C_old,new, and once it is committed, C_new."""
    s = leader()
    change(s, AddVoter("n4"), AddVoter("n5"), Remove("n2"), Remove("n3"))
    old, new = frozenset({"n1", "n2", "n3"}), frozenset({"n1", "n4", "n5"})
    assert s.configuration == Configuration(new, frozenset(), old, frozenset(), True)
    accept(s, "n4", 2)
    accept(s, "n5", 2)
    assert s.commit_index == 1  # §4.3: a majority of the new one alone decides nothing
    accept(s, "n2", 2)
    assert (s.commit_index, s.configuration) == (2, Configuration(new))
    assert s.others == ("n4", "n5")
    effects = accept(s, "n4", 3)
    assert (s.commit_index, effects[1]) == (3, Reply(7, ok()))


def test_a_joint_configuration_may_be_left_by_hand() -> None:
    s = leader()
    change(s, AddVoter("n4"), Remove("n3"), auto_leave=False)
    assert accept(s, "n2", 2)[1] == Reply(7, ok())
    refused = fail("the configuration is joint: leave it first (no changes)")
    assert change(s, AddVoter("n5"), number=8) == (Reply(8, refused),)
    change(s, number=9)
    assert s.configuration == voters("n1", "n2", "n4")
    assert Reply(9, ok()) in accept(s, "n2", 3)


def test_a_new_leader_leaves_the_joint_configuration_of_the_old_one() -> None:
    """The new leader finds C_old,new already committed."""
    old, new = frozenset({"n1", "n2", "n3"}), frozenset({"n1", "n2", "n4"})
    joint = Configuration(new, frozenset(), old, frozenset(), True)
    s = server(1)
    hear(s, "n2", AppendEntries(1, 1, 1, (Entry(1, joint),), 2))
    assert s.commit_index == 2
    elected(s)
    accept(s, "n2", 3)
    assert s.configuration == Configuration(new)


def test_an_election_needs_both_majorities() -> None:
    """A joint configuration needs majorities of both C_old and C_new (dissertation §4.3)."""
    old, new = frozenset({"n1", "n2", "n3"}), frozenset({"n1", "n4", "n5"})
    joint = Configuration(new, frozenset(), old, frozenset(), True)
    s = server(1, pre_vote=False)
    hear(s, "n2", AppendEntries(1, 1, 1, (Entry(1, joint),), 0))
    fire(s, ElectionTimeout())
    hear(s, "n4", VoteReply(2, True))
    hear(s, "n5", VoteReply(2, True))
    assert s.leader is None
    hear(s, "n3", VoteReply(2, True))
    assert s.role is Role.LEADER
