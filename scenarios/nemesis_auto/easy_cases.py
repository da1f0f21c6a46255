"""The seeds of ``nemesis: auto`` that are easier than the rest, and so find other bugs.

Some rules apply only if nothing fails, such as that a transaction commits if all vote yes. Steady
requests can hide that a leader sends no heartbeats. And faults that always come early hide what
grows with a detector's uptime. The case depends on the seed's number and not on a random draw, so
that even a short campaign includes every case.
"""

from __future__ import annotations

from dataclasses import replace

from splitbrain.scenarios.nemesis_auto.load import Load
from splitbrain.scenarios.nemesis_auto.sampling import Sampler
from splitbrain.scenarios.nemesis_auto.timeline import Timeline
from splitbrain.scenarios.reading.dealing import is_fault_free as is_fault_free
from splitbrain.scenarios.traffic.client_nodes import NodeTraffic
from splitbrain.scenarios.traffic.maelstrom.spec import MaelstromTraffic
from splitbrain.sim.faults.plan import Plan
from splitbrain.sim.units import format_duration

# A seed has a quiet stretch if `seed % PERIOD == SEED`.
_QUIET_PERIOD, _QUIET_SEED = 12, 6  # even, and so never a seed without faults
_IDLE_SCALES = 4  # for how many time scales the clients stay idle after the checks' deadline


def with_quiet_stretch(
    seed: int, line: Timeline, load: Load, scale_us: int, draw: Sampler
) -> Timeline:
    """Give some seeds an idle stretch in their ``load`` or, for a detector, a long uptime."""
    scenario = load.scenario
    if seed % _QUIET_PERIOD != _QUIET_SEED:
        return line
    if scenario.traffic is not None and not load.needs.same_times:
        return _with_idle_clients(line, load, scale_us, draw)
    if load.needs.watches_detector and not (scenario.workload or scenario.faults):
        # Delay the faults until the uptime exceeds the checks' time bound. A detector whose
        # mistakes last as long as its uptime then misses the deadline.
        return line.postponed(draw.time(load.needs.bound_us * draw.between(1, 1.5)))
    return line


def _with_idle_clients(line: Timeline, load: Load, scale_us: int, draw: Sampler) -> Timeline:
    """Pause the clients from some time among the faults until the checks' deadline has passed.

    The load and the run are extended by the length of the pause, so the checks lose no operations.
    """
    scenario, traffic = load.scenario, load.scenario.traffic
    assert traffic is not None
    if traffic.calls or traffic.also or traffic.idle or isinstance(traffic, MaelstromTraffic):
        return line
    heal_us = max(line.heal_us, scenario.last_planned_end_us)
    from_us = draw.time(draw.between(max(line.start_us, load.first_us), line.heal_us))
    until_us = heal_us + load.needs.bound_us + _IDLE_SCALES * scale_us
    last_us = load.last_us
    if last_us is None and isinstance(traffic, NodeTraffic):  # by default, a share of the duration
        default_until_us, _ = traffic.phases(Plan(), line.duration_us)
        last_us = max(heal_us, default_until_us)
    if from_us >= min(until_us, last_us or line.duration_us):
        return line
    idle = {"from": format_duration(from_us), "until": format_duration(until_us)}
    load.traffic_changes["idle"] = idle
    if last_us is not None:
        load.stop_traffic(last_us + until_us - from_us)
    return replace(line, duration_us=line.duration_us + until_us - from_us)
