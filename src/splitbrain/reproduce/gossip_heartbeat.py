"""Compares ``gossip-heartbeat`` with the analysis of van Renesse, Minsky and Hayden.

The paper computes the timeout T_fail for a probability of a mistake, and plots it as the detection
time. We check our closed form against that plot, and the analysis against runs of the protocol.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache
from pathlib import Path
from random import Random
from statistics import fmean
from typing import Any

from splitbrain.protocols.detectors.gossip_analysis import mistake_probability, rounds_to_fail
from splitbrain.protocols.detectors.gossip_heartbeat import GossipHeartbeat
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.protocols.values import MS, SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

_PAPER = Source("van Renesse, Minsky, Hayden, Middleware 1998, section 3", "one member has failed")
_FIGURE_1 = {
    1e-3: {3: 1.38, 11: 6.00, 26: 16.14, 59: 41.16, 88: 64.91, 200: 163.37},
    1e-6: {3: 2.54, 11: 8.76, 26: 22.37, 59: 55.23, 88: 85.66, 200: 210.30},
    1e-9: {3: 3.80, 11: 11.41, 26: 28.59, 59: 68.95, 88: 106.07, 200: 256.42},
}
"""Seconds, by the probability of a mistake and the number of members.

The paper has no table. These are vertices of the curves in its PDF, converted by the axes' ticks.
"""
_RESOLUTION_S = 0.1  # of the grid on which those vertices lie
_ROUND_US = 8 * SECOND // 250
"""A table has 8 bytes per member, and each member may send 250 bytes per second."""
_SIZES = (11, 26, 59, 88)


def _group(size: int, seed: int, **parameters: Any) -> tuple[Cluster, tuple[NodeId, ...]]:
    """Start a group whose links have a negligible latency, as the analysis assumes."""
    nodes = tuple(f"n{number}" for number in range(1, size + 1))
    cluster = Cluster(seed=seed, topology=Topology.full_mesh(nodes, LinkSpec(Constant(1))))
    for node in nodes:
        peers = tuple(other for other in nodes if other != node)
        cluster.add(node, GossipHeartbeat(me=node, peers=peers, members=nodes, **parameters))
    cluster.start()
    return cluster, nodes


@cache
def detection_seconds(size: int) -> dict[float, float]:
    """Crash a member, and return the mean time until the others' deadlines, by probability."""
    interval_us = size * _ROUND_US
    detectors = tuple(
        (str(p), FixedTimeout(rounds_to_fail(size, p) * _ROUND_US)) for p in _FIGURE_1
    )
    cluster, (crashed, *live) = _group(size, 1, interval_us=interval_us, detectors=detectors)
    crash_us = 15 * interval_us
    cluster.run_until(crash_us)
    cluster.crash(crashed)
    cluster.run_until(crash_us + detectors[0][1].timeout_us)  # its last heartbeat has spread
    watches = [cluster.nodes[node].process.watched[crashed] for node in live]
    return {
        p: fmean(watch.estimators[str(p)].deadline_us() - crash_us for watch in watches) / SECOND
        for p in _FIGURE_1
    }


def timeout_rows(sizes: Sequence[int] = _SIZES) -> Iterator[Row]:
    """Compare T_fail with figure 1, and simulate a crash in groups of these ``sizes``."""
    bandwidth = "one member has failed; 250 bytes/s per member, and 8 bytes per entry"
    plot = _PAPER.assuming(f"{bandwidth}; read from the coordinates of figure 1 in the PDF")
    limit = _PAPER.assuming(f"{bandwidth}; the limit is twice figure 1's T_fail, as in section 2")
    for p, curve in _FIGURE_1.items():
        for size, published in curve.items():
            name = f"{size} members, P = {p:g}"
            yield plot.row(f"{name}: T_fail, s", published, _timeout_s(size, p), _RESOLUTION_S)
            if size in sizes:
                detection_s = round(detection_seconds(size)[p], 2)
                yield limit.at_most(f"{name}: simulated detection, s", 2 * published, detection_s)


def _timeout_s(size: int, probability: float) -> float:
    return rounds_to_fail(size, probability) * _ROUND_US / SECOND


def falsely_suspected(size: int, rounds: int, seed: int, *, is_periodic: bool) -> int:
    """Count the live members whose first heartbeat misses somebody's timeout of ``rounds`` rounds.

    Members gossip once per interval if ``is_periodic``. Otherwise a random member gossips in each
    round, as in the analysis. One member is down from the start.
    """
    timeout_us = rounds * MS
    timing: dict[str, Any] = {"interval_us": size * MS}
    if not is_periodic:
        timing = {"interval_us": 2 * timeout_us, "first_beat_us": 2 * timeout_us}
    # Only the first heartbeat has a deadline, so that each member is tested once.
    patient = (("gossip", FixedTimeout(2 * timeout_us)),)
    cluster, nodes = _group(size, seed, detectors=patient, initial_grace_us=timeout_us, **timing)
    cluster.run_until(0)
    cluster.crash(nodes[0])
    rng = Random(seed)
    for number in range(0 if is_periodic else rounds):
        cluster.run_until(number * MS)
        cluster.nodes[rng.choice(nodes)].fire_timer_early(
            lambda timer: type(timer).__name__ == "BeatDue"
        )
    cluster.run_until(timeout_us)
    suspected = {peer for node in nodes[1:] for _, peer in cluster.nodes[node].process.suspected}
    return len(suspected - {nodes[0]})


def mistake_rows(runs: int = 2_000, size: int = 8, probability: float = 0.3) -> Iterator[Row]:
    """Compare the analysis with simulated runs, at a probability that is high enough to observe."""
    rounds = rounds_to_fail(size, probability)
    bound = round(mistake_probability(size, rounds), 4)
    name, seeds = f"{size} members, T_fail of {rounds} rounds", range(1, runs + 1)
    # Equation 3 adds up the members' probabilities, so it is exactly their expected number.
    counts = [falsely_suspected(size, rounds, seed, is_periodic=False) for seed in seeds]
    computed = "one member has failed; we computed the published value from equation 3"
    source = _PAPER.assuming(f"{computed}; a random member gossips in each round")
    yield source.mean(f"{name}: falsely suspected members", bound, counts)
    share = fmean(falsely_suspected(size, rounds, seed, is_periodic=True) > 0 for seed in seeds)
    source = _PAPER.assuming(f"{computed}; each member gossips once per interval")
    yield source.at_most(f"{name}: probability of a mistake", bound, share)


def draw(path: Path, sizes: Sequence[int] = _SIZES) -> Path:
    """Plot our version of the paper's figure 1 to ``path``, with simulated detection times."""
    from splitbrain.views.plots import style

    with style.plot_style():
        figure, (axes,) = style.new_figure([3.4])
        members = range(3, 201)
        for number, p in enumerate(_FIGURE_1):
            curve = style.curve_style(number)
            timeouts = [_timeout_s(size, p) for size in members]
            axes.plot(members, timeouts, label=f"T_fail for P(mistake) = {p:g}", **curve)
            simulated = [detection_seconds(size)[p] for size in sizes]
            axes.plot(sizes, simulated, "o", markersize=4, color=curve["color"])
        axes.plot([], [], "o", markersize=4, color="grey", label="simulated, from the crash")
        published = [point for points in _FIGURE_1.values() for point in points.items()]
        axes.plot(*zip(*published, strict=True), "x", color="grey", label="published")
        axes.set(xlabel="members", ylabel="detection time, s", xlim=(0, 205), ylim=(0, None))
        axes.legend(loc="upper left")
        note = "van Renesse et al., figure 1 · one failed member · 250 bytes/s per member · seed 1"
        style.add_title_and_note(figure, note)
        return style.save(figure, path)
