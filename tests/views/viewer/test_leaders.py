"""Tests for the roles that the viewer draws."""

import msgspec
import pytest

from splitbrain.views.viewer.event_columns import Line
from splitbrain.views.viewer.leaders import LeaderTracker

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize("role", ["leader", "Leader", "LEADER"])
def test_leader_role_is_recognized_in_any_case(role):
    tracker = LeaderTracker({"n1": {"fields": {"role": role, "term": 3}, "durable": []}})
    assert tracker.changes == [(-1, "n1", "leader", 3, None)]


def changes_after(initial_states, *events):
    tracker = LeaderTracker(initial_states)
    for number, event in enumerate(events):
        line = msgspec.json.encode({"t": 0, "node": "n1.twin", **event})
        tracker.add(msgspec.json.decode(line, type=Line), number)
    return [(number, role, term) for number, _, role, term, _ in tracker.changes]


ELECTED = {"kind": "timer", "delta": {"role": "leader", "term": 2}}


def test_a_twin_that_leaves_and_joins_again_starts_afresh():
    initial = {"n1.twin": {"fields": {"role": "follower", "term": 0}, "durable": ["term"]}}
    assert changes_after(initial, ELECTED, {"kind": "leave"}, {"kind": "join"}) == [
        (-1, "follower", 0),
        (0, "leader", 2),
        (1, "follower", 2),
        (2, "follower", 0),
    ]


def test_a_crash_ends_the_leadership_of_a_node_whose_initial_state_is_unknown():
    assert changes_after({}, ELECTED, {"kind": "crash"}) == [(0, "leader", 2), (1, None, None)]
