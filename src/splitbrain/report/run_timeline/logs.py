"""Overwritten log entries, and members that stay behind, as facts."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from statistics import median
from typing import TYPE_CHECKING

from splitbrain._runtime.text import pluralize
from splitbrain.protocols.contract import field_of
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_nodes,
    group_by,
    joined,
    nodes_of,
    with_verb,
)
from splitbrain.report.run_timeline.faults import Stop
from splitbrain.report.run_timeline.operations import find_configurations
from splitbrain.report.run_timeline.states import CANDIDATES, Overwrite

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord

_FAR_BEHIND = 10
"""A member is far behind by this many entries, and this many times the usual time to commit."""


def overwrite_facts(record: RunRecord) -> Iterator[Fact]:
    """Yield each step in which a node removed entries that conflict with the sender's.

    A watched node may also remove committed entries of its own accord.
    """
    steps = group_by(record.states.overwrites, lambda one: (one.at_us, one.node, one.by))
    for (at, node, by), lost in steps.items():
        key = by, *((one.log_index, one.term) for one in lost)
        if by == node:
            text = f"{node} removes {_name_entries(lost)} from its own log (committed)"
            yield Fact(at, "overwrite", joined, (node,), text, key)
        else:
            yield Fact(at, "overwrite", _describe_overwrites, (node,), key=key, data=lost)
    # The paper's figure 8: why an entry on a majority could be overwritten.
    uncommitted = (one for one in record.states.overwrites if one.is_committed is False)
    entries = {(record.group_of[one.node], one.log_index, one.term): None for one in uncommitted}
    for entry in entries:
        if copy := record.states.late_copies.get(entry):
            text = (
                f"{copy.by} copies entry {entry[1]} to a majority, "
                f"but in term {copy.term} cannot commit an entry of term {entry[2]}"
            )
            yield Fact(copy.at_us, "overwrite", joined, (copy.by,), text, entry, is_minor=True)


def _describe_overwrites(facts: Sequence[Fact]) -> str:
    lost: list[Overwrite] = [one for fact in facts for one in fact.data]
    fates = {one.is_committed for one in lost}
    note = " (uncommitted)" if fates == {False} else ""
    if True in fates:
        note = " (committed)" if fates == {True} else " (some committed)"
    where = format_nodes(nodes_of(facts))
    count = pluralize(len({(one.log_index, one.term) for one in lost}), "entry", "entries")
    counted = f"{format_nodes(one.by for one in lost)} overwrite"
    if len({one.by for one in lost}) == 1:
        counted += "s"
    counted += f" {count} at {where}{note}"
    if len({fact.key for fact in facts}) > 1:
        return counted
    first, last = facts[0].data[0], facts[0].data[-1]
    if fates == {False} and 2 * last.copies > last.servers:
        note = f" (uncommitted, but on {last.copies} of {last.servers} nodes)"
    which = _name_entries(facts[0].data)
    return first_fitting(f"{first.by} overwrites {which} at {where}{note}", counted)


def _name_entries(lost: Sequence[Overwrite]) -> str:
    """Name the entries that one step removed, by their indexes and terms."""
    first, last = lost[0].log_index, lost[-1].log_index
    which = f"entry {first}" if first == last else f"entries {first}–{last}"
    return f"{which} of {format_terms([one.term for one in lost])}"


def format_terms(terms: Sequence[int]) -> str:
    """Format the range in which some terms lie."""
    low, high = min(terms), max(terms)
    return f"term {low}" if low == high else f"terms {low}–{high}"


def lag_facts(record: RunRecord, stops: Sequence[Stop]) -> Iterator[Fact]:
    """Yield the members that are up at the end, and have long been far behind the others."""
    resumed = {stop.node: stop.until_us for stop in stops}
    down = {node for node, at in resumed.items() if at is None}
    # A spare server has no term, and never stands for election.
    members = {one.node for one in record.states.roles if one.term or one.role in CANDIDATES}
    for *_, newest in find_configurations(record)[-1:]:
        members = {node for role in ("voters", "learners") for node in field_of(newest, role, ())}
    for group, own in group_by(record.states.commits, lambda one: record.group_of[one[1]]).items():
        advances: list[tuple[int, int]] = []  # (index, time), whenever the highest index grew
        delays, final = [], {}
        for at, node, index in own:
            if index > (advances[-1][0] if advances else 0):
                advances.append((index, at))
            elif index > 0:
                delays.append(at - advances[bisect_left(advances, (index, 0))][1])
            final[node] = index
        live = [n for n in record.nodes if n in members - down and record.group_of[n] == group]
        ahead = max((final.get(node, 0) for node in live), default=0)
        patience_us = _FAR_BEHIND * median(delays or [0])
        for node in live:
            index = final.get(node, 0)
            if index >= 0 and ahead - index >= _FAR_BEHIND:
                _, since_us = advances[bisect_left(advances, (index + _FAR_BEHIND, 0))]
                since_us = max(since_us, resumed.get(node) or 0)
                if record.end_us - since_us > patience_us:
                    yield Fact(record.end_us, "lag", _describe_lag, (node,), data=(index, ahead))
                    yield from _compaction_facts(record, node, live)


def _compaction_facts(record: RunRecord, node: str, live: Sequence[str]) -> Iterator[Fact]:
    """Say so if no other live member's log still holds the next entry that a member needs."""
    ranges = record.states.log_ranges
    others = [ranges[other].start for other in live if other != node and other in ranges]
    if node in ranges and min(others, default=0) > ranges[node].stop:
        text = f"{node} needs a snapshot: the others have compacted the entries that it lacks"
        if node in record.states.installed:
            text = f"{node} installed a snapshot, but the others have compacted past it since"
        yield Fact(record.end_us, "lag", joined, (node,), text, node)


def _describe_lag(facts: Sequence[Fact]) -> str:
    index, ahead = max(fact.data for fact in facts)
    limit = "at most " if len({fact.data for fact in facts}) > 1 else ""
    who = with_verb(nodes_of(facts), "is up, but ends", "are up, but end")
    return f"{who} far behind, with {limit}{index:,} of {ahead:,} entries committed"
