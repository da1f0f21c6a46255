"""Folds the repetitions of a fault into one fact.

A stored plan lists repetitions one by one, so they must be recognized by their similarity.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

from splitbrain._runtime.text import pluralize
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_lengths,
    format_nodes,
    format_range,
    group_by,
    joined,
    nodes_of,
)
from splitbrain.report.run_timeline.faults import is_fact_of
from splitbrain.sim.faults.describe import describe_target
from splitbrain.sim.faults.faults import Fault
from splitbrain.sim.faults.records import FaultRecord
from splitbrain.sim.faults.usage import Usage

_MIN_REPETITIONS = 3


def fold_repetitions(facts: list[Fact], records: Sequence[FaultRecord]) -> list[Fact]:
    """Replace the facts of each repeating fault, and their repairs, by one fact."""
    faults = (fact for fact in facts if fact.kind == "fault")
    by_time = group_by(faults, lambda fact: fact.at_us)
    replacements: dict[object, Fact | None] = {}  # None removes a fact
    for series in _find_series(records):
        matching = (
            fact
            for usage in series
            for fact in by_time.get(usage.start_time_us, ())
            if fact not in replacements and is_fact_of(fact, usage)
        )
        repetitions = list(dict.fromkeys(matching))
        have_distinct_times = len({fact.at_us for fact in repetitions}) == len(repetitions)
        if have_distinct_times and len(repetitions) >= _MIN_REPETITIONS:
            replacements |= dict.fromkeys(repetitions)
            replacements[repetitions[0]] = _fold(repetitions, series[0].fault)
    kept = []
    for fact in facts:
        # The key of a repair is the fact of the fault that it ends.
        is_folded_repair = fact.kind == "repair" and fact.key in replacements
        replacement = replacements.get(fact, fact)
        if replacement is not None and not is_folded_repair:
            kept.append(replacement)
    return kept


def _find_series(records: Sequence[FaultRecord]) -> Iterator[list[Usage]]:
    """Yield the faults that differ only in time, and share a trigger or are evenly spaced."""
    effective = [record.usage for record in records if record.acted]
    effective.sort(key=lambda usage: usage.start_time_us)
    for series in group_by(effective, lambda usage: _without_times(usage.fault)).values():
        gaps = {later.fault.at_us - earlier.fault.at_us for earlier, later in pairwise(series)}
        if len(gaps) == 1:  # the repetitions of a triggered fault all wait from the same time
            yield series


def _without_times(fault: Fault) -> Fault:
    after = fault.after and replace(fault.after, repeat=1, skip=0)
    return replace(fault, at_us=0, until_us=None, after=after)


def _fold(facts: Sequence[Fact], fault: Fault) -> Fact:
    first = facts[0]
    nodes = nodes_of(facts)
    gaps = [later.at_us - earlier.at_us for earlier, later in pairwise(facts)]
    has_ends = any(fact.until_us is not None for fact in facts)
    rhythm = f"{format_lengths(facts) if has_ends else ''}, every {format_range(gaps)}"
    counted = pluralize(len(facts), first.label, "crashes" if first.label == "crash" else "")
    stops_nodes = bool(first.data)  # only the fact of such a fault has data
    target = format_nodes(nodes) if stops_nodes else describe_target(fault)
    text = f"{counted} of {target}{rhythm}" if target else f"{counted}{rhythm}"
    if len({fact.text for fact in facts}) == 1:
        text = first_fitting(f"{first.text}{rhythm} ({len(facts):,} times)", text)
    return Fact(first.at_us, "fault", joined, nodes, text=text, key=text, last_us=facts[-1].at_us)
