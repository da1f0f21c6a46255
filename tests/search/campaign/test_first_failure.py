"""The first failure of a campaign does not depend on the order in which its rows arrive."""

from itertools import permutations

import pytest

from splitbrain.search.campaign.first_failure import FirstFailure

pytestmark = pytest.mark.moderate


class Rows(dict):
    """The outcomes of seeds, with as much of a campaign's folder as `FirstFailure` reads."""

    @property
    def bad(self):
        return [seed for seed, outcome in self.items() if outcome == "fails"]

    @property
    def deferred(self):
        return [seed for seed, outcome in self.items() if outcome == "deferred"]


def findings(seeds, arrivals, stored=()):
    """Return what `find` says after each arrival."""
    rows = Rows(stored)
    first = FirstFailure(seeds, rows)
    found = []
    for seed, outcome in arrivals:
        rows[seed] = outcome
        found.append(first.find())
    return found


def test_the_lowest_failure_is_found_as_soon_as_the_lower_seeds_have_finished():
    outcomes = {1: "holds", 3: "fails", 5: "fails", 7: "holds"}
    for order in permutations(outcomes):
        n_waiting = max(order.index(1), order.index(3))
        found = findings([*outcomes], [(seed, outcomes[seed]) for seed in order])
        assert found == [None] * n_waiting + [3] * (4 - n_waiting)


def test_a_stored_failure_waits_for_a_gap_below_it():
    arrivals = [(4, "holds"), (2, "fails")]
    assert findings(range(1, 5), arrivals, stored={1: "holds", 3: "fails"}) == [None, 2]


def test_a_deferred_seed_does_not_delay_a_failure_of_the_first_pass():
    assert findings(range(1, 4), [(1, "deferred"), (2, "fails")]) == [None, 2]


def test_a_deferred_seed_that_fails_waits_for_lower_deferred_seeds():
    arrivals = [(1, "deferred"), (2, "deferred"), (2, "fails"), (1, "fails")]
    assert findings(range(1, 4), arrivals) == [None, None, None, 1]
