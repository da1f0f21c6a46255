"""Shrinking steps that simplify a single fault."""

from __future__ import annotations

import pytest

from splitbrain.protocols.values import MS, SECOND, Map
from splitbrain.search.shrinking.fault_reductions import (
    merge_windows,
    simpler_targets,
    with_fewer_effects,
    with_rounded_times,
    without_node,
)
from splitbrain.sim.faults.faults import Crash, Link, Partition, Restart, Target, Twin

pytestmark = pytest.mark.moderate


N1, N2 = Target("node", "n1"), Target("node", "n2")
CRASH = Crash(at_us=1_234 * MS, until_us=2_345 * MS, targets=(Target("all"),))


def test_targets_shrink_to_the_affected_nodes_then_to_single_nodes() -> None:
    changed = [fault.targets for fault in simpler_targets(CRASH, ["n1", "n2"], ["n1", "n2", "n3"])]
    assert changed == [(N1, N2), (N1,), (N2,)]


def test_rounding_never_shortens_a_fault() -> None:
    times = [
        (fault.at_us // MS, (fault.until_us or 0) // MS) for fault in with_rounded_times(CRASH)
    ]
    assert times == [(1_000, 3_000), (1_200, 2_400), (1_230, 2_350)]


def test_link_effects_are_removed_one_at_a_time() -> None:
    link = Link(at_us=0, src=(N1,), dst=(N2,), loss=0.1, delay_us=5)
    assert [(one.loss, one.delay_us) for one in with_fewer_effects(link)] == [(0, 5), (0.1, 0)]
    assert [*with_fewer_effects(Link(at_us=0, src=(N1,), dst=(N2,), loss=0.1))] == []


def test_restart_parameters_are_removed_one_at_a_time() -> None:
    window = {"at_us": SECOND, "targets": (Target("node", "n1"),)}
    both = Restart(**window, parameters=Map({"a": 1, "b": 2}))
    ones = [Restart(**window, parameters=Map(only)) for only in ({"b": 2}, {"a": 1})]
    assert [*with_fewer_effects(both)] == ones
    assert [*with_fewer_effects(ones[0])] == []


def test_twin_peers_are_removed_one_at_a_time() -> None:
    n3 = Target("node", "n3")
    twin = Twin(at_us=0, targets=(N1,), talks_to=(N2,), both_talk_to=(n3,))
    fewer = [
        Twin(at_us=0, targets=(N1,), **side)
        for side in ({"both_talk_to": (n3,)}, {"talks_to": (N2,)})
    ]
    assert [*with_fewer_effects(twin)] == fewer
    assert [*with_fewer_effects(fewer[0])] == []
    assert without_node(twin, "n2") == fewer[0]
    assert without_node(fewer[0], "n3") is None
    assert without_node(twin, "n1") is None


def test_matching_faults_are_merged() -> None:
    one, other = (Crash(at_us=at, until_us=at + 5, targets=(N1,)) for at in (0, SECOND))
    assert merge_windows(one, other) == Crash(at_us=0, until_us=SECOND + 5, targets=(N1,))
    assert merge_windows(one, Crash(at_us=9, until_us=10, targets=(N2,))) is None


def test_a_fault_is_removed_with_its_last_target() -> None:
    both = Crash(at_us=0, targets=(N1, N2))
    assert without_node(both, "n1") == Crash(at_us=0, targets=(N2,))
    assert without_node(Crash(at_us=0, targets=(N1,)), "n1") is None
    assert without_node(Partition(at_us=0, shape="isolate", groups=((N1,),)), "n1") is None
