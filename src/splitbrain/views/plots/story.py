"""What the plots take from a run's timeline, so that both tell the same story."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from splitbrain.report.run_timeline import fault_words
from splitbrain.report.run_timeline.facts import group_by
from splitbrain.report.run_timeline.outages import read_outages
from splitbrain.report.run_timeline.record import RunRecord
from splitbrain.report.run_timeline.states import CANDIDATES, read_log_terms
from splitbrain.report.run_timeline.suspicions import Ground, find_grounds
from splitbrain.sim.check.availability import Unavailability
from splitbrain.sim.check.elections import Leadership
from splitbrain.views.shown_facts import shown_facts

LogTerms = Mapping[int, int]
"""The term of each entry of a log, by index."""


@dataclass(frozen=True, slots=True)
class Divergence:
    """The logs of a group when they conflict at ``first_index``, and at the end of the run.

    Attributes:
        at_us: When ``leader``, which went on to overwrite entries, was elected. If no entry was
            overwritten, this is the end of the run, and ``leader`` is None.
        overwritten: The (node, index, term) of each entry that was overwritten later.
        appended: The same for the entries that these nodes appended only after ``at_us``, as a
            stale leader does.
    """

    at_us: int
    leader: Leadership | None
    first_index: int
    before: Mapping[str, LogTerms]
    after: Mapping[str, LogTerms]
    overwritten: frozenset[tuple[str, int, int]]
    appended: frozenset[tuple[str, int, int]] = frozenset()


@dataclass(frozen=True, slots=True)
class Story:
    """The facts of a run beyond its observations.

    Attributes:
        fault_words: The short description of each fault, by its index in the plan.
        leaderships: The tenures of the leaders.
        candidacies: The (node, start in µs, end in µs) of each candidacy.
        divergence: The first conflict between logs, if there is one.
        transactions: The names of the transactions that a coordinator began at a time.
        outages: The outages, as the metric ``operations`` measures them.
        grounds: The ground of the suspicions that began at each (monitor, target, time in µs).
        pre_candidacies: Like ``candidacies``, for the pre-votes.
        candidacy_terms: The term of the candidacy that began at each (node, time in µs), or 0.
    """

    fault_words: Mapping[int, str] = field(default_factory=dict)
    leaderships: Sequence[Leadership] = ()
    candidacies: Sequence[tuple[str, int, int]] = ()
    divergence: Divergence | None = None
    transactions: Mapping[tuple[str, int], Sequence[str]] = field(default_factory=dict)
    outages: Unavailability | None = None
    grounds: Mapping[tuple[str, str, int], Ground] = field(default_factory=dict)
    pre_candidacies: Sequence[tuple[str, int, int]] = ()
    candidacy_terms: Mapping[tuple[str, int], int] = field(default_factory=dict)


def read_story(record: RunRecord) -> Story:
    """Collect the facts. An untraced run has neither candidacies nor logs."""
    leaderships = shown_facts(record).tenures
    candidacies = []
    pre_candidacies = []
    candidacy_terms = {}
    for node, changes in group_by(record.states.roles, lambda one: one.node).items():
        ends = [*(one.at_us for one in changes[1:]), record.end_us]
        for one, end_us in zip(changes, ends, strict=True):
            if one.role == "candidate":
                candidacies.append((node, one.at_us, end_us))
                candidacy_terms[node, one.at_us] = one.term
            elif one.role in CANDIDATES:
                pre_candidacies.append((node, one.at_us, end_us))
    names: dict[tuple[str, int], list[str]] = {}
    for name, begun, _ in shown_facts(record).transactions:
        names.setdefault((begun.coordinator, begun.began_us), []).append(name)
    divergence = _find_divergence(record, leaderships)
    outages = read_outages(record)
    grounds = {
        (one.pair.monitor, one.pair.peer, one.suspect.at_us): ground
        for one, ground in zip(record.facts.suspicions, find_grounds(record), strict=True)
    }
    return Story(
        fault_words(record),
        leaderships,
        candidacies,
        divergence,
        names,
        outages,
        grounds,
        pre_candidacies,
        candidacy_terms,
    )


def _find_divergence(record: RunRecord, leaderships: Sequence[Leadership]) -> Divergence | None:
    overwrites, end_us = record.states.overwrites, record.end_us
    if record.states.has_sliced_logs:
        return None
    if not overwrites:
        return _final_divergence(record) if len(leaderships) > 1 else None
    # The loss of a committed entry is a bug, and matters more than an earlier, routine repair.
    first = next((one for one in overwrites if one.is_committed), overwrites[0])
    earlier = [one for one in leaderships if one.node == first.by and one.from_us < first.at_us]
    leader = earlier[-1] if earlier else None
    at_us = leader.from_us if leader else first.at_us - 1
    nodes = _group(record, record.group_of[first.node])
    before, after = _logs_at(record, nodes, [at_us, end_us])
    if before.get(first.node, {}).get(first.log_index) != first.term:  # it was appended later
        leader, at_us = None, first.at_us - 1
        (before,) = _logs_at(record, nodes, [at_us])
    lost = frozenset(
        (one.node, one.log_index, one.term)
        for one in overwrites
        if one.at_us > at_us and before.get(one.node, {}).get(one.log_index) == one.term
    )
    index = min((index for _, index, _ in lost), default=first.log_index)
    last_index = {node: max(log, default=0) for node, log in before.items()}
    lost_terms = {(node, term) for node, _, term in lost}
    appended = frozenset(
        (one.node, one.log_index, one.term)
        for one in overwrites
        if one.at_us > at_us
        and (one.node, one.term) in lost_terms
        and one.log_index > last_index[one.node]
    )
    return Divergence(at_us, leader, index, before, after, lost, appended)


def _final_divergence(record: RunRecord) -> Divergence | None:
    for group in dict.fromkeys(record.group_of[node] for _, node, _ in record.states.commits):
        nodes, end_us = _group(record, group), record.end_us
        (logs,) = _logs_at(record, nodes, [end_us])
        entries = {entry for log in logs.values() for entry in log.items()}
        terms_at = group_by(entries, lambda entry: entry[0])
        if conflicts := [index for index, terms in terms_at.items() if len(terms) > 1]:
            return Divergence(end_us, None, min(conflicts), logs, logs, frozenset())
    return None


def _logs_at(
    record: RunRecord, nodes: Sequence[str], times: Sequence[int]
) -> Sequence[Mapping[str, LogTerms]]:
    initial = record.initial_states()
    return read_log_terms(record.lines(), nodes, initial, times, record.undone_steps())


def _group(record: RunRecord, number: int) -> list[str]:
    return [node for node, group in record.group_of.items() if group == number]
