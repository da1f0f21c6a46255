"""Derives the guarantees of a heartbeat failure detector in a scenario, and their time bounds."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from math import ceil, log
from typing import Any

from splitbrain.protocols.derived_defaults import is_default
from splitbrain.protocols.detectors.estimator import Estimator
from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.auto.fault_model import fault_model
from splitbrain.scenarios.checks.network_summary import Network
from splitbrain.scenarios.checks.rounding import round_up
from splitbrain.scenarios.completion.conditions import (
    RISK,
    Conditions,
    planned_end_us,
)
from splitbrain.scenarios.completion.detector_bounds import Arrivals, arrivals_of, timeouts_of
from splitbrain.scenarios.completion.guarantees import (
    Guarantee,
    first_reason,
    unmodelled_parameters,
)
from splitbrain.scenarios.completion.reasons import Reason, with_aside
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runs.fault_entries import name_fault
from splitbrain.sim.faults.faults import CrashLoop, Fire, Recover, Restart
from splitbrain.sim.topology.topology import GraphTopology
from splitbrain.sim.units import format_duration


def detector_guarantees(
    scenario: Scenario, node: Any, conditions: Conditions
) -> Iterator[Guarantee]:
    """Yield the guarantees of each of a node's detectors."""
    interval_us = node.interval_us
    network = conditions.network
    arrivals = arrivals_of(scenario, conditions, interval_us, node.estimator_reset_gap_us)
    first_beat = node.first_beat_us or 0
    first_beat_us = first_beat if isinstance(first_beat, int) else first_beat[1]
    # A late start delays every heartbeat, for an estimator that expects them at fixed times.
    late_us = max(0, first_beat_us - interval_us)
    delayed = Network(network.fastest_us + late_us, network.slowest_us + late_us, network.loss)
    arrivals = replace(arrivals, network=delayed)
    grace_us = 0 if is_default(node.initial_grace_us) else node.initial_grace_us or 0
    # The last heartbeat before a crash, or the first after a fault, is up to this far away.
    heard_us = max(interval_us, first_beat_us) + network.slowest_us
    unmodelled = first_reason(*_why_unmodelled(scenario, node, conditions))
    orphaned = _why_orphaned(scenario, conditions)
    has_crash = bool(conditions.max_down or conditions.nemesis_us)
    longest_outage_us = _longest_outage_us(scenario) if scenario.release.demands_service else 0
    hidden = Reason.HIDDEN_OUTAGE(delay=format_duration(arrivals.stale_us))

    for name, fresh in node.detectors:
        longest_us, mistaken_us, unbounded = timeouts_of(fresh, arrivals)
        unknown = unmodelled or unbounded
        first_us = 0 if unbounded else node.first_heartbeat_timeout_us(name)
        # The trial heartbeats are a sample. In particular they have no jitter, from which an
        # estimator may learn a somewhat longer timeout, so leave a margin.
        timeout_us = max(longest_us, first_us, grace_us) * 11 // 10
        detection_us = timeout_us + heard_us + 2 * (node.max_local_pause_us or 0)
        bound_us = max(detection_us, (mistaken_us or 0) + 2 * heard_us)
        unsettled = first_reason(unknown, conditions.endless)
        too_short = _why_too_short(fresh, arrivals) if mistaken_us is None else ""
        inaccurate = first_reason(
            conditions.byzantine, conditions.endless, conditions.lossy, unknown, too_short
        )
        incomplete = unknown or orphaned
        guarantee = partial(Guarantee, detector=name if len(node.detectors) > 1 else "")

        # Where only one half of ◇P can be demanded, that half replaces it.
        has_only_completeness = bool(inaccurate) and not incomplete
        imperfect = inaccurate or incomplete
        # Detection counts from a crash, when a fault may be holding back heartbeats.
        timely_us = bound_us + arrivals.stale_us
        is_outage_long = longest_outage_us > conditions.with_drift(timely_us) and not unknown
        untimely = first_reason(unsettled, too_short, orphaned)
        visible = _visible_check(scenario, node, conditions, detection_us, is_hasty=bool(too_short))
        # The bound of completeness is known, but no outage lasts that long.
        has_only_short_outages = (
            visible == "strong-completeness"
            and has_only_completeness
            and not has_crash
            and not (is_outage_long and not untimely)
        )
        if has_only_completeness and not (has_crash or has_only_short_outages):
            aside = "completeness alone needs a node that crashes for good"
            imperfect = with_aside(imperfect, aside)
        yield guarantee(
            "eventually-perfect",
            bound_us,
            imperfect,
            lacks_only_bound=visible == "eventually-perfect",
        )
        lacks_completeness_bound = visible == "strong-completeness" and bool(unknown)
        yield guarantee(
            "strong-completeness",
            detection_us + arrivals.stale_us,
            incomplete,
            is_in_auto=(has_only_completeness and has_crash) or lacks_completeness_bound,
            why_not_in_auto=Reason.SHORT_OUTAGE() if has_only_short_outages else "",
            lacks_only_bound=lacks_completeness_bound or has_only_short_outages,
        )
        # The checks above look only at the nodes that stay down.
        is_outage_hidden = bound_us < longest_outage_us and not (is_outage_long or unknown)
        has_untimed_outage = (
            bool(unknown)
            and longest_outage_us > interval_us
            and scenario.release.checks_all_unknown_bounds
        )
        is_hasty = bool(too_short) and not unbounded
        is_ruled_out = bool(conditions.byzantine or conditions.endless or is_hasty or orphaned)
        yield guarantee(
            "timely-detection",
            timely_us,
            untimely,
            is_in_auto=is_outage_long or has_untimed_outage,
            lacks_only_bound=has_untimed_outage and not is_ruled_out,
            why_not_in_auto=hidden if is_outage_hidden else "",
            options=_tolerated_mistakes(scenario, arrivals, heard_us),
        )
        lacks_accuracy_bound = visible == "eventual-strong-accuracy" and bool(unknown)
        yield guarantee(
            "eventual-strong-accuracy",
            bound_us,
            inaccurate,
            is_in_auto=(bool(orphaned) and not inaccurate) or lacks_accuracy_bound,
            lacks_only_bound=lacks_accuracy_bound,
        )


def _visible_check(
    scenario: Scenario, node: Any, conditions: Conditions, detection_us: int, *, is_hasty: bool
) -> str:
    """Return the strongest check that a run can be seen to meet without a bound, or "".

    A detector ``is_hasty`` if its timeout can be too short for a heartbeat that is on time.
    """
    if conditions.byzantine or not scenario.release.checks_unknown_bounds:
        return ""
    has_crash = bool(conditions.max_down or conditions.nemesis_us)
    outage_us = _longest_outage_us(scenario)
    is_complete = node.initial_grace_us is not None and not _why_orphaned(scenario, conditions)
    if is_hasty or conditions.endless or conditions.lossy or conditions.has_heavy_tail:
        may_detect = has_crash or outage_us > node.interval_us
        return "strong-completeness" if is_complete and may_detect else ""
    if is_complete and (has_crash or outage_us > detection_us):
        return "eventually-perfect"
    return "eventual-strong-accuracy"


def _why_too_short(fresh: Estimator, arrivals: Arrivals) -> str:
    """Say why an estimator may never stop suspecting a live peer."""
    without_offsets = timeouts_of(fresh, replace(arrivals, skew_us=0))
    if without_offsets.mistaken_us is None:
        return Reason.SHORT_TIMEOUT()
    return Reason.UNSYNCHRONIZED(skew=format_duration(arrivals.skew_us))


def _why_unmodelled(scenario: Scenario, node: Any, conditions: Conditions) -> Iterator[str]:
    yield conditions.unmodelled_for_detector
    yield unmodelled_parameters(scenario, "peers", "monitors")
    yield conditions.untimed
    if node.initial_grace_us is None:
        yield Reason.NO_GRACE()
    for fault in scenario.faults:
        if isinstance(fault, Fire) and fault.type != "Expire":  # it may send a heartbeat early
            yield Reason.FAULT(fault=name_fault(fault))


def _why_orphaned(scenario: Scenario, conditions: Conditions) -> str:
    """Say so if a node may stay down together with all its monitors, so that none suspects it."""
    topology = scenario.topology
    nodes = scenario.nodes
    if not isinstance(topology, GraphTopology) or topology.mode != "links":
        return ""
    unnamed_down = conditions.unnamed_down
    if conditions.nemesis_us:
        limit = fault_model(scenario).assumptions.max_failures
        unnamed_down += max(1, (len(nodes) - 1) // 2) if limit is None else limit
    for node in nodes:
        # A node's monitors are those to which it can send. If all nodes are down, nothing is owed.
        group = dict.fromkeys((node, *topology.neighbours(node)))
        n_spared = sum(member not in conditions.down for member in group)
        if 1 < len(group) < len(nodes) and n_spared <= unnamed_down:
            return Reason.ORPHAN(node=node)
    return ""


def _longest_outage_us(scenario: Scenario) -> int:
    """Return the longest time for which a listed fault keeps a node down, if the node returns."""
    lengths_us = [0]
    for fault in scenario.faults:
        if isinstance(fault, CrashLoop):
            lengths_us.append(fault.down_us)
        elif fault.affects != "process" or fault.stops == "pause":
            continue
        elif fault.after is not None and fault.after.for_us:
            lengths_us.append(fault.after.for_us)
        elif (end_us := planned_end_us(fault, scenario)) is not None:
            lengths_us.append(end_us - fault.at_us)
        else:  # an entry such as `recover: {random: 1}` may end it
            endings = (later for later in scenario.faults if isinstance(later, Recover | Restart))
            lengths_us += [later.at_us - fault.at_us for later in endings]
    return max(lengths_us)


def _tolerated_mistakes(scenario: Scenario, arrivals: Arrivals, heard_us: int) -> dict[str, str]:
    """Return the option that tolerates false suspicions while heartbeats in a row are lost."""
    loss = arrivals.network.loss
    if not loss:
        return {}
    # Each heartbeat of the run may be the first of a series that is lost.
    n_heartbeats = len(scenario.nodes) ** 2 * ceil(scenario.duration_us / arrivals.interval_us)
    n_lost = ceil(log(RISK / n_heartbeats) / log(min(loss, 0.99)))
    longest_us = n_lost * arrivals.interval_us + heard_us
    longest_us += longest_us * arrivals.drift_ppm // SECOND
    return {"max_mistake": format_duration(round_up(longest_us, 2))}
