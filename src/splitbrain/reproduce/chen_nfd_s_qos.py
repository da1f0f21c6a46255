"""The quality of service of the NFD-S failure detector, measured in the simulator.

Chen, Toueg, Aguilera, "On the quality of service of failure detectors", IEEE Transactions on
Computers 51(5), 2002: theorem 5 with the parameters of §7 (η = 1 s, 1% loss, exponential delays
with mean 20 ms). The closed forms are in :func:`splitbrain.reproduce.detectors.chen_quality`. A
*mistake* is the paper's term for a false suspicion.

Rare mistakes
  With δ = 2.5 s there is one mistake per million heartbeats, so 10,000 would take 10¹⁰ heartbeats.
  The runs are therefore *conditional*: a network rule repeatedly drops m consecutive heartbeats, i
  to i+m-1, the rest are lost and delayed at random, and only mistakes starting at τ_i are counted.
  Losses are independent, so a mistake starts at a freshness point with probability loss^m · p̂,
  where p̂ is the fraction of trials with a mistake. This ignores mistakes in which one of the m
  heartbeats was late rather than lost: a fraction of at most P(delay > δ - (m - 1)η)/loss, below
  0.04% in every row.
Sample sizes
  The standard error, reported in each row, is at most about a third of the 3% tolerance. Where most
  mistakes last 20 ms and a few last a second, this requires 115,000 mistakes.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from math import hypot, sqrt
from statistics import fmean, stdev
from typing import NamedTuple

from splitbrain.protocols.detectors.chen import NfdS
from splitbrain.protocols.detectors.observations import Suspect
from splitbrain.protocols.values import SECOND, NodeId
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.reproduce.detector_simulations import (
    LOSS,
    MEAN_DELAY_US,
    SIMULATION_TOLERANCE,
    Detectors,
    drop_heartbeats,
    star,
)
from splitbrain.reproduce.detectors import QUALITY
from splitbrain.sim.check.qos import Metric, summarise_pooled_qos
from splitbrain.sim.check.suspicion_timeline import PairRecord
from splitbrain.sim.links.latency import Exponential
from splitbrain.sim.links.links import LinkSpec

_CHEN = Source("Chen, Toueg, Aguilera, IEEE ToC 51(5), 2002, theorem 5, parameters of §7")


def nfd_s(deltas: Sequence[float]) -> Detectors:
    """Return an NFD-S failure detector for each safety margin δ (seconds) in ``deltas``.

    The heartbeat interval η is 1 s.
    """
    return tuple((f"{d:.2f}", NfdS(SECOND, round(d * SECOND))) for d in deltas)


# -- NFD-S, nothing forced --------------------------------------------------------------------


def nfd_s_plain(
    deltas: Sequence[float] = (1.00, 1.02), beats: int = 2_700_000, *, seed: int = 1
) -> Iterator[Row]:
    """Measure the mean time between false suspicions of the NFD-S failure detector.

    The run has 20 monitored pairs of nodes and ``beats`` heartbeats in total.
    """
    records = _watch(deltas, 20, beats // 20, seed)
    for delta, recurrence, *_ in QUALITY:
        if delta in deltas:
            found = summarise_pooled_qos(records[f"{delta:.2f}"]).t_mr
            assert found is not None
            source = _CHEN.assuming(f"20 pairs, {beats:,} heartbeats: {_describe_sample(found)}")
            name, ours = f"NFD-S delta {delta:.2f}, plain run: E(T_MR), s", found.value / SECOND
            yield source.row(name, recurrence, ours, relative=SIMULATION_TOLERANCE)


def _describe_sample(found: Metric) -> str:
    interval, text = found.interval, f"{found.n:,} mistakes"
    if interval is None:
        return text
    return f"{text}, 95 % interval {interval.low / SECOND:.6g} to {interval.high / SECOND:.6g} s"


def _watch(
    deltas: Sequence[float], pairs: int, beats: int, seed: int
) -> dict[str, list[PairRecord]]:
    detectors = nfd_s(deltas)
    link = LinkSpec(Exponential(MEAN_DELAY_US), loss=LOSS)
    cluster, names = star(pairs, link, detectors, seed)
    transitions: dict[tuple[str, NodeId], list[tuple[int, bool]]] = {
        (detector, name): [] for detector, _ in detectors for name in names
    }
    cluster.observers.append(
        lambda t, node, seen: transitions[seen.detector, node].append((t, type(seen) is Suspect))  # type: ignore[attr-defined]
    )
    cluster.start()
    end = beats * SECOND
    cluster.run_until(end)
    start = 10 * SECOND  # by then everybody has heard the first heartbeats
    return {
        detector: [PairRecord(m, "s", start, end, tuple(transitions[detector, m])) for m in names]
        for detector, _ in detectors
    }


# -- NFD-S, given that m heartbeats are lost --------------------------------------------------


@dataclass(slots=True)
class Trials:
    """The false suspicions observed in trials that drop heartbeats on purpose.

    ``count`` is the number of trials. ``lasted_us`` maps each detector to the durations of the
    suspicions that began when a dropped heartbeat was due (Chen's freshness point τ_i).
    """

    count: int
    lasted_us: dict[str, list[int]] = field(default_factory=dict)


def given_losses(
    deltas: Sequence[float],
    forced: int,
    trials: int,
    *,
    seed: int,
    pairs: int = 50,
    loss: float = LOSS,
) -> Trials:
    """Run trials of the NFD-S failure detector that each drop ``forced`` consecutive heartbeats.

    Three ordinary heartbeats are sent between trials, so that the detector trusts the sender again.
    The chance that all three are lost at random is one in a million.
    """
    period, cycles = forced + 3, -(-trials // pairs)
    detectors = nfd_s(deltas)
    link = LinkSpec(Exponential(MEAN_DELAY_US), loss=loss)
    cluster, _ = star(pairs, link, detectors, seed)
    cluster.network.rules.append(drop_heartbeats(lambda sequence: sequence % period < forced))
    found = Trials(cycles * pairs, {detector: [] for detector, _ in detectors})
    deltas_us = {detector: round(float(detector) * SECOND) for detector, _ in detectors}
    since: dict[tuple[str, NodeId], int] = {}

    def note(t: int, node: NodeId, seen: object) -> None:
        detector: str = seen.detector  # type: ignore[attr-defined]
        if type(seen) is Suspect:
            trial, off = divmod(t - deltas_us[detector], period * SECOND)
            if off == 0 and 1 <= trial <= cycles:
                since[detector, node] = t
        elif (start := since.pop((detector, node), None)) is not None:
            found.lasted_us[detector].append(t - start)

    cluster.observers.append(note)
    cluster.start()
    cluster.run_until(((cycles + 1) * period - 1) * SECOND + 40 * SECOND)
    assert not since, "a false suspicion lasted over 40 s"
    return found


class Plan(NamedTuple):
    """Settings of an NFD-S experiment that drops consecutive heartbeats on purpose.

    Gives the detectors' safety margins δ, the number of heartbeats to drop, the number of trials
    and the metrics to measure.
    """

    deltas: tuple[float, ...]
    forced: int
    trials: int
    figures: tuple[str, ...] = ("E(T_MR), s", "E(T_M), s", "P_A")


FULL = (
    Plan((1.00, 1.02), 1, 350_000),
    Plan((1.05, 1.10), 1, 750_000),
    Plan((1.25, 1.50, 2.00), 2, 130_000),
    Plan((2.50,), 3, 20_000),
)
"""The full NFD-S experiments, sized to measure every metric within 3%."""
QUICK = (
    Plan((1.00, 1.02), 1, 20_000, ("E(T_MR), s",)),
    Plan((1.25, 1.50), 2, 4_000),
    Plan((2.50,), 3, 4_000),
)
"""The NFD-S experiments that reach a standard error of at most 1% within seconds."""


def nfd_s_given_losses(*, quick: bool = False, seed: int = 1) -> Iterator[Row]:
    """Estimate the NFD-S detector's quality of service from runs with forced heartbeat losses.

    The metrics are the mean time between false suspicions E(T_MR), their mean duration E(T_M), and
    the query accuracy probability P_A.
    """
    for plan in QUICK if quick else FULL:
        found = given_losses(plan.deltas, plan.forced, plan.trials, seed=seed)
        for delta, *published, _ in QUALITY:
            if delta in plan.deltas:
                yield from _quality(found, plan, delta, *published)


def _quality(
    found: Trials, plan: Plan, delta: float, recurrence: float, duration: float, accuracy: float
) -> Iterator[Row]:
    """Yield rows that compare one detector's measured quality of service with theory.

    The query accuracy P_A is close to 1, so its tolerance is 3% of the error probability 1 - P_A.
    """
    lasted = [us / SECOND for us in found.lasted_us[f"{delta:.2f}"]]
    weight, share, mean = LOSS**plan.forced, len(lasted) / found.count, fmean(lasted)
    share_error = sqrt((1 - share) / (share * found.count))
    mean_error = stdev(lasted) / mean / sqrt(len(lasted))
    both = hypot(share_error, mean_error)
    of_rest = " of 1 - P_A, 3 % of which is allowed"
    many = f"{found.count:,} trials of weight {weight:g}, {len(lasted):,} mistakes"
    for what, published, ours, scale, error, more in (
        ("E(T_MR), s", recurrence, 1 / (weight * share), recurrence, share_error, ""),
        ("E(T_M), s", duration, mean, duration, mean_error, ""),
        ("P_A", accuracy, 1 - weight * share * mean, 1 - accuracy, both, of_rest),
    ):
        if what in plan.figures:
            source = _CHEN.assuming(f"{many}; standard error {error:.2%}{more}")
            name = f"NFD-S delta {delta:.2f}, given {plan.forced} lost: {what}"
            yield source.row(name, published, ours, SIMULATION_TOLERANCE * scale)
