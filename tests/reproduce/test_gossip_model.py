"""The fast model and the protocol are the same epidemic."""

from __future__ import annotations

from collections.abc import Callable
from itertools import accumulate
from math import exp
from random import Random
from statistics import mean, stdev
from typing import Any

import pytest

from splitbrain.protocols.api import MS, SECOND
from splitbrain.protocols.client import ok
from splitbrain.protocols.dissemination.rumor import (
    Learned,
    Publish,
    Pull,
    Push,
    RumorMongering,
    count_rumors,
)
from splitbrain.reproduce.gossip_exact import expected_rounds
from splitbrain.reproduce.gossip_model import (
    Epidemic,
    Interest,
    pull_rumor,
    push_rumor,
)
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import PASS, CallableRule, Envelope, Stage, Verdict
from splitbrain.sim.links.latency import Uniform
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology
from tests.protocols.dissemination.driver import Driver

pytestmark = pytest.mark.moderate


@pytest.mark.slow
def test_push_leaves_a_residue_of_e_to_the_minus_traffic() -> None:
    """The residue is e^-m in every variant, since each update picks its target uniformly."""
    rng = Random(3)
    for interest in (Interest(1), Interest(2), Interest(2, False, True), Interest(3, False)):
        runs = [push_rumor(1_000, rng, interest) for _ in range(80)]
        gaps = [run.residue - exp(-run.traffic) for run in runs]
        # 1/n is the granularity of s, and the difference between (1 - 1/n)^(nm) and e^-m is less
        assert abs(mean(gaps)) < 3 * stdev(gaps) / 80**0.5 + 0.001, interest


@pytest.mark.slow
def test_push_with_a_connection_limit_does_better_but_not_as_well_as_the_limit_law() -> None:
    """e^(-m/(1-1/e)) < s < e^-m: the law holds while all sites push, not at the two ends."""
    rng = Random(3)
    for k in (1, 2, 3):
        runs = [push_rumor(1_000, rng, Interest(k), limit=1) for _ in range(30)]
        residue, traffic = mean(r.residue for r in runs), mean(r.traffic for r in runs)
        assert exp(-traffic / (1 - exp(-1))) < residue < exp(-traffic)


@pytest.mark.slow
def test_pull_leaves_far_less_than_push_at_equal_traffic() -> None:
    rng = Random(3)
    runs = [pull_rumor(1_000, rng, Interest(1)) for _ in range(20)]
    assert mean(r.residue for r in runs) < exp(-mean(r.traffic for r in runs)) / 2


def driven(n: int, seed: int, **parameters: Any) -> tuple[Epidemic, dict[tuple[int, int], int]]:
    """Spread one rumour using the protocol's handlers; return the epidemic and its contacts."""
    members = tuple(f"n{i}" for i in range(n))
    sites = {me: RumorMongering(me=me, members=members, **parameters) for me in members}
    driver = Driver(sites, seed=seed)
    assert driver.invoke("n0", Publish("r")) == ok()
    curve, cycle = [1], 0
    while any(site.hot for site in sites.values()):
        cycle += 1
        driver.run_until((cycle + 1) * SECOND - 1)
        curve.append(sum("r" in site.known for site in sites.values()))
    updates = sum(count_rumors(message) for _, _, message in driver.sends)
    calls = {
        (m.cycle, int(src[1:])): int(dst[1:])
        for src, dst, m in driver.sends
        if isinstance(m, Push | Pull)
    }
    return Epidemic(n, tuple(curve), updates), calls


@pytest.mark.parametrize("k", [1, 2, 4])
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_push_the_same_calls_make_the_same_epidemic(k: int, seed: int) -> None:
    ours, calls = driven(150, seed, k=k)
    model = push_rumor(150, Random(0), Interest(k), partner=lambda cycle, site: calls[cycle, site])
    assert same(model, ours)


@pytest.mark.parametrize("k", [1, 2, 3])
def test_push_blind_the_same_calls_make_the_same_epidemic(k: int) -> None:
    ours, calls = driven(150, 1, k=k, removal="blind")
    interest = Interest(k, feedback=False)
    model = push_rumor(150, Random(0), interest, partner=lambda cycle, site: calls[cycle, site])
    assert same(model, ours)


@pytest.mark.parametrize("k", [1, 2, 3])
def test_pull_the_same_calls_make_the_same_epidemic(k: int) -> None:
    ours, calls = driven(100, 1, mode="pull", k=k)
    model = pull_rumor(100, Random(0), Interest(k), partner=lambda cycle, site: calls[cycle, site])
    assert same(model, ours)


def same(model: Epidemic, ours: Epidemic) -> bool:
    """Assert equal curves and traffic; the protocol stops spreading only at the end of a cycle."""
    length = len(model.curve)
    after = set(ours.curve[length:])
    return (
        model.curve == ours.curve[:length]
        and after <= {model.curve[-1]}
        and model.updates == ours.updates
    )


def gossiping(n: int, seed: int, **parameters: Any) -> Cluster:
    """A cluster with latencies of 1 to 20 ms and cycles of 1 s, not started."""
    members = tuple(f"n{i}" for i in range(n))
    link = LinkSpec(Uniform(1 * MS, 20 * MS))
    cluster = Cluster(seed=seed, topology=Topology.full_mesh(members, link))
    for me in members:
        cluster.add(me, RumorMongering(me=me, members=members, **parameters))
    return cluster


def simulated(n: int, seed: int, **parameters: Any) -> Epidemic:
    """Simulate the spread of one rumour."""
    cluster = gossiping(n, seed, **parameters)
    learned, updates = [0] * 200, 0

    def count(envelope: Envelope, stage: Stage) -> Verdict:
        nonlocal updates
        updates += count_rumors(envelope.message) if stage == "sent" else 0
        return PASS

    def note(at_us: int, node: str, told: object) -> None:
        learned[at_us // SECOND] += isinstance(told, Learned)

    cluster.network.rules.append(CallableRule(count))
    cluster.observers.append(note)
    cluster.start()
    cluster.invoke("n0", Publish("r"))
    cycle = 0
    while any(node.process.hot for node in cluster.nodes.values()):
        cycle += 1
        cluster.run_until((cycle + 1) * SECOND - 1)
    return Epidemic(n, tuple(accumulate(learned)), updates)


Variant = tuple[dict[str, Any], Callable[[int, Random], Epidemic]]

PUSH: Variant = ({"k": 2}, lambda n, rng: push_rumor(n, rng, Interest(2)))

BLIND: Variant = (
    {"k": 3, "removal": "blind", "counting": "coin"},
    lambda n, rng: push_rumor(n, rng, Interest(3, feedback=False, coin=True)),
)

COIN: Variant = (
    {"k": 2, "counting": "coin"},
    lambda n, rng: push_rumor(n, rng, Interest(2, coin=True)),
)

LIMIT: Variant = (
    {"k": 2, "connection_limit": 1},
    lambda n, rng: push_rumor(n, rng, Interest(2), limit=1),
)

PULL: Variant = ({"k": 1, "mode": "pull"}, lambda n, rng: pull_rumor(n, rng, Interest(1)))

VARIANTS = [PUSH, BLIND, COIN, LIMIT, PULL]

NAMES = ["push", "blind coin", "coin", "connection limit", "pull"]


def assert_same_in_the_mean(variant: Variant, n: int, runs: int, model_runs: int) -> None:
    """Assert that residue, traffic and t_last agree within 3.5 standard errors.

    Over 5 variants and 3 metrics the false positive probability is below 1%, and seeds are fixed.
    """
    parameters, model = variant
    ours = [simulated(n, seed, **parameters) for seed in range(runs)]
    rng = Random(5)
    theirs = [model(n, rng) for _ in range(model_runs)]
    figures = ("residue", "t_last") if parameters.get("connection_limit") else FIGURES
    for figure in figures:
        got = [float(getattr(epidemic, figure)) for epidemic in ours]
        expected = [float(getattr(epidemic, figure)) for epidemic in theirs]
        error = stdev(expected) * (1 / runs + 1 / model_runs) ** 0.5
        assert abs(mean(got) - mean(expected)) < 3.5 * error, figure


FIGURES = ("residue", "traffic", "t_last")


@pytest.mark.slow
@pytest.mark.parametrize("variant", VARIANTS, ids=NAMES)
def test_the_protocol_agrees_with_the_model(variant: Variant) -> None:
    assert_same_in_the_mean(variant, n=100, runs=12, model_runs=300)


@pytest.mark.long
@pytest.mark.slow
@pytest.mark.parametrize("variant", VARIANTS, ids=NAMES)
def test_the_protocol_agrees_with_the_model_at_the_size_of_the_tables(variant: Variant) -> None:
    assert_same_in_the_mean(variant, n=1_000, runs=30, model_runs=300)


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["push", "pull", "push-pull"])
def test_a_rumor_without_removal_needs_the_rounds_of_the_chain(mode: Any) -> None:
    rounds = []
    for seed in range(20):
        rounds.append(rounds_in_the_simulator(50, seed, mode=mode, k=None))
    error = stdev(rounds) / len(rounds) ** 0.5
    assert abs(mean(rounds) - expected_rounds(50, mode)) < 3.5 * error


@pytest.mark.slow
def test_with_random_phases_a_rumor_is_quicker_than_in_lockstep() -> None:
    """A node informed in the middle of a period can forward the rumour within that period."""
    lockstep = [rounds_in_the_simulator(100, seed, k=None) for seed in range(12)]
    scattered = [rounds_in_the_simulator(100, seed, k=None, phase="random") for seed in range(12)]
    assert mean(scattered) < mean(lockstep)


def rounds_in_the_simulator(n: int, seed: int, **parameters: Any) -> int:
    cluster = gossiping(n, seed, **parameters)
    cluster.start()
    cluster.invoke("n0", Publish("r"))
    cycle = 0
    while not all("r" in node.process.known for node in cluster.nodes.values()):
        cycle += 1
        cluster.run_until((cycle + 1) * SECOND - 1)
    return cycle
