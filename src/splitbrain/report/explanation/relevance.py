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

STRONG, WEAK = 0.85, 0.45
"""The share that an edge passes on if the trace shows the dependency, and if it is a guess."""
_MIN_SCORE = 0.1
_MAX_SCORED = 200


def score_events(found: Candidates) -> dict[int, float]:
    """Return the relevance, 1 at most, of each candidate that has any."""
    anchors = dict.fromkeys((*found.named, *found.operation_ends), 1.0)
    scores = _propagate(_Dependencies(found), _mentions(found) | anchors)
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
    seen, scores, origins = Counter[Hashable](), dict[int, float](), dict[Fact, int]()
    for number, one in reversed(found.pool.items()):
        about = found.subject.keys() & one.facts
        weights = sorted((found.subject[fact] for fact in about), reverse=True)[:3]
        if found.changes_field(one) or one.event["node"] in found.suspects:
            weights.append(WEAK)
        if one.observed and not (found.suspects or found.witness.operations):  # no better lead
            weights.append(WEAK)
        if weights:
            sort = one.event["node"], one.signature, frozenset(about & found.central)
            match = 1 - math.prod(1 - weight for weight in weights)
            scores[number] = STRONG * match * WEAK ** seen[sort]
            seen[sort] += 1
        if one.event["kind"] in STEPS and one.event["node"] in found.servers:
            origins.update(dict.fromkeys(about & found.central - found.servers, number))
    for fact, number in origins.items():  # where a value entered the servers matters too
        scores[number] = max(scores[number], STRONG * found.subject[fact])
    return scores


def _disruptions(found: Candidates, scores: dict[int, float]) -> dict[int, float]:
    """Score a crash or pause by what its node had to lose, and by what it did afterwards."""
    before, result = defaultdict[str, float](float), dict[int, float]()
    for number, one in found.pool.items():
        node, kind = one.event["node"], one.event["kind"]
        if kind in STEPS and not is_relay(found, one):
            before[node] = max(before[node], scores.get(number, 0))
        elif kind in DISRUPTIONS and (node not in found.servers or is_idle_pause(found, one.event)):
            result[number] = 0
        elif kind in DISRUPTIONS:
            later = (n for n in scores if n > number and found.pool[n].event["node"] == node)
            after = max((STRONG if node in found.suspects else WEAK, *(scores[n] for n in later)))
            result[number] = math.sqrt(max(before[node], _MIN_SCORE) * after)
            if kind == "crash":  # a later crash cannot erase the same state again
                before[node] = 0
    return result


def is_idle_pause(found: Candidates, event: Event) -> bool:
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
        for number, one in found.pool.items():
            event = one.event
            node, kind = event["node"], event["kind"]
            keys: list[Hashable] = [("caused", event["cause"])]
            if kind in STEPS:
                keys += [("step", node), ("handled", node, one.trigger)]
                keys += [("wrote", node, cell) for cell in one.cells]
                if one.observed:
                    keys.append(("observed", node))
                if event.get("kernel") and "src" in event and one.trigger:
                    keys.append(("buffered", node))
                if found.subject_cells(one):
                    keys.append(("wrote subject", node))
            elif kind == "drop" and one.trigger and {node, event["src"]} <= found.servers:
                keys.append(("missed", node))
            for key in dict.fromkeys(keys):
                self._index[key].append(number)

    def edges(self, number: int) -> Iterator[tuple[int, float]]:
        """Yield the events related to this one, each with the weight of the edge to it."""
        one = self._pool[number]
        event, relays = one.event, is_relay(self._found, one)
        if event["cause"] in self._pool:
            yield event["cause"], 1 if relays else STRONG if "src" in event else WEAK
        if event["kind"] in STEPS:
            for effect in self._index.get(("caused", number), ()):
                if self._found.is_undelivered(other := self._pool[effect].event):
                    yield effect, STRONG
                elif other["kind"] == "message":
                    yield effect, STRONG if relays else WEAK
            if not relays:
                yield from self._local_edges(one)

    def _local_edges(self, one: EventFacts) -> Iterator[tuple[int, float]]:
        node = one.event["node"]

        def last(*key: Hashable, count: int = 1) -> list[int]:
            numbers = self._index.get(key, [])
            at = bisect_left(numbers, one.event["id"])
            return numbers[max(0, at - count) : at][::-1]

        strong = [*last("wrote subject", node), *last("observed", node)]
        weak = [*last("step", node), *last("missed", node)]
        if one.event["kind"] == "message":  # the other replies of a quorum, or another copy
            weak += last("handled", node, one.trigger, count=3)
        if one.trigger == "Continue":  # it reads what its kernel received during the pause
            strong += last("buffered", node, count=3)
        for cell in one.cells:
            is_offending = cell[0].partition(".")[0] in self._found.witness.fields
            (strong if is_offending else weak).extend(last("wrote", node, cell))
        yield from ((other, STRONG) for other in strong)
        yield from ((other, WEAK) for other in weak)
