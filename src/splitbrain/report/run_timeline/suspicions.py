"""Suspicions, classified by what was true of the suspected node when they began."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from splitbrain._runtime.text import join_with_and, pluralize
from splitbrain.protocols.contract import field_of
from splitbrain.report.diagnosis.silence import is_slowed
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
from splitbrain.report.run_timeline.faults import Stop, stop_at
from splitbrain.report.run_timeline.observations import documented_kind
from splitbrain.report.run_timeline.partitions import Separations
from splitbrain.report.run_timeline.values import format_value
from splitbrain.sim.check.detector_episodes import extract_qos_samples
from splitbrain.sim.check.stream import STOPS, NodeEvent
from splitbrain.sim.check.suspicion_timeline import PairRecord

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord


class _Mistake(NamedTuple):
    """The compared detectors, those that never err, and which of the two nodes were slowed down."""

    detectors: tuple[str, ...]
    faultless: list[str]
    slow: list[str]
    is_counted: bool


def find_detectors(record: RunRecord) -> tuple[str, ...]:
    """Return the names of the detectors that a run compares; none if it has only one."""
    suspicions = (seen for *_, seen, _ in record.honest if documented_kind(seen, ["Suspect"]))
    names = {format_value(field_of(seen, "detector")): None for seen in suspicions}
    listed = (record.scenario.get("parameters") or {}).get("detectors")
    if isinstance(listed, Mapping) and names.keys() <= listed.keys():
        names = dict.fromkeys(listed)  # includes one that never suspects anybody
    return tuple(names) if len(names) > 1 else ()


def suspicion_facts(
    record: RunRecord, stops: Sequence[Stop], *, counts_mistakes: bool = True
) -> Iterator[Fact]:
    """Yield suspicions, forgotten peers, and returns of trust in nodes that were down or apart.

    A suspicion of a live peer is omitted if it begins as the node boots, or before the peer's first
    boot, because it is only the detector's initial state. Unless ``counts_mistakes``, the lines
    say who is wrongly suspected and by which detectors, but not how often.
    """
    detectors, boots = find_detectors(record), record.boots
    down = group_by((stop for stop in stops if stop.kind != "pause"), lambda stop: stop.node)
    held: dict[str, dict[tuple[str, str], Fact]] = {}
    false: dict[str, list[Fact]] = {}
    detected: set[tuple[str, str, str, int]] = set()
    initial: set[Fact] = set()
    faultless = [*detectors]
    suspects = (one for one in record.honest if documented_kind(one[2], ["Suspect"]))
    separations = Separations(record, [(event, str(seen.peer)) for *_, seen, event in suspects])
    for at, node, seen, event in record.honest:
        if seen in STOPS:
            for fact in held.pop(node, {}).values():
                fact.until_us = fact.until_us or at
            for fact in false.pop(node, ()):  # a suspicion of this node is now right
                fact.until_us = fact.until_us or at
        if (kind := documented_kind(seen, ["Suspect", "Trust", "Forgot"])) == "Forgot":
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
            elif at in boots.get(node, ()) or at < min(boots.get(peer, ()), default=0):
                initial.add(fact)
            elif cut := separations.find(event, at, node, peer):
                has_healed = at >= (cut.fault_with_actual_times.until_us or at + 1)
                fact.describe = _describe_after_partition if has_healed else _describe_apart
                fact.data = at - cut.start_time_us
            else:
                slow = [one for one in (node, peer) if is_slowed(record.usage, one, at)]
                fact.is_period = not detectors
                fact.data = _Mistake(detectors, faultless, slow, counts_mistakes)
                false.setdefault(peer, []).append(fact)
            if stop is None and fact not in initial and detector in faultless:
                faultless.remove(detector)  # earlier facts share the list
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


def detector_facts(
    record: RunRecord, stops: Sequence[Stop], suspicions: Sequence[Fact]
) -> Iterator[Fact]:
    """Yield each compared detector's detection time and mistakes, as in the metric ``qos``."""
    detectors = find_detectors(record)
    pairs = group_by(_pair_records(record, stops) if detectors else (), lambda one: one.run)
    samples = {name: [*map(extract_qos_samples, pairs.get(name, ()))] for name in detectors}
    cut_off = (_describe_apart, _describe_after_partition)
    for name, own in samples.items():
        count = sum(one.mistakes for one in own)
        brief = _count_mistakes(count)
        text = f"makes {brief}"
        if apart := sum(fact.label == name and fact.describe in cut_off for fact in suspicions):
            text += f", {'all' if apart >= count else apart} across the partition"
        if detections := [us for one in own for us in one.t_d_us]:
            delays = format_range(detections, typical=fmean)
            brief, text = f"{delays}, {brief}", f"detects a crash in {delays} and {text}"
        elif any(one.t_d_us for others in samples.values() for one in others):
            text = f"does not react to a crash and {text}"
        at = record.end_us
        yield Fact(at, "detector", _describe_detectors, (), f"{name} {text}", name, data=brief)


def _pair_records(record: RunRecord, stops: Sequence[Stop]) -> Iterator[PairRecord]:
    """Yield the outputs of each detector about each pair. ``run`` holds the detector's name."""
    outputs: dict[str, dict[tuple[str, str], list[tuple[int, bool]]]] = {}
    for at, node, seen, _ in record.honest:
        if seen is NodeEvent.RECOVER:  # a restart clears the suspicions
            for own in outputs.get(node, {}).values():
                own.append((at, False))
        elif (kind := documented_kind(seen, ["Suspect", "Trust"])) and seen.peer != node:
            key = format_value(field_of(seen, "detector")), str(seen.peer)
            outputs.setdefault(node, {}).setdefault(key, []).append((at, kind == "Suspect"))
    downs: dict[str, list[tuple[int, int]]] = {}
    for stop in (stop for stop in stops if stop.kind == "crash"):
        until_us = record.end_us + 1 if stop.until_us is None else stop.until_us
        downs.setdefault(stop.node, []).append((stop.at_us, until_us))
    for node, by_peer in outputs.items():
        for (name, peer), own in by_peer.items():
            boots = [record.boots.get(one, ()) for one in (node, peer)]
            yield PairRecord(
                *(node, peer, 0, record.end_us, tuple(own)),
                downs=tuple(downs.get(peer, ())),
                monitor_downs=tuple(downs.get(node, ())),
                run=name,
                monitor_boots=boots[0],
                booted_us=max(min(times, default=record.end_us) for times in boots),
            )


def _count_mistakes(count: int) -> str:
    return pluralize(count, "mistake") if count else "no mistake"


def _describe_detectors(facts: Sequence[Fact]) -> str:
    return facts[0].text if len(facts) == 1 else "; ".join(f"{f.key}: {f.data}" for f in facts)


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


def _describe_after_partition(facts: Sequence[Fact]) -> str:
    return _describe(", after the partition dropped messages", facts, by_name=True)


def _describe(circumstance: str, facts: Sequence[Fact], by_name: bool) -> str:
    text = f"{pluralize(len(facts), 'suspicion')} of {format_nodes(f.text for f in facts)}"
    text += circumstance
    if by_name:
        text = first_fitting(_who(facts, "suspects", "suspect") + circumstance, text)
    order = ", then ".join({fact.label: None for fact in facts})
    return first_fitting(f"{text} ({order})", text) if order else text


def _describe_false(facts: Sequence[Fact]) -> str:
    who, lengths = _who(facts, "wrongly suspects", "wrongly suspect"), format_lengths(facts)
    is_repeated = len(facts) > len({(fact.nodes, fact.text) for fact in facts})
    if facts[0].data.detectors and not facts[0].data.is_counted:
        names = join_with_and([*{fact.label: None for fact in facts}])
        return first_fitting(f"{who} ({names})", f"live nodes are suspected by {names}")
    if facts[0].data.detectors:
        made = group_by(facts, lambda fact: fact.label)
        (name, first), *rest = made.items()
        clauses = [f"{name} makes {_count_mistakes(len(first))}"]
        clauses += (f"{name} {len(own)}" for name, own in rest)
        if faultless := facts[0].data.faultless:
            clauses.append(f"{join_with_and(faultless)} none")
        if len(clauses) == 1 and not is_repeated:
            return first_fitting(f"{who} ({name})", f"live nodes are suspected: {clauses[0]}")
        counts = ", ".join(clauses)
        return first_fitting(f"{who}: {counts}", f"live nodes are suspected: {counts}", counts)
    if facts[0].data.is_counted:
        times = f" ({len(facts)} times)" if is_repeated else ""
        total = pluralize(len(facts), "false suspicion")
    else:
        times = " (repeatedly)" if is_repeated else ""
        total = "false suspicions" if len(facts) > 1 else "a false suspicion"
    slow, each = {node for fact in facts for node in fact.data.slow}, lengths and f", each{lengths}"

    def name_nodes(nodes: Iterable[str]) -> str:
        parts = group_by(nodes, lambda node: " (slow)" if node in slow else "")
        return " and ".join(format_nodes(own) + mark for mark, own in sorted(parts.items()))

    of = f"{total} of {name_nodes(fact.text for fact in facts)}"
    by = f"{of} by {name_nodes(nodes_of(facts))}"
    return first_fitting(f"{who}{lengths}{times}", by + each, of + each, of, total + each)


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
