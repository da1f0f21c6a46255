"""The checkers for logical clocks, mutual exclusion and snapshots."""

from __future__ import annotations

import re
from typing import Any

import pytest

from splitbrain.protocols.ordering.chandy_lamport import Recorded
from splitbrain.protocols.ordering.clocks import Stamped
from splitbrain.protocols.ordering.hybrid_clock import HybridClock
from splitbrain.protocols.ordering.ricart_agrawala import Entered, Left
from splitbrain.protocols.ordering.vector_clock import VectorClock
from splitbrain.protocols.values import Map
from splitbrain.sim.check.clocks import check_clock_condition, clock_metrics
from splitbrain.sim.check.mutual_exclusion import check_mutual_exclusion
from splitbrain.sim.check.result import Ok, Unknown, Violated
from splitbrain.sim.check.snapshots import check_snapshot_totals

# -- mutual exclusion -----------------------------------------------------------------------------


def test_overlapping_critical_sections_are_a_violation() -> None:
    reported: list[Any] = [(1, "n1", Entered(), 5), (2, "n2", Entered(), 7), (3, "n1", Left(), 9)]
    found = check_mutual_exclusion(reported, [])
    assert isinstance(found, Violated)
    assert found.why == "n2 entered the critical section while n1 was inside"
    assert found.counterexample.event_ids == (5, 7)


def test_crash_exits_the_critical_section() -> None:
    reported: list[Any] = [(1, "n1", Entered(), 5), (4, "n2", Entered(), 7), (5, "n2", Left(), 9)]
    assert check_mutual_exclusion(reported, [(3, "n1", "crash")]).verdict == "ok"
    assert check_mutual_exclusion(reported, [(3, "n1", "pause")]).verdict == "violated"


def test_mutual_exclusion_without_entries_is_unknown() -> None:
    assert isinstance(check_mutual_exclusion([], []), Unknown)


# -- snapshots ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("arrived", "why"),
    [
        (0, "snapshot n1.1 sums to 195 instead of 200: 5 are missing"),
        (5, "each of 1 snapshots sums to 200"),
        (9, "snapshot n1.1 sums to 204 instead of 200: 4 too many"),
    ],
)
def test_snapshot_includes_money_in_flight(arrived: int, why: str) -> None:
    first, second = Recorded(("n1", 1), 95, 0), Recorded(("n1", 1), 100, arrived)
    found = check_snapshot_totals([(1, "n1", first, 3), (2, "n2", second, 4)], ("n1", "n2"), 200)
    assert found.why == why


def test_only_complete_snapshots_count() -> None:
    found = check_snapshot_totals([(1, "n1", Recorded(("n1", 1), 95, 0), 3)], ("n1", "n2"), 200)
    assert found == Unknown("nothing to check: no snapshot was completed (1 started)")


# -- clocks ---------------------------------------------------------------------------------------


def stamped(lamport: int, vector: dict[str, int], hybrid: tuple[int, int]) -> list[Any]:
    """Build a send by n1 at 5 µs and its receipt by n2, at local time 3 µs, with these clocks."""
    sent = Stamped(1, None, 1, VectorClock(Map({"n1": 1})), HybridClock(5), 5)
    heard = Stamped(1, ("n1", 1), lamport, VectorClock(Map(vector)), HybridClock(*hybrid), 3)
    return [(5, "n1", sent, 1), (6, "n2", heard, 2)]


def test_correct_clocks_pass() -> None:
    reported = stamped(2, {"n1": 1, "n2": 1}, (5, 1))
    found = check_clock_condition(reported)
    assert isinstance(found, Ok)
    assert found.facts() == {"events": 2, "messages": 1}
    assert clock_metrics(reported) == {"events": 2, "concurrent": 0.0, "ahead_us": 2}
    assert isinstance(check_clock_condition(reported[:1]), Unknown)


@pytest.mark.parametrize(
    ("lamport", "vector", "hybrid", "why"),
    [
        (1, {"n1": 1, "n2": 1}, (5, 1), "Lamport time 1"),
        (2, {"n2": 1}, (5, 1), r"\(n2: 1\), not \(n1: 1, n2: 1\)"),
        (
            2,
            {"n1": 1, "n2": 1},
            (3, 0),
            r"hybrid time 3\.0, but event 1 of n1, which happened before it, has 5\.0",
        ),
        (2, {"n1": 1, "n2": 1}, (8, 0), "highest physical time in its causal past is 5"),
    ],
)
def test_each_incorrect_clock_is_a_violation(
    lamport: int, vector: dict[str, int], hybrid: tuple[int, int], why: str
) -> None:
    found = check_clock_condition(stamped(lamport, vector, hybrid))
    assert isinstance(found, Violated)
    assert re.search(why, found.why)
    assert found.counterexample.event_ids == (1, 2)
