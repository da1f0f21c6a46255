"""Scores events by their relevance to a violation.

Relevance starts at the witness events and at the events that mention the violation's keys and
values. It flows backwards along messages and through a node's state, and forwards to dropped
messages. Each edge passes on only a share, and an event's score is that of its best path.
"""

from __future__ import annotations

import heapq
import math
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator
from itertools import takewhile

from splitbrain.report.explanation.candidates import DISRUPTIONS, Candidates
from splitbrain.report.explanation.facts import EventFacts, Fact
from splitbrain.sim.trace.validate import STEPS, Event

_MIN_SCORE = 0.1
_MAX_SCORED = 200
_LAST_EVENTS = {"wrote subject": 0.85, "observed": 0.6, "step": 0.45, "missed": 0.35, "lost": 0.25}
"""The share that a step passes on to its node's last event of each sort."""


def score_events(found: Candidates) -> dict[int, float]:
    """Return the relevance, about 1 at most, of each candidate that has any."""
    seeds = _mentions(found)
    # The last witness event is the wrong one. The others are what it contradicts.
    anchors = {**dict.fromkeys(found.named, 0.8), **dict.fromkeys(found.named[-1:], 1.0)}
    for age, one in enumerate(reversed(found.witness.operations)):
        ends = found.pool.keys() & (one.invoked, one.completed)
        anchors |= dict.fromkeys(ends, 1.0 if one.offending or age < 2 else 0.6)
    graph = _Dependencies(found)
    causal, topical = _propagate(graph, anchors), _propagate(graph, seeds)
    # An event that is both on a path to the witness and about the subject is better than either.
    scores = {
        number: max(causal.get(number, 0), topical.get(number, 0))
        + 0.6 * min(causal.get(number, 0), seeds.get(number, 0))
        for number in causal | topical
    }
    return scores | _disruptions(found, scores)


def _propagate(graph: _Dependencies, seeds: dict[int, float]) -> dict[int, float]:
    scores: dict[int, float] = {}
    queue = sorted((-score, -number) for number, score in seeds.items())
    while queue and -queue[0][0] >= _MIN_SCORE and len(scores) < _MAX_SCORED:
        negative, number = heapq.heappop(queue)
        if -number not in scores:
            scores[-number] = -negative
            for other, share in graph.edges(-number):
                if other not in scores:
                    heapq.heappush(queue, (negative * share, -other))
    return scores


def is_relay(found: Candidates, one: EventFacts) -> bool:
    """Return whether a step only passes something on: a client's, or one of a TCP handshake."""
    event = one.event
    if event["kind"] not in STEPS or one.observed:
        return False
    if event["id"] in found.operation_ends and not one.cells and len(one.sent) < 2:
        return True
    is_handshake = event["kind"] == "message" and not one.trigger and not one.logged
    return is_handshake or event["node"] not in found.servers


def _mentions(found: Candidates) -> dict[int, float]:
    """Score the events that concern the subject. Of similar ones, the latest count most."""
    witness, subject, seen = found.witness, found.subject, Counter[Hashable]()
    scores: dict[int, float] = {}
    origins: dict[Fact, int] = {}
    for number, one in reversed(found.pool.items()):
        node, about = one.event["node"], subject.keys() & one.facts
        weights = sorted((subject[fact] for fact in about), reverse=True)[:3]
        central = frozenset(about & found.central)
        if found.changes_field(one):
            weights.append(0.6 if central or not witness.keys else 0.25)
        if node in found.suspects:
            weights.append(0.4)
        if one.observed and not (found.suspects or witness.operations):  # there is no better lead
            weights.append(0.5)
        if weights:
            sort = node, one.signature, central
            match = 1 - math.prod(1 - weight for weight in weights)
            scores[number] = 0.75 * match * 0.5 ** seen[sort]
            seen[sort] += 1
            if one.event["kind"] in STEPS and node in found.servers:
                origins.update(dict.fromkeys(central - found.servers, number))
    for fact, number in origins.items():
        scores[number] = max(scores[number], 0.7 * subject[fact])
    return scores


def _disruptions(found: Candidates, scores: dict[int, float]) -> dict[int, float]:
    """Score a crash or pause by what its node had to lose, and by what it did afterwards."""
    before, result = defaultdict[str, float](float), dict[int, float]()
    previous: dict[str, list[int]] = {}
    for number, one in found.pool.items():
        node, kind = one.event["node"], one.event["kind"]
        if kind in STEPS and not is_relay(found, one):
            before[node] = max(before[node], scores.get(number, 0))
        elif kind in DISRUPTIONS and (
            node not in found.servers or _is_idle_pause(found, one.event)
        ):
            result[number] = 0
        elif kind in DISRUPTIONS:
            named = node in found.suspects
            later = (n for n in scores if n > number and found.pool[n].event["node"] == node)
            after = max((0.9 if named else 0.4, *(scores[n] for n in later)))
            result[number] = math.sqrt(max(before[node], 0.3 if named else 0.1) * after)
            if kind == "crash":
                before[node] *= 0.3
                for earlier in previous.setdefault(node, []):
                    result[earlier] *= 0.6
                previous[node] = [*previous[node][-4:], number]
    return result


def _is_idle_pause(found: Candidates, event: Event) -> bool:
    """Return whether a pause delayed nothing, so that its node had no step to take on resuming."""
    resumes = found.events.of_kinds(("resume",), found.end) if event["kind"] == "pause" else ()
    end = next((e for e in resumes if e["node"] == event["node"] and e["id"] > event["id"]), None)
    if end is None:
        return False
    later = (found.events[number] for number in range(end["id"] + 1, len(found.events)))
    at_once = takewhile(lambda other: other["t"] == end["t"], later)
    return not any(other["node"] == end["node"] for other in at_once)


class _Dependencies:
    """The edges between candidates. A trace has no reads, so those of state are estimates."""

    def __init__(self, found: Candidates) -> None:
        self._found, self._pool = found, found.pool
        self._index: defaultdict[Hashable, list[int]] = defaultdict(list)
        self._paths: defaultdict[str, dict[str, None]] = defaultdict(dict)
        for number, one in found.pool.items():
            event = one.event
            node, kind = event["node"], event["kind"]
            keys: list[Hashable] = [("caused", event["cause"])]
            if kind in STEPS:
                keys += [("step", node), ("handled", node, one.trigger)]
                keys += [("wrote", node, part) for cell in one.cells for part in (cell, cell[0])]
                keys += [("observed", node)] * bool(one.observed)
                keys += [("buffered", node)] * bool(
                    event.get("kernel") and "src" in event and one.trigger
                )
                if found.subject_cells(one):
                    keys.append(("wrote subject", node))
                self._paths[node].update(dict.fromkeys(path for path, _ in one.cells))
            elif kind == "drop" and one.trigger and {node, event["src"]} <= found.servers:
                keys += [("missed", node), ("lost", event["src"])]
            for key in dict.fromkeys(keys):
                self._index[key].append(number)

    def edges(self, number: int) -> Iterator[tuple[int, float]]:
        """Yield the events related to this one, each with the weight of the edge to it."""
        one = self._pool[number]
        event, relays = one.event, is_relay(self._found, one)
        if event["cause"] in self._pool:
            yield event["cause"], 1 if relays else 0.85 if "src" in event else 0.45
        if event["kind"] in STEPS:
            for effect in self._index.get(("caused", number), ()):
                if self._found.is_undelivered(other := self._pool[effect].event):
                    yield effect, 0.7
                elif other["kind"] == "message":
                    yield effect, 0.95 if relays else 0.4
            if not relays:
                yield from self._local_edges(one)

    def _local_edges(self, one: EventFacts) -> Iterator[tuple[int, float]]:
        node = one.event["node"]

        def last(*key: Hashable, count: int = 1) -> list[int]:
            numbers = self._index.get(key, [])
            at = bisect_left(numbers, one.event["id"])
            return numbers[max(0, at - count) : at][::-1]

        if one.event["kind"] == "message":  # the other replies of a quorum, or another copy
            for rank, other in enumerate(last("handled", node, one.trigger, count=3)):
                yield other, 0.8**rank * (0.35 + 0.4 * one.overlap(self._pool[other]))
        if one.trigger == "Continue":  # it reads what its kernel received during the pause
            for rank, other in enumerate(last("buffered", node, count=3)):
                yield other, 0.85 * 0.8**rank
        for cell in one.cells:
            share = 0.85 if cell[0].partition(".")[0] in self._found.witness.fields else 0.55
            yield from ((other, share) for other in last("wrote", node, cell))
        for path in self._paths[node]:
            yield from ((other, 0.45) for other in last("wrote", node, path))
        for key, share in _LAST_EVENTS.items():
            yield from ((other, share) for other in last(key, node))
