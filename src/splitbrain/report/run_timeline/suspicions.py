"""Suspicions, classified by what was true of the suspected node when they began."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from splitbrain._runtime.text import join_with_and, pluralize
from splitbrain.protocols.contract import field_of
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_lengths,
    format_nodes,
    format_range,
    group_by,
    nodes_of,
    with_verb,
)
from splitbrain.report.run_timeline.faults import Stop, cuts_at, stop_at
from splitbrain.report.run_timeline.observations import documented_kind
from splitbrain.report.run_timeline.values import format_value
from splitbrain.sim.check.stream import STOPS

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord
    from splitbrain.sim.faults.usage import Usage


def find_detectors(record: RunRecord) -> tuple[str, ...]:
    """Return the names of the detectors that a run compares; none if it has only one."""
    suspicions = (seen for *_, seen, _ in record.honest if documented_kind(seen) == "Suspect")
    names = {format_value(field_of(seen, "detector")): None for seen in suspicions}
    listed = (record.scenario.get("parameters") or {}).get("detectors")
    if isinstance(listed, Mapping) and names.keys() <= listed.keys():
        names = dict.fromkeys(listed)  # includes one that never suspects anybody
    return tuple(names) if len(names) > 1 else ()


def suspicion_facts(record: RunRecord, stops: Sequence[Stop]) -> Iterator[Fact]:
    """Yield suspicions, forgotten peers, and returns of trust in nodes that were down or apart.

    A suspicion of a live peer before both have booted is the detector's initial state, and no news.
    """
    detectors, boots = find_detectors(record), record.boots
    down = group_by((stop for stop in stops if stop.kind != "pause"), lambda stop: stop.node)
    held: dict[str, dict[tuple[str, str], Fact]] = {}
    false: dict[str, list[Fact]] = {}
    detected: set[tuple[str, str, str, int]] = set()
    initial: set[Fact] = set()
    for at, node, seen, _ in record.honest:
        if seen in STOPS:
            for fact in held.pop(node, {}).values():
                fact.until_us = fact.until_us or at
            for fact in false.pop(node, ()):  # a suspicion of this node is now right
                fact.until_us = fact.until_us or at
        if (kind := documented_kind(seen)) == "Forgot":
            yield Fact(at, "suspicion", _describe_forgetting, (node,), seen.peer, is_minor=True)
        if kind not in ("Suspect", "Trust"):
            continue
        peer, own = str(seen.peer), held.setdefault(node, {})
        detector = format_value(field_of(seen, "detector")) if detectors else ""
        stop = stop_at(down.get(peer, ()), at)
        if kind == "Suspect" and peer != node and (peer, detector) not in own:
            fact = Fact(at, "suspicion", _describe_false, (node,), peer, label=detector)
            if stop is not None:
                since_us = max([stop.at_us, *(us for us in boots.get(node, ()) if us <= at)])
                is_first = (node, peer, detector, since_us) not in detected
                detected.add((node, peer, detector, since_us))
                fact.describe = _describe_down if is_first else _describe_down_again
                fact.data = at - since_us
            elif at in boots.get(node, ()) or at < min(boots.get(peer, ()), default=0):
                initial.add(fact)
            elif cuts := [cut for cut in cuts_at(record, at) if _separates(cut, node, peer)]:
                fact.describe = _describe_apart
                fact.data = at - min(cut.start_time_us for cut in cuts)
            else:
                fact.is_period, fact.data = not detectors, detectors
                false.setdefault(peer, []).append(fact)
            own[peer, detector] = fact
            if fact not in initial:
                yield fact
        elif kind == "Trust" and (was := own.pop((peer, detector), None)) and was not in initial:
            if stop is not None:
                yield Fact(at, "suspicion", _describe_false_trust, (node,), peer)
            elif was.describe is _describe_false and was.until_us is None:
                was.until_us = at
            else:
                yield Fact(at, "suspicion", _describe_trust, (node,), peer, is_minor=True)


def detector_facts(record: RunRecord, suspicions: Sequence[Fact], at: int) -> Iterator[Fact]:
    """Yield each compared detector's detection time and mistakes, up to a time."""
    known = [fact for fact in suspicions if fact.at_us <= at]
    is_split = any(fact.describe is _describe_apart for fact in known)
    for name in find_detectors(record):
        own = group_by((fact for fact in known if fact.label == name), lambda fact: fact.describe)
        mistakes = _count_mistakes(own.get(_describe_false, ()))
        text, brief = f"makes {mistakes}", mistakes
        if is_split:
            text += " apart from the partition"
        # A late heartbeat can undo a detection, so the last one counts (Chen's T_D).
        detections = [*own.get(_describe_down, ()), *own.get(_describe_down_again, ())]
        if last := {(one.nodes, one.text, one.at_us - one.data): one.data for one in detections}:
            delays = format_range([*last.values()])
            text, brief = f"detects a crash in {delays} and {text}", f"{delays}, {brief}"
        elif any(fact.describe is _describe_down for fact in known):
            text = f"does not react to a crash and {text}"
        yield Fact(at, "detector", _describe_detectors, (), f"{name} {text}", name, data=brief)


def _count_mistakes(facts: Sequence[Fact]) -> str:
    return pluralize(len(facts), "mistake") if facts else "no mistake"


def _describe_detectors(facts: Sequence[Fact]) -> str:
    return facts[0].text if len(facts) == 1 else "; ".join(f"{f.key}: {f.data}" for f in facts)


def _separates(cut: Usage, node: str, peer: str) -> bool:
    directions = (node, peer), (peer, node)
    return sum((node in side) != (peer in side) for side in cut.groups) == 2 or any(
        a in src and b in dst for src, dst in cut.blocked for a, b in directions
    )


def _who(facts: Sequence[Fact], singular: str, plural: str) -> str:
    """Say who suspects or trusts whom, without implying a pair that did not occur."""
    by_node = group_by(facts, lambda fact: fact.nodes[0])
    peers = {node: tuple(sorted({fact.text for fact in own})) for node, own in by_node.items()}
    by_peers = group_by(peers, peers.__getitem__)
    is_mutual = all(node in peers.get(peer, ()) for node in peers for peer in peers[node])
    if is_mutual and len(by_peers) == 2:
        sides = (f"{{{format_nodes(one)}}}" if one[1:] else one[0] for one in by_peers.values())
        return f"{' and '.join(sides)} {plural} each other"
    if is_mutual and all(len(own) == len(peers) - 1 for own in peers.values()):
        return f"{format_nodes(peers)} {plural} each other"
    return ", and ".join(
        f"{with_verb(nodes, singular, plural)} {format_nodes(own)}"
        for own, nodes in by_peers.items()
    )


def _describe_down(facts: Sequence[Fact]) -> str:
    peers, pairs = {f.text: None for f in facts}, {(f.nodes, f.text) for f in facts}
    down = f", who {'are' if len(peers) > 1 else 'is'} down"
    # After several clauses, the relative clause would seem to apply only to the last.
    return _describe(down, facts, by_name=len(pairs) == len(peers) * len(nodes_of(facts)))


def _describe_down_again(facts: Sequence[Fact]) -> str:
    return _describe(" once more", facts, by_name=True)


def _describe_apart(facts: Sequence[Fact]) -> str:
    text = _describe(" across the partition", facts, by_name=True)
    by_detector = group_by(facts, lambda fact: fact.label)
    if len(by_detector) < 2:
        return text
    # How long each detector takes is the point of a comparison, and matters more than the nodes.
    delays = sorted((max(fact.data for fact in own), name) for name, own in by_detector.items())
    clauses = ", ".join(f"{format_range([us])} ({name})" for us, name in delays)
    return first_fitting(f"the partition is noticed within {clauses}", text)


def _describe(circumstance: str, facts: Sequence[Fact], by_name: bool) -> str:
    text = f"{pluralize(len(facts), 'suspicion')} of {format_nodes(f.text for f in facts)}"
    text += circumstance
    if by_name:
        text = first_fitting(_who(facts, "suspects", "suspect") + circumstance, text)
    order = ", then ".join({fact.label: None for fact in facts})
    return first_fitting(f"{text} ({order})", text) if order else text


def _describe_false(facts: Sequence[Fact]) -> str:
    who, lengths = _who(facts, "wrongly suspects", "wrongly suspect"), format_lengths(facts)
    if detectors := facts[0].data:
        made = group_by(facts, lambda fact: fact.label)
        (name, first), *rest = made.items()
        clauses = [f"{name} makes {_count_mistakes(first)}"]
        clauses += (f"{name} {len(own)}" for name, own in rest)
        if faultless := [name for name in detectors if name not in made]:
            clauses.append(f"{join_with_and(faultless)} none")
        counts = ", ".join(clauses)
        return first_fitting(f"{who}: {counts}", f"live nodes are suspected: {counts}", counts)
    is_repeated = len(facts) > len({(fact.nodes, fact.text) for fact in facts})
    times = f" ({len(facts)} times)" if is_repeated else ""
    total = pluralize(len(facts), "false suspicion")
    return first_fitting(f"{who}{lengths}{times}", f"{total}, each{lengths}" if lengths else total)


def _describe_forgetting(facts: Sequence[Fact]) -> str:
    peers = format_nodes(fact.text for fact in facts)
    counted = f"{pluralize(len(facts), 'cleanup')} of {peers}"
    return first_fitting(_who(facts, "forgets", "forget"), counted)


def _describe_trust(facts: Sequence[Fact], circumstance: str = "") -> str:
    peers = [*{fact.text: None for fact in facts}]
    counted = f"{with_verb(peers, 'is', 'are')} trusted again{circumstance}"
    return first_fitting(f"{_who(facts, 'trusts', 'trust')} again{circumstance}", counted)


def _describe_false_trust(facts: Sequence[Fact]) -> str:
    is_one = len({fact.text for fact in facts}) == 1
    return _describe_trust(facts, f", although {'it is' if is_one else 'they are'} still down")
