"""Chandy-Lamport snapshots: both marker rules, and conservation of money in all schedules."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.client import fail, ok
from splitbrain.protocols.ordering.chandy_lamport import (
    Bank,
    Marker,
    Part,
    Pay,
    Payment,
    Recorded,
    Snapshot,
)
from splitbrain.protocols.step import Invoke, Observe, Receive, Reply, Send, step
from splitbrain.scenarios.loader import from_value, load_scenario
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.model_checking import model_of_scenario
from splitbrain.sim.explore.explorer import explore

FIRST = ("n1", 1)


def bank(me: str) -> Bank:
    return Bank(me=me, peers=tuple(name for name in ("n1", "n2", "n3") if name != me))


def test_the_marker_sending_rule() -> None:
    """A marker on each channel, after the state is recorded and before anything else."""
    n1 = bank("n1")
    assert step(n1, Invoke(1, Snapshot())) == (Send("n2", Marker(FIRST)), Send("n3", Marker(FIRST)))
    assert n1.recordings[FIRST].balance == 100


def test_the_marker_receiving_rule() -> None:
    """State is recorded at the first marker. Payments before the other markers were in flight."""
    n2 = bank("n2")
    assert step(n2, Receive("n1", Marker(FIRST))) == (
        Send("n1", Marker(FIRST)),
        Send("n3", Marker(FIRST)),
    )
    step(n2, Receive("n1", Payment(5)))  # after the marker: no part of it
    step(n2, Receive("n3", Payment(7)))
    assert step(n2, Receive("n3", Marker(FIRST))) == (
        Observe(Recorded(FIRST, 100, 7)),
        Send("n1", Part(FIRST, 107)),
    )
    assert (n2.balance, len(n2.recordings)) == (112, 0)


def test_the_client_gets_the_sum() -> None:
    n1 = bank("n1")
    step(n1, Invoke(4, Snapshot()))
    step(n1, Receive("n2", Marker(FIRST)))
    step(n1, Receive("n2", Part(FIRST, 80)))
    step(n1, Receive("n3", Marker(FIRST)))
    assert step(n1, Receive("n3", Part(FIRST, 120))) == (Reply(4, ok(300)),)


def test_overdraft_is_rejected() -> None:
    assert step(bank("n1"), Invoke(1, Pay("n2", 101))) == (Reply(1, fail("n1 has 100")),)


@pytest.mark.moderate
@pytest.mark.parametrize(("network", "verdict"), [("fifo", "ok"), ("multiset", "violated")])
def test_snapshots_are_consistent_only_on_fifo_channels(network: str, verdict: str) -> None:
    """Two payments during a snapshot; on links that do not keep the order, money is lost."""
    calls: list[dict[str, Any]] = [
        {"at": "0s", "node": "n1", "invoke": "Snapshot"},
        {"at": "0s", "node": "n2", "invoke": "Pay", "with": {"to": "n3", "amount": 5}},
        {"at": "0s", "node": "n3", "invoke": "Pay", "with": {"to": "n1", "amount": 7}},
    ]
    raw = {
        "name": "all", "title": "Two payments", "protocol": "chandy-lamport", "nodes": 3,
        "parameters": {"pay": None}, "link": {"latency": "1ms"}, "checks": ["snapshots"],
        "workload": calls, "duration": "1s",
    }  # fmt: skip
    model, _ = model_of_scenario(from_value(raw), network=network)
    found = explore(model)
    assert found.results["snapshots"].verdict == verdict
    assert network != "fifo" or found.unique == 1_334


@pytest.mark.moderate
def test_snapshot_results_match_the_checker_totals() -> None:
    run = run_scenario(load_scenario("chandy-lamport"), 2, trace=False)
    assert {record.outcome for record in run.history} == {ok(500)}
    wrong = run_scenario(
        load_scenario("chandy-lamport", ["mistake=polls-balances"]), 2, trace=False
    )
    assert len({record.outcome for record in wrong.history}) > 2


def test_payment_outside_the_recorded_channels_fails() -> None:
    assert step(bank("n2"), Invoke(1, Pay("n2", 5))) == (Reply(1, fail("n2 is not a peer of n2")),)


@pytest.mark.parametrize("setting", ["pay=0ms", "most=-3"])
def test_invalid_parameters_are_rejected(setting: str) -> None:
    with pytest.raises(ScenarioError, match=setting.partition("=")[0]):
        load_scenario("chandy-lamport", [f"parameters.{setting}"])
