"""Hypothesis's scenarios and state machines wait for a class's own times, as a campaign does."""

import pytest
from hypothesis import HealthCheck, Phase, given, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule, run_state_machine_as_test

import splitbrain as sb
from splitbrain.sim.units import parse_duration
from splitbrain.testing import ClusterMachine, scenarios
from tests.scenarios.nemesis_auto.timed_classes import (
    BeatingRoom,
    LapsesByConstant,
    LapsesByParameter,
    LapsesByTimer,
    Reserve,
)

pytestmark = pytest.mark.slow

SEARCH = settings(
    max_examples=60,
    derandomize=True,
    deadline=None,
    phases=[Phase.generate],
    suppress_health_check=list(HealthCheck),
)
CALLS = [{"at": "1s", "node": "n2", "invoke": "Reserve"}]


def longest_duration_us(strategy):
    durations = []

    @SEARCH
    @given(strategy)
    def collect(scenario):
        durations.append(parse_duration(scenario["duration"]))

    collect()
    return max(durations)


@pytest.mark.parametrize("keys", [{}, {"workload": CALLS}])
def test_some_examples_outlast_a_long_timer(keys):
    assert longest_duration_us(scenarios(LapsesByTimer, **keys)) > 45 * sb.SECOND


def test_examples_keep_a_given_duration():
    strategy = scenarios(LapsesByTimer, workload=CALLS, duration="4s")
    assert longest_duration_us(strategy) == 4 * sb.SECOND


def guests_of(cls):
    class Guests(ClusterMachine):
        def process(self, node, nodes):
            return cls(members=tuple(nodes))

        @rule(node=st.sampled_from(["n2", "n3"]))
        def reserve(self, node):
            self.invoke(node, Reserve())
            self.pass_time(20)

        @invariant()
        def one_guest(self):
            assert sum(node.process.has_room for node in self.cluster.nodes.values()) <= 1

    return Guests


@pytest.mark.parametrize("cls", [LapsesByTimer, LapsesByConstant, LapsesByParameter])
def test_a_state_machine_finds_a_bug_that_needs_a_long_time(cls):
    # The parameter's 26 hours are drawn only after a shorter wait has shown that the nodes idle.
    # That takes tens of examples with most seeds, such as this one, and hundreds with some.
    machine = seed(1)(guests_of(cls))
    with pytest.raises(AssertionError):
        run_state_machine_as_test(machine, settings=settings(SEARCH, max_examples=2000))


def test_a_state_machine_passes_the_correct_class():
    run_state_machine_as_test(guests_of(BeatingRoom), settings=settings(SEARCH, max_examples=20))
