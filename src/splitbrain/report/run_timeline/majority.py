"""Finds the periods in which no majority of the servers is up and connected."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from splitbrain.report.run_timeline.facts import Fact, format_lengths
from splitbrain.report.run_timeline.faults import cuts_at
from splitbrain.report.run_timeline.leaders import WITHOUT_TERMS
from splitbrain.report.run_timeline.membership import find_configurations
from splitbrain.report.run_timeline.partitions import separates
from splitbrain.report.run_timeline.record import RunRecord
from splitbrain.sim.check.suspicion_timeline import Span
from splitbrain.sim.trace.replay import StateReplay

if TYPE_CHECKING:
    from splitbrain.sim.trace.validate import Event

_MAX_WORK = 2_000_000
"""The limit on pairs of voters times changes, above which the periods are not reported."""


def majority_facts(record: RunRecord) -> Iterator[Fact]:
    """Yield each period without a majority."""
    for from_us, to_us in record.cached(find_lost_majorities):
        until_us = to_us if to_us < record.end_us else None
        yield Fact(from_us, "majority", _describe, until_us=until_us, is_period=True, is_minor=True)


def _describe(facts: Sequence[Fact]) -> str:
    times = f" ({len(facts)} times)" if len(facts) > 1 else ""
    return f"no majority is up and connected{format_lengths(facts)}{times}"


def find_lost_majorities(record: RunRecord) -> list[Span]:
    """Return when no running voter could reach a majority, if fixed voters elect a leader."""
    if not record.states.roles or find_configurations(record):
        return []
    has_one_group = len(set(record.group_of.values())) == 1
    if not has_one_group or not WITHOUT_TERMS.isdisjoint(record.protocols):
        return []
    stops, end_us = record.facts.stops, record.end_us
    changes = {end_us}
    for stop in stops:
        changes |= {stop.from_us, end_us if stop.until_us is None else stop.until_us}
    for cut in record.partitions:
        changes |= {cut.began_us, end_us if cut.ended_us is None else cut.ended_us}
    voters = _read_voters(record) if len(changes) > 1 else []
    if not voters or len(changes) * (len(voters) ** 2 + len(stops)) > _MAX_WORK:
        return []
    lost: list[Span] = []
    for from_us, to_us in pairwise(sorted(changes)):
        stopped = {
            stop.node
            for stop in stops
            if stop.from_us <= from_us and (stop.until_us is None or from_us < stop.until_us)
        }
        if from_us < record.untraced.startup_us or _has_majority(record, voters, stopped, from_us):
            continue
        start_us = lost.pop()[0] if lost and lost[-1][1] == from_us else from_us
        lost.append((start_us, to_us))
    return lost


def _has_majority(
    record: RunRecord, voters: Sequence[str], stopped: Collection[str], at_us: int
) -> bool:
    running = [node for node in voters if node not in stopped]
    cuts = cuts_at(record, at_us)
    for node in running:
        reached = [
            peer
            for peer in running
            if peer == node or not any(separates(cut, node, peer) for cut in cuts)
        ]
        if 2 * len(reached) > len(voters):
            return True
    return False


def replay_boots(record: RunRecord) -> Iterator[tuple[Event, Mapping[str, Any]]]:
    """Yield each boot in the trace, with the node's fields after it."""
    replay = StateReplay(record.initial_states())
    for boot in record.events_with(b'"kind":"start"'):
        replay.apply(boot)
        yield boot, replay.fields(boot["node"])


def configured_voters(fields: Mapping[str, Any]) -> list[str]:
    """Return the voters in a node's field ``configuration``. A spare server has none."""
    match fields.get("configuration"):
        case {"voters": [str(), *_] as voters}:
            return list(voters)
    return []


def _read_voters(record: RunRecord) -> list[str]:
    """Return the voters of the first configuration, or else the nodes that have a role."""
    with_role: dict[str, None] = {}
    for boot, fields in replay_boots(record):
        if voters := configured_voters(fields):
            return voters
        if "role" in fields:
            with_role[boot["node"]] = None
    return list(with_role)
