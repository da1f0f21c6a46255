"""Bounded inboxes, retry budgets and the goodput metric."""

import pytest

import splitbrain as sb
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.runner import run_scenario


def run(*changes, trace=False):
    return run_scenario(load_scenario("retry-storm", changes), 1, trace=trace)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "recovers"),
    [
        ("inbox=unbounded", False),
        ("inbox=200", False),
        ("faults=[]", True),
        ("inbox=10", True),
        ("traffic.client.retry-budget=10%", True),
    ],
)
def test_storm_ends_only_with_a_remedy(change, recovers):
    result = run(change)
    assert result.passed == recovers
    assert result.metrics["goodput"]["final_ok_per_s"] == pytest.approx(30 * recovers, rel=0.2)


@pytest.mark.parametrize(("shed", "served"), [("newest", "c1 c2 c3"), ("oldest", "c1 c4 c5")])
@pytest.mark.parametrize("trace", [False, True])
def test_full_inbox_sheds_by_its_policy(shed, served, trace):
    calls = [{"at": f"{100 + n}ms", "client": f"c{n}", "get": "x"} for n in range(1, 6)]
    traffic = {"clients": 5, "calls": calls, "client": {"attempts": 1}}
    result = run(
        f"traffic={traffic}", f"inbox={{limit: 2, shed: {shed}}}", "link.latency=1ms", trace=trace
    )
    assert [one.node for one in result.history if one.outcome.kind == "ok"] == served.split()
    assert result.metrics["goodput"]["shed_messages"] == 2
    assert result.metrics["goodput"]["ok_per_s"] == 3 / 30


def test_retries_are_limited_to_the_burst_plus_a_share_of_the_operations():
    client = "{timeout: 50ms, retry-budget: {ratio: 10%, burst: 3}}"
    traffic = f"traffic={{clients: 1, operations: 41, client: {client}}}"
    assert run(traffic, "faults=[{at: 0s, crash: n1}]").cluster.network.sent == 41 + 3 + 4


@pytest.mark.parametrize("protocol", ["raft", "pbft"])
def test_budget_applies_to_the_clients_of_other_protocols(protocol):
    traffic = "traffic={clients: 2, from: 1s, operations: 5, client: {retry-budget: 0%}}"
    result = run(
        traffic,
        f"protocol={protocol}",
        "nodes=4",
        "service=1ms",
        "duration=3s",
        "faults=[]",
        "checks=[]",
    )
    assert [one.outcome.kind for one in result.history] == ["ok"] * 10


@pytest.mark.parametrize(
    "change", ["inbox=-1", "inbox={limit: 1, shed: all}", "traffic.client.retry-budget=lots"]
)
def test_invalid_settings_are_refused_by_name(change):
    with pytest.raises(sb.ScenarioError, match=change.partition("=")[0]):
        run(change)


@pytest.mark.parametrize(
    ("protocol", "hedge", "sent"),
    [("pbft", "", 1 + 4 * (40 + 5)), ("raft", ", hedge: 9ms", 41 + 5)],
)
def test_multicast_or_hedged_retry_costs_one_token(protocol, hedge, sent):
    client = f"{{timeout: 50ms, retry-budget: 10%{hedge}}}"
    traffic = f"traffic={{clients: 1, operations: 41, client: {client}}}"
    faults = "faults=[{at: 0s, crash: [n1, n2, n3, n4]}]"
    assert run(traffic, faults, f"protocol={protocol}", "nodes=4").cluster.network.sent == sent
