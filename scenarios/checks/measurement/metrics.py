"""The metric families that a scenario can request: detector QoS, gossip, operations and more."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING, Any

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.scenarios.checks.consensus.leadership import final_term
from splitbrain.scenarios.checks.consensus.run_facts import facts_of
from splitbrain.scenarios.checks.contracts import is_measurable, skipped_metrics
from splitbrain.scenarios.checks.dissemination.broadcast import broadcasts
from splitbrain.scenarios.checks.dissemination.rumor_traffic import RUMOR_TRAFFIC
from splitbrain.scenarios.checks.inputs.bandwidth import BANDWIDTH, bandwidth
from splitbrain.scenarios.checks.inputs.checker_inputs import (
    correct_nodes,
    down_times,
    pair_records,
    rumor_arrivals,
)
from splitbrain.scenarios.checks.inputs.cut_off_clients import owed_requests, split_by_cut_off
from splitbrain.scenarios.checks.measurement.goodput import goodput
from splitbrain.scenarios.checks.ordering import clocks, critical_sections
from splitbrain.scenarios.checks.stores.histories import operations_of
from splitbrain.scenarios.checks.training import collectives, training
from splitbrain.scenarios.checks.transactions.commit import in_doubt
from splitbrain.scenarios.checks.user_defined.user_functions import load_metric
from splitbrain.scenarios.model import OVER_SEEDS
from splitbrain.scenarios.process.plugins import Registry
from splitbrain.sim.check.agreement import LEARNED
from splitbrain.sim.check.availability import (
    summarize_operations,
    to_client_operations,
)
from splitbrain.sim.check.elections import Elections
from splitbrain.sim.check.gossip import measure_spread
from splitbrain.sim.check.outages import count_in_flight, outages_of
from splitbrain.sim.check.qos import summarise_pooled_qos
from splitbrain.sim.check.stale_reads import failed_and_stale_fractions
from splitbrain.sim.check.suspicion_timeline import PairRecord

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult


_MAX_LISTED_SUSPECTS = 10

type DetectorRecords = dict[str, list[PairRecord]]
"""What one seed adds to the metric ``qos-over-seeds``, by the detector's name."""


def measure(run: RunResult, others: Iterable[DetectorRecords] = ()) -> dict[str, Any]:
    """Compute the metrics that the scenario requests.

    ``others`` holds the `records_to_pool` of other seeds, for a metric over several seeds.
    A metric whose observations are malformed is empty; ``run.skipped_metrics`` records why.
    """
    metrics: dict[str, Any] = {}
    for family in run.scenario.metrics:
        if not is_measurable(run, family):
            metrics[family] = {}
        elif family == OVER_SEEDS:
            metrics[family] = _qos_over_seeds(run, others)
        else:
            metrics[family] = METRICS[family](run)
    run.skipped_metrics = skipped_metrics(run, metrics)
    return metrics


def with_single_run_metrics(scenario: Scenario) -> Scenario:
    """Replace the metric ``qos-over-seeds`` by the single-run metric ``qos``.

    This avoids redundant runs when the caller already runs every seed.
    """
    metrics = tuple("qos" if name == OVER_SEEDS else name for name in scenario.metrics)
    return replace(scenario, metrics=tuple(dict.fromkeys(metrics)))


def further_seeds(scenario: Scenario, seed: int) -> list[int]:
    """Return the other seeds that must be run to compute the ``qos-over-seeds`` metric."""
    if OVER_SEEDS not in scenario.metrics:
        return []
    return [other for other in scenario.seeds if other != seed]


def detector_records(run: RunResult, *, silent: bool = True) -> dict[str, list[PairRecord]]:
    """Return the checks' records, but with the outputs whose fsync is pending, as plots show."""
    has_pending = bool(run.unstored) and facts_of(run).has_pending
    return pair_records(run, silent=silent, stream=facts_of(run).stream if has_pending else None)


def records_to_pool(run: RunResult) -> DetectorRecords:
    """Return a run's records, labelled with its seed; none if its observations are malformed."""
    if not is_measurable(run, OVER_SEEDS):
        return {}
    return {
        name: [replace(record, run=str(run.seed)) for record in records]
        for name, records in detector_records(run).items()
    }


def _qos(run: RunResult) -> dict[str, Any]:
    """Measure each failure detector's quality of service (Chen et al.), pooling all node pairs.

    A *mistake* is a suspicion that begins while its target is up, other than a detector's initial
    state. A paused or partitioned node is up, and one that has not booted is not.
    ``run.metrics["qos"][detector]["t_d"]["value"]`` is the mean of T_D, in µs.

    * T_D, the detection time, lasts from a crash to permanent suspicion. ``undetected`` counts the
      crashes that a monitor missed, plus one for each dead node whose monitors are all dead too.
      ``interrupted`` counts those that a monitor had not yet detected when it crashed itself. If
      there are any of either, the report adds "if detected" to T_D.
    * T_MR, the mistake recurrence time, is the observed time of all pairs divided by the number of
      mistakes.
    * T_M is the mean duration of a mistake. A mistake that has not ended (``unfinished``) counts
      with its duration so far. T_M is then only a lower bound, and is printed with "≥".
    * P_A, the query accuracy, is the fraction of time that a live target is trusted. If a crashed
      node recovers and is still suspected for a while, that time (``inherited_us``) lowers P_A. It
      does not count as a mistake, because the suspicion was correct when it began. The same goes
      for a detector that suspects its peers when it boots.

    A confidence interval needs ten independent samples. All monitors of one target see the same
    crash, so each target counts as one sample. ``splitbrain.sim.check.qos`` describes the
    statistics.
    """
    rng = random.Random(f"bootstrap/{run.seed}")
    return {
        name: summarise_pooled_qos(records, rng=rng, by="target").to_json()
        for name, records in detector_records(run).items()
        if records
    }


def _qos_over_seeds(run: RunResult, others: Iterable[DetectorRecords] = ()) -> dict[str, Any]:
    """Measure failure-detector quality of service over all seeds, treating runs as independent."""
    pooled: dict[str, list[PairRecord]] = {}
    for of_seed in chain((records_to_pool(run),), others):
        for name, records in of_seed.items():
            pooled.setdefault(name, []).extend(records)
    return {
        name: {
            **summarise_pooled_qos(records, by="run").to_json(),
            "seeds": len({record.run for record in records}),
        }
        for name, records in pooled.items()
        if records
    }


def _qos_pairs(run: RunResult) -> dict[str, Any]:
    """Measure failure-detector quality of service for each (monitor, target) pair."""
    return {
        name: {
            f"{record.monitor}→{record.target}": summarise_pooled_qos((record,)).to_json()
            for record in records
        }
        for name, records in detector_records(run).items()
    }


def _false_suspicions(run: RunResult) -> dict[str, Any]:
    """Count each node's false suspicions, and list the live peers it suspected most often.

    These are the mistakes of ``qos``, summed over all detectors.
    """
    mistakes_by_monitor: dict[str, Counter[str]] = {}
    for record in chain.from_iterable(detector_records(run, silent=False).values()):
        if mistakes := len(record.mistakes()):
            mistakes_by_monitor.setdefault(record.monitor, Counter())[record.target] += mistakes
    most_first = sorted(mistakes_by_monitor, key=lambda node: -mistakes_by_monitor[node].total())
    return {node: _summarize_mistakes(mistakes_by_monitor[node]) for node in most_first}


def _summarize_mistakes(by_peer: Counter[str]) -> dict[str, Any]:
    return {
        "nodes": len(by_peer),
        "times": by_peer.total(),
        "whom": sorted(by_peer, key=lambda peer: -by_peer[peer])[:_MAX_LISTED_SUSPECTS],
    }


def _gossip(run: RunResult) -> dict[str, Any]:
    """Measure how well each gossip rumor spread.

    * ``residue`` is the fraction of all nodes that the rumor never reached, and ``live_residue``
      that fraction of the ``live_nodes``, which are up at the end.
    * ``traffic`` is the number of messages per node that carry the rumor, as in Demers et al.
      ``total_traffic`` counts all messages of the run instead, such as requests and feedback.
    * ``t_ave`` and ``t_last`` are the mean and the longest delay until a node had the rumor, in µs.
    """
    nodes = correct_nodes(run)
    downs = down_times(run)
    live = {node for node in nodes if all(end <= run.end_us for _, end in downs[node])}
    counter = run.attached.get(RUMOR_TRAFFIC)
    by_rumor = {}
    for rumor, informed in rumor_arrivals(run, facts_of(run).rumors).items():
        reached = {node for _, node in informed}
        messages = None if counter is None else counter.messages[rumor]
        # The rumor spread, but in an encoding that the counter cannot see, so the count is unknown.
        if not messages and len(reached) > 1:
            messages = None
        by_rumor[rumor] = {
            **measure_spread(informed, len(nodes), messages=messages).to_json(),
            "live_residue": len(live - reached) / len(live) if live else 0.0,
            "live_nodes": len(live),
            "total_traffic": run.cluster.network.sent / len(nodes),
        }
    return by_rumor


def _operations(run: RunResult) -> dict[str, Any]:
    """Measure client operations: counts by outcome and type, latency and unavailability.

    * ``ok``, ``fail``, ``info`` and ``open`` count the outcomes; an open operation never completed.
      ``reasons`` counts the ``fail`` and ``info`` outcomes by their reason, and ``by_operation``
      has the figures for each type of operation. ``in_flight`` counts the open operations that
      waited in no outage, and for no longer than ``threshold_us`` or the slowest success.
    * ``latency_us`` has ``p50``, ``p90``, ``p99``, ``p999`` and ``max`` of the successful
      operations. ``p90`` needs at least 10 samples, ``p99`` 100, and ``p999`` 1,000.
    * ``unavailable`` has ``windows`` (``from_us``, ``to_us``, ``waiting``), ``total_us``,
      ``share``, ``longest_gap_us`` and ``threshold_us``. A failure does not end a window, and
      ``idle_us`` is the part of the total in which no operation was pending.
    * ``cut_off`` has the same counts for the operations of clients whose site was down or cut off,
      if there are any. The other figures leave those out.

    Percentiles hide outages, because a blocked client sends no further requests. So the metric also
    reports the outages: the periods in which operations were pending and none succeeded, because of
    a fault or an election. Without either, a period must be longer than ``threshold_us``, which is
    ten times the median latency of the slowest type of operation before the first fault. Start-up
    is no outage, unless a fault prolongs it or it never ends. If the scenario sets
    ``unavailable_after``, every longer period counts instead, and no shorter one. Administrative
    operations do not count as successes here.
    """
    lifecycle = run.cluster.lifecycle
    counted = owed_requests(run, operations_of(run))
    served = to_client_operations(counted, lifecycle)
    threshold_us = run.scenario.unavailable_after_us
    outages = outages_of(served, run.end_us, threshold_us, run.fault_records, facts_of(run).tenures)
    connected, cut_off = split_by_cut_off(run, run.history)
    operations = to_client_operations(connected, lifecycle)
    metric = {
        **summarize_operations(operations),
        "in_flight": count_in_flight(operations, run.end_us, outages),
        "unavailable": outages.to_json(),
    }
    if cut_off:
        metric["cut_off"] = summarize_operations(to_client_operations(cut_off, lifecycle))
    return metric


def _freshness(run: RunResult) -> dict[str, Any]:
    """Measure the fractions of unsuccessful operations, stale reads and conflicting reads.

    A conflicting read returns several concurrent versions of a value (siblings).
    """
    observations = run.honest(run.observations)
    siblings = sum(kind_of(seen) == "SiblingsRead" for _, _, seen, _ in observations)
    return failed_and_stale_fractions(operations_of(run), siblings)


def _elections(run: RunResult) -> dict[str, Any]:
    """Measure each leader's tenure, and the time (µs) spent with no leader or several leaders.

    A server counts as a leader for as long as it believes that it is one, so a partitioned leader
    can overlap with its successor. The metric is empty if no node ever became leader.

    * ``leaderships`` lists each ``term``, ``node``, ``from_us``, ``to_us``, ``ended`` and
      ``leaderless_before_us``.
    * ``leaderless`` has ``total_us``, ``longest_us`` and ``spans``, and ``several_leaders`` has
      ``total_us`` and ``spans``.
    * ``elected`` counts the leaders, ``highest_term`` is the last term that any server reached, and
      ``unled_terms`` counts the terms up to it without a winner.
    """
    if not (tenures := facts_of(run).tenures):
        return {}
    return Elections(tuple(tenures), run.end_us, final_term(run)).to_json()


def _decisions(run: RunResult) -> dict[str, Any]:
    """Measure how many servers learned the consensus decision, when (µs) and in which round."""
    first: dict[str, tuple[int, Any]] = {}  # by node: the time and observation of its decision
    for at, node, seen, _ in run.honest(run.settled):
        if kind_of(seen) in LEARNED:
            first.setdefault(node, (at, seen))
    times = sorted(at for at, _ in first.values())
    rounds = [seen.round for _, seen in first.values() if type(field_of(seen, "round")) is int]
    return {
        "learned_by": len(first),
        "first_us": times[0] if times else None,
        "last_us": times[-1] if times else None,
        "rounds": max(rounds, default=None),
    }


def _maelstrom(run: RunResult) -> dict[str, Any]:
    """Measure a Maelstrom workload: outcomes, messages per operation and stable latencies."""
    from splitbrain.scenarios.checks.measurement.maelstrom_statistics import maelstrom_statistics

    return maelstrom_statistics(run)


_BUNDLED: dict[str, Callable[[RunResult], dict[str, Any]]] = {
    "qos": _qos,
    "qos-pairs": _qos_pairs,
    "false-suspicions": _false_suspicions,
    OVER_SEEDS: _qos_over_seeds,
    "gossip": _gossip,
    BANDWIDTH: bandwidth,
    "operations": _operations,
    "goodput": goodput,
    "freshness": _freshness,
    "elections": _elections,
    "in-doubt": in_doubt,
    "decisions": _decisions,
    "critical-sections": critical_sections,
    "clocks": clocks,
    "broadcasts": broadcasts,
    "collectives": collectives,
    "training": training,
    "maelstrom": _maelstrom,
}
METRICS: Registry[Callable[[RunResult], dict[str, Any]]] = Registry(
    "metrics", "a metric family", load_metric, _BUNDLED
)
