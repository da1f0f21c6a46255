"""Published failure detector results, compared with simulated runs.

Counts the suspicions raised by :class:`~splitbrain.protocols.detectors.heartbeat.PushHeartbeat` on
a :class:`~splitbrain.sim.cluster.Cluster`. Covers fixed timeouts at scale and the detection times
of well-known configurations; NFD-S is in :mod:`splitbrain.reproduce.chen_nfd_s_qos`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from math import log

from splitbrain.protocols.derived_defaults import fix_defaults
from splitbrain.protocols.detectors.estimator import Estimator
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.detectors.observations import Suspect
from splitbrain.protocols.detectors.phi_presets import cassandra
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.reproduce.detectors import COMPUTED, CRASHES
from splitbrain.sim.check.stats import poisson_rate_interval
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import PASS as LET_PASS
from splitbrain.sim.cluster.network_rules import CallableRule, Drop, Envelope, Stage, Verdict
from splitbrain.sim.links.latency import Constant, Latency, Uniform
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

LOSS, MEAN_DELAY_US = 0.01, 20 * MS
SIMULATION_TOLERANCE = 0.03
Detectors = tuple[tuple[str, Estimator], ...]


def star(
    monitors: int, link: LinkSpec, detectors: Detectors, seed: int
) -> tuple[Cluster, tuple[NodeId, ...]]:
    """Build a cluster with one heartbeat sender and ``monitors`` nodes that monitor it.

    The sender sends one heartbeat per second, starting at t = 1 s. Returns the cluster and the
    names of the monitors.
    """
    names = tuple(f"m{number}" for number in range(1, monitors + 1))
    cluster = Cluster(seed=seed, topology=Topology.full_mesh(("s", *names), link))
    sender = PushHeartbeat(
        me="s", peers=names, monitors=(), detectors=detectors, first_beat_us=SECOND
    )
    cluster.add("s", sender)
    for name in names:
        monitor = PushHeartbeat(
            me=name,
            peers=(),
            monitors=("s",),
            detectors=fix_defaults(detectors),  # those for the sender's interval, not this one
            interval_us=1 << 50,
            initial_grace_us=10 * SECOND,
        )
        cluster.add(name, monitor)
    return cluster, names


def drop_heartbeats(chosen: Callable[[int], bool]) -> CallableRule:
    """Return a network rule that drops heartbeats whose sequence number satisfies ``chosen``."""

    def decide(envelope: Envelope, stage: Stage) -> Verdict:
        if stage == "sent" and chosen(envelope.message.sequence):  # type: ignore[attr-defined]
            return Drop("forced")
        return LET_PASS

    return CallableRule(decide)


# -- fixed timeouts at scale ------------------------------------------------------------------


def false_alarms(nodes: int = 100, natural: int = 102, *, seed: int = 1) -> Iterator[Row]:
    """Measure the false positive rate of a timeout that tolerates two lost heartbeats in a row.

    Three losses in a row are rare, so this uses importance sampling. In each trial, two heartbeats
    are always dropped and the third is lost at random; the trial is weighted by the square of the
    loss probability. ``natural`` is the number of trials per pair of nodes.
    """
    alarms, lost, chances = count_false_positives(nodes, natural, seed)
    pairs, weight = nodes * (nodes - 1), LOSS**2
    exposure = chances / weight  # equivalent number of unconditioned heartbeats
    per_beat = alarms / exposure
    interval = poisson_rate_interval(alarms, exposure * SECOND / (9_900 * SECOND))
    assert interval is not None
    source = Source("counted: 100 nodes, 1 % loss, three losses in a row")
    every = "seconds between false positives, 9,900 pairs at 1 Hz"
    beats = source.assuming(
        "the published value counts every beat that ends three losses, here p³ of all beats; "
        f"{lost:,} losses in {chances:,} trials of weight {weight:g}"
    )
    ours = chances / (lost * weight * 9_900)
    yield beats.row(
        f"{every}: by beats", 1 / (9_900 * LOSS**3), ours, relative=SIMULATION_TOLERANCE
    )
    suspicions = source.assuming(
        "a longer run of losses is one alarm: p³(1 - p) of all beats; "
        f"{alarms:,} alarms in {chances:,} trials of weight {weight:g} ({pairs:,} pairs); Poisson "
        f"95 % interval {1 / interval.high:.4g} to {1 / interval.low:.4g} s"
    )
    ours = 1 / (per_beat * 9_900)
    yield from suspicions.rows(
        every,
        ("by suspicions", 1 / (9_900 * LOSS**3 * (1 - LOSS)), ours),
        ("by suspicions, against p³", 1 / (9_900 * LOSS**3), ours),
        relative=SIMULATION_TOLERANCE,
    )


def count_false_positives(count: int, natural: int, seed: int) -> tuple[int, int, int]:
    """Simulate all-to-all heartbeats; return the counts of false positives, losses and trials."""
    names = tuple(f"n{number}" for number in range(1, count + 1))
    detectors: Detectors = (("timeout", FixedTimeout(3 * SECOND + 100 * MS)),)
    link = LinkSpec(Constant(1 * MS), loss=LOSS)
    cluster = Cluster(seed=seed, topology=Topology.full_mesh(names, link))
    for at, name in enumerate(names):
        peers = names[:at] + names[at + 1 :]
        cluster.add(
            name, PushHeartbeat(me=name, peers=peers, detectors=detectors, initial_grace_us=None)
        )
    cluster.network.rules.append(drop_heartbeats(lambda sequence: sequence % 3 != 1))
    alarms = 0

    def note(t: int, node: NodeId, seen: object) -> None:
        nonlocal alarms
        alarms += type(seen) is Suspect

    cluster.observers.append(note)
    cluster.start()
    first = SECOND + 2 * MS  # skip each node's first heartbeat, which follows no forced loss
    cluster.run_until(first)
    lost_before = cluster.network.dropped.get("loss", 0)
    cluster.run_until(first + 3 * natural * SECOND + SECOND)
    lost = cluster.network.dropped.get("loss", 0) - lost_before
    return alarms, lost, count * (count - 1) * natural


# -- from a crash to the suspicion ------------------------------------------------------------


def _silence(
    detector: Estimator, beats: int, latency: Latency, seed: int = 1
) -> tuple[int, Estimator]:
    """Crash a heartbeat sender and measure how long its monitor takes to suspect it.

    Returns the time in µs since the last heartbeat arrived, and the detector's final estimator.

    The sender crashes between two heartbeats, after the earlier one has arrived.
    """
    cluster, _ = star(1, LinkSpec(latency), (("d", detector),), seed)
    suspicions: list[int] = []
    cluster.observers.append(
        lambda t, node, seen: suspicions.append(t) if type(seen) is Suspect else None
    )
    cluster.start()
    cluster.run_until(beats * SECOND + SECOND // 2)
    before = len(suspicions)
    cluster.crash("s")
    cluster.run_until((beats + 60) * SECOND)
    process: PushHeartbeat = cluster.nodes["m1"].process
    estimator = process.watched["s"].estimators["d"]
    (when,) = suspicions[before:]
    assert estimator.last_us is not None
    return when - estimator.last_us, estimator


def crash_to_suspicion() -> Iterator[Row]:
    """Compare simulated and published crash detection times of well-known failure detectors."""
    regular = "1,100 heartbeats 1 s apart, constant latency, then a crash; window full"
    for name, published, detector, beats in CRASHES:
        source = COMPUTED.assuming(regular if beats > 1 else "one heartbeat, then a crash")
        ours = _silence(detector, beats, Constant(1 * MS))[0] / MS
        yield source.row(f"{name}: last beat to suspicion in a run, ms", published, ours, 0.06)


def cassandra_intervals(*, seed: int = 1) -> Iterator[Row]:
    """Check that Cassandra's detector suspects a node after 8·ln 10 mean heartbeat intervals.

    The result must hold even if the heartbeats have jitter.
    """
    silence, estimator = _silence(cassandra(), 1100, Uniform(10 * MS, 30 * MS), seed)
    mean_us = estimator.window.mean  # type: ignore[attr-defined]
    source = Source(
        "Apache Cassandra, gms/FailureDetector.java: phi_convict_threshold 8, PHI_FACTOR",
        f"latency 10 to 30 ms, mean of the last 1,000 intervals {mean_us / MS:.3f} ms",
    )
    name = "Cassandra: silence to conviction, in mean intervals"
    yield source.row(name, 8 * log(10), silence / mean_us, relative=1e-3)
