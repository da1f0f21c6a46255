"""Draws the workload of the general search, from the operations that a protocol handles.

The result is a list of plain calls, so a stored scenario needs no draw, and the shrinker can remove
each call. Calls come in bursts, because two that race show more than many that do not. The first
burst matters most, since single-decree consensus is over once a value is chosen.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from copy import copy
from dataclasses import replace
from inspect import getmodule
from random import Random
from typing import Any, NamedTuple

from splitbrain._runtime.bundled_classes import is_bundled_protocol
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import NodeId
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.traffic.argument_types import (
    field_types,
    has_payload,
    is_declared,
    is_open,
)
from splitbrain.scenarios.traffic.declared_callers import (
    caller_classes,
    draw_pace,
    is_caller,
    own_fields,
)
from splitbrain.scenarios.traffic.drawn_arguments import (
    DURATION,
    ArgumentSampler,
    argument_path,
    numbers_near,
)
from splitbrain.scenarios.traffic.earlier_results import NEW
from splitbrain.scenarios.traffic.spec import WorkItem
from splitbrain.scenarios.traffic.workload import nodes_handling, parse_arguments
from splitbrain.sim.units import format_duration
from splitbrain.sim.validation import FieldError

Entry = dict[str, Any]
SCALES_PER_SEARCH = 20
"""The duration of the general search, in time scales. The calls fit into the first 16."""
_BURSTS = (1, 2, 5, 12, 25)
_GAPS = (0.1, 0.3, 1, 3)  # the mean time between two bursts, in time scales
_SPREADS = (0, 0.1, 0.3, 1, 2)  # the length of a burst, in round trips
_SHARE_COLLIDING = 0.7  # of the seeds: the first burst calls one operation at most of the nodes
_UNUSUAL_SHARES = (*[0] * 7, 0.1, 0.3, 0.6)  # of a seed's values; most keep to the few that collide
_SHARE_REUSING = 0.35  # of the seeds: calls take earlier results, and so wait for each other
_ATTEMPTS = 20
_TRIAL_DRAWS = 50


class DrawnCall(NamedTuple):
    """A call, and the entry of ``workload`` that it is stored as."""

    item: WorkItem
    entry: Entry


def operations_in(kinds: Kinds) -> list[type]:
    """Return the operations that any kind of node handles."""
    return list(dict.fromkeys(one for cls in kinds.classes for one in spec_of(cls).operations))


def invoked_in(kinds: Kinds) -> list[type]:
    """Return what a search invokes: the ``callers`` if a class has any, and else the operations."""
    declared = [one for cls in kinds.classes for one in caller_classes(cls)]
    return list(dict.fromkeys(declared)) or operations_in(kinds)


def sample_calls(kinds: Kinds, scale_us: int) -> list[Entry]:
    """Call each operation at up to three nodes, twice. Pilots run this load.

    Raises:
        FieldError: If the arguments of an operation cannot be drawn.
    """
    # A union may have one member that cannot be drawn. Report that now, and not in some seed.
    trial = ArgumentSampler(Random(0), _nodes(kinds), scale_us)
    for operation in invoked_in(kinds) * _TRIAL_DRAWS:
        trial.arguments(operation)
    sampler = ArgumentSampler(Random(0), _nodes(kinds), scale_us)
    return [
        _draw_call(sampler, operation, node, scales * scale_us).entry
        for scales in (1, 6)
        for operation in invoked_in(kinds)
        for node in nodes_handling(kinds, operation)[:3]
    ]


def draw_calls(
    kinds: Kinds, duration_us: int, round_trip_us: int, rng: Random, payloads: Collection[str] = ()
) -> list[DrawnCall]:
    """Draw bursts of calls. Those of one burst go to different nodes, at about the same time.

    ``payloads`` names the undeclared arguments that differ in every call.
    """
    wider = Random(copy(rng).getrandbits(64))  # its choices leave the calls' times alone
    operations, scale_us = invoked_in(kinds), duration_us / SCALES_PER_SEARCH
    sampler = ArgumentSampler(
        rng,
        _nodes(kinds),
        round(scale_us),
        payloads=payloads,
        repeats_strings=rng.random() < 0.6,
        varies_defaults=rng.random() < 0.6,
        unusual_share=wider.choice(_UNUSUAL_SHARES),
    )
    if sampler.unusual_share:
        sampler.near_state = numbers_near_state(kinds)
    # Each seed has its own mix, because frequent calls of one operation can undo those of another.
    mix = [operation for operation in operations for _ in range(rng.choice((1, 1, 4)))]
    bursts = rng.choice(_BURSTS)
    gap_us = scale_us * min(rng.choice(_GAPS), 6 / bursts)
    spread_us = min(scale_us, round_trip_us * rng.choice(_SPREADS))
    at_us = scale_us * rng.choice((0, 3)) * rng.random()
    calls: list[tuple[int, NodeId, type]] = []
    for burst in range(bursts):
        if burst == 0 and rng.random() < _SHARE_COLLIDING:
            operation = rng.choice(mix)
            nodes = nodes_handling(kinds, operation)
            count = rng.randrange(min(2, len(nodes)), len(nodes) + 1)
            called = dict.fromkeys(rng.sample(nodes, count), operation)
        else:
            chosen = [rng.choice(mix) for _ in range(rng.randrange(1, 4))]
            called = {rng.choice(nodes_handling(kinds, one)): one for one in chosen}
        calls += ((int(at_us + spread_us * rng.random()), *call) for call in called.items())
        at_us += 2 * gap_us * rng.random()
    calls.sort(key=lambda call: call[0])
    for operation in _missing_read_back(calls, operations, round_trip_us):
        at_us = calls[-1][0] + scale_us
        calls.append((int(at_us), rng.choice(nodes_handling(kinds, operation)), operation))
    drawn = [_draw_call(sampler, operation, node, time_us) for time_us, node, operation in calls]
    if wider.random() < _SHARE_REUSING:
        for index, (*_, operation) in enumerate(calls[1:], start=1):
            if not is_caller(operation):
                drawn[index] = _with_reuse(drawn[index], operation, sampler, wider)
    return drawn


def _missing_read_back(
    calls: Sequence[tuple[int, NodeId, type]], operations: Sequence[type], round_trip_us: int
) -> list[type]:
    """Return the calls to add so that a read follows an update, as a check of histories needs."""
    reads = [one for one in operations if one.__name__.lower() in ("read", "get")]
    updates = [one for one in operations if one not in reads]
    if not (reads and updates):
        return []
    first_us = next((at_us for at_us, _, called in calls if called in updates), None)
    if first_us is None:
        return [updates[0], reads[0]]
    is_read = any(one in reads and at_us > first_us + round_trip_us for at_us, _, one in calls)
    return [] if is_read else [reads[0]]


def numbers_near_state(kinds: Kinds) -> list[int]:
    """Return the numbers around those that the nodes begin with, and their modules' constants."""
    states = []
    for cls in kinds.classes:
        constants = getattr(getmodule(cls), "__dict__", {}).items()
        named = {name.lower(): value for name, value in constants if type(value) is int}
        states.append({**named, **spec_of(cls).params, **spec_of(cls).defaults})
    return numbers_near(tuple(states))


def _with_reuse(
    call: DrawnCall, operation: type, sampler: ArgumentSampler, rng: Random
) -> DrawnCall:
    """Let most of a call's arguments be earlier results, if the run has any of their type."""
    reuse, hints = {}, field_types(operation)
    for name, value in call.item.arguments.items():
        may_reuse = value is not None and is_open(hints[name]) and not name.endswith(DURATION)
        if may_reuse and rng.random() < 0.7:
            is_payload = sampler.is_payload(operation, name) or has_payload(hints[name])
            reuse[name] = NEW if is_payload else rng.choice((1, 1, 1, 2, 3))
    if not reuse:
        return call
    written = {name: "new" if number == NEW else number for name, number in reuse.items()}
    return DrawnCall(replace(call.item, reuse=reuse), {**call.entry, "reuse": written})


def repeating_calls(kinds: Kinds, scale_us: int, repeated: Collection[str]) -> list[Entry]:
    """Call each operation five times, one call at a time, with only two values of ``repeated``."""
    sampler = ArgumentSampler(Random(0), _nodes(kinds), scale_us, payloads=possible_payloads(kinds))
    entries: list[Entry] = []
    for operation in invoked_in(kinds):
        nodes, first = nodes_handling(kinds, operation), len(entries)
        # A node gets its own repetition first, so that it can refuse one before the run fails.
        for node, original in ((0, 0), (0, 1), (0, 0), (1, 0), (1, 1)):
            at_us = (len(entries) + 2) * scale_us
            entries.append(_draw_call(sampler, operation, nodes[node % len(nodes)], at_us).entry)
            for name, value in entries[first + original].get("with", {}).items():
                if argument_path(operation, name) in repeated:
                    entries[-1]["with"][name] = value
    return entries


def possible_payloads(kinds: Kinds) -> list[str]:
    """Return the paths of the arguments that might be payloads, although nothing declares it."""
    return [
        argument_path(operation, name)
        for operation in invoked_in(kinds)
        if not is_bundled_protocol(operation)  # it declares all its payloads
        for name, hint in field_types(operation).items()
        if name in own_fields(operation) and is_open(hint) and not is_declared(hint)
        if not name.endswith(DURATION)
    ]


def _nodes(kinds: Kinds) -> list[NodeId]:
    return [node for kind in kinds for node in kind.nodes]


def _draw_call(sampler: ArgumentSampler, operation: type, node: NodeId, at_us: int) -> DrawnCall:
    """Draw a call with arguments that the operation's own class accepts."""
    call = {"at": format_duration(at_us), "node": node, "invoke": operation.__name__}
    for _ in range(_ATTEMPTS):
        arguments = sampler.arguments(operation)
        arguments |= draw_pace(operation, sampler.rng, sampler.scale_us)
        try:
            parsed = parse_arguments(operation, arguments)
            operation(**parsed)
        except Exception as error:  # a user's `__post_init__` may fail in any way
            refusal = str(error)
        else:
            item = WorkItem(at_us, operation.__name__, parsed, node)
            return DrawnCall(item, {**call, "with": arguments} if arguments else call)
    hint = f"{refusal}; annotate the valid values with `Literal`, or list calls under `workload`"
    allowed = "an operation that accepts the values of its arguments' types"
    raise FieldError(operation.__name__, allowed, path=("protocol",), hint=hint)
