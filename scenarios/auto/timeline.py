"""The phases of one seed: a period with faults, and the healed phase after it."""

from __future__ import annotations

from dataclasses import dataclass

from splitbrain.scenarios.auto.load import Load
from splitbrain.scenarios.auto.pilot import Pilot
from splitbrain.scenarios.auto.sampling import Sampler
from splitbrain.scenarios.traffic.maelstrom.spec import MaelstromTraffic

_SHARE_UNCHANGED = 0.2
_SHARE_FAST = 0.25
_SHARE_SLOW = 0.1


@dataclass(frozen=True, slots=True)
class Timeline:
    """The times of one seed, in µs.

    Attributes:
        pace_us: The unit of the faults' gaps and lengths: usually the system's time scale.
        start_us: No fault starts earlier.
        heal_us: All faults have ended, and the messages that they delayed have arrived.
        duration_us: The end of the run.
    """

    pace_us: int
    start_us: int
    heal_us: int
    duration_us: int


def draw_timeline(load: Load, pilot: Pilot, scale_us: int, *, vary_load: bool) -> Timeline:
    """Draw the phases of a run and, in most seeds with ``vary_load``, fit ``load`` to them."""
    scenario, needs, draw = load.scenario, load.needs, load.draw
    # The time that the scenario itself gives the system to come to rest.
    rest_us = scenario.duration_us - (load.last_us or scenario.duration_us // 2)
    pace_us = _draw_pace(draw, pilot, scale_us, scenario.duration_us)
    length_us = min(scenario.duration_us, draw.time(pace_us * draw.log_uniform(8, 40)))
    tail_us = _tail(load, scale_us)
    varies = vary_load and not draw.chance(_SHARE_UNCHANGED)
    if varies:
        load.vary_clients(pace_us, pilot.operation_us)
    if varies and load.is_movable:
        load.fit_into(length_us + tail_us, spread_us=pace_us // 4)
        start_us = load.first_us
    else:
        end_us = min(load.last_us or pilot.last_operation_us or 2**63, scenario.duration_us)
        start_us = draw.time(draw.between(load.first_us - length_us / 2, end_us - length_us / 2))
        start_us = 0 if start_us <= pace_us else start_us
    heal_us = min(start_us + length_us, _latest_heal(load, scale_us, tail_us))
    start_us = min(start_us, max(0, heal_us - 2 * pace_us))
    if isinstance(scenario.traffic, MaelstromTraffic):  # the nodes are initialized until then
        start_us = max(start_us, min(load.first_us, scenario.traffic.from_us))
    quiet_us = needs.bound_us + 2 * scale_us + tail_us
    if needs.final_state:
        quiet_us = max(quiet_us, 10 * scale_us, rest_us)
    duration_us = max(heal_us, load.last_us or 0, scenario.faults.last_end_us()) + quiet_us
    if needs.same_times:
        duration_us = max(duration_us, scenario.duration_us)
    return Timeline(pace_us, start_us, heal_us, max([duration_us, *load.calls_us()[-1:]]))


def _draw_pace(draw: Sampler, pilot: Pilot, scale_us: int, duration_us: int) -> int:
    """Return the time scale or, in some seeds, a shorter or a longer time.

    Short faults interrupt more exchanges of messages, and long ones outlast rarely used timeouts.
    """
    if draw.chance(_SHARE_FAST):
        return draw.time(scale_us * draw.log_uniform(max(0.05, _least(pilot, scale_us)), 1))
    if draw.chance(_SHARE_SLOW):
        return draw.time(scale_us * draw.log_uniform(1, max(1, duration_us / 4 / scale_us)))
    return scale_us


def _least(pilot: Pilot, scale_us: int) -> float:
    return min(1, 4 * pilot.latency_us / scale_us)


def _tail(load: Load, scale_us: int) -> int:
    """Return how long the load should go on after the faults."""
    traffic = load.scenario.traffic
    # A client starts its next operation only when the one that the faults hit has timed out.
    timeout_us = traffic.options.timeout_us if traffic and load.needs.late_operations else 0
    return 2 * (scale_us + timeout_us)


def _latest_heal(load: Load, scale_us: int, tail_us: int) -> int:
    """Return a time that leaves enough of the load for the healed phase."""
    if load.last_us is None:
        return load.scenario.duration_us
    if isinstance(load.scenario.traffic, MaelstromTraffic):  # it times its final reads itself
        return load.last_us
    # Operations after the faults show what the faults destroyed, and keep the run conclusive.
    has_many = load.scenario.traffic is not None or len(load.calls_us()) > 5
    if load.needs.late_operations or (has_many and load.draw.chance(0.7)):
        return max(load.last_us // 2, load.last_us - tail_us)
    return load.last_us + 6 * scale_us
