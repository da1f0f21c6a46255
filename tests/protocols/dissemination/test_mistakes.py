"""Each seeded gossip bug is caught by a test that the correct protocol passes."""

from __future__ import annotations

from functools import cache
from random import Random
from statistics import mean, stdev
from typing import Any

import pytest

from splitbrain.protocols.api import SECOND
from splitbrain.protocols.client import ok
from splitbrain.protocols.dissemination.anti_entropy import (
    AntiEntropy,
    Delete,
    ExchangeDue,
    Get,
    Put,
)
from splitbrain.protocols.dissemination.rumor import Publish, RumorMongering, count_rumors
from splitbrain.protocols.dissemination.rumor_messages import Feedback, Push
from splitbrain.protocols.seeded_bugs.dissemination import (
    ArrivalWins,
    CountsFromOneAgain,
    CountsNeeded,
    CyclesByClockAlone,
    DeletesWithoutCertificate,
    JudgesOnArrival,
    KeepsOwnOnTie,
    NeverSetsBack,
)
from splitbrain.protocols.step import (
    Fire,
    Invoke,
    Receive,
    Send,
    Start,
    durable_state,
    recovered,
    step,
)
from splitbrain.reproduce.gossip_model import Interest, push_rumor
from tests.protocols.dissemination.driver import Driver, converged

SITES, K, RUNS = 200, 4, 8


def spread(kind: type[RumorMongering], seed: int, cycles: int = 60) -> Driver:
    members = tuple(f"n{i}" for i in range(SITES))
    driver = Driver({me: kind(me=me, members=members, k=K) for me in members}, seed=seed)
    driver.invoke("n0", Publish("r"))
    driver.run_until(cycles * SECOND)
    return driver


def traffic(driver: Driver) -> float:
    return sum(count_rumors(message) for _, _, message in driver.sends) / SITES


@cache
def model_traffic() -> list[float]:
    rng = Random(1)
    return [push_rumor(SITES, rng, Interest(K)).traffic for _ in range(400)]


def differs_from_the_model(kind: type[RumorMongering]) -> bool:
    """Whether the traffic of some runs is more than 4 standard errors off the model's."""
    model = model_traffic()
    ours = [traffic(spread(kind, seed)) for seed in range(RUNS)]
    error = stdev(model) * (1 / RUNS + 1 / len(model)) ** 0.5
    return bool(abs(mean(ours) - mean(model)) > 4 * error)


@pytest.mark.slow
def test_the_right_counter_has_the_traffic_of_the_model() -> None:
    assert not differs_from_the_model(RumorMongering)


@pytest.mark.slow
@pytest.mark.parametrize("kind", [NeverSetsBack, JudgesOnArrival])
def test_buggy_counters_deviate_from_the_model_traffic(kind: type[RumorMongering]) -> None:
    assert differs_from_the_model(kind)


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "dies_down"), [(RumorMongering, True), (CountsNeeded, False)])
def test_the_rumor_dies_down(kind: type[RumorMongering], dies_down: bool) -> None:
    driver = spread(kind, seed=1)
    assert driver.quiet is dies_down
    assert any(site.hot for site in driver.nodes.values()) is not dies_down


def three(kind: type[AntiEntropy], **parameters: Any) -> Driver:
    members = ("n1", "n2", "n3")
    return Driver({me: kind(me=me, members=members, **parameters) for me in members}, seed=1)


@pytest.mark.parametrize(
    ("kind", "value"), [(AntiEntropy, None), (DeletesWithoutCertificate, "old")]
)
def test_what_was_deleted_stays_deleted(kind: type[AntiEntropy], value: Any) -> None:
    driver = three(kind)
    driver.invoke("n1", Put("x", "old"))
    driver.run_until(20 * SECOND)
    assert driver.invoke("n1", Delete("x")) == ok()
    driver.run_until(40 * SECOND)
    assert [driver.invoke(node, Get("x")) for node in driver.nodes] == [ok(value)] * 3


def written_again(kind: type[AntiEntropy], writer: str, away: tuple[str, ...] = ()) -> bool:
    """Return whether a write survives an expired deletion that is dormant at n2 and n3."""
    keep = {"retention_us": 10 * SECOND, "retention_sites": 2, "dormant_us": 1000 * SECOND}
    driver = three(kind, **keep)
    driver.invoke("n1", Put("x", "older"))
    driver.invoke("n1", Put("x", "old"))
    driver.run_until(9 * SECOND)
    driver.down = frozenset(away)
    driver.invoke("n1", Delete("x"))
    driver.run_until(40 * SECOND)
    driver.down = frozenset()
    driver.invoke(writer, Put("x", "new"))
    for node in away:
        driver.do(node, Start())
    driver.run_until(80 * SECOND)
    values = [driver.invoke(node, Get("x")) for node in driver.nodes]
    return values == [ok("new")] * 3


@pytest.mark.parametrize("writer", ["n1", "n2", "n3"])
@pytest.mark.parametrize("away", [(), ("n3",)])
def test_a_write_after_a_deletion_that_expired_stays(writer: str, away: tuple[str, ...]) -> None:
    """A dormant certificate cancels only older copies, such as an absent site's (§2.1)."""
    assert written_again(AntiEntropy, writer, away)


def test_counts_from_one_again() -> None:
    assert not written_again(CountsFromOneAgain, "n1")


@pytest.mark.parametrize(("kind", "right"), [(AntiEntropy, True), (ArrivalWins, False)])
def test_an_old_copy_does_not_overwrite_a_newer_value(kind: type[AntiEntropy], right: bool) -> None:
    driver = Driver({me: kind(me=me, members=("n1", "n2"), mode="push") for me in ("n1", "n2")})
    driver.invoke("n1", Put("x", "old"))
    driver.run_until(20 * SECOND)
    assert driver.invoke("n2", Get("x")) == ok("old")
    driver.invoke("n1", Put("x", "new"))
    driver.do("n2", Fire(ExchangeDue()))  # n2 is the first to push: it has not heard yet
    driver.run_until(driver.now_us + 2 * driver.latency_us)
    assert (driver.invoke("n1", Get("x")) == ok("new")) is right


@pytest.mark.parametrize(("kind", "right"), [(AntiEntropy, True), (KeepsOwnOnTie, False)])
def test_sites_agree_after_two_writes_at_once(kind: type[AntiEntropy], right: bool) -> None:
    driver = three(kind)
    driver.invoke("n1", Put("x", "mine"))
    driver.invoke("n2", Put("x", "yours"))
    driver.run_until(60 * SECOND)
    assert converged(driver.nodes.values()) is right


def test_cycles_by_clock_alone() -> None:
    """A rumor known before the cycle is not needed, even after a clock jump (§1.4)."""
    for kind in (RumorMongering, CyclesByClockAlone):
        site = kind(me="n1", members=("n1", "n2"))
        step(site, Start(), now_us=100 * SECOND)
        step(site, Invoke(1, Publish("r")), now_us=100 * SECOND)
        again = recovered(site, durable_state(site))
        step(again, Start(), now_us=10 * SECOND)  # its clock was set back
        told = step(again, Receive("n2", Push(("r",), 10)), now_us=11 * SECOND)
        needed = ("r",) if kind is CyclesByClockAlone else ()
        known = () if needed else ("r",)
        assert told == (Send("n2", Feedback(10, needed=needed, known=known)),)
