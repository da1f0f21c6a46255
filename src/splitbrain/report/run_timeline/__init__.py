"""Says what happened in a run: its faults, and what the system did about them.

Facts are read from the documented observations and roles, never from a protocol's name. Faults and
repairs divide the run into periods, and the similar facts of one period share a line.

A timeline has at most 12 lines, and ends at the first violation. If more happens than fits, similar
events are counted instead of listed, and neighbouring faults share a line. A doubt or an outage
appears only if it lasts more than 1 % of the run, and operations are listed only if there are at
most eight. T1 is the first transaction to begin, whatever its id. Leaders come from
``BecameLeader`` and ``SteppedDown`` or, in a traced run, from the field ``role``. Undocumented
observations appear with their class names and scalar fields.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Hashable
from itertools import chain, pairwise
from typing import TYPE_CHECKING

from splitbrain.report.run_timeline import operations, progress
from splitbrain.report.run_timeline.facts import Fact, group_by, nodes_of
from splitbrain.report.run_timeline.faults import fault_facts, find_stops, fold_repair
from splitbrain.report.run_timeline.leaders import leader_facts, tenures_by_group
from splitbrain.report.run_timeline.model import MAX_LINES, Entry, Timeline
from splitbrain.report.run_timeline.observations import documented_kind, observation_facts
from splitbrain.report.run_timeline.suspicions import suspicion_facts
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.sim.check.commit import collect_transactions
from splitbrain.sim.check.stream import NodeEvent

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Violated

_RANKS = {"repair": 0, "fault": 1}


def timeline(run: RunResult, max_lines: int = MAX_LINES) -> Timeline:
    """Return the timeline of a run, in at most ``max_lines`` entries. It ends at a violation."""
    if (Timeline, max_lines) not in run.known:
        facts = read_facts(run)
        last = []
        for kind, found in failures(run)[:1]:
            at, nodes = found.counterexample.time_us, found.counterexample.nodes
            facts = [fact for fact in facts if fact.at_us <= at]
            text = (
                f"the run stops with {kind}" if run.error else _describe_violation(run, kind, found)
            )
            last = [Entry(at, at, "violation", text, nodes)]
        entries = [
            Entry(one[0].at_us, one[-1].at_us, one[0].kind, one[0].describe(one), nodes_of(one))
            for one in _summarize(facts, max_lines - len(last))
        ]
        run.known[Timeline, max_lines] = Timeline((*entries, *last))
    result: Timeline = run.known[Timeline, max_lines]
    return result


def _describe_violation(run: RunResult, kind: str, found: Violated) -> str:
    if found.obligation is None or not (found.obligation.anomaly and found.obligation.kind):
        return f"{kind} is violated"
    check = next(name for name, result in run.checks if result is found)
    return f"{check.partition('[')[0]} is violated: {found.obligation.kind}"


def read_facts(run: RunResult) -> list[Fact]:
    """Return everything that a timeline could mention, in time order."""
    stops = find_stops(run)
    groups = tenures_by_group(run)
    try:
        documented = [record for record in run.stream if _is_readable(record[2])]
        needs_began = "decisions" not in run.scenario.kinds.watched
        transactions = collect_transactions(
            documented, run.cluster.byzantine, needs_began=needs_began
        )
    except TypeError:  # users' observations whose fields only share the names
        transactions = {}
    spread = [*progress.spread_facts(run), *progress.extinction_facts(run)]
    led = group_by(chain(*groups), lambda one: one.node)
    coordinators = {one.coordinator for one in transactions.values()}
    few = [*transactions.values()] if len(transactions) < MAX_LINES else []

    def role_at(node: str, at: int) -> str:
        own = led.get(node, ())
        if (n := bisect_right(own, at, key=lambda one: one.from_us)) and at <= own[n - 1].to_us:
            return "leader"
        begun = [one.coordinator for one in few if one.began_us <= at]
        return "coordinator" * (coordinators == {node} or begun[-1:] == [node])

    facts = [
        *fault_facts(run, stops, role_at),
        *chain(*map(leader_facts, groups)),
        *suspicion_facts(run, stops),
        *spread,
        *progress.transaction_facts(transactions, run.end_us),
        *operations.operation_facts(run, are_covered=bool(spread or transactions)),
        *operations.membership_facts(run),
        *observation_facts(run, bool(transactions)),
    ]
    if not few:  # else each transaction's outcome has its own line
        facts += operations.outage_facts(run, [one.at_us for one in facts if one.kind == "fault"])
    return sorted(facts, key=_order)


def _is_readable(seen: object) -> bool:
    return isinstance(seen, NodeEvent) or bool(documented_kind(seen))


def _order(fact: Fact) -> tuple[int, int]:
    is_instant = isinstance(fact.key, Fact) and fact.key.at_us == fact.at_us
    return fact.at_us, 2 if is_instant else _RANKS.get(fact.kind, 2)  # a repair follows its fault


def _summarize(facts: list[Fact], max_lines: int) -> list[list[Fact]]:
    """Group facts into lines, giving up the least useful detail until they fit."""
    starts = sorted({fact.at_us for fact in facts if fact.kind in _RANKS})
    merged: set[Hashable] = set()

    def lines() -> list[list[Fact]]:
        def line_of(fact: Fact) -> Hashable:
            topic = bisect_right(starts, fact.at_us), fact.describe
            key = (fact.at_us, fact.text) if fact.kind == "repair" else fact.key
            return topic, None if topic in merged or None in merged else key

        return [*group_by(facts, line_of).values()]

    topics = Counter((bisect_right(starts, one[0].at_us), one[0].describe) for one in lines())
    excess = topics.total() - max_lines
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
