"""Lets some seeds wait for as long as the class's own timers and durations.

Suppose that a set forgets its tombstones after five minutes, and that an ordinary seed lasts for
two seconds. Stretching that seed to an hour would cost a thousand times as much, and its calls
would no longer race. So we keep the seed, and insert a *wait* of about five minutes just after one
of its calls. All later calls and faults move back, and a fault that is in force lasts throughout
the wait. Most waits also get an outage of their own: the node that was called is paused, for
example, while its timer is pending.

A wait is free if the nodes are idle, but their heartbeats go on. So the more a time costs, the
fewer seeds get it, and a campaign takes only a little longer for all its waits.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from math import ceil
from typing import NamedTuple

from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.checks.recovery.service_limits import has_short_sessions
from splitbrain.scenarios.nemesis_auto.faults import TIMED_RULES
from splitbrain.scenarios.nemesis_auto.load import Load, may_vary, must_keep_times, period
from splitbrain.scenarios.nemesis_auto.pacing import TIMEOUT_PER_GAP
from splitbrain.scenarios.nemesis_auto.planner import Planner, When, lasting
from splitbrain.scenarios.nemesis_auto.rules.nodes import crash, pause_after_message
from splitbrain.scenarios.nemesis_auto.setup import Setup
from splitbrain.scenarios.nemesis_auto.timeline import Timeline
from splitbrain.scenarios.runs.fitting_record import is_general_search
from splitbrain.scenarios.traffic.spec import Traffic, WorkItem
from splitbrain.sim.cluster.own_times import MAX_WAITING_EVENTS, OwnTime
from splitbrain.sim.faults.faults import Fault, node_targets
from splitbrain.sim.units import format_duration

_EVENTS_PER_SETUP = 1_000  # drawing and checking a seed take about as long as so many events
_MAX_RARITY = 16  # a guess is cheap if one of so many of its turns can afford it
# Other faults mask most waits, so a time that the class is known to have skips none of its first
# turns. Otherwise a short campaign would pass after two or three waits.
_FULL_ROUNDS = 10
_OUTAGES = ("isolate", "crash", "hold")  # besides a pause


class Wait(NamedTuple):
    """A time that is inserted into a seed, after the instant ``at_us``."""

    at_us: int
    length_us: int


class Waited(NamedTuple):
    """A seed's load, timeline and faults with its waits, which make it ``longer_us`` longer."""

    load: Load
    line: Timeline
    faults: list[Fault]
    longer_us: int = 0


def awaited_times(setup: Setup) -> list[OwnTime]:
    """Return the times that some seeds wait for."""
    own = setup.pilot.own_times
    known = [time for time in own.known if _cost(setup, time.us) <= MAX_WAITING_EVENTS]
    return [*known, *(time for time in own.guessed if _rarity(setup, time) <= _MAX_RARITY)]


def describe_unreached_times(setup: Setup) -> Iterator[str]:
    """Yield what no seed waits for, each with the way to get it tested."""
    own, duration_us = setup.pilot.own_times, setup.scenario.duration_us
    is_fixed, awaited = not setup.profile.may_lengthen, awaited_times(setup)
    for time in own.known:
        if is_fixed and time.us >= duration_us:
            yield f"a wait for {time}; give a longer duration"
        elif not is_fixed and time not in awaited:
            yield f"a wait for {time}, which takes too many events; give the class a shorter time"
    longest_us = max([duration_us, *(time.us for time in awaited)])
    if not is_fixed and any(time.us > longest_us for time in own.guessed):
        yield (
            f"a wait of over {format_duration(longest_us)}; if the class has a longer time, "
            "make it a parameter whose name ends in _us"
        )


def _cost(setup: Setup, us: int) -> int:
    return setup.pilot.own_times.events_in(us + _aftermath_us(setup, us))


def _aftermath_us(setup: Setup, us: int) -> int:
    """Return how long a failure detector may take to get over a gap between heartbeats."""
    return round(TIMEOUT_PER_GAP * us) if setup.needs.watches_detector else 0


def _allowance(setup: Setup, time: OwnTime) -> int:
    """Return the events that a seed may spend on waiting for a time, on average."""
    usual = _EVENTS_PER_SETUP + setup.pilot.own_times.events_in(setup.scenario.duration_us)
    return usual if time.source else usual // 2


def _rarity(setup: Setup, time: OwnTime) -> int:
    """Return of how many turns a time takes one."""
    return max(1, ceil(_cost(setup, time.us) / _allowance(setup, time)))


def _time_of_turn(setup: Setup, turn: int) -> OwnTime | None:
    """Deal the known times to the even turns, and those beyond the time scale to the odd ones."""
    times = awaited_times(setup)
    deck = [time for time in times if time.source]
    if turn % 2 == 1:
        deck = [time for time in times if time.us > 2 * setup.scale_us] or deck
    if not deck:
        return None
    round_number, position = divmod(turn // 2, len(deck))
    time = deck[position]
    rarity = _rarity(setup, time)
    if time.source and rarity <= _MAX_RARITY and round_number < _FULL_ROUNDS:
        return time
    # Each time has a turn among the first hundred seeds. Round 0 would need seed 0.
    return time if round_number % rarity == 1 % rarity else None


def with_paused_leaders(setup: Setup) -> Setup:
    """Let some of a store's seeds pause each leader across its timers, instead of waiting.

    A lease that a timer ends outlives its term in a paused leader. Only a client that has missed
    the failover can show that, so such a seed needs other clients too.
    """
    profile, turn = setup.profile, setup.profile.waiting_turn
    if turn is None or turn % 2 == 0 or setup.scenario.traffic is None:
        return setup
    has_short_time = any(time.us <= 2 * setup.scale_us for time in setup.pilot.own_times.known)
    may_pause = has_short_time and setup.allows("successors") and "pause" in setup.kinds
    # A guessed time often has no turn, and a file with its own duration has no room for a wait.
    time = _time_of_turn(setup, turn) if profile.may_lengthen else None
    if not may_pause or (time is not None and time.us > 2 * setup.scale_us):
        return setup
    return replace(setup, profile=replace(profile, pauses_leaders=True, waiting_turn=None))


def with_waits(plan: Planner) -> Waited:
    """Add the waits of a seed's profile, if it has any, to the faults that ``plan`` has so far."""
    setup, draw, turn = plan.setup, plan.draw, plan.setup.profile.waiting_turn
    if turn is None or (time := _time_of_turn(setup, turn)) is None:
        return Waited(plan.load, plan.line, plan.faults)
    affordable = _allowance(setup, time) // max(1, _cost(setup, time.us))
    count = max(1, min(draw.choice((1, 1, 2, 3, 5)), affordable))
    if setup.scenario.traffic is not None:  # its clients have only one idle period
        count = 1
    # The general search has so many faults that they would mask the outage.
    if draw.chance() and is_general_search(setup.scenario):
        plan = replace(plan, faults=lasting(plan.faults))
    earliest_us, waits = _earliest_wait_us(plan), list[Wait]()
    for number in range(count):
        at_us, node = _moment(plan)
        length_us = _length_us(plan, time, must_outlast=number == 0)
        if earliest_us is not None and at_us >= earliest_us:
            waits.append(Wait(at_us, length_us))
            _outage(plan, When(at_us, at_us), node, time)
        else:
            _outage(plan, When(at_us, at_us + length_us), node, time)
    if earliest_us is not None and not waits and time.us > setup.scale_us:
        waits.append(Wait(earliest_us, _length_us(plan, time, must_outlast=True)))

    faults = sorted((_moved_fault(one, waits) for one in plan.faults), key=lambda one: one.at_us)
    waited_us = sum(wait.length_us for wait in waits)
    longer_us = waited_us + _aftermath_us(setup, waited_us)
    line = replace(
        plan.line,
        start_us=_moved(plan.line.start_us, waits),
        heal_us=_moved(plan.line.heal_us, waits),
        duration_us=plan.line.duration_us + longer_us,
    )
    load = _moved_load(plan.load, waits) if waits and _may_move_load(plan) else plan.load
    return Waited(load, line, faults, longer_us)


def _may_move_load(plan: Planner) -> bool:
    setup, traffic = plan.setup, plan.setup.scenario.traffic
    if not setup.profile.may_move_load:
        return False
    if traffic is not None:
        is_plain = type(traffic) is Traffic and not (traffic.idle or traffic.bursts)
        # An operation rightly fails if its session has expired since the client's last one.
        if not is_plain or "idle" in plan.load.traffic or has_short_sessions(setup.scenario):
            return False
        return may_vary(setup) and not must_keep_times(setup)
    return is_general_search(setup.scenario) or (may_vary(setup) and not must_keep_times(setup))


def _earliest_wait_us(plan: Planner) -> int | None:
    """Return the time after all that must stay in place, or None if the run's length is fixed."""
    setup = plan.setup
    if not setup.profile.may_lengthen:
        return None
    fixed_us = [setup.scenario.last_planned_end_us]
    if not _may_move_load(plan):
        fixed_us += [plan.load.last_us or 0, *plan.load.calls_us]
    if setup.needs.watches_detector and setup.needs.bound_us:  # it allows only for usual outages
        fixed_us.append(plan.line.heal_us)
    return max(fixed_us)


def _moment(plan: Planner) -> tuple[int, NodeId | None]:
    """Draw an instant among the faults. Most follow a call, whose node is then returned too."""
    draw, line, pilot = plan.draw, plan.line, plan.setup.pilot
    calls = [item for item in plan.load.workload if item.at_us < line.heal_us]
    if not calls or draw.chance(0.2):
        first_us = min(max(line.start_us, plan.load.first_us), line.heal_us)
        # Long after the last call, a node has nothing left to miss.
        last_us = min(line.heal_us, (plan.load.last_us or line.heal_us) + draw.unit_us)
        return draw.time_between(first_us, max(first_us, last_us)), None
    # An early call is likelier to get a lease, and to be followed by others.
    call = min(draw.choice(calls), draw.choice(calls), key=lambda item: item.at_us)
    busy_us = max(pilot.operation_us, 4 * pilot.latency_us)
    at_us = call.at_us + draw.choice(range(call.times)) * call.every_us
    at_us = draw.time(at_us + busy_us * draw.log_uniform(0.2, 5))
    return min(at_us, line.heal_us), call.node if call.node in plan.nodes else None


def _length_us(plan: Planner, time: OwnTime, *, must_outlast: bool) -> int:
    """Draw the length of a wait. Expiry may also fall among the calls that follow it."""
    draw = plan.draw
    lengths = [time.us * draw.between(1, 1.3)] * 2
    if _rarity(plan.setup, time) == 1:
        almost_us = max(time.us / 2, time.us - draw.scaled(0.05, 3))
        lengths += [time.us * draw.between(2, 3.3), almost_us]
    if not must_outlast:
        lengths.append(time.us * draw.between(0.3, 1))
    return draw.time(draw.choice(lengths))


def _outage(plan: Planner, when: When, called: NodeId | None, time: OwnTime) -> None:
    """Let a node miss what happens from about the start of a period until some calls after it."""
    draw, at_us, expiry_us = plan.draw, when.at_us, when.at_us + when.length_us
    if at_us and "restart" in plan.setup.kinds and draw.chance(0.3):
        # A node that has just restarted may lack a timer, or have another.
        crash(plan, When(at_us - 1, at_us))
    kinds = [kind for kind in ("pause", *_OUTAGES) if kind in plan.setup.kinds]
    if not kinds or draw.chance(0.2):
        return
    later_us = [us for us in plan.load.calls_us if us > expiry_us][:8] or [expiry_us]
    until_us = min(draw.time(draw.choice(later_us) + draw.scaled(0.1, 2)), plan.line.heal_us)

    def since(before_us: float) -> When:
        return When(max(plan.line.start_us, draw.time(at_us - before_us)), until_us)

    if "pause" not in kinds or draw.chance(0.4):  # the node may also miss the call
        TIMED_RULES[draw.choice(kinds)](plan, since(draw.scaled(0.02, 1)))
    elif draw.chance(0.6):
        pause_after_message(plan, since(min(time.us, draw.scaled(0.3, 3))))
    else:
        node = plan.leader_or_some_node() if called is None else node_targets([called])
        plan.pause(When(at_us, until_us), node)


def _moved(us: int, waits: Sequence[Wait]) -> int:
    return us + sum(wait.length_us for wait in waits if wait.at_us < us)


def _moved_fault(fault: Fault, waits: Sequence[Wait]) -> Fault:
    until_us = None if fault.until_us is None else _moved(fault.until_us, waits)
    # Repetitions are no longer evenly spaced.
    return replace(fault, at_us=_moved(fault.at_us, waits), until_us=until_us, repeating_entry=None)


def _moved_call(item: WorkItem, waits: Sequence[Wait]) -> WorkItem:
    """Move an entry's first and last call, and spread the others evenly between them."""
    at_us = _moved(item.at_us, waits)
    if item.times <= 1:
        return replace(item, at_us=at_us)
    span_us = _moved(item.last_us, waits) - at_us
    return replace(item, at_us=at_us, every_us=span_us // (item.times - 1))


def _moved_load(load: Load, waits: Sequence[Wait]) -> Load:
    moved = replace(load, workload=tuple(_moved_call(item, waits) for item in load.workload))
    if load.last_us is not None:
        moved = replace(moved, last_us=_moved(load.last_us, waits))
    if load.scenario.traffic is None:
        return moved
    ((at_us, length_us),) = waits
    moved = moved.with_traffic(idle=period(at_us, at_us + length_us))
    return moved if moved.last_us is None else moved.until(moved.last_us)
