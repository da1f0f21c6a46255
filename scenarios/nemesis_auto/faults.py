"""Says which fault rules a profile gets, and which of them take the place of others.

Too many faults mask each other. Suppose that a bug shows only if a leader with a slow disk goes on
acknowledging writes. If that leader crashes every few hundred milliseconds, it acknowledges
nothing. So each seed uses only a few kinds (swarm testing: Groce et al., ISSTA 2012), and in some
seeds a later group of rules replaces all earlier faults but those that never end.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from copy import copy
from dataclasses import replace
from typing import NamedTuple

from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.needed_nodes import why_not_owed
from splitbrain.scenarios.nemesis_auto.load import Load
from splitbrain.scenarios.nemesis_auto.planner import Planner, When, lasting
from splitbrain.scenarios.nemesis_auto.rules import leaders, network, nodes
from splitbrain.scenarios.nemesis_auto.rules.network import partition
from splitbrain.scenarios.nemesis_auto.setup import Setup
from splitbrain.scenarios.nemesis_auto.timeline import Timeline
from splitbrain.scenarios.runs.fitting_record import is_general_search
from splitbrain.scenarios.runs.nemesis_plan import with_drawn_pause_order
from splitbrain.sim.faults.faults import Crash, Fault, Fire, Partition, Pause
from splitbrain.sim.faults.nemesis_kinds import AUTO_KINDS

TIMED_RULES: dict[str, Callable[[Planner, When], None]] = {
    "crash": nodes.crash,
    "restart": nodes.restart,
    "pause": lambda plan, when: plan.pause(when, plan.leader_or_some_node()),
    "isolate": lambda plan, when: partition(plan, when, "isolate", plan.leader_or_some_node()),
    "one-way": lambda plan, when: partition(plan, when, "one_way", *plan.some_links()),
    "split": network.split,
    "bridge": lambda plan, when: partition(plan, when, "bridge", plan.some_node()),
    "hold": lambda plan, when: plan.hold(when, *plan.some_links(), both=plan.draw.chance()),
    "delay": network.delay,
    "lost-replies": network.lost_replies,
}
"""The action and the target of each kind that has a weight. `_frequent_periods` gives the times."""
_MIN_FAULTS = 4


class DrawnFaults(NamedTuple):
    """A seed's crashes and network faults, their names in reports, and a timeline that has them."""

    faults: list[Fault]
    names: list[str]
    line: Timeline
    pauses_leaders: bool


def draw_faults(setup: Setup, load: Load, line: Timeline) -> DrawnFaults:
    """Draw the faults of a profile, except for those of clocks, disks and threads."""
    profile, plan = setup.profile, Planner(setup, load, line, setup.draw)
    environment = plan.fork("environment")
    faults, pauses_leaders = _usual(replace(plan, draw=replace(plan.draw, unit_us=line.pace_us)))
    if profile.kind == "environment" and profile.may_add_faults and setup.allows("asynchrony"):
        faults = _in_environment(environment, faults)
    if is_general_search(setup.scenario):
        faults, line = _in_general_search(plan.fork("general search"), faults)
    if profile.is_storm:
        faults, line = _in_storm(plan.fork("storm", lasting(faults))), plan.line
    return DrawnFaults(faults, plan.names, line, pauses_leaders)


def _usual(plan: Planner) -> tuple[list[Fault], bool]:
    """Draw the faults with which every seed begins. Also return whether they pause each leader."""
    setup, draw = plan.setup, plan.draw
    if setup.pilot.leader_role:
        plan = replace(plan, leader_share=draw.choice((0, 0.3, 0.7, 1)))
    timed = [kind for kind in setup.kinds for _ in range(AUTO_KINDS[kind].weight)]
    if setup.needs.permanent_crash:
        nodes.lasting_crashes(plan, "stop", "recover", at_least=int(setup.allows("peers")))
    elif setup.allows("stop") and (not timed or draw.chance(0.7)):
        nodes.lasting_crashes(plan, "stop")
    if timed:
        kinds = draw.subset(timed, draw.choice((1, 2, 2, 3, 4)))
        for when in _frequent_periods(plan):
            TIMED_RULES[draw.choice(kinds)](plan, when)
    network.noise(plan)
    faults = with_drawn_pause_order(setup.scenario, _in_order(plan.faults), copy(draw.rng))

    successions = plan.fork("successions", lasting(faults))
    if setup.profile.pauses_leaders:
        leaders.paused_successors(replace(successions, leader_share=1))
    else:
        leaders.successions(successions)
    if successions.faults != lasting(faults):
        faults = _in_order(successions.faults)
    pauses_leaders = any(isinstance(fault, Pause) for fault in successions.faults)

    stale = plan.fork("late duplicates", faults)
    network.late_duplicates(stale)
    if stale.faults == faults:  # both bring old messages and restarts, so a seed has only one
        stale = plan.fork("replays", faults)
        network.replays(stale)
    return stale.faults, pauses_leaders


def _frequent_periods(plan: Planner) -> Iterator[When]:
    """Start a fault every few time scales: at random, or each in place of the last."""
    draw, line = plan.draw, plan.line
    is_rolling, follows_calls = draw.chance(), draw.chance(0.6)
    gap_us = min(draw.scaled(1, 3), draw.time(plan.throughout.length_us / _MIN_FAULTS))
    at_us = line.start_us + draw.time(gap_us * draw.log_uniform(0.02, 1))
    while at_us < line.heal_us:
        if is_rolling:
            step_us = draw.time(gap_us * draw.between(0.6, 1.4))
            for_us = draw.time(step_us * draw.between(0.9, 1.3))
        else:
            step_us = draw.time(gap_us * draw.between(0, 2))
            for_us = draw.scaled(0.7, 4)
        start_us = plan.during_next_call(at_us, gap_us) if follows_calls else at_us
        if start_us < line.heal_us:
            yield When(start_us, min(start_us + for_us, line.heal_us))
        at_us += step_us


def _in_environment(plan: Planner, usual: Sequence[Fault]) -> list[Fault]:
    if plan.load.is_idle and not lasting(usual):
        leaders.outage_after_idle(plan)
        if plan.faults:
            return plan.faults
    nodes.slow_part(plan)
    network.bad_network(plan)
    leaders.cut_in_turn(plan)
    if plan.faults and plan.draw.chance(0.5):
        usual = lasting(usual)
    network.unanswered_client(plan)  # this masks no fault of the servers
    return _in_order([*usual, *plan.faults])


def _in_general_search(plan: Planner, others: Sequence[Fault]) -> tuple[list[Fault], Timeline]:
    """Aim faults at messages of drawn types, because we do not know the protocol's steps."""
    setup, draw, line = plan.setup, plan.draw, plan.line
    if setup.scenario.faults:  # with the user's crashes, ours could take a majority down
        return [*_without_unowed_crashes(setup, others)], line
    nodes.crashes_in_broadcasts(plan)
    restartable = nodes.restartable(plan, down=len(plan.faults))
    links = replace(plan, faults=[])
    network.contention(links)
    bridges = [one for one in links.faults if isinstance(one, Partition) and one.shape == "bridge"]
    if bridges and draw.chance(0.6):
        if bridges[0].groups[0][0].name in restartable:
            nodes.restarts_of_bridge(plan, bridges[0])
    elif restartable and draw.chance(0.4):
        nodes.restarts_of_senders(plan, restartable)
    network.long_outage(links)
    own = [*plan.faults, *links.faults]
    # The usual lasting crashes may exceed a minority, and the other ones do not count these.
    kept = [fault for fault in others if fault.until_us is not None]
    if plan.faults and setup.model.assumptions.max_failures is not None:
        kept = [fault for fault in kept if not isinstance(fault, Crash)]
    if own and not setup.profile.has_environment and draw.chance(0.4):
        kept = []
    heal_us = max([line.heal_us, *(fault.until_us or 0 for fault in own)])
    line = replace(line, heal_us=heal_us, duration_us=line.duration_us + heal_us - line.heal_us)
    return _in_order([*kept, *own]), line


def _without_unowed_crashes(setup: Setup, faults: Sequence[Fault]) -> Iterator[Fault]:
    """Leave out each lasting crash that would excuse the class's liveness."""
    down: set[NodeId] = set()
    for fault in faults:
        if isinstance(fault, Crash) and fault.until_us is None:
            crashed = {target.name for target in fault.targets}
            if why_not_owed(setup.scenario.kinds, down | crashed):
                continue
            down |= crashed
        yield fault


def _in_storm(plan: Planner) -> list[Fault]:
    """Make any order of events likely, for a short time.

    Suppose that an acceptor forgets its promise when it restarts. That does harm only if two
    proposals race, the acceptor restarts between them, and a message of the first one comes late.
    Faults that last for a time scale seldom produce such a sequence.
    """
    if plan.throughout.length_us >= plan.setup.scale_us:  # the user's load may be briefer
        network.storm(plan)
        nodes.instant_restarts(plan)
        nodes.early_timers(plan)
        has_timers = any(isinstance(fault, Fire) for fault in plan.faults)
        plan.names.append("a storm of faults" + (" and early timers" if has_timers else ""))
    return plan.faults


def _in_order(faults: Iterable[Fault]) -> list[Fault]:
    return sorted(faults, key=lambda fault: fault.at_us)
