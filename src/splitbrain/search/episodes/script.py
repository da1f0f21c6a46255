"""Writes a find as an ordinary scenario, its *script*.

All links between the servers are on hold, and each move is a fault or a call at a time of its own.
A calm follows, in which the holds have ended and calls succeed. The faults are optional, since a
corrected class may not send the message that one of them delivers. That class then holds.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Any

from splitbrain.protocols.values import SECOND
from splitbrain.scenarios.model import Scenario, split_entry
from splitbrain.scenarios.traffic.spec import ScriptedCall
from splitbrain.search.episodes.moves import Delivery, Invocation, Restart, Retry, Timeout
from splitbrain.search.episodes.replay import Played, Replayer
from splitbrain.search.episodes.stage import SPARE_CALLS, Stage, is_safety_check
from splitbrain.search.episodes.world import LATENCY_US, MOVE_US, World, retry_timer
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import thaw_data

Raw = dict[str, Any]

_KEPT_KEYS = (
    *("name", "title", "protocol", "mistake", "parameters", "node_parameters", "nodes"),
    *("assumptions", "time_scale", "fitted"),
)
_TIMED_TRAFFIC_KEYS = (
    *("clients", "loop", "think", "rate", "arrivals", "operations", "from", "until", "idle"),
    *("bursts", "calls", "also", "pinned"),
)
_LIVENESS = ("bound", "may_block")  # the parameters of a safety check that ask for more
_DEFAULT_TIME_SCALE_US = SECOND // 4
# The calm, in time scales: a pause for recovery, then one call in each, and time for the answers.
_PAUSE, _CALM = 5, 30


def calm_start_us(played: Sequence[Played], world: World) -> int:
    """Return the time at which the holds end, after ``played`` has just been replayed."""
    return max(played[-1].before.now_us if played else 0, world.now_us) + 2 * MOVE_US


def write_script(replayer: Replayer, played: Sequence[Played]) -> Raw:
    """Return the scenario for the moves that ``replayer`` has played last."""
    world = replayer.world
    stage, scenario = world.stage, world.stage.scenario
    calm_us = calm_start_us(played, world)
    scale_us = scenario.time_scale_us or _DEFAULT_TIME_SCALE_US
    calls_from_us = calm_us + _PAUSE * scale_us
    raw: Raw = {key: thaw_data(scenario.raw[key]) for key in _KEPT_KEYS if key in scenario.raw}
    raw["link"] = {"latency": format_duration(LATENCY_US), "fifo": stage.is_fifo}
    raw["faults"] = [*_holds(world, calm_us), *_faults(world, played), *_lost_answers(world)]
    raw["workload"] = [*_workload(stage, played, calls_from_us, scale_us)]
    if scenario.traffic is not None:
        raw["traffic"] = _traffic(stage, played, calls_from_us, scale_us)
    raw["checks"] = [*_safety_checks(scenario)]
    return {**raw, "duration": format_duration(calm_us + _CALM * scale_us), "seeds": [stage.seed]}


def _holds(world: World, until_us: int) -> Iterator[Raw]:
    period = {"at": "0s", "until": format_duration(until_us), "optional": True}
    yield {**period, "hold": "all"}
    if world.holds_own_messages:
        for node in world.servers:
            yield {**period, "hold": {"from": node, "to": node}}


def _faults(world: World, played: Sequence[Played]) -> Iterator[Raw]:
    for index, (move, before, _) in enumerate(played):
        at = {"at": format_duration(before.now_us)}
        match move:
            case Delivery():
                faults = [*_delivery(played, index)]
            case Timeout() if not world.is_on_time:
                timers = before.timers[world.slots[move.node]]
                alike = [one for one in timers if type(one) is type(move.timer)]
                skip = sorted(alike, key=timers.__getitem__).index(move.timer)
                faults = [{**at, "fire": move.node, **_selection(move.timer, skip)}]
            case Retry():
                client = before.outside.clients[move.invocation]
                timer = retry_timer(before.timers[world.slots[client]])
                faults = [{**at, "fire": client, **_selection(timer, 0)}]
            case Restart():
                faults = [{**at, "restart": move.node}]
            case _:
                faults = []
        yield from ({**fault, "optional": True} for fault in faults)


def _lost_answers(world: World) -> Iterator[Raw]:
    for at_us, src, client in world.outside.lost_answers:
        message = {"at": format_duration(at_us), "message": {"from": src, "to": client}}
        yield {**message, "in_flight": True, "does": "drop", "optional": True}


def _delivery(played: Sequence[Played], index: int) -> Iterator[Raw]:
    move, before, sent = played[index]
    assert sent is not None and isinstance(move, Delivery)
    # A copy takes the place of its original among the messages in flight.
    to_come = {one.sent.number for one in played[index:] if one.sent is not None}
    in_flight = (*before.pending, *(one for one in before.delivered if one.number in to_come))
    skip = sum(
        one.number < sent.number and type(one.message) is type(sent.message)
        for one in in_flight
        if (one.src, one.dst) == (sent.src, sent.dst)
    )
    message = {"message": {"from": sent.src, "to": sent.dst}, **_selection(sent.message, skip)}
    just_before = {"at": format_duration(before.now_us - 1)}
    if any(one.sent is sent for one in played[index + 1 :]):
        yield {**just_before, **message, "in_flight": True, "does": "duplicate", "by": "1us"}
    if move.escape is not None:
        until = format_duration(before.now_us + 1)
        yield {**just_before, "until": until, "crash": sent.dst, "escape": move.escape}
    yield {"at": format_duration(before.now_us), **message, "in_flight": True, "does": "deliver"}


def _selection(value: object, skip: int) -> Raw:
    return {"type": type(value).__name__, **({"skip": skip} if skip else {})}


def _invocations(played: Sequence[Played]) -> list[tuple[int, Invocation]]:
    return [(one.before.now_us, one.move) for one in played if isinstance(one.move, Invocation)]


def _workload(stage: Stage, played: Sequence[Played], from_us: int, gap_us: int) -> Iterator[Raw]:
    """Yield the calls of the moves, and for the calm those that come after them in the workload."""
    invoked = set()
    for at_us, move in _invocations(played):
        if move.call.entry is not None:
            invoked.add(id(move.call))
            yield {"at": format_duration(at_us), "node": move.node, **move.call.entry}
    following = [*takewhile(lambda call: id(call) not in invoked, reversed(stage.workload))][::-1]
    # An optional call, such as a change of membership, is no evidence that the system works.
    required = [call for call in following if not (call.entry or {}).get("optional")]
    for number, call in enumerate(stage.spare or required[:SPARE_CALLS]):
        node = call.nodes[number % len(call.nodes)]
        yield {"at": format_duration(from_us + number * gap_us), "node": node, **(call.entry or {})}


def _traffic(stage: Stage, played: Sequence[Played], from_us: int, gap_us: int) -> Raw:
    traffic, written = stage.scenario.traffic, thaw_data(stage.scenario.raw["traffic"])
    assert traffic is not None
    commands = [(at_us, move) for at_us, move in _invocations(played) if move.call.entry is None]
    calls = [
        traffic.call_value(ScriptedCall(at_us, client, move.call.operation, move.node))
        for client, (at_us, move) in zip(stage.clients, commands, strict=False)
    ]
    return {
        **{key: value for key, value in written.items() if key not in _TIMED_TRAFFIC_KEYS},
        "clients": 1,
        "think": format_duration(gap_us // 2),
        "from": format_duration(from_us),
        "until": format_duration(from_us + SPARE_CALLS * gap_us),
        "also": calls,
    }


def _safety_checks(scenario: Scenario) -> Iterator[Any]:
    for check, entry in zip(scenario.checks, thaw_data(scenario.raw["checks"]), strict=True):
        if is_safety_check(check):
            name, parameters = split_entry(entry)
            untimed = {key: value for key, value in parameters.items() if key not in _LIVENESS}
            yield {name: untimed} if untimed else name
