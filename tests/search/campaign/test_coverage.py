"""Coverage probes record handlers, roles and abstract states without affecting the run."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import Any

import pytest

from splitbrain.protocols.api import Context, on, on_timer, process, volatile
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.loader import load
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.campaign.coverage import (
    MANY_NODES,
    Probe,
    declared_coverage,
    fault_kind,
    faults_of,
)
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.inject import Usage
from splitbrain.sim.faults.records import fault_records
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

pytestmark = pytest.mark.moderate


ALL = (f.Target("all"),)


@dataclass(frozen=True, slots=True)
class Push:
    """Pushes the receiver on to the next gear."""


@dataclass(frozen=True, slots=True)
class Never:
    """A message that nobody sends."""


@dataclass(frozen=True, slots=True)
class Tick:
    """Timer for sending the next Push."""


class Gear(Enum):
    FIRST = auto()
    SECOND = auto()
    THIRD = auto()


@process
class Gears:
    """Sends a few Push messages to the next node. If fragile, it raises on receiving a second."""

    me: NodeId
    peers: tuple[NodeId, ...] = ()
    fragile: bool = False
    gear: Gear = volatile(Gear.FIRST)
    pushes: int = volatile(0)

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer(Tick(), after=1_000)

    @on_timer(Tick)
    def push(self, ctx: Context, t: Tick) -> None:
        ctx.send(self.peers[0], Push())
        ctx.set_timer(Tick(), after=10_000)

    @on(Push)
    def receive_push(self, ctx: Context, src: NodeId, m: Push) -> None:
        self.pushes += 1
        if self.pushes == 2 and self.fragile:
            raise ValueError("too much")
        if self.gear is Gear.FIRST:
            self.gear = Gear.SECOND

    @on(Never)
    def receive_never(self, ctx: Context, src: NodeId, m: Never) -> None:
        raise AssertionError


class Abstracted(Gears):
    """A process that defines its own abstract state."""

    def abstract_state(self) -> tuple[object, ...]:
        return (self.pushes >= 2, None, "x")


def cluster(cls: Any, size: int = 2, **parameters: Any) -> Cluster:
    names = tuple(f"n{i}" for i in range(1, size + 1))
    made = Cluster(seed=1, topology=Topology.full_mesh(names, LinkSpec(Constant(100))))
    for number, name in enumerate(names):
        made.add(name, cls(me=name, peers=(names[(number + 1) % size],), **parameters))
    return made


def probed(cls: Any, until_us: int = 50_000, size: int = 2) -> Probe:
    made = cluster(cls, size)
    probe = Probe(tuple(made.nodes))
    probe.watch(made)
    made.start()
    made.run_until(until_us)
    probe.release()
    return probe


@pytest.fixture(autouse=True)
def tables() -> Iterator[None]:
    """Assert that the handler tables are restored after the test."""
    specs = [spec_of(cls) for cls in (Gears, Abstracted, RaftServer)]
    before = [(dict(s.handlers), dict(s.timers), dict(s.operations)) for s in specs]
    yield
    assert [(s.handlers, s.timers, s.operations) for s in specs] == before


def test_called_and_uncalled_handlers_are_reported() -> None:
    assert sorted(probed(Gears).handled) == ["Gears.Push", "Gears.Tick"]
    made = cluster(Gears)
    assert declared_coverage(made, tuple(made.nodes)) == {
        "handled": ["Gears.Never", "Gears.Push", "Gears.Tick"],
        "roles": ["Gear.FIRST", "Gear.SECOND", "Gear.THIRD"],
    }


def test_coverage_is_separate_for_each_run() -> None:
    assert probed(Gears).handled
    assert sorted(probed(Gears, until_us=500).handled) == []


def test_hooks_are_removed_after_a_run_raises() -> None:
    made = cluster(Gears, fragile=True)
    probe = Probe(tuple(made.nodes))
    probe.watch(made)
    made.start()
    with pytest.raises(Exception, match="too much"):
        made.run_until(50_000)
    assert sorted(probe.handled) == ["Gears.Push", "Gears.Tick"]
    probe.release()
    assert all(node.watch is None for node in made.nodes.values())


def test_two_nodes_reach_the_expected_number_of_abstract_states() -> None:
    """There are four states: only n1 started, both in FIRST, one in SECOND, both in SECOND.

    Later pushes only change a counter that is already nonzero, which adds no state.
    """
    probe = probed(Gears)
    assert len(probe.states) == 4
    assert sorted(probe.roles) == ["Gear.FIRST", "Gear.SECOND"]
    assert probe.states == probed(Gears, until_us=90_000).states


def test_a_crash_is_another_state() -> None:
    made = cluster(Gears)
    probe = Probe(tuple(made.nodes))
    probe.watch(made)
    made.start()
    made.run_until(20_000)
    before = len(probe.states)
    made.crash("n2")
    made.run_until(60_000)
    probe.release()
    assert len(probe.states) == before + 1


def test_a_process_can_define_its_abstract_state() -> None:
    """The states are: only n1 started, then zero, one and two nodes past their second push."""
    probe = probed(Abstracted)
    assert len(probe.states) == 4
    assert not probe.roles
    assert len(probed(Abstracted, until_us=5_000).states) == 2


def test_state_changes_are_sampled_in_large_clusters() -> None:
    size = 3 * MANY_NODES
    changes = 2 * size  # each node starts, and is pushed for the first time
    assert 1 < len(probed(Gears, size=size).states) <= changes // 3


@pytest.mark.slow
def test_a_probe_changes_nothing_in_a_run_of_raft() -> None:
    scenario = load("raft-split-brain")
    assert scenario.traffic is not None
    short = replace(scenario, duration_us=7_000_000, checks=scenario.checks[:1])
    probe = Probe(short.nodes)
    watched = run_scenario(short, 3, trace=False, prepare=probe.watch)
    probe.release()
    plain = run_scenario(short, 3, trace=False)
    assert watched.history == plain.history
    assert watched.checks == plain.checks
    assert watched.cluster.delivered_count == plain.cluster.delivered_count
    assert {"Role.LEADER", "Role.FOLLOWER", "Role.CANDIDATE"} <= set(probe.roles)
    assert {"RaftServer.AppendEntries", "RaftServer.RequestVote"} <= set(probe.handled)
    assert any(not name.startswith("RaftServer.") for name in probe.handled)  # clients too
    assert len(probe.states) > 10


@pytest.mark.parametrize(
    ("fault", "kind"),
    [
        (f.Crash(at_us=1, targets=ALL), "crash"),
        (f.Crash(at_us=1, targets=ALL, escape=1), "crash:escape"),
        (f.Partition(at_us=1, shape="minority", groups=(ALL,)), "partition:minority"),
        (f.Disk(at_us=1, targets=ALL, kind="torn"), "disk:torn"),
        (f.Link(at_us=1, src=ALL, dst=ALL, loss=0.1), "link:loss"),
        (f.Link(at_us=1, src=ALL, dst=ALL, delay_us=5, jitter_us=5, loss=1), "link:loss+delay"),
        (
            f.Link(at_us=1, src=ALL, dst=ALL, corrupt=0.5, corrupt_mode="deliver"),
            "link:corrupt-deliver",
        ),
        (f.ClockStep(at_us=1, targets=ALL, by_us=3), "clock_step"),
    ],
)
def test_kinds_of_faults_are_named_as_by_a_nemesis(fault: f.Fault, kind: str) -> None:
    from splitbrain.sim.faults.nemesis_kinds import KINDS

    assert fault_kind(fault) == kind
    assert kind in KINDS or "+" in kind


def test_usages_are_summed_by_kind() -> None:
    crash = f.Crash(at_us=1, targets=ALL)
    usages = [Usage(0, crash, 3), Usage(1, crash, 0), Usage(2, crash, 2)]
    assert faults_of(usages, fault_records(usages, (), 9)) == {"crash": [3, 2, 5]}


def test_handlers_of_the_simulated_clients_are_not_expected_to_be_reached() -> None:
    run = run_scenario(replace(load("demo-raft"), duration_us=1000, checks=()), 1, trace=False)
    assert len(run.cluster.nodes) > len(run.scenario.nodes)
    handlers = declared_coverage(run.cluster, run.scenario.nodes)["handled"]
    assert "RaftServer.AppendEntries" in handlers
    assert not [name for name in handlers if "Client." in name]
