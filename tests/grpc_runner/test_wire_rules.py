"""Links and faults as wire rules."""

from __future__ import annotations

from random import Random

import pytest

from splitbrain.grpc_demo.wire.fault_rules import WireRule
from splitbrain.grpc_runner.wire_rules import client_rule, link_rules, pairs_of, rules_of
from splitbrain.scenarios.loader import load
from splitbrain.sim.faults.faults import Link, Partition, Target
from tests.grpc_runner.small_scenario import scenario

pytestmark = pytest.mark.moderate


NODES = ("n1", "n2", "n3", "n4", "n5")


def test_uniform_links_become_one_rule() -> None:
    (rule,) = link_rules(scenario().topology)
    assert (rule.src, rule.dst, rule.delay_us) == (None, None, (1000, 5000))
    assert rule.loss == pytest.approx(0.01)
    assert client_rule(scenario().topology) == rule


def test_other_latency_distributions_are_sampled() -> None:
    """500 draws from an exponential of mean 10 ms: their mean is within 4 / √500 = 18 % of it."""
    topology = scenario(link={"latency": {"exponential": {"mean": "10ms"}}}).topology
    (rule,) = link_rules(topology)
    mean = sum(rule.delays_us) / len(rule.delays_us)
    assert mean == pytest.approx(10_000, rel=0.18)


def test_regions_have_rules_for_each_sender() -> None:
    rules = link_rules(load("detectors-five-regions").topology)
    assert {rule.src for rule in rules} == {frozenset({n}) for n in NODES}
    assert all(min(rule.delays_us or rule.delay_us) > 1000 for rule in rules)


def blocked(rules: list[WireRule]) -> set[tuple[str, str]]:
    return {(a, b) for a in NODES for b in NODES if a != b if any(r.concerns(a, b) for r in rules)}


def test_partition_blocks_both_directions() -> None:
    fault = Partition(at_us=0, groups=((Target("node", "n1"), Target("node", "n2")),))
    rules = list(rules_of(fault, pairs_of(fault, [["n1", "n2"]], NODES, Random(1)), 7))
    inside, outside = NODES[:2], NODES[2:]
    assert blocked(rules) == {pair for a in inside for b in outside for pair in ((a, b), (b, a))}
    assert all(rule.cut and rule.name == "7" for rule in rules)


def test_link_fault_can_be_one_way() -> None:
    ends = {"src": (Target("node", "n1"),), "dst": (Target("all"),)}
    fault = Link(at_us=0, loss=0.5, corrupt=0.5, delay_us=10, jitter_us=5, both=False, **ends)
    (rule,) = rules_of(fault, pairs_of(fault, [["n1"], NODES], NODES, Random(1)), 0)
    assert (rule.loss, rule.delay_us) == (0.75, (10, 15))
    assert blocked([rule]) == {("n1", other) for other in NODES[1:]}
