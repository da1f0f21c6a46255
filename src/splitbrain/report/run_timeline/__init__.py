"""Says what happened in a run: its faults, and what the system did about them.

Facts are read from the documented observations and fields, and from the event that caused a step,
never from a protocol's name. A line that needs the trace is left out of an untraced run. Faults and
repairs divide the run into periods, and the similar facts of one period share a line.

A timeline has at most 12 lines, and ends at the first violation. If more happens than fits, similar
events are counted instead of listed, and repeated or neighbouring faults share a line. What is
notable depends on the protocol's time scale, never on the run's duration: a node in doubt for more
than three round trips, and an outage of more than ten times the usual latency. Operations are
listed only if there are at most eight. Undocumented observations appear with their class names and
scalar fields. Detection times, and the number and lengths of mistakes, are left to the metric
``qos``, if the scenario has it.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Container, Hashable, Mapping, Sequence
from functools import partial
from itertools import chain, pairwise
from typing import TYPE_CHECKING, Any

from splitbrain._version import __version__
from splitbrain.report.run_timeline import leaders, logs, operations, outages, progress, suspicions
from splitbrain.report.run_timeline.facts import Fact, group_by, nodes_of
from splitbrain.report.run_timeline.faults import (
    RoleAt,
    fault_facts,
    find_stops,
    fold_repair,
    word_faults,
)
from splitbrain.report.run_timeline.model import MAX_LINES, Entry, Timeline
from splitbrain.report.run_timeline.observations import observation_facts
from splitbrain.report.run_timeline.record import RunRecord, read_part, record_run
from splitbrain.report.run_timeline.repetitions import fold_repetitions
from splitbrain.report.run_timeline.stalls import stall_facts
from splitbrain.report.run_timeline.transactions import Transactions
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.sim.check.stream import NodeEvent

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.elections import Leadership
    from splitbrain.sim.check.result import Violated

_RANKS = {"repair": 0, "fault": 1}


def timeline(run: RunResult, max_lines: int = MAX_LINES) -> Timeline:
    """Return the timeline of a run, in at most ``max_lines`` entries. It ends at a violation."""
    if (Timeline, max_lines) not in run.known:
        last = None
        for kind, found in failures(run)[:1]:
            at, nodes = found.counterexample.time_us, found.counterexample.nodes
            text = (
                f"the run stops with {kind}" if run.error else _describe_violation(run, kind, found)
            )
            last = Entry(at, at, "violation", text, nodes)
        run.known[Timeline, max_lines] = _timeline(record_run(run), last, max_lines)
    result: Timeline = run.known[Timeline, max_lines]
    return result


def stored_timeline(record: RunRecord, result: Mapping[str, Any] | None) -> Timeline:
    """Rebuild the timeline of a stored run. Only the violation's line comes from ``result``."""
    result = result or {}
    entries = read_part(result, "timeline", list[Entry]) or ()
    last = next((one for one in entries if one.kind == "violation"), None)
    if last is None:  # release 0.4 stored no timeline
        checks = (one for one in result.get("checks", ()) if "counterexample" in one)
        for at, check in sorted((c["counterexample"]["time_us"], c["check"]) for c in checks)[:1]:
            last = Entry(at, at, "violation", f"{check} is violated")
    return _timeline(record, last, MAX_LINES)


def current_timeline(record: RunRecord, result: Mapping[str, Any] | None) -> Timeline:
    """Return the timeline in ``result`` if this version wrote it, and rebuild it otherwise."""
    if result and result.get("version") == __version__:
        entries = read_part(result, "timeline", list[Entry])
        if entries is not None:
            return Timeline(tuple(entries))
    return stored_timeline(record, result)


def _timeline(record: RunRecord, violation: Entry | None, max_lines: int) -> Timeline:
    last = [violation] if violation else []
    facts = read_facts(record, until_us=violation.from_us if violation else None)
    max_lines -= len(last)
    if len(summarize(facts, len(facts))) > max_lines:
        facts = fold_repetitions(facts, record.faults)
    return Timeline((*map(_entry_of, summarize(facts, max_lines)), *last))


def _entry_of(facts: Sequence[Fact]) -> Entry:
    first, causes = facts[0], tuple(cause for fact in facts for cause in fact.causes)[:MAX_LINES]
    text = first.describe(facts)
    return Entry(first.at_us, _last_us(facts), first.kind, text, nodes_of(facts), causes)


def _last_us(facts: Sequence[Fact]) -> int:
    return max(max(fact.at_us, fact.last_us) for fact in facts)


def _describe_violation(run: RunResult, kind: str, found: Violated) -> str:
    if found.obligation is None or not (found.obligation.anomaly and found.obligation.kind):
        return f"{kind} is violated"
    check = next(name for name, result in run.checks if result is found)
    return f"{CheckName.parse(check).id} is violated: {found.obligation.kind}"


def read_facts(
    record: RunRecord,
    *,
    until_us: int | None = None,
    is_detailed: bool = False,
    is_over: bool = True,
) -> list[Fact]:
    """Return everything that a timeline could mention, in time order.

    Args:
        record: The run.
        until_us: The time after which facts are omitted; by default the end of the run.
        is_detailed: Whether to include routine events, for a page that plays the run.
        is_over: Whether the run has ended, so that its final results can be included.
    """
    is_complete = until_us is None
    until_us = record.end_us if until_us is None else until_us
    stops, groups = find_stops(record), leaders.tenures_by_group(record)
    transactions = Transactions(record)
    role_at = _find_roles(record, groups, transactions)
    faults = [*fault_facts(record, stops, role_at, is_detailed)]
    starts = sorted(fact.at_us for fact in faults if fact.kind == "fault")
    edges = sorted(fact.at_us for fact in faults if fact.kind in _RANKS)
    spread = [*progress.spread_facts(record), *progress.extinction_facts(record)]
    # A report prints the table of this metric below the timeline. A page that plays a run does not.
    has_qos_table = not is_detailed and "qos" in (record.scenario.get("metrics") or ())
    suspected = [*suspicions.suspicion_facts(record, stops, counts_mistakes=not has_qos_table)]
    has_transactions = bool(transactions.found) or record.facts.has_pending_transaction
    facts = [
        *faults,
        *leaders.election_facts(record, groups, is_detailed),
        *leaders.tenure_facts(record),
        *stall_facts(record.untraced.stalls, role_at),
        *logs.overwrite_facts(record),
        *suspected,
        *spread,
        *transactions.facts(until_us, is_detailed),
        *operations.operation_facts(record, edges, bool(spread or transactions.found), is_detailed),
        *operations.membership_facts(record),
        *observation_facts(record.honest, has_transactions),
    ]
    if not 0 < len(transactions.found) < MAX_LINES:  # else each outcome has its own line
        facts += outages.outage_facts(record, starts, bool(transactions.found), is_detailed)
    late = {  # crashes that interrupt a step, and so follow what the step did
        (at, node)
        for before, (at, node, seen, _) in pairwise(record.stream)
        if seen is NodeEvent.CRASH and before[:2] == (at, node) and type(before[2]) is not NodeEvent
    }
    if is_over:
        facts += logs.lag_facts(record, stops)
    # Totals up to a violation would contradict the metric ``qos``, which covers the whole run.
    if is_over and is_complete and not has_qos_table:
        facts += suspicions.detector_facts(record, suspected)
    return sorted((fact for fact in facts if fact.at_us <= until_us), key=partial(_order, late))


def fault_words(record: RunRecord) -> dict[int, str]:
    """Return the timeline's short words for each fault that began, by its index in the plan."""
    groups = leaders.tenures_by_group(record)
    return word_faults(record, _find_roles(record, groups, Transactions(record)))


def _find_roles(
    record: RunRecord, groups: Sequence[Sequence[Leadership]], transactions: Transactions
) -> RoleAt:
    led = group_by(chain(*groups), lambda one: one.node)
    begun = [*transactions.found.values()]
    coordinators = {one.coordinator for one in begun}
    origins = progress.find_origins(record)

    def role_at(node: str, at: int) -> str:
        own = led.get(node, ())
        if (n := bisect_right(own, at, key=lambda one: one.from_us)) and at <= own[n - 1].to_us:
            return "leader"
        if [origin for since, origin in origins[:2] if since <= at] == [node]:
            return "origin"
        latest = [one.coordinator for one in begun[:MAX_LINES] if one.began_us <= at][-1:]
        is_latest = len(begun) < MAX_LINES and latest == [node]
        return "coordinator" if coordinators == {node} or is_latest else ""

    return role_at


def _order(late: Container[tuple[int, str]], fact: Fact) -> tuple[int, int]:
    if fact.kind in _RANKS and any((fact.at_us, node) in late for node in fact.nodes):
        return fact.at_us, 3
    is_instant = isinstance(fact.key, Fact) and fact.key.at_us == fact.at_us
    return fact.at_us, 2 if is_instant else _RANKS.get(fact.kind, 2)  # a repair follows its fault


def summarize(facts: list[Fact], max_lines: int) -> list[list[Fact]]:
    """Group facts into lines, giving up the least useful detail until they fit."""
    starts = sorted({fact.at_us for fact in facts if fact.kind in _RANKS})
    # A topic is a (period, `describe`) pair. A merged topic gets one line; None merges all topics.
    merged: set[Hashable] = set()
    detectors = [fact for fact in facts if fact.kind == "detector"]
    # Comparing detectors is the point of such a run, so each keeps its own line if there is room.
    apart = detectors if len(detectors) <= max_lines // 3 else []

    def lines() -> list[list[Fact]]:
        def line_of(fact: Fact) -> Hashable:
            if fact in apart:
                return fact
            topic = bisect_right(starts, fact.at_us), fact.describe
            key = (fact.at_us, fact.text) if fact.kind == "repair" else fact.key
            return topic, None if topic in merged or None in merged else key

        return [*group_by(facts, line_of).values()]

    if len(lines()) > max_lines:  # an outcome's reason matters more than a transaction's start
        facts = [fact for fact in facts if not (fact.kind == "transaction" and fact.is_minor)]
    firsts = [one[0] for one in lines() if one[0] not in apart]
    topics = Counter((bisect_right(starts, fact.at_us), fact.describe) for fact in firsts)
    excess = len(firsts) + len(apart) - max_lines
    for topic, count in topics.most_common():
        if excess > 0:
            merged.add(topic)
            excess -= count - 1
    if excess <= 0:
        return lines()
    merged.add(None)
    if len(lines()) > max_lines:
        for repair in (fact for fact in facts if fact.kind == "repair"):
            fold_repair(repair)
        facts = [fact for fact in facts if fact.kind != "repair"]
    if len(lines()) > max_lines:
        facts = [fact for fact in facts if not fact.is_minor]
    if len(lines()) > max_lines:
        starts = sorted({fact.at_us for fact in facts if fact.kind == "fault"})
        starts = starts[:: len(starts) // max_lines + 1]
    while starts and len(lines()) > max_lines:  # merge the two shortest neighbouring periods
        edges = [0, *starts, facts[-1].at_us]
        lengths = [after - before for before, after in pairwise(edges)]
        del starts[min(range(len(starts)), key=lambda n: lengths[n] + lengths[n + 1])]
    return lines()[:max_lines]
