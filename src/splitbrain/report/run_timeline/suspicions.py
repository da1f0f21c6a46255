"""Suspicions, classified by what was true of the suspected node when they began."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.text import pluralize
from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_lengths,
    format_nodes,
    group_by,
    nodes_of,
    with_verb,
)
from splitbrain.report.run_timeline.faults import Stop
from splitbrain.sim.check.stream import STOPS

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def suspicion_facts(run: RunResult, stops: Sequence[Stop]) -> Iterator[Fact]:
    """Yield each suspicion, and each return of trust in a node that was down or cut off."""
    stream: list[tuple[int, str, Any, int]] = run.honest(run.stream)
    detectors = {field_of(o, "detector") for _, _, o, _ in stream if kind_of(o) == "Suspect"}
    down = group_by((stop for stop in stops if stop.kind != "pause"), lambda stop: stop.node)
    cuts = [(u.fault_with_actual_times, u.groups) for u in run.usage if u.touched and u.groups]
    of_down, across = partial(_describe, "who is down"), partial(_describe, "across the partition")

    def is_down(node: str, at: int) -> bool:
        own = down.get(node, ())
        index = bisect_right(own, at, key=lambda stop: stop.at_us)
        return index > 0 and at < (own[index - 1].until_us or at + 1)

    def are_apart(node: str, peer: str, at: int) -> bool:
        return any(
            fault.at_us <= at < (fault.until_us or at + 1)
            and sum((node in side) != (peer in side) for side in sides) == 2
            for fault, sides in cuts
        )

    held: dict[str, dict[tuple[str, str], Fact]] = {}
    for at, node, seen, _ in stream:
        if seen in STOPS:
            for fact in held.pop(node, {}).values():
                fact.until_us = at
        if (kind := kind_of(seen)) not in ("Suspect", "Trust") or field_of(seen, "peer") is None:
            continue
        peer, own = str(seen.peer), held.setdefault(node, {})
        detector = str(field_of(seen, "detector")) if len(detectors) > 1 else ""
        if kind == "Suspect" and (peer, detector) not in own:
            apart = across if are_apart(node, peer, at) else _describe_false
            describe = of_down if is_down(peer, at) else apart
            own[peer, detector] = Fact(at, "suspicion", describe, (node,), peer, label=detector)
            yield own[peer, detector]
        elif kind == "Trust" and (was := own.pop((peer, detector), None)):
            was.until_us = at
            if was.describe is not _describe_false:
                yield Fact(at, "suspicion", _describe_trust, (node,), peer, is_minor=True)


def _describe(circumstance: str, facts: Sequence[Fact]) -> str:
    pairs, peers = {(f.nodes[0], f.text) for f in facts}, {f.text: None for f in facts}
    if len(peers) > 1:
        circumstance = circumstance.replace("who is", "who are")
    who = f"{with_verb(nodes_of(facts), 'suspects', 'suspect')} {format_nodes(peers)}"
    text = f"{who}{',' * circumstance.startswith('who')} {circumstance}"
    if all((peer, node) in pairs for node, peer in pairs):
        text = first_fitting(f"{format_nodes(peers)} suspect each other {circumstance}", text)
    by_detector = group_by(facts, lambda fact: fact.label).items()
    times = ", ".join(f"{name} by {same[-1].at_us / 1e6:.1f}s" for name, same in by_detector)
    return first_fitting(f"{text} ({times})", text) if facts[0].label else text


def _describe_false(facts: Sequence[Fact]) -> str:
    by_detector = group_by(facts, lambda fact: fact.label).items()
    counts = ", ".join(f"{len(same)} by {name}" for name, same in by_detector)
    who = with_verb(nodes_of(facts), "wrongly suspects", "wrongly suspect")
    total, lengths = pluralize(len(facts), "false suspicion"), format_lengths(facts)
    split = f" ({counts})" if facts[0].label else f" ({len(facts)} times)" * (len(facts) > 1)
    peers = format_nodes(fact.text for fact in facts)
    counted = f"{total}{split * bool(facts[0].label)}, each {lengths}", f"{total}, each {lengths}"
    if len(nodes_of(facts)) > 1 and peers == format_nodes(nodes_of(facts)):
        return first_fitting(*counted)
    return first_fitting(f"{who} {peers} {lengths}{split}", *counted)


def _describe_trust(facts: Sequence[Fact]) -> str:
    nodes, peers = nodes_of(facts), format_nodes(fact.text for fact in facts)
    if len(nodes) > 1 and peers == format_nodes(nodes):
        return f"{peers} trust each other again"
    return f"{with_verb(nodes, 'trusts', 'trust')} {peers} again"
