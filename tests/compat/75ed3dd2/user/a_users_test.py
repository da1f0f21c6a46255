# A user's tests for splitbrain 0.5. Do not edit: they use that release's names on purpose.
# ruff: noqa
# fmt: off
"""The pytest fixtures, generated scenarios and a stateful test."""

import pytest
from hypothesis import given, settings, strategies as st
from hypothesis.stateful import invariant, rule

from program import Chat, Say
from splitbrain.testing import ClusterMachine, check, fault_plans, networks, scenarios, workloads


@pytest.mark.splitbrain(scenario="scenario.yaml", seeds=2)
def test_raft_fails_over(simulate):
    assert simulate(link__loss="1%").metrics["elections"]["elected"] >= 2


@pytest.mark.splitbrain(scenario="raft-figure-8", mistake="commits-old-terms")
def test_seeded_bug_is_found(simulate):
    assert simulate(judge=False, trace=False).verdict.verdict == "violated"


def test_every_interleaving(explore):
    assert explore("raft", timeouts=1, messages=3, limits={"current_term": 1}).verdict.verdict == "ok"


CALLS = workloads({"get": [st.just("k")], "put": [st.just("k"), st.sampled_from("abc")]}, until="3s", max_calls=3, client={"attempts": 1})
FAULTS = fault_plans(["n1", "n2", "n3"], until="4s", roles=["leader"], max_faults=2)


@settings(max_examples=3, deadline=None, derandomize=True)
@given(scenarios("raft", nodes=3, duration="6s", checks=["replicated-log", "linearizable"], traffic=CALLS, faults=FAULTS, link=networks()))
def test_raft_is_safe(scenario):
    check(scenario, target="divergence")


class ChatMachine(ClusterMachine):
    def process(self, node, nodes):
        return Chat(me=node, peers=tuple(peer for peer in nodes if peer != node))

    @rule()
    def say(self):
        self.invoke("n1", Say("hello"))

    @invariant()
    def only_sent_lines_are_delivered(self):
        assert all(line == "n1: hello" for node in self.cluster.nodes.values() for line in node.process.lines)


ChatMachine.TestCase.settings = settings(max_examples=3, stateful_step_count=10, deadline=None, derandomize=True)
TestChat = ChatMachine.TestCase
