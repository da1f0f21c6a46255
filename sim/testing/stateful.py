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

from collections.abc import Callable
from functools import cache
from types import FunctionType
from typing import Any, ClassVar, TypeVar

from hypothesis import currently_in_test_context, note
from hypothesis import strategies as st
from hypothesis.stateful import (
    INVARIANT_MARKER,
    RuleBasedStateMachine,
    initialize,
    precondition,
    rule,
)

from splitbrain._runtime.example_tally import current_tally
from splitbrain.protocols.values import MS, NodeId
from splitbrain.sim.check.predicates import failure_message_or_none
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.faults.network_faults import PartitionRule
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.testing.assertion_analysis import can_fail
from splitbrain.sim.topology.topology import Topology
from splitbrain.sim.units import format_duration

F = TypeVar("F", bound=Callable[..., Any])
_STEP_INVARIANT = "splitbrain_step_invariant"


def step_invariant(method: F) -> F:
    """Check a method of a `ClusterMachine` after every simulator step, and after every rule.

    Hypothesis's ``@invariant()`` runs only between rules, so it misses a violation that begins and
    ends while time passes. The method asserts, or returns a value as any invariant does. It may run
    in the middle of a rule, so it must not advance the cluster or rely on the rule's bookkeeping.
    """
    setattr(method, _STEP_INVARIANT, True)
    return method


class ClusterMachine(RuleBasedStateMachine):
    """A state machine whose rules advance time and crash, recover, partition and heal a cluster.

    Set ``node_count`` and ``latency_us``, define :meth:`process`, and add rules that invoke
    operations and ``@invariant()`` methods that inspect ``self.cluster``; a `step_invariant` also
    sees the states between rules. Faults and operations are logged with ``hypothesis.note`` and
    appear in the failure report. A test that evaluates no invariant or assertion does not pass.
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
        self.__watched: set[NodeId] = set()
        self.__failure: Exception | None = None
        self.__counted = self.__conclusive = False

    def process(self, node: NodeId, nodes: list[NodeId]) -> Any:
        """Create the process for ``node``. Subclasses must override this."""
        raise NotImplementedError(f"{type(self).__name__} must define process(node, nodes)")

    @initialize()
    def start(self) -> None:
        """Boot all nodes."""
        for node in self.nodes:
            self.cluster.add(node, self.process(node, self.nodes))
        self.__watch_new_nodes()
        self.cluster.start()

    def check_invariants(self, *args: Any, **kwargs: Any) -> None:
        """Evaluate all invariants. Hypothesis calls this before the first rule and after each."""
        self.__watch_new_nodes()
        self.__count_example()
        if self.cluster.nodes:
            self.__evaluate_step_invariants()
        self.__raise_failure()
        super().check_invariants(*args, **kwargs)

    def __watch_new_nodes(self) -> None:
        for name, node in self.cluster.nodes.items():
            if name not in self.__watched and _step_invariants(type(self)):
                self.__watched.add(name)
                add_after_step_callback(node, lambda _: self.__evaluate_step_invariants())

    def __evaluate_step_invariants(self) -> None:
        # A failure is raised later: an exception would leave the simulator in the middle of a step.
        for method in _step_invariants(type(self)) if self.__failure is None else ():
            try:
                if (why := failure_message_or_none(method(self), method)) is not None:
                    raise AssertionError(f"{method.__name__}: {why}")
            except Exception as error:
                self.tell(f"{method.__name__} fails")
                self.__failure = error
                return

    def __raise_failure(self) -> None:
        if self.__failure is not None:
            raise self.__failure

    def __count_example(self) -> None:
        """Count this example at first, and count it as conclusive once something could fail."""
        cls = type(self)
        tally = current_tally(cls.__qualname__)
        if not self.__counted:
            self.__counted = True
            tally.add(
                f"{cls.__name__} evaluated no invariant on a running node; add an @invariant() or "
                "@step_invariant method, or check its preconditions"
            )
            tally.ambiguous |= _methods_can_fail(cls) == "maybe"
        if self.__conclusive or not any(node.up for node in self.cluster.nodes.values()):
            return
        self.__conclusive = (
            bool(_step_invariants(cls))
            or _methods_can_fail(cls) == "yes"
            or any(self.__is_enabled(one) for one in self.invariants)
        )
        tally.conclusive += self.__conclusive

    def __is_enabled(self, invariant: Any) -> bool:
        # A precondition may read what a later @initialize rule sets.
        waits = self._initialize_rules_to_run and not invariant.check_during_init
        return not waits and all(holds(self) for holds in invariant.preconditions)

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
        self.__raise_failure()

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


def _own_methods(cls: type) -> dict[str, FunctionType]:
    """Return the methods that a subclass adds to `ClusterMachine` or overrides."""
    bases = [base for base in reversed(cls.__mro__) if base not in ClusterMachine.__mro__]
    members = {name: member for base in bases for name, member in vars(base).items()}
    return {name: member for name, member in members.items() if isinstance(member, FunctionType)}


@cache
def _step_invariants(cls: type) -> list[FunctionType]:
    return [one for one in _own_methods(cls).values() if hasattr(one, _STEP_INVARIANT)]


@cache
def _methods_can_fail(cls: type) -> str:
    """Return whether a machine's rules, teardown or helpers assert: "yes", "maybe" or "no"."""
    methods = {
        name: one
        for name, one in _own_methods(cls).items()
        if name != "process" and not hasattr(one, INVARIANT_MARKER)
    }
    harmless = {*dir(ClusterMachine), *dir(Cluster), *methods, "cluster", "nodes"}
    return can_fail(methods.values(), harmless)
