"""Who decides whether a search has clusters of one and two nodes, and what a pass says of them."""

from pathlib import Path

import pytest
from hypothesis import find, given, settings

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.report.campaign_brief import brief_report
from splitbrain.testing import scenarios

pytestmark = pytest.mark.slow

ONE_NODE, TWO_NODES = 2, 4  # the seeds whose environments draw these sizes
SIZES_EVALUATED = set()


def n3_knows_its_hot_rumors(state):
    site = state["n3"]
    return site is None or set(site.hot) <= set(site.known)


def hot_rumors_are_known(state):
    SIZES_EVALUATED.add(len(state.processes))
    return all(set(site.hot) <= set(site.known) for site in state.values())


def n3_is_down(state):
    return state["n3"] is None


class NeedsTwoPeers(RumorMongering):
    def contact_partners(self, ctx, count):
        if len(self.members) >= 3:
            super().contact_partners(ctx, count)


class TrustsItsOnlyPeer(PushHeartbeat):
    def suspect_peer_or_postpone(self, ctx, name, peer):
        if len(self.peers) != 1:
            super().suspect_peer_or_postpone(ctx, name, peer)


class SameCommit(TwoPhaseCommit):
    pass


@sb.assumes(max_failures=1)
class OneFailure(RumorMongering):
    pass


@sb.contract(always=[hot_rumors_are_known])
class Declares(RumorMongering):
    pass


def always(function):
    return [{"always": {"that": f"{__name__}:{function.__name__}"}}]


def size_of_pair_seed(name="fuzz-gossip", **changes):
    return len(sb.load(name, **changes).for_seed(TWO_NODES).nodes)


def not_tried(scenario):
    summary = sb.campaign(scenario, [1], workers=1).summary
    assert summary["verdict"] == "ok"
    return [line.strip() for line in brief_report(summary, Path("out")) if "not tried" in line]


def test_property_that_names_a_node_holds():
    scenario = sb.load("fuzz-gossip", checks=always(n3_knows_its_hot_rumors))
    assert sb.campaign(scenario, [1, ONE_NODE, TWO_NODES], workers=1).summary["verdict"] == "ok"


def test_no_pilot_evaluates_a_property():
    SIZES_EVALUATED.clear()
    assert size_of_pair_seed(checks=always(hot_rumors_are_known), draw__small_clusters=True) == 2
    assert size_of_pair_seed(protocol=Declares) == 2
    assert set() == SIZES_EVALUATED


@pytest.mark.parametrize(
    "changes",
    [
        {"checks": always(hot_rumors_are_known)},
        {"checks__1": {"progress": {"bound": "5s"}}},
        {"sometimes": {"down": f"{__name__}:n3_is_down"}},
    ],
)
def test_added_check_gets_small_clusters_only_on_request(changes):
    assert size_of_pair_seed(**changes) >= 5
    assert size_of_pair_seed(**changes, draw__small_clusters=True) == 2


def test_property_in_a_copy_of_a_search_gets_no_small_cluster():
    copy = dict(sb.load("fuzz-gossip").raw)
    assert size_of_pair_seed(copy) == 2
    copy["checks"] = [*copy["checks"], *always(n3_knows_its_hot_rumors)]
    assert size_of_pair_seed(copy) >= 5


def test_option_of_a_check_keeps_the_small_clusters():
    assert size_of_pair_seed(**{"checks.delivered-to-all.may_lose": "source-down"}) == 2


@pytest.mark.parametrize("search", ["fuzz-gossip", "fuzz-2pc", "fuzz-heartbeat"])
def test_property_test_gets_no_small_cluster_unless_it_asks(search):
    generating = settings(database=None, derandomize=True, phases=["generate"])
    sizes = set()

    @settings(generating, max_examples=60)
    @given(scenarios(search))
    def collect(example):
        sizes.add(example["nodes"])

    collect()
    # Only one example in thirty has a single node, so search until there is one.
    smaller = find(
        scenarios(search, draw__small_clusters=True),
        lambda example: example["nodes"] < min(sizes),
        settings=settings(generating, max_examples=1000),
    )
    assert smaller["nodes"] in (1, 2)


@pytest.mark.splitbrain(seeds=[TWO_NODES])
def test_simulate_gets_a_small_cluster_only_for_a_given_seed(simulate):
    assert "n3" in simulate("fuzz-gossip").scenario.nodes
    assert len(simulate("fuzz-gossip", seed=TWO_NODES).scenario.nodes) == 2


@pytest.mark.parametrize("cls", [NeedsTwoPeers, TrustsItsOnlyPeer])
def test_subclass_cannot_remove_the_size_that_shows_its_bug(cls):
    run = sb.run(cls, TWO_NODES, trace=False)
    assert (len(run.scenario.nodes), run.verdict.verdict) == (2, "violated")


@pytest.mark.parametrize("search", ["fuzz-heartbeat", "fuzz-phi-accrual", "fuzz-ping-ack"])
def test_bundled_detector_holds_with_two_nodes(search):
    run = sb.run(search, TWO_NODES, trace=False)
    assert (len(run.scenario.nodes), run.verdict.verdict) == (2, "ok")


def test_correct_subclass_of_two_phase_commit_holds_with_one_node():
    run = sb.run(SameCommit, ONE_NODE, trace=False)
    assert (len(run.scenario.nodes), run.verdict.verdict) == (1, "ok")


def test_slow_disk_does_not_undo_the_first_boot_of_a_detector():
    run = sb.run("fuzz-heartbeat", 144, trace=False)
    assert "a slow disk" in run.scenario.environment and run.passed


def test_pass_names_the_setting_that_adds_the_sizes():
    lines = not_tried(sb.load("fuzz-gossip", checks=always(hot_rumors_are_known)))
    assert any("2 nodes; pass --set draw.small_clusters=true" in one for one in lines)


def test_pass_names_the_sizes_that_the_class_has_ruled_out():
    assert "not tried: clusters of 1 and 2 nodes" in not_tried(sb.load(OneFailure))
    assert not any("cluster" in line for line in not_tried(sb.load("fuzz-gossip")))
