"""Each demo makes its point, and prints nothing that distracts from it."""

from collections import Counter
from statistics import fmean

import pytest

import splitbrain as sb
from splitbrain.protocols.contract import kind_of
from splitbrain.report.run_brief import brief_report
from tests.tiers import long_except

pytestmark = pytest.mark.moderate


@pytest.mark.slow
@pytest.mark.parametrize("name", ["heartbeat", "phi-accrual", "gossip", "raft", "2pc"])
def test_a_demo_holds_without_a_warning_or_an_unexplained_count(name):
    report = "\n".join(brief_report(sb.run(name, trace=False)))
    assert "HOLDS" in report
    assert "warning" not in report and "--json" not in report


def test_the_last_transaction_of_the_commit_demo_commits():
    run = sb.run("2pc", trace=False)
    assert [*run.timeline.lines()][-1].endswith("T3 commits: n2–n4 voted yes")


def test_the_gossip_demo_says_that_its_count_is_of_live_nodes():
    assert "all 19 live nodes" in "\n".join(brief_report(sb.run("gossip", trace=False)))


@pytest.mark.slow
@pytest.mark.parametrize("seed", long_except([1, 2], range(1, 21)))
def test_phi_wins_on_a_calm_network_and_under_jitter_but_is_then_the_slowest(seed):
    run = sb.run("phi-accrual", seed=seed, trace=False, metrics=["qos"])
    t_d = {name: qos["t_d"]["value"] for name, qos in run.metrics["qos"].items()}
    assert t_d["phi"] < t_d["fixed"] < t_d["long"]

    partition_us = max(fault.at_us for fault in run.scenario.faults)
    of_live = [
        (at, seen.detector)
        for at, _, seen, _ in run.observations
        if kind_of(seen) == "Suspect" and seen.peer != "n3"
    ]
    under_jitter = Counter(name for at, name in of_live if at < partition_us)
    assert 10 * under_jitter["phi"] < under_jitter["fixed"]

    # Phi's window is still full of jitter when the partition begins.
    def noticed_us(detector):
        return fmean(at for at, name in of_live if name == detector and at >= partition_us)

    assert noticed_us("fixed") < noticed_us("long") < noticed_us("phi")
