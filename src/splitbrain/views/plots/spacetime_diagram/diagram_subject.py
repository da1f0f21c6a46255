"""Chooses the period and the messages of a space-time diagram that is to fit on a slide.

A stale read takes three calls and an election, but three seconds of Raft are 300 heartbeats. So we
find the run's *subject*, and leave out ever more *exchanges* until the rest is readable. An
exchange is what a timer or an invocation sets off: its messages, their replies, and so on.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.report.run_timeline.facts import group_by
from splitbrain.report.run_timeline.suspicions import Ground
from splitbrain.views.plots.single_run_results import RunView, Span
from splitbrain.views.plots.spacetime_diagram.message_arrows import MessageArrow, median_latency_us
from splitbrain.views.shown_facts import merge_spans
from splitbrain.views.trace_observations import event_observations

if TYPE_CHECKING:
    from splitbrain.sim.check.commit_records import Doubt
    from splitbrain.sim.trace.validate import Event

READABLE = 44
"""The number of arrows above which some are left out, if possible."""
_MAX_HEARTBEATS = 24
_MAX_HOPS = 13  # latencies in a row; with more, labels have no room between the arrows
_ROUNDS_AROUND = 3  # heartbeats before a suspicion, to show their rhythm


class Selection(NamedTuple):
    """The messages in a window: those to draw, and the others."""

    window: Span
    arrows: Sequence[MessageArrow]
    omitted: Sequence[MessageArrow] = ()


class Suspicion(NamedTuple):
    """A period in which ``monitor`` suspects ``peer``."""

    from_us: int
    to_us: int | None
    monitor: str
    peer: str
    detector: str


@dataclass(slots=True)
class _Exchange:
    """The messages that follow from the step ``root``, by the id of their delivery or drop.

    Attributes:
        operations: Those that it invokes or completes.
        news: The kinds of observation that its steps emit, by step.
    """

    root: Event
    arrows: dict[int, MessageArrow] = field(default_factory=dict)
    operations: set[int] = field(default_factory=set)
    news: dict[int, set[str]] = field(default_factory=dict)

    def add_step(self, event: Event) -> None:
        if event["kind"] == "operation":
            self.operations.add(event["operation"])
        self.operations.update(one["reply"] for one in event.get("effects", ()) if "reply" in one)
        if kinds := {one.kind for one in event_observations(event)} - {"SuspicionLevel"}:
            self.news[event["id"]] = kinds

    @property
    def end_us(self) -> int:
        return max(one.end_us for one in self.arrows.values())

    @property
    def pattern(self) -> set[tuple[str, ...]]:
        return {(one.label, one.src, one.dst, one.lost) for one in self.arrows.values()}


class Exchanges:
    """A run's messages, grouped into exchanges."""

    def __init__(
        self, run: RunView, events: Sequence[Event], arrows: Mapping[int, MessageArrow]
    ) -> None:
        self._run, self._arrows = run, arrows
        by_step: dict[int, _Exchange] = {}
        self._exchanges: list[_Exchange] = []
        for number, arrow in arrows.items():
            cause = events[number]["cause"]
            sender = number if cause is None else cause
            if sender not in by_step:
                by_step[sender] = _Exchange(events[sender])
                by_step[sender].add_step(events[sender])
                self._exchanges.append(by_step[sender])
            by_step[number] = by_step[sender]
            by_step[number].arrows[number] = arrow
            by_step[number].add_step(events[number])
        self._exchanges.sort(key=lambda one: one.root["t"])

    def of_subject(self, limit: int) -> Selection | None:
        """Select the run's subject, if it has one that needs at most ``limit`` arrows."""
        found = [
            self.select(self._widen(period))
            for period in self._subjects()
            if period[0] <= period[1]
        ]
        fitting = (one for n in (READABLE, limit) for one in found if 0 < len(one.arrows) <= n)
        return next(fitting, None)

    def select(self, window: Span) -> Selection:
        """Select the messages in a window, leaving out no more than is necessary."""
        inside = {
            number: one
            for number, one in self._arrows.items()
            if one.end_us >= window[0] and one.sent_us <= window[1]
        }
        shown = set(inside)
        for fewer in self._reductions(window, inside):
            if self._is_readable([inside[number] for number in shown]):
                break
            if 0 < len(fewer & inside.keys()) < len(shown):
                shown = fewer & inside.keys()
        omitted = [one for number, one in inside.items() if number not in shown]
        return Selection(window, [inside[number] for number in sorted(shown)], omitted)

    def _is_readable(self, arrows: Sequence[MessageArrow]) -> bool:
        if len(arrows) > (_MAX_HEARTBEATS if is_about_silence(self._run) else READABLE):
            return False
        if not (self._run.facts.tenures or self._run.facts.transactions):  # few types to label
            return True
        latency = median_latency_us(arrows)
        flights = merge_spans((one.sent_us, one.sent_us + latency) for one in arrows)
        return sum(end - start for start, end in flights) <= _MAX_HOPS * latency

    # -- the period -------------------------------------------------------------------------

    def _subjects(self) -> Iterator[Span]:
        """Yield the periods that could be what the run is about, the likeliest first."""
        run, facts = self._run, self._run.facts
        suspicion = main_suspicion(run)
        is_dissemination = bool(facts.rumors)
        calls = run.counterexample or run.details().history
        doubts = [doubt for one in facts.transactions for doubt in one.doubts]
        longest = max(doubts, key=lambda one: _doubt_end(one, run) - one.start.at_us, default=None)
        if longest and len(facts.transactions) > 1 and run.faults and run.violated_us is None:
            yield longest.start.at_us, _doubt_end(longest, run)
        if calls and not is_dissemination:
            # A call that times out would add seconds in which nothing happens.
            times = [one.invoked_us for one in calls]
            times += (one.completed_us or 0 for one in calls if one.outcome == "ok")
            times += (_doubt_end(one, run) for one in doubts)
            end = max(times) if run.violated_us is None else run.violated_us
            if not run.counterexample:
                if run.violated_us is None:
                    end = max([end, *(one.from_us for one in facts.tenures)])
                if facts.tenures and not run.faults:
                    yield 0, end
                yield min([*times, *(one.start_us for one in run.faults)]), end
            yield min(times), end
        # A violation at the very end is a missed deadline, whose cause lies further back.
        violated_us = None if run.violated_us == run.end_us else run.violated_us
        if longest:
            yield longest.start.at_us, violated_us or _doubt_end(longest, run)
        if facts.tenures and violated_us is None:
            yield self._election()
        if suspicion and (violated_us is None or is_about_silence(run)):
            yield self._silence(suspicion)
        if is_dissemination:
            first, last = facts.rumors[0].arrivals[0], facts.rumors[0].arrivals[-1]
            yield first.at_us, violated_us or last.at_us

    def _election(self) -> Span:
        """Return the first change of leader, from the old one's last round; else the start."""
        first, *later = self._run.facts.tenures
        if len(self._arrows) <= READABLE:  # such as a ring, which falls silent afterwards
            return 0, max(one.end_us for one in self._exchanges)
        if not later:
            return 0, first.from_us
        new = later[0]
        faults = [one.start_us for one in self._run.faults if one.start_us <= new.from_us]
        lost_us = max(faults, default=min(first.to_us, new.from_us))
        rounds = [
            one.root["t"]
            for one in self._exchanges
            if one.root["node"] == first.node and one.root["t"] < lost_us
        ]
        return max(rounds, default=lost_us), new.from_us

    def _silence(self, suspicion: Suspicion) -> Span:
        """Return a suspicion, with a few of the peer's messages before it and after it."""
        pair = suspicion.peer, suspicion.monitor
        heard = [one for one in self._arrows.values() if (one.src, one.dst) == pair]
        heard = [one for one in heard if not one.lost]
        before = [one.sent_us for one in heard if one.end_us <= suspicion.from_us]
        begin = min(before[-_ROUNDS_AROUND:], default=0)
        if suspicion.to_us is None:
            return begin, suspicion.from_us + (suspicion.from_us - begin) // 4
        after = [one.end_us for one in heard if one.end_us > suspicion.to_us]
        return begin, max(after[:2], default=suspicion.to_us)

    def _widen(self, period: Span) -> Span:
        """Extend a period to whole exchanges, and add margins."""
        begin, end = period
        latency = median_latency_us(self._arrows.values())
        for one in self._exchanges:
            # Under load, one reply leads to the next, and the exchange never ends.
            is_brief = one.end_us - one.root["t"] <= 16 * latency
            if is_brief and one.root["t"] <= period[1] and one.end_us >= period[0]:
                begin, end = min(begin, one.root["t"]), max(end, one.end_us)
        # The right margin has the labels of the last states, such as a new leader's.
        # Neither margin reaches into another exchange.
        arrows = self._arrows.values()
        before = [begin - one.end_us - 1 for one in arrows if one.end_us < begin]
        after = [one.sent_us - end - 1 for one in arrows if one.sent_us > end]
        left = min([max(latency, (end - begin) // 30), *before])
        right = min([max(latency, (end - begin) // 8), *after])
        return max(0, begin - left), min(end + right, self._run.end_us)

    # -- the messages -----------------------------------------------------------------------

    def _reductions(self, window: Span, inside: Mapping[int, MessageArrow]) -> Iterator[set[int]]:
        """Yield ever smaller sets of messages, by the ids of their events."""
        run = self._run
        here = [one for one in self._exchanges if not inside.keys().isdisjoint(one.arrows)]
        suspicion = main_suspicion(run.within(window))
        if suspicion and is_about_silence(run):
            # A missing heartbeat is the point, so a link keeps all of them or none.
            pair = {suspicion.peer, suspicion.monitor}
            between = {n for n, one in inside.items() if {one.src, one.dst} == pair}
            if has_direct_heartbeats(suspicion, inside.values()):
                yield between
                yield {n for n in between if inside[n].src == suspicion.peer}
                return
            # Probes and gossip also go through other nodes.
            about_peer = [
                one
                for one in here
                if any(suspicion.peer in (arrow.src, arrow.dst) for arrow in one.arrows.values())
            ]
            yield _ids(about_peer)
            yield between | _ids(
                [one for one in about_peer if one.root["node"] == suspicion.monitor]
            )
            return
        if run.facts.rumors:
            yield {n for one in here for n in one.arrows if one.news}
            yield {n for one in here for n, kinds in one.news.items() if "Learned" in kinds}
            return
        candidacies = {(node, at_us) for node, at_us, _ in run.story.candidacies}

        def is_election(exchange: _Exchange) -> bool:
            steps = [(one.src, one.sent_us) for one in exchange.arrows.values()]
            is_won = any("BecameLeader" in kinds for kinds in exchange.news.values())
            return is_won or not candidacies.isdisjoint(steps)

        cited = {one.id for one in run.details().history or run.counterexample}
        calls = [one for one in here if one.operations & cited]
        elections = [one for one in here if is_election(one)]
        notable = [one for one in here if one.operations or one.news or is_election(one)]
        roots = {one.root["id"] for one in notable}
        whole = [one for one in here if one.root["t"] >= window[0]]
        routine = [one for one in whole if one.root["id"] not in roots]
        if (calls or elections) and run.operations and not run.details().history:
            notable = [*calls, *elections]  # the other clients are only a background load
            routine = [one for one in routine if one.root["node"] in run.nodes]
        streaks = [
            [*streak]
            for own in group_by(routine, lambda one: one.root["node"]).values()
            for _, streak in groupby(own, key=lambda one: one.pattern)
        ]
        firsts = [streak[0] for streak in streaks]
        needed = _ids(notable) | _last_heartbeats(run.within(window), inside)
        yield needed | _ids([*firsts, *(streak[-1] for streak in streaks)])
        yield needed | _ids(firsts)
        yield needed
        if calls:  # an election is then only the background, for which its votes will do
            votes = {
                n
                for n in _ids(elections) & inside.keys()
                if any(start <= inside[n].sent_us < end for _, start, end in run.story.candidacies)
            }
            yield _ids(calls) | votes


def _ids(exchanges: Sequence[_Exchange]) -> set[int]:
    return {number for one in exchanges for number in one.arrows}


def _last_heartbeats(run: RunView, arrows: Mapping[int, MessageArrow]) -> set[int]:
    """Return the last round that each candidate received from a leader: its timeout began there."""
    from_leaders = {
        number: one
        for led in run.facts.tenures
        for number, one in arrows.items()
        if one.src == led.node and led.from_us <= one.sent_us <= led.to_us
    }
    received = [one for _, one in sorted(from_leaders.items()) if not one.lost]
    rounds = set()
    for node, at_us, _ in run.story.candidacies:
        earlier = [one for one in received if one.dst == node and one.end_us <= at_us]
        if earlier and at_us <= run.end_us:
            rounds.add((earlier[-1].src, earlier[-1].sent_us))
    return {
        number
        for number, one in from_leaders.items()
        if (one.src, one.sent_us) in rounds and one.dst in run.nodes
    }


def _doubt_end(doubt: Doubt, run: RunView) -> int:
    return run.end_us if doubt.until_us is None else doubt.until_us


def is_about_silence(run: RunView) -> bool:
    """Return whether the run is one of a failure detector, and of no protocol built on it."""
    facts = run.facts
    return bool(facts.suspicions) and not (facts.tenures or facts.rumors or run.operations)


def has_direct_heartbeats(suspicion: Suspicion, arrows: Iterable[MessageArrow]) -> bool:
    """Return whether the monitor is among the receivers whenever the peer sends.

    Only then is the monitor's silence the reason for the suspicion.
    """
    sent = [one for one in arrows if one.src == suspicion.peer]
    rounds = sorted({one.sent_us for one in sent})
    direct = {one.sent_us for one in sent if one.dst == suspicion.monitor}
    # A window may have only some messages of the first round, and a run only some of the last.
    return len({one.kind for one in sent}) == 1 and direct.issuperset(rounds[1:-1])


def main_suspicion(run: RunView) -> Suspicion | None:
    """Return the first suspicion in the view's window. One of a running node takes precedence."""
    found = [
        Suspicion(from_us, to_us, monitor, peer, detector)
        for (detector, monitor, peer), own in run.facts.suspicions.items()
        for from_us, to_us in own.periods
        if from_us <= run.end_us and (to_us is None or to_us >= run.begin_us)
    ]

    def rank(one: Suspicion) -> tuple[bool, bool, int]:
        ground = run.story.grounds.get((one.monitor, one.peer, one.from_us))
        return ground is Ground.STARTUP, ground is Ground.DOWN, one.from_us

    return min(found, key=rank, default=None)
