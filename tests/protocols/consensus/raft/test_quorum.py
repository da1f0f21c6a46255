"""Quorum computations against brute force, and quorum intersection across membership changes."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain, combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.consensus.raft.configuration import (
    AddLearner,
    AddVoter,
    Change,
    Configuration,
    ConfigurationError,
    Remove,
)
from splitbrain.protocols.consensus.raft.quorum import (
    UNBOUNDED,
    VoteResult,
    committed_index,
    majority_match_index,
    majority_vote_result,
    vote_result,
)
from splitbrain.protocols.values import Map

NAMES = ("n1", "n2", "n3", "n4", "n5", "n6")
Nodes = tuple[str, ...]

node = st.sampled_from(NAMES)
change = st.one_of(st.builds(AddVoter, node), st.builds(AddLearner, node), st.builds(Remove, node))
changes = st.lists(change, max_size=6)
matches = st.fixed_dictionaries(dict.fromkeys(NAMES, st.integers(0, 6)))
plain_configurations = st.lists(node, unique=True, min_size=1, max_size=5).map(Configuration)


@st.composite
def configurations(draw: st.DrawFn) -> Configuration:
    """Generate any reachable configuration, simple or joint."""
    made = draw(plain_configurations)
    try:
        joint = made.enter_joint(draw(st.booleans()), draw(changes))
    except ConfigurationError:  # no voter would be left
        return made
    return draw(st.sampled_from((joint, made, joint.leave_joint())))


def subsets(nodes: Nodes) -> Iterator[Nodes]:
    return chain.from_iterable(combinations(nodes, size) for size in range(len(nodes) + 1))


def is_majority(some: Nodes, voters: Nodes) -> bool:
    """Check for a majority by counting, independently of the module under test."""
    return len(set(some) & set(voters)) > len(voters) / 2 or not voters


def quorums(made: Configuration) -> list[Nodes]:
    """Every set of members that contains a majority of each half."""
    halves = (made.voters, made.voters_outgoing)
    return [s for s in subsets(made.members()) if all(is_majority(s, half) for half in halves)]


def overlap(one: Configuration, other: Configuration) -> bool:
    return all(set(a) & set(b) for a in quorums(one) for b in quorums(other))


# -- any two quorums of neighbouring configurations have a node in common -----------------------


@pytest.mark.slow
@given(made=configurations())
def test_quorums_of_one_configuration_intersect(made: Configuration) -> None:
    assert quorums(made) and overlap(made, made)


@pytest.mark.slow
@given(made=plain_configurations, wanted=changes)
def test_quorums_intersect_across_a_simple_change(
    made: Configuration, wanted: list[Change]
) -> None:
    try:
        after = made.apply_simple_change(wanted)
    except ConfigurationError:
        return
    assert overlap(made, after)


@pytest.mark.slow
@given(made=plain_configurations, wanted=changes)
def test_quorums_intersect_on_either_side_of_a_joint_configuration(
    made: Configuration, wanted: list[Change]
) -> None:
    try:
        joint = made.enter_joint(True, wanted)
    except ConfigurationError:
        return
    assert overlap(made, joint)
    assert overlap(joint, joint.leave_joint())


def test_changing_two_voters_at_once_allows_disjoint_quorums() -> None:
    """§4.1, figure 4.2: why two servers at once need joint consensus."""
    three, five = Configuration(NAMES[:3]), Configuration(NAMES[:5])
    assert not overlap(three, five)
    assert overlap(three, three.enter_joint(True, [AddVoter("n4"), AddVoter("n5")]))


# -- what is committed ------------------------------------------------------------------------


@pytest.mark.slow
@given(made=configurations(), match=matches)
def test_the_committed_index_is_the_highest_that_a_quorum_holds(
    made: Configuration, match: dict[str, int]
) -> None:
    """Compare with the maximum, over all quorums, of the quorum's lowest match index."""
    reached = max(min(match.get(n, 0) for n in quorum) for quorum in quorums(voting(made)))
    heard = {n: index for n, index in match.items() if index}  # nothing heard is index 0
    assert committed_index(made, match) == committed_index(made, Map(heard)) == reached


def voting(made: Configuration) -> Configuration:
    """Return the configuration without its learners."""
    return Configuration(made.voters, (), made.voters_outgoing)


@pytest.mark.slow
@given(made=configurations(), match=matches, further=node)
def test_the_committed_index_never_falls_when_a_node_gets_further(
    made: Configuration, match: dict[str, int], further: str
) -> None:
    more = {**match, further: match.get(further, 0) + 1}
    gained = committed_index(made, more) - committed_index(made, match)
    assert gained in ((0, 1) if made.is_voter(further) else (0,))


def test_no_voters_commit_everything_and_win_every_vote() -> None:
    nobody = Configuration()
    assert committed_index(nobody, {"n1": 3}) == majority_match_index((), {}) == UNBOUNDED
    assert vote_result(nobody, {"n1": False}) is majority_vote_result((), {}) is VoteResult.WON


def test_learners_and_non_members_are_not_counted() -> None:
    made = Configuration(("n1", "n2", "n3"), ("l1", "l2"))
    assert committed_index(made, {"n1": 9, "l1": 9, "l2": 9, "x": 9}) == 0
    assert vote_result(made, {"n1": True, "l1": True, "x": True}) is VoteResult.PENDING


def test_in_a_joint_configuration_the_slower_half_decides() -> None:
    made = Configuration(("n1", "n2", "n3"), (), ("n3", "n4", "n5"))
    match = {"n1": 9, "n2": 9, "n3": 7, "n4": 4, "n5": 2}
    assert committed_index(made, match) == 4  # (9 9 7) → 9, (7 4 2) → 4
    assert committed_index(made, {**match, "n4": 9}) == 7
    assert vote_result(made, {"n1": True, "n2": True, "n4": True}) is VoteResult.PENDING
    assert vote_result(made, {"n1": True, "n4": True, "n3": True}) is VoteResult.WON
    assert vote_result(made, {"n1": True, "n2": True, "n4": False, "n5": False}) is VoteResult.LOST


# -- votes ------------------------------------------------------------------------------------


def by_definition(made: Configuration, votes: dict[str, bool]) -> VoteResult:
    """Compute the election result by brute force, from the definition of a quorum."""
    members = made.members()
    granted = tuple(n for n in members if votes.get(n) is True)
    hoped_for = tuple(n for n in members if votes.get(n) is not False)
    if granted in quorums(made):
        return VoteResult.WON
    return VoteResult.PENDING if hoped_for in quorums(made) else VoteResult.LOST


@pytest.mark.slow
@given(made=configurations(), votes=st.dictionaries(node, st.booleans()))
def test_a_vote_is_won_by_a_quorum_and_lost_when_none_can_be_reached(
    made: Configuration, votes: dict[str, bool]
) -> None:
    assert vote_result(made, votes) is by_definition(made, votes)


@pytest.mark.slow
@given(made=configurations(), votes=st.dictionaries(node, st.booleans()), late=node, vote=...)
def test_a_decided_vote_stays_decided(
    made: Configuration, votes: dict[str, bool], late: str, vote: bool
) -> None:
    before = vote_result(made, votes)
    after = vote_result(made, {**votes, late: votes.get(late, vote)})
    if before is not VoteResult.PENDING:
        assert after is before
    elif after is not before:
        assert after is (VoteResult.WON if vote else VoteResult.LOST)


@pytest.mark.slow
@given(made=configurations(), votes=st.dictionaries(node, st.booleans()), swayed=node)
def test_one_more_grant_never_does_harm(
    made: Configuration, votes: dict[str, bool], swayed: str
) -> None:
    order = (VoteResult.LOST, VoteResult.PENDING, VoteResult.WON)
    better = vote_result(made, {**votes, swayed: True})
    assert order.index(better) >= order.index(vote_result(made, votes))
