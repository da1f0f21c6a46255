"""What a heartbeat failure detector guarantees in a scenario, and within what time."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from splitbrain.protocols.derived_defaults import is_default
from splitbrain.scenarios.completion.conditions import Conditions, Network
from splitbrain.scenarios.completion.detector_bounds import arrivals_of, timeouts_of
from splitbrain.scenarios.completion.guarantees import (
    Guarantee,
    first_reason,
    unmodelled_parameters,
)
from splitbrain.scenarios.model import Scenario
from splitbrain.sim.faults.faults import Fire


def detector_guarantees(
    scenario: Scenario, node: Any, conditions: Conditions
) -> Iterator[Guarantee]:
    """Yield the guarantees of each of a node's detectors."""
    interval_us, network = node.interval_us, conditions.network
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
    unmodelled = first_reason(
        conditions.unmodelled,
        unmodelled_parameters(scenario, "peers", "monitors"),
        conditions.untimed,
    )
    if node.initial_grace_us is None:
        unmodelled = unmodelled or "with `initial_grace: null`, a peer may never be suspected"
    if any(isinstance(fault, Fire) and fault.type != "Expire" for fault in scenario.faults):
        unmodelled = unmodelled or "no time bound is known if `fire` can send a heartbeat early"
    has_crash = bool(conditions.max_down or conditions.nemesis_us)

    for name, fresh in node.detectors:
        longest_us, mistaken_us, unbounded = timeouts_of(fresh, arrivals)
        unknown = unmodelled or unbounded
        # The sequences that were tried are a sample, so leave a margin.
        first_us = 0 if unbounded else node.first_heartbeat_timeout_us(name)
        timeout_us = max(longest_us, first_us, grace_us) * 11 // 10
        detection_us = timeout_us + heard_us + 2 * (node.max_local_pause_us or 0)
        bound_us = max(detection_us, (mistaken_us or 0) + 2 * heard_us)
        inaccurate = first_reason(unknown, conditions.endless, conditions.lossy)
        if mistaken_us is None:
            inaccurate = inaccurate or "the timeout can be too short for a heartbeat that is late"
        detector = name if len(node.detectors) > 1 else ""

        # Completeness needs no timely links, so it replaces ◇P where accuracy cannot be demanded.
        has_only_completeness = bool(inaccurate) and not unknown
        imperfect = inaccurate
        if has_only_completeness and not has_crash:
            imperfect += " (completeness alone needs a node that crashes for good)"
        yield Guarantee("eventually-perfect", bound_us, imperfect, detector)
        # These two count from a crash, at which a fault may still be holding back heartbeats.
        yield Guarantee(
            "strong-completeness",
            detection_us + arrivals.stale_us,
            unknown,
            detector,
            is_in_auto=has_only_completeness and has_crash,
        )
        yield Guarantee(
            "timely-detection", bound_us + arrivals.stale_us, inaccurate, detector, is_in_auto=False
        )
        yield Guarantee(
            "eventual-strong-accuracy", bound_us, inaccurate, detector, is_in_auto=False
        )
