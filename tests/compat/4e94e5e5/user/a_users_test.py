# A user's tests for splitbrain 0.8. Do not edit: they use that release's names on purpose.
# ruff: noqa
# fmt: off
"""The pytest fixtures, generated scenarios and a stateful test."""

import pytest
from hypothesis import example, given, settings, strategies as st
from hypothesis.stateful import invariant, rule

from program import Chat, Say
from splitbrain.testing import ClusterMachine, check, networks, scenarios


@pytest.mark.splitbrain(scenario="scenario.yaml", seeds=2)
def test_raft_fails_over(simulate):
    assert simulate(link__loss="1%").metrics["elections"]["elected"] >= 2


@pytest.mark.splitbrain(scenario="raft-figure-8", mistake="commits-old-terms")
def test_seeded_bug_is_found(simulate):
    assert simulate(must_pass=False, trace=False).verdict.verdict == "violated"


def test_every_interleaving(explore):
    assert explore("raft", timeouts=1, messages=3, limits={"current_term": 1}).verdict.verdict == "ok"


PASTED = {"protocol": "2pc", "nodes": 2, "duration": "1s", "checks": ["atomic-commit"], "release": "0.8", "seeds": [7],
          "workload": [{"at": "100ms", "node": "n1", "invoke": "Transact", "with": {"write": {"n2/x": 1}}}]}


@settings(max_examples=3, deadline=None, derandomize=True)
@given(scenarios("fuzz-2pc", nodes=st.integers(3, 4), link=networks()))
@example(scenario=PASTED)
def test_commit_is_atomic(scenario):
    assert check(scenario).seed == scenario["seeds"][0]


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
