"""A candidate must pass with the class that the user's class extends, if the original does."""

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.search.shrinking.candidates import CandidateRunner, kinds_of
from tests.search.shrinking.conftest import first_failure

pytestmark = pytest.mark.moderate

ELECTION = {"nodes": 3, "duration": "2s", "checks": [{"eventual-leader": {"bound": "1s"}}]}
NO_MAJORITY = [{"at": "10ms", "crash": "n1"}, {"at": "10ms", "crash": "n2"}]
ONE_DOWN = [{"at": "10ms", "crash": "n1"}]


class NeverVotes(RaftServer):
    def receive_request_vote(self, ctx, src, m):
        pass


@sb.process(clock=True)
class NeverVotesWithOption(NeverVotes):
    patience: int = 1


class VotesOnlyForN1(RaftServer):
    """A parent that elects a leader only while n1 is up."""

    def receive_request_vote(self, ctx, src, m):
        if src == "n1":
            super().receive_request_vote(ctx, src, m)


class NotEvenForN1(VotesOnlyForN1):
    def receive_request_vote(self, ctx, src, m):
        pass


def is_kept(cls, original_faults, candidate_faults, **settings):
    case, kind = first_failure(sb.load(ELECTION, protocol=cls, faults=original_faults, **settings))
    runner = CandidateRunner(kind)
    runner.original = case
    candidate = {**case.raw, "faults": candidate_faults}
    assert kind in kinds_of(candidate, case.seed)[0]
    return runner.attempt(candidate, case.seed) is not None


@pytest.mark.parametrize(
    ("cls", "settings"), [(NeverVotes, {}), (NeverVotesWithOption, {"parameters": {"patience": 2}})]
)
def test_candidate_that_the_bundled_class_fails_too_has_lost_the_bug(cls, settings):
    assert is_kept(cls, [], ONE_DOWN, **settings)
    assert not is_kept(cls, [], NO_MAJORITY, **settings)


def test_candidate_that_the_users_own_parent_fails_too_has_lost_the_bug():
    assert is_kept(NotEvenForN1, [], [{"at": "10ms", "crash": "n2"}])
    assert not is_kept(NotEvenForN1, [], ONE_DOWN)


def test_failure_that_the_bundled_class_shares_still_shrinks():
    assert is_kept(
        NeverVotes, [*NO_MAJORITY, {"at": "20ms", "for": "1ms", "pause": "n3"}], NO_MAJORITY
    )
