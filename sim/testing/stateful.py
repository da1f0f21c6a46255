"""A Hypothesis state machine that drives a cluster step by step and shrinks failures."""

from __future__ import annotations

import sys
from collections.abc import Callable
from traceback import walk_stack
from typing import Any, ClassVar, TypeVar

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from splitbrain.protocols.values import MS, NodeId
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.faults.network_faults import PartitionRule
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.testing.hypothesis_internals import (
    initialize_last,
    initializer_codes,
    keep_rule_enabled,
)
from splitbrain.sim.testing.input_log import InputLog
from splitbrain.sim.testing.machine_base import MachineBase, TracedExample
from splitbrain.sim.testing.machine_base import step_invariant as step_invariant
from splitbrain.sim.testing.reached_timers import note_reached_timers
from splitbrain.sim.testing.waits import waits_ms
from splitbrain.sim.topology.topology import Topology
from splitbrain.sim.units import format_duration

T = TypeVar("T")

_LONGEST_USUAL_MS = 500
_USUAL_WAITS_MS = st.integers(1, _LONGEST_USUAL_MS)


def _waits_ms(machine: ClusterMachine) -> st.SearchStrategy[int]:
    return waits_ms(_USUAL_WAITS_MS, _LONGEST_USUAL_MS, machine.cluster, machine.nodes)


class ClusterMachine(MachineBase):
    """A Hypothesis state machine that runs a cluster and injects faults into it.

    Use it for a protocol of your own. For a core protocol or a subclass of one, `ScenarioMachine`
    also provides the clients and the checks.

    Its built-in rules advance time, crash and recover nodes, and create and heal partitions. Time
    advances in a quarter of the steps or more, unless a subclass overrides :meth:`pass_time`. A
    step takes up to 500 ms, or outlasts a pending timer. If the class reads the clock, it may also
    outlast a duration among its parameters, or take up to an hour. A wait that would take thousands
    of events is left out, and pytest's summary names the timers that never expired in any example.

    The cluster boots after your ``@initialize()`` rules, so they can draw the parameters that
    :meth:`process` needs. It boots earlier if one of them uses it, unless you override
    :meth:`start`.

    In a subclass, set ``node_count`` and ``latency_us``, and define :meth:`process`. Then add rules
    that invoke operations, and ``@invariant()`` methods that inspect ``self.cluster``. To check a
    property after every simulator step, use `step_invariant` instead.

    Faults and operations are logged with ``hypothesis.note``, so they appear in the failure report.
    A test that evaluates no invariant or assertion has verified nothing, and does not pass. It
    only gets a warning if it may have asserted something: for example, if your methods call other
    code, or if the protocol has an ``assert`` or ``raise``.

    ``self.cluster.nodes`` includes crashed nodes, whose ``up`` is false and whose ``process`` has
    only its durable state.

    Under pytest, a failure shows the simulator's steps that led to it. To record them, the machine
    builds a new cluster, calling :meth:`process` again, and repeats the built-in rules and your
    calls of :meth:`invoke`. If your rules change ``self.cluster`` in any other way, no steps are
    shown.

    Example:
        ::

            class Rumors(ClusterMachine):
                def process(self, node, nodes):
                    return RumorMongering(me=node, members=tuple(nodes))

                @rule()
                def publish(self):
                    self.invoke("n1", Publish("news"))

                @step_invariant
                def only_published_rumors_are_known(self):
                    for node in self.cluster.nodes.values():
                        assert all(rumor == "news" for rumor in node.process.known)

            TestRumors = Rumors.TestCase
    """

    node_count: ClassVar[int] = 3
    latency_us: ClassVar[int] = 5 * MS
    seed: ClassVar[int] = 0

    def __init__(self) -> None:
        super().__init__()
        self.nodes: list[NodeId] = [f"n{n + 1}" for n in range(self.node_count)]
        self.cluster = self.__new_cluster()
        has_own_start = type(self).start is not ClusterMachine.start
        # The code of the @initialize rules, in which a use of `cluster` boots it.
        self.__initializers = frozenset() if has_own_start else initializer_codes(self)
        initialize_last(self, "start")
        if type(self).pass_time is ClusterMachine.pass_time:
            keep_rule_enabled(self, "pass_time")
        self.__inputs = InputLog()  # what was done to the cluster, to repeat it with a trace
        self.cuts: list[PartitionRule] = []

    @property
    def cluster(self) -> Cluster:
        """The simulated cluster."""
        # Only a rule may boot it. A constructor or a teardown may run without the drawn parameters.
        if not self.__booted and any(
            frame.f_code in self.__initializers for frame, _ in walk_stack(sys._getframe())
        ):
            self.start()
        return self.__cluster

    @cluster.setter
    def cluster(self, cluster: Cluster) -> None:
        self.__cluster = cluster
        self.__booted = False

    def __new_cluster(self, recorder: Recorder | None = None) -> Cluster:
        topology = Topology.full_mesh(self.nodes, LinkSpec(Constant(self.latency_us)))
        return Cluster(seed=self.seed, topology=topology, recorder=recorder)

    def __apply(self, action: Callable[[Cluster], T]) -> T:
        return self.__inputs.apply(self.cluster, action)

    def _repeat_with_trace(self) -> TracedExample | None:
        """Repeat a failed example; return None if its rules changed the cluster directly."""
        copy = self.__new_cluster(Recorder({"seed": self.seed, "nodes": self.nodes, "plan": []}))
        if (steps := self.__inputs.replay(self.cluster, copy)) is None:
            return None
        return self._traced_example(copy, steps)

    def _example_time_us(self) -> int:
        return self.__cluster.now  # without booting it

    def process(self, node: NodeId, nodes: list[NodeId]) -> Any:
        """Create the process for ``node``. Subclasses must override this."""
        raise NotImplementedError(f"{type(self).__name__} must define process(node, nodes)")

    @initialize()
    def start(self) -> None:
        """Boot all nodes, unless they have booted."""
        if self.__booted:
            return
        self.__booted = True
        self.__apply(self.__add_nodes)
        self._watch_new_nodes()
        note_reached_timers(self.cluster, self._example_tally.timers)
        self.__apply(Cluster.start)

    def __add_nodes(self, cluster: Cluster) -> None:
        for node in self.nodes:
            cluster.add(node, self.process(node, self.nodes))

    @rule(ms=st.runner().flatmap(_waits_ms))
    def pass_time(self, ms: int) -> None:
        """Run the cluster for ``ms`` milliseconds of simulated time."""
        self.__apply(lambda cluster: cluster.run_until(cluster.now + ms * MS))
        self._raise_invariant_failure()

    @rule(index=st.integers(0, 99))
    def crash(self, index: int) -> None:
        """Crash a node, if it is up."""
        node = self.nodes[index % len(self.nodes)]
        if self.__apply(lambda cluster: _crash(cluster, node)):
            self.tell(f"{node} crashes")

    @rule(index=st.integers(0, 99))
    def recover(self, index: int) -> None:
        """Recover a node, if it is down."""
        node = self.nodes[index % len(self.nodes)]
        if self.__apply(lambda cluster: cluster.recover(node)):
            self.tell(f"{node} recovers")

    @rule(index=st.integers(0, 99))
    def isolate(self, index: int) -> None:
        """Partition one node from all others."""
        node = self.nodes[index % len(self.nodes)]
        rng = self.cluster.streams["nemesis"]
        cut = PartitionRule.from_shape("isolate", [[node]], self.nodes, rng)
        text = f"{node} is cut off from all others"
        self.__apply(lambda cluster: _start_partition(cluster, cut, text))
        self.cuts.append(cut)
        self.tell(text)

    @precondition(lambda self: self.cuts)
    @rule()
    def heal(self) -> None:
        """Heal all partitions."""
        cuts = self.cuts
        self.cuts = []
        self.__apply(lambda cluster: _end_partitions(cluster, cuts))
        self.tell("all partitions heal")

    def invoke(self, node: NodeId, call: object) -> int:
        """Invoke a client operation at ``node`` and return its id.

        This calls the node's handler directly. To test a server that clients reach over the
        network, use `ScenarioMachine` or `scenarios` instead.
        """
        self.tell(f"a client calls {call!r} at {node}")
        return self.__apply(lambda cluster: cluster.invoke(node, call))


def _crash(cluster: Cluster, node: NodeId) -> bool:
    cause = -1
    if (recorder := cluster.recorder) is not None and cluster.nodes[node].up:
        cause = recorder.next_id
        text = f"{node} crashes at {format_duration(cluster.now)}"
        recorder.record_event(cluster.now, None, "fault", -1, fault=cause, text=text)
    return cluster.crash(node, cause=cause)


def _start_partition(cluster: Cluster, cut: PartitionRule, text: str) -> None:
    if (recorder := cluster.recorder) is not None:
        index = recorder.next_id
        links = cut.blocked_links(list(cluster.nodes))
        cut.reason = f"partition ({index})"  # links the drops to this event
        recorder.record_event(cluster.now, None, "fault", -1, fault=index, text=text, cut=links)
    cluster.network.rules.append(cut)


def _end_partitions(cluster: Cluster, cuts: list[PartitionRule]) -> None:
    for cut in cuts:
        cluster.network.rules.remove(cut)
