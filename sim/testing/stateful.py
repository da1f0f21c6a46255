"""A Hypothesis state machine that drives a cluster step by step and shrinks failures.

Example::

    class CounterMachine(ClusterMachine):
        def process(self, node, nodes):
            return Counter(me=node, peers=tuple(n for n in nodes if n != node))

        @rule()
        def count(self):
            self.invoke("n1", Add(1))

        @invariant()
        def never_negative(self):
            assert all(n.process.count >= 0 for n in self.cluster.nodes.values())

    TestCounter = CounterMachine.TestCase
"""

from __future__ import annotations

from typing import Any, ClassVar

from hypothesis import currently_in_test_context, note
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from splitbrain.protocols.values import MS, NodeId
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.faults.network_faults import PartitionRule
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology
from splitbrain.sim.units import format_duration


class ClusterMachine(RuleBasedStateMachine):
    """A state machine whose rules advance time and crash, recover, partition and heal a cluster.

    Set ``node_count`` and ``latency_us``, define :meth:`process`, and add rules that invoke
    operations and ``@invariant()`` methods that inspect ``self.cluster``. Faults and operations are
    logged with ``hypothesis.note`` and appear in the failure report.
    """

    node_count: ClassVar[int] = 3
    latency_us: ClassVar[int] = 5 * MS
    seed: ClassVar[int] = 0

    def __init__(self) -> None:
        super().__init__()
        self.nodes: list[NodeId] = [f"n{n + 1}" for n in range(self.node_count)]
        link = LinkSpec(Constant(self.latency_us))
        self.cluster = Cluster(seed=self.seed, topology=Topology.full_mesh(self.nodes, link))
        self.cuts: list[PartitionRule] = []

    def process(self, node: NodeId, nodes: list[NodeId]) -> Any:
        """Create the process for ``node``. Subclasses must override this."""
        raise NotImplementedError(f"{type(self).__name__} must define process(node, nodes)")

    @initialize()
    def start(self) -> None:
        """Boot all nodes."""
        for node in self.nodes:
            self.cluster.add(node, self.process(node, self.nodes))
        self.cluster.start()

    def teardown(self) -> None:
        """Stop the programs that run as nodes."""
        self.cluster.close()

    def tell(self, text: str) -> None:
        """Add a timestamped note to the Hypothesis report for this example."""
        if currently_in_test_context():
            note(f"{format_duration(self.cluster.now)}: {text}")

    @rule(ms=st.integers(1, 500))
    def pass_time(self, ms: int) -> None:
        """Run the cluster for ``ms`` milliseconds of simulated time."""
        self.cluster.run_until(self.cluster.now + ms * MS)

    @rule(index=st.integers(0, 99))
    def crash(self, index: int) -> None:
        """Crash a node, if it is up."""
        node = self.nodes[index % len(self.nodes)]
        if self.cluster.crash(node):
            self.tell(f"{node} crashes")

    @rule(index=st.integers(0, 99))
    def recover(self, index: int) -> None:
        """Recover a node, if it is down."""
        node = self.nodes[index % len(self.nodes)]
        if self.cluster.recover(node):
            self.tell(f"{node} recovers")

    @rule(index=st.integers(0, 99))
    def isolate(self, index: int) -> None:
        """Partition one node from all others."""
        node = self.nodes[index % len(self.nodes)]
        rng = self.cluster.streams["nemesis"]
        cut = PartitionRule.from_shape("isolate", [[node]], self.nodes, rng)
        self.cluster.network.rules.append(cut)
        self.cuts.append(cut)
        self.tell(f"{node} is cut off from all others")

    @precondition(lambda self: self.cuts)
    @rule()
    def heal(self) -> None:
        """Heal all partitions."""
        for cut in self.cuts:
            self.cluster.network.rules.remove(cut)
        self.cuts = []
        self.tell("all partitions heal")

    def invoke(self, node: NodeId, call: object) -> int:
        """Invoke a client operation at ``node`` and return its id."""
        self.tell(f"a client calls {call!r} at {node}")
        return self.cluster.invoke(node, call)
