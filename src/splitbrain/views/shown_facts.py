"""The facts of a run as plain data with names, for plots and pages.

They are those of `RunFacts`, without the user's objects, so they can be sent to another process.
A plot or a page selects a time window of them, and derives nothing.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from heapq import merge
from itertools import chain
from typing import Any, NamedTuple

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.report.run_timeline.leaders import tenures_by_group
from splitbrain.report.run_timeline.record import RunRecord, Untraced
from splitbrain.report.run_timeline.transactions import Transactions
from splitbrain.report.run_timeline.values import as_data, distinct_names, format_value, revive
from splitbrain.sim.check.commit_records import Doubt, Transaction
from splitbrain.sim.check.elections import Leadership
from splitbrain.sim.check.node_stops import NodeStop, spans_by_node
from splitbrain.sim.check.observation_kinds import is_hashable
from splitbrain.sim.check.rumors import Arrival
from splitbrain.sim.check.run_facts import RunFacts
from splitbrain.sim.check.stream import NODE_EVENTS
from splitbrain.sim.check.suspicion_timeline import Span
from splitbrain.views.trace_observations import TraceObservation

PairKey = tuple[str, str, str]
"""(detector name, monitoring node, target node)."""
Period = tuple[int, int | None]
"""(start in µs, end in µs), where the end is None if the period lasts until that of the run."""

_UNNAMED_DETECTOR = "detector"


class ForcedRecord(NamedTuple):
    """A log record that ``node`` forced to disk. ``transaction`` is a name, if it has one."""

    event: int
    node: str
    record: str
    transaction: str | None


class NamedTransaction(NamedTuple):
    """A transaction under the timeline's name. Its id is in the form that a trace has."""

    name: str
    transaction: Transaction
    doubts: Sequence[Doubt]


class PairSuspicions(NamedTuple):
    """When a detector first reported on a pair, be it trust, and the periods of suspicion."""

    first_output_us: int
    periods: list[Period]


class NamedRumor(NamedTuple):
    """A rumor's text, when it first reached each node, in order, and when each was removed."""

    name: str
    arrivals: Sequence[Arrival]
    removed_us: Mapping[str, int] = {}


@dataclass(frozen=True, slots=True)
class ShownFacts:
    """The facts of a run that lasted until ``end_us``."""

    end_us: int = 0
    stops: Mapping[str, Sequence[NodeStop]] = field(default_factory=dict)
    tenures: Sequence[Leadership] = ()
    suspicions: Mapping[PairKey, PairSuspicions] = field(default_factory=dict)
    transactions: Sequence[NamedTransaction] = ()
    forced_records: Sequence[ForcedRecord] = ()
    rumors: Sequence[NamedRumor] = ()

    def stop_spans(self, node: str, kinds: Sequence[str], end_us: int) -> list[Span]:
        """Return a node's stops of some kinds, up to ``end_us``."""
        spans = spans_by_node(self.stops.get(node, ()), kinds, end_us).get(node, ())
        return merge_spans(spans_until(spans, end_us))

    def tenures_until(self, end_us: int) -> list[Leadership]:
        """Return the tenures as they stand at ``end_us``, which may be later in a growing run."""
        tenures = []
        for one in self.tenures:
            is_open = one.to_us == self.end_us and not one.ended
            if one.from_us <= end_us:
                lasts = is_open or one.to_us > end_us
                tenures.append(one._replace(to_us=end_us, ended="") if lasts else one)
        return tenures

    def suspicions_until(self, end_us: int) -> dict[PairKey, list[Span]]:
        """Return the periods of suspicion up to ``end_us``, of each pair with an output by then."""
        return {
            key: spans_until(suspicions.periods, end_us)
            for key, suspicions in self.suspicions.items()
            if suspicions.first_output_us <= end_us
        }

    def rumors_until(self, end_us: int) -> list[NamedRumor]:
        """Return the rumors that have started by ``end_us``, with their arrivals until then."""
        return [
            NamedRumor(
                name,
                [one for one in arrivals if one.at_us <= end_us],
                {node: at_us for node, at_us in removed_us.items() if at_us <= end_us},
            )
            for name, arrivals, removed_us in self.rumors
            if arrivals[0].at_us <= end_us
        ]


def spans_until(periods: Iterable[Period], end_us: int) -> list[Span]:
    """Cut periods off at ``end_us``, and leave out the empty ones."""
    spans = ((start, end_us if end is None else min(end, end_us)) for start, end in periods)
    return [(start, end) for start, end in spans if start < end]


def merge_spans(spans: Iterable[Span]) -> list[Span]:
    """Join the spans that overlap, and sort them."""
    merged: list[Span] = []
    for start, end in sorted(spans):
        if merged and start < merged[-1][1]:
            merged[-1] = merged[-1][0], max(end, merged[-1][1])
        else:
            merged.append((start, end))
    return merged


def shown_facts(record: RunRecord) -> ShownFacts:
    """Return the facts of a run. All its plots and pages share the result."""
    return record.cached(_name_facts)


def facts_from_observations(
    observations: Iterable[TraceObservation],
    lifecycle: Iterable[tuple[int, str, str]],
    nodes: Sequence[str],
    end_us: int,
) -> ShownFacts:
    """Return the facts of a view that a caller has built or edited. All its steps are durable."""
    observed = ((t, node, _revive(kind, fields), -1) for t, node, kind, fields in observations)
    events = ((t, n, NODE_EVENTS[kind], -1) for t, n, kind in lifecycle if kind in NODE_EVENTS)
    stream = list(merge(observed, events, key=lambda record: record[0]))
    facts = RunFacts(stream, end_us)
    record = RunRecord({}, nodes, end_us, Untraced(), tuple, dict, facts, is_bundled=True)
    return _name_facts(record)


def _revive(kind: str, fields: Mapping[str, Any]) -> object:
    return revive({"$": kind, **fields})


def _name_facts(record: RunRecord) -> ShownFacts:
    facts = record.facts
    stops: dict[str, list[NodeStop]] = {}
    for stop in facts.stops:
        stops.setdefault(stop.node, []).append(stop)
    commit = facts if facts.transactions else _without_participants(facts)
    names = Transactions(replace(record, facts=commit)).names if commit.transactions else {}
    return ShownFacts(
        end_us=record.end_us,
        stops=stops,
        tenures=sorted(chain(*tenures_by_group(record)), key=lambda one: one.from_us),
        suspicions=_suspicions_by_pair(facts),
        transactions=_name_transactions(commit, names),
        forced_records=list(_forced_records(facts, names)) if names else (),
        rumors=_name_rumors(facts),
    )


def _name_rumors(facts: RunFacts) -> list[NamedRumor]:
    names = distinct_names(one.value for one in facts.rumors.values())
    return [
        NamedRumor(name, list(one.arrivals.values()), facts.rumor_removals[key])
        for name, (key, one) in zip(names, facts.rumors.items(), strict=True)
    ]


def _without_participants(facts: RunFacts) -> RunFacts:
    """Return the facts of a protocol that votes, but does not say who takes part.

    The check and the timeline need ``Began(tx, participants)``. Doubt can be drawn without it.
    """
    if not any(kind_of(seen) in ("Voted", "InDoubt") for _, _, seen, _ in facts.durable):
        return facts
    stream = []
    for at, node, seen, event in facts.durable:
        if kind_of(seen) == "Began" and (tx := field_of(seen, "tx")) is not None:
            stream.append((at, node, _revive("Began", {"tx": tx, "participants": ()}), event))
        else:
            stream.append((at, node, seen, event))
    return RunFacts(stream, facts.end_us, byzantine=facts.byzantine, needs_began=False)


def _suspicions_by_pair(facts: RunFacts) -> dict[PairKey, PairSuspicions]:
    by_pair = {
        pair: PairSuspicions(outputs[0].at_us, [])
        for pair, outputs in facts.detector_outputs.items()
    }
    for one in facts.suspicions:
        by_pair[one.pair].periods.append((one.suspect.at_us, one.until_us))
    detectors = dict.fromkeys(pair.detector for pair in by_pair)
    texts = distinct_names(_UNNAMED_DETECTOR if one is None else one for one in detectors)
    names = dict(zip(detectors, texts, strict=True))
    return {
        (names[detector], monitor, peer): own for (detector, monitor, peer), own in by_pair.items()
    }


def _name_transactions(facts: RunFacts, names: Mapping[Any, str]) -> list[NamedTransaction]:
    ids = {tx: as_data(tx) for tx in facts.transactions}
    doubts: dict[Any, list[Doubt]] = {tx: [] for tx in facts.transactions}
    for doubt in facts.doubts:
        doubts[doubt.tx].append(doubt._replace(tx=ids[doubt.tx]))
    return [
        NamedTransaction(names[tx], replace(one, tx=ids[tx]), doubts[tx])
        for tx, one in facts.transactions.items()
    ]


def _forced_records(facts: RunFacts, names: Mapping[Any, str]) -> Iterator[ForcedRecord]:
    for _, node, seen, event in facts.durable:
        if kind_of(seen) == "Forced":
            tx = field_of(seen, "tx")
            name = names.get(tx) if is_hashable(tx) else None
            yield ForcedRecord(event, node, format_value(field_of(seen, "record")), name)
