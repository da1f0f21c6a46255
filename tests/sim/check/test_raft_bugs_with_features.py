"""Neither a simulated disk nor constant compaction hides a seeded bug of Raft."""

from typing import NamedTuple

import pytest

from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.runner import run_scenario

pytestmark = pytest.mark.slow


class Catch(NamedTuple):
    """The rule of `replicated-log`, or else the check, that catches a bug in its first scenario."""

    rule: str
    seed_with_disk: int = 1
    seed_with_snapshots: int = 1


CATCHES = {
    "vote-not-durable": Catch("one vote per term"),
    "term-not-durable": Catch("terms are monotone"),
    "vote-erased-on-step-down": Catch("one vote per term"),
    "stale-grant-counted": Catch("leaders are elected by majorities"),
    "duplicate-grant-counted": Catch(
        "leaders are elected by majorities", seed_with_disk=9, seed_with_snapshots=14
    ),
    "pre-vote-counted": Catch("leaders are elected by majorities"),
    "votes-for-any-log": Catch("leader completeness"),
    "longer-log-wins": Catch("leader completeness"),
    "votes-twice": Catch("one vote per term", seed_with_disk=2, seed_with_snapshots=2),
    "votes-for-others-too": Catch("one vote per term", seed_with_disk=2, seed_with_snapshots=2),
    "wins-by-half": Catch("leaders are elected by majorities"),
    "keeps-leading-in-new-term": Catch("candidates vote for themselves"),
    "not-sticky": Catch("progress"),
    "erases-matching-entries": Catch("match_index_is_replicated"),
    "heartbeat-erases": Catch("match_index_is_replicated"),
    "no-consistency-check": Catch("log matching", seed_with_disk=24, seed_with_snapshots=18),
    "match-goes-back": Catch("match is monotone"),
    "next-below-match": Catch("match < next"),
    "stale-leader-heard": Catch("progress"),
    "commits-old-terms": Catch("only current-term entries commit directly"),
    "commits-past-verified": Catch(
        "state machine safety", seed_with_disk=20, seed_with_snapshots=20
    ),
    "commit-goes-back": Catch("commit is monotone", seed_with_snapshots=2),
    "counts-learners": Catch("committed entries are on a majority"),
    "waits-for-own-entries": Catch("progress"),
    "acks-before-sync": Catch("acknowledged entries are durable"),
    "leader-counts-unsynced": Catch("acknowledged entries are durable"),
    "entries-overtake-disk": Catch("leader completeness", seed_with_disk=2),
    "reads-at-once": Catch("linearizable"),
    "reads-at-any-server": Catch("linearizable"),
    "reads-before-own-term": Catch("linearizable", seed_with_disk=3),
    "read-index-mixed-up": Catch("linearizable"),
    "old-round-confirms": Catch("acknowledged round ≤ current round"),
    "lease-from-reply": Catch("leases are exclusive"),
    "lease-outlives-transfer": Catch("leases are exclusive"),
    "lease-until-quorum-check": Catch("linearizable"),
    "snapshot-overwrites-newer": Catch(
        "commit is monotone", seed_with_disk=15, seed_with_snapshots=27
    ),
    "snapshot-held-by-index": Catch("state machine safety"),
    "snapshot-keeps-old-configuration": Catch("equal snapshots"),
    "snapshot-takes-pending-configuration": Catch("equal snapshots", seed_with_snapshots=2),
    "snapshot-without-sessions": Catch("equal snapshots", seed_with_disk=2, seed_with_snapshots=3),
    "retry-applied-twice": Catch("linearizable"),
    "answers-before-commit": Catch("linearizable"),
    "step-down-says-failed": Catch("linearizable"),
    "new-majority-alone": Catch("leader completeness", seed_with_snapshots=2),
    "changes-before-own-term": Catch("leader completeness"),
    "changes-overlap": Catch("one change at a time"),
    "keeps-truncated-configuration": Catch(
        "servers use the latest configuration", seed_with_disk=5, seed_with_snapshots=4
    ),
    "forgets-configuration": Catch("servers use the latest configuration"),
    "only-voters-stand": Catch("progress", seed_with_disk=4, seed_with_snapshots=4),
}
WITH_SNAPSHOTS = {
    # The follower acknowledges a conflicting entry before it appends anything after it.
    "no-consistency-check": "match_index_is_replicated",
    # The late snapshot ends at the follower's commit index, so only later entries are erased.
    "snapshot-overwrites-newer": "committed entries are on a majority",
    # A follower with a stale suffix gets a snapshot, which replaces it. It commits nothing wrong.
    "commits-past-verified": None,
}
"""The bugs that show in another way with `snapshot_every: 1`, or not at all."""

# The other checks read only the clients' history, so they have no exemption for these features.
BUGS = [
    pytest.param(
        bug, marks=[pytest.mark.long] if catch.rule in ("linearizable", "progress") else []
    )
    for bug, catch in CATCHES.items()
]


def violated_rules(bug, feature, seed):
    scenario = load_scenario(SEEDED_BUGS[bug].scenarios[0], [f"mistake={bug}", feature])
    checks = run_scenario(scenario, seed, trace=False).checks
    return [
        result.rule if name == "replicated-log" else name
        for name, result in checks
        if result == "violated"
    ]


def test_every_seeded_bug_with_a_scenario_is_listed():
    bugs = [bug for bug in SEEDED_BUGS.values() if bug.protocol == "raft" and bug.scenarios]
    assert [bug.name for bug in bugs] == list(CATCHES)


@pytest.mark.filterwarnings("ignore:the round trip")
@pytest.mark.parametrize("bug", BUGS)
def test_a_disk_does_not_hide_the_bug(bug):
    catch = CATCHES[bug]
    assert catch.rule in violated_rules(bug, "disk={sync: 10us}", catch.seed_with_disk)


@pytest.mark.filterwarnings("ignore:the round trip")
@pytest.mark.parametrize("bug", BUGS)
def test_a_snapshot_after_every_entry_does_not_hide_the_bug(bug):
    catch = CATCHES[bug]
    violated = violated_rules(bug, "parameters.snapshot_every=1", catch.seed_with_snapshots)
    rule = WITH_SNAPSHOTS.get(bug, catch.rule)
    if rule is None:
        assert violated == []
    else:
        assert rule in violated
