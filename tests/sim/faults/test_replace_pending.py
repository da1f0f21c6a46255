"""Replacing pending faults mid-run keeps the active ones and respects max_down."""

from __future__ import annotations

from random import Random

import pytest

from splitbrain.protocols.api import SECOND
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.inject import Injector
from splitbrain.sim.faults.nemesis import draw_future_faults, draw_plan
from splitbrain.sim.faults.nemesis_spec import NemesisSpec
from splitbrain.sim.faults.plan import Plan
from tests.sim.faults.named_targets import at
from tests.sim.faults.nemesis_specs import NODES, most_down
from tests.sim.talkers import mesh, talkers


def test_active_faults_end_as_planned_and_pending_ones_are_replaced() -> None:
    cluster = talkers(mesh(5), 1)
    begun = f.Crash(at_us=SECOND, until_us=4 * SECOND, targets=at("n1"))
    cut = f.Partition(at_us=SECOND, until_us=3 * SECOND, groups=(at("n2"), at("n3")))
    never = f.Crash(at_us=3 * SECOND, targets=at("n2"))
    injector = Injector(cluster, [never, begun, cut])
    cluster.start()
    cluster.run_until(2 * SECOND)
    assert injector.upcoming_faults() == [never]
    injector.replace_upcoming_faults([f.Crash(at_us=3 * SECOND, targets=at("n3"))])
    injector.replace_upcoming_faults([f.Crash(at_us=3 * SECOND, targets=at("n4"))])
    assert [usage.fault for usage in injector.started_faults()] == [begun, cut]
    cluster.run_until(5 * SECOND)
    assert cluster.lifecycle == [
        (SECOND, "n1", "crash"),
        (3 * SECOND, "n4", "crash"),
        (4 * SECOND, "n1", "recover"),
    ]
    usage = injector.collect_fault_usage()
    assert [one.index for one in usage] == [0, 1, 2]
    assert all(one.touched for one in usage)  # messages that the partition stopped, too
    with pytest.raises(ValueError, match="time must be at least"):
        injector.replace_upcoming_faults([begun])


def test_pending_twins_determine_the_byzantine_nodes() -> None:
    cluster = talkers(mesh(4), 1)
    injector = Injector(cluster, [f.Twin(at_us=SECOND, targets=at("n1"))])
    assert "n1" in cluster.byzantine
    injector.replace_upcoming_faults([f.Twin(at_us=SECOND, targets=at("n2"))])
    assert "n1" not in cluster.byzantine and "n2" in cluster.byzantine


@pytest.mark.slow
@pytest.mark.parametrize("kinds", [("crash", "pause"), ("crash", "recover", "resume", "link")])
def test_future_faults_respect_max_down(kinds: tuple[str, ...]) -> None:
    """Nodes that are already down count towards the limit."""
    spec = NemesisSpec(stop_us=20 * SECOND, budget=20, intensity=1.0, kinds=kinds, max_down=2)
    counts, now_us = [], 8 * SECOND
    for seed in range(60):
        before = [x for x in draw_plan(spec, NODES, Random(seed)).faults if x.at_us <= now_us]
        later = draw_future_faults(spec, NODES, Random(-seed), before, now_us)
        assert all(fault.at_us > now_us for fault in later.faults)
        counts.append(most_down(Plan((*before, *later.faults))))
    assert max(counts) == 2
