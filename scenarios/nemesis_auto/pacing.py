"""Draws the load of a profile, together with the timeline that suits it.

Each function returns new values, so the result depends only on the setup and its random stream.
"""

from __future__ import annotations

from dataclasses import replace
from math import ceil
from random import Random

from splitbrain.scenarios.checks.recovery.service_limits import has_short_sessions
from splitbrain.scenarios.checks.time_scale import least_calm_us
from splitbrain.scenarios.nemesis_auto import calls, clients
from splitbrain.scenarios.nemesis_auto.load import (
    OUTAGE_AFTER_IDLE,
    Load,
    has_own_pace,
    is_scripted_or_limited,
    may_vary,
    must_keep_times,
    period,
    up_to,
)
from splitbrain.scenarios.nemesis_auto.pilot import SCALES_PER_RUN
from splitbrain.scenarios.nemesis_auto.setup import Setup
from splitbrain.scenarios.nemesis_auto.timeline import (
    Timeline,
    draw_latest_heal,
    draw_pace,
    draw_start,
    load_after_faults_us,
    quiet_period_us,
)
from splitbrain.scenarios.reading.profiles import Pace
from splitbrain.scenarios.runs.fitting_record import is_general_search
from splitbrain.scenarios.traffic.client_nodes import NodeTraffic
from splitbrain.scenarios.traffic.maelstrom.spec import MaelstromTraffic
from splitbrain.scenarios.traffic.spec import Traffic
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.units import format_duration

Paced = tuple[Load, Timeline]

# Lengths in time scales. The faults of a costly load are brief, and a sparse one needs time.
_USUAL_LENGTH = (8, 40)
_STORM_LENGTHS = (12, 18)
_FAULT_PERIODS = {"steady": (10, 20), "fast": (5, 9), "sparse": (20, 40), "idle": (3, 8)}
_LONGEST_THINK_TIMES = {"steady": (0.3, 1.5), "fast": (1, 2), "sparse": (4, 12), "idle": (1, 2)}
_IDLE_TIME = (8, 40)
_WARM_UP = 2  # before the first fault; a leader is usually elected by then
_IDLE_WITHOUT_BOUND = 20  # time scales, which take the place of a deadline
_IDLE_AFTER_DEADLINE = 4
_NAMES = {"fast": "a very fast load", "sparse": "a sparse load", "idle": "an idle cluster"}
_BURST_OPERATIONS = (400, 600)  # by default, at least half of them write
TIMEOUT_PER_GAP = 3.3  # the longest timeout that phi learns from one gap between heartbeats


def draw_load(setup: Setup) -> Paced:
    """Draw the load and the timeline of a seed."""
    scenario, profile, load = setup.scenario, setup.profile, Load.of(setup.scenario)
    if profile.kind == "burst":
        return _write_burst(setup, load)
    is_ours = profile.has_environment and may_vary(setup)
    if is_ours and (traffic := _traffic_to_pace(setup)):
        load, line = _paced_clients(setup, load, traffic)
    elif is_ours and profile.is_storm and not (scenario.traffic or setup.needs.late_operations):
        load, line = _racing_calls(setup, load)
    else:
        load, line = _usual(setup, load)
    if profile.kind == "quiet":
        return _with_quiet_stretch(setup, load, line)
    if is_ours and scenario.traffic is not None:
        return clients.with_commands(setup, load), line
    # Each seed of the general search draws a pace for its calls already.
    has_own_calls = scenario.workload and not is_general_search(scenario)
    if is_ours and has_own_calls and profile.may_change("workload", "duration"):
        load, line = _paced_calls(setup, load, line)
        return calls.with_independent_transactions(setup, load), line
    return load, line


def _usual(setup: Setup, load: Load) -> Paced:
    """Vary the load in most seeds, and move it to the start so that the run can end soon."""
    scenario, needs, draw = setup.scenario, setup.needs, setup.draw
    written, tail_us, pace_us = load, load_after_faults_us(setup), draw_pace(setup)
    length_us = min(scenario.duration_us, draw.time(pace_us * draw.log_uniform(*_USUAL_LENGTH)))
    varies = may_vary(setup) and not draw.chance(0.2)
    if varies:
        load = clients.varied_clients(setup, load, pace_us)
    if varies and not (must_keep_times(setup) or has_own_pace(scenario)):
        load = calls.fitted_into(setup, load, length_us + tail_us, spread_us=pace_us // 4)
        start_us, min_duration_us = 0, 2 * setup.pilot.timer_us
    else:
        if has_own_pace(scenario):  # such a load cannot be sped up
            length_us *= 3
        # Running for the whole duration also reaches what the system does only late in a run.
        start_us, min_duration_us = (
            draw_start(setup, load, length_us, pace_us),
            scenario.duration_us,
        )
    heal_us = min(start_us + length_us, draw_latest_heal(setup, load))
    start_us = min(start_us, max(0, heal_us - 2 * pace_us))
    if isinstance(scenario.traffic, MaelstromTraffic):  # its nodes are initialized until then
        start_us = max(start_us, min(load.first_us, scenario.traffic.from_us))

    quiet_us = quiet_period_us(setup, written, heal_us - start_us)
    faults_end_us = max(heal_us, scenario.last_planned_end_us)
    end_us = faults_end_us + max(quiet_us, needs.bound_us + tail_us)
    if needs.late_detection:
        end_us += draw.time(TIMEOUT_PER_GAP * faults_end_us)  # no gap outlasts the faults
    end_us = max(end_us, (load.last_us or 0) + quiet_us, min_duration_us, *load.calls_us)
    if may_vary(setup) and _must_stop_traffic(setup):
        # The user's own check may count on every operation that fits into the scenario's duration.
        until_us = end_us if needs.same_times else end_us - quiet_us
        busy_us = max(faults_end_us, load.first_us, *load.calls_us)
        until_us = max(until_us, busy_us + needs.bound_us + tail_us)
        load, end_us = load.until(until_us), until_us + quiet_us
    if setup.profile.is_storm:
        heal_us = min(heal_us, start_us + max(_STORM_LENGTHS) * setup.scale_us)
    return load, Timeline(pace_us, start_us, heal_us, end_us)


def _must_stop_traffic(setup: Setup) -> bool:
    """Return whether a check of the final state could see operations that are still in flight.

    A scenario that writes ``until: null`` asks for that. Maelstrom traffic has its own final phase.
    """
    traffic = setup.scenario.traffic
    if traffic is None or traffic.calls or isinstance(traffic, MaelstromTraffic):
        return False
    return "until" not in setup.scenario.raw["traffic"] and setup.needs.idle_end


# -- environments and storms ----------------------------------------------------------------------


def _traffic_to_pace(setup: Setup) -> Traffic | None:
    """Return the scenario's traffic, if it is a closed loop whose pace nobody has fixed."""
    traffic = setup.scenario.traffic
    if type(traffic) is not Traffic or traffic.loop != "closed":
        return None
    if traffic.bursts or traffic.operations is not None or is_scripted_or_limited(setup.scenario):
        return None
    paths = (f"traffic.{key}" for key in ("think", "from", "until", "idle"))
    return traffic if setup.profile.may_change("duration", *paths) else None


def _paced_clients(setup: Setup, load: Load, traffic: Traffic) -> Paced:
    draw, scale_us, is_storm = setup.draw, setup.scale_us, setup.profile.is_storm
    written, pace = load, _pace_of_clients(setup)
    think_us = draw.multiple(0.2, 1, 3) if is_storm else draw.scaled(*_LONGEST_THINK_TIMES[pace])
    if not setup.profile.may_change("traffic.bursts"):  # no denser than the scenario's own
        think = traffic.think.make_sampler(Random(0))
        think_us = max(think_us, draw.time(max(think() for _ in range(100))))
    load = clients.impatient_clients(setup, load.with_traffic(think=up_to(think_us)), traffic)
    # Every client must get to invoke an operation once the network is good again.
    tail_us = load_after_faults_us(setup) + 2 * think_us
    start_us = load.first_us + _WARM_UP * scale_us
    if is_storm:
        start_us, heal_us = 0, load.first_us + draw.multiple(*_STORM_LENGTHS)
    elif pace == "idle":
        idle_from_us = start_us + draw.scaled(1, 4)
        start_us = idle_from_us + draw.scaled(*_IDLE_TIME)
        heal_us = start_us + draw.scaled(*_FAULT_PERIODS[pace])
        load = replace(load.with_traffic(idle=period(idle_from_us, heal_us)), is_idle=True)
        tail_us += OUTAGE_AFTER_IDLE * scale_us
    else:
        heal_us = start_us + draw.scaled(*_FAULT_PERIODS[pace])
    if pace == "fast":
        burst = {**period(start_us, heal_us), "think": format_duration(draw.scaled(0.005, 0.03))}
        load = load.with_traffic(bursts=[burst])
    if pace in _NAMES:
        load = load.named(_NAMES[pace])
    until_us = max(heal_us, setup.scenario.last_planned_end_us) + tail_us
    load, busy_us = load.until(until_us), max([until_us, *load.calls_us])
    if is_storm:
        return load, Timeline(scale_us, 0, heal_us, busy_us + quiet_period_us(setup, load, heal_us))
    pace_us = draw.choice((scale_us, scale_us, draw.scaled(0.3, 1)))
    return load, Timeline(pace_us, start_us, heal_us, busy_us + quiet_period_us(setup, written))


def _pace_of_clients(setup: Setup) -> Pace:
    pace = setup.profile.pace
    if pace == "fast" and not setup.profile.may_change("traffic.bursts"):
        return "steady"
    # An operation rightly fails if its session has expired since the client's last one.
    if pace in ("sparse", "idle") and has_short_sessions(setup.scenario):
        return "steady"
    return pace


def _paced_calls(setup: Setup, load: Load, line: Timeline) -> Paced:
    draw, pace = setup.draw, setup.profile.pace
    if pace == "steady" or (pace == "fast" and len(load.workload) == 1):
        return load, line
    if pace == "sparse":
        items = [calls.thinned(item) for item in load.workload]
    elif pace == "fast":
        items = calls.compressed(setup, load, draw.time_between(line.start_us, line.heal_us))
    else:  # the nodes first idle, and the calls come once the faults are over
        line = line.postponed(draw.scaled(*_IDLE_TIME))
        items = [replace(item, at_us=item.at_us + line.heal_us) for item in load.workload]
    paced = replace(load, workload=tuple(items)).named(_NAMES[pace])
    delay_us = max(paced.calls_us, default=0) - max(load.calls_us, default=0)
    return paced, line.extended(max(0, delay_us))


def _racing_calls(setup: Setup, load: Load) -> Paced:
    draw, start_us, is_general = setup.draw, load.first_us, is_general_search(setup.scenario)
    if is_general and setup.profile.may_change("workload") and draw.chance(0.7):
        load = calls.with_colliding_calls(setup, load)
    length_us = draw.multiple(*_STORM_LENGTHS)
    if not is_general:  # most transactions abort in a storm; later ones show what those have left
        span_us = (load.last_us or start_us) - start_us
        length_us = min(length_us, draw.time(span_us * draw.choice((0.4, 0.7))))
    heal_us = start_us + length_us
    busy_us = max(heal_us, setup.scenario.last_planned_end_us, *load.calls_us)
    end_us = busy_us + quiet_period_us(setup, load, length_us)
    return load, Timeline(setup.scale_us, start_us, heal_us, end_us)


# -- quiet stretches ------------------------------------------------------------------------------


def _with_quiet_stretch(setup: Setup, load: Load, line: Timeline) -> Paced:
    """Pause the clients from some time among the faults until the checks' deadline has passed.

    Steady requests can hide that a leader sends no heartbeats. The load and the run grow by the
    length of the pause, so the checks lose no operations.
    """
    scenario, traffic, needs = setup.scenario, setup.scenario.traffic, setup.needs
    draw = replace(setup.draw, rng=Random(f"quiet stretch {setup.profile.seed}"))
    wait_us = needs.bound_us or (_IDLE_WITHOUT_BOUND * setup.scale_us if needs.has_calm else 0)
    if traffic is None or needs.same_times:
        if needs.watches_detector and not (scenario.workload or scenario.faults):
            # A detector whose mistakes last as long as its uptime then misses the deadline.
            uptime_us = wait_us
            if needs.has_calm and not needs.bound_us:
                uptime_us = least_calm_us(setup.scale_us) * 3 // 2
            line = line.postponed(draw.time(uptime_us * draw.between(1, 1.5)))
        return load, line
    if traffic.calls or traffic.also or traffic.idle or isinstance(traffic, MaelstromTraffic):
        return load, line
    heal_us, last_us = max(line.heal_us, scenario.last_planned_end_us), load.last_us
    from_us = draw.time_between(max(line.start_us, load.first_us), line.heal_us)
    until_us = heal_us + wait_us + _IDLE_AFTER_DEADLINE * setup.scale_us
    if last_us is None and isinstance(traffic, NodeTraffic):  # by default, a share of the duration
        last_us = max(heal_us, traffic.phases(Plan(), line.duration_us)[0])
    if from_us >= min(until_us, last_us or line.duration_us):
        return load, line
    load = load.with_traffic(idle=period(from_us, until_us))
    if last_us is not None:
        load = load.until(last_us + until_us - from_us)
    return load, line.extended(until_us - from_us)


# -- the load of `protocol: client` ---------------------------------------------------------------


def may_burst(setup: Setup) -> bool:
    """Return whether the load is that of ``protocol: client``, and the scenario leaves its pace."""
    scenario, written = setup.scenario, setup.scenario.raw.get("traffic") or {}
    if not isinstance(scenario.traffic, NodeTraffic) or must_keep_times(setup) or scenario.workload:
        return False
    return not any(key in written for key in ("think", "rate", "operations", "until", "idle"))


def _write_burst(setup: Setup, load: Load) -> Paced:
    """Write a few hundred times, so that a store takes a snapshot, or compacts its log."""
    scenario, pilot, draw, scale_us = setup.scenario, setup.pilot, setup.draw, setup.scale_us
    per_client = ceil(draw.between(*_BURST_OPERATIONS) / len(scenario.kinds.callers))
    operation_us = pilot.operation_us or scale_us // 10
    # Without any think time, a server that refuses connections would use up the burst at once.
    least_think_us = draw.time(operation_us / 2)
    start_us = max(load.first_us, pilot.first_operation_us)
    length_us = max(per_client * (operation_us + least_think_us), SCALES_PER_RUN * scale_us)
    length_us = draw.time(min(length_us, scenario.duration_us))
    until_us = start_us + length_us + load_after_faults_us(setup)
    think_us = max(least_think_us, (until_us - start_us) // per_client - operation_us)
    # The pilot's operations may have been slower than these, and the history must stay checkable.
    load = load.with_traffic(think=up_to(draw.time(2 * think_us)), operations=2 * per_client)
    load = load.until(until_us)
    # A long burst gets no more faults than other seeds.
    pace_us = max(scale_us, draw.time(length_us / max(_USUAL_LENGTH)))
    end_us = until_us + quiet_period_us(setup, load, length_us)
    return load, Timeline(pace_us, start_us, start_us + length_us, end_us)


def may_shorten(setup: Setup, load: Load) -> bool:
    """Return whether the load is that of ``protocol: client``, and nothing depends on its end."""
    scenario, traffic, needs = setup.scenario, setup.scenario.traffic, setup.needs
    if not isinstance(traffic, NodeTraffic):
        return False
    is_scripted = traffic.calls or traffic.also or scenario.workload or scenario.faults
    has_own_end = load.last_us is not None or traffic.operations is not None or traffic.idle
    is_needed = needs.same_times or needs.late_operations or needs.idle_end
    return not (is_scripted or has_own_end or is_needed)


def shortened(setup: Setup, load: Load, line: Timeline) -> Load:
    """End the load soon after the faults, in most seeds.

    The healed phase leaves several client timeouts for the final reads, and a load that fills it
    can cost more than the faults. The other seeds keep that load, because only they find a system
    that recovers and then fails again.
    """
    traffic = setup.scenario.traffic
    if not (may_shorten(setup, load) and setup.draw.fork("short load").chance(0.7)):
        return load
    assert isinstance(traffic, NodeTraffic)
    usual_us, _ = traffic.phases(Plan(), line.duration_us)
    until_us = max(line.heal_us, load.first_us) + load_after_faults_us(setup)
    return load.until(until_us) if until_us < usual_us else load
