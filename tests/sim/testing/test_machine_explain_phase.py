"""Hypothesis's explain phase neither traces a `ClusterMachine` nor blames its lines."""

import sys

import pytest
from hypothesis import Phase, settings
from hypothesis.stateful import run_state_machine_as_test

import splitbrain as sb
from splitbrain.testing import ClusterMachine, step_invariant

pytestmark = pytest.mark.slow


@sb.process
class Counter:
    boots: int = sb.durable(0)

    def on_start(self, ctx):
        self.boots += 1


class Machine(ClusterMachine):
    node_count = 1
    tracers = None

    def process(self, node, nodes):
        return Counter()

    @step_invariant
    def boots_once(self):
        self.tracers.append(type(getattr(sys.gettrace(), "__self__", None)).__module__)
        assert self.cluster.nodes["n1"].process.boots <= 1


def test_no_line_is_offered_as_an_explanation(monkeypatch):
    monkeypatch.setattr(Machine, "tracers", [])
    every_phase = settings(
        phases=tuple(Phase), derandomize=True, database=None, stateful_step_count=8
    )
    with pytest.raises(AssertionError) as raised:
        run_state_machine_as_test(Machine, settings=every_phase)
    assert not any(module.startswith("hypothesis") for module in Machine.tracers)
    assert "stateful.py" not in "\n".join(raised.value.__notes__)
