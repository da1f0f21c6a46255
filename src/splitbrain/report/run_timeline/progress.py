"""Leaders, the spread of updates, transactions, outages and other observations, as facts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.text import pluralize
from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_lengths,
    format_nodes,
    group_by,
    joined,
    nodes_of,
    with_verb,
)
from splitbrain.scenarios.checks.histories import operations_of
from splitbrain.sim.check.availability import find_outages, to_client_operations
from splitbrain.sim.check.commit import Transaction, in_doubt_periods
from splitbrain.sim.check.elections import Leadership
from splitbrain.sim.programs.output import TRACE_ONLY

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_NOTICEABLE = 100
"""A wait is mentioned if it takes more than the run's duration divided by this."""
_COVERED = frozenset(
    ("BecameLeader", "SteppedDown", "Suspect", "Trust", "Learned", "Updated", "Began", "Voted")
)
_ROUTINE = frozenset(
    (
        *("Counted", "InDoubt", "Forced", "Wrote", "SuspicionLevel", "Stamped", "Sent"),
        *("ClientStarted", "Committed", "SnapshotTaken", "Removed"),
    )
)


def leader_facts(tenures: Sequence[Leadership]) -> Iterator[Fact]:
    """Yield each election, with any node that still considers itself leader, and each step-down."""
    current: list[Leadership] = []
    for one in tenures:
        current = [old for old in current if old.to_us > one.from_us]
        text = f"{one.node} leads" + f" term {one.term}" * bool(one.term)
        if rivals := [old.node for old in current]:
            text += f", but {with_verb(rivals, 'still thinks it leads', 'still think they lead')}"
        current.append(one)
        yield Fact(one.from_us, "leader", _describe_leaders, (one.node,), text, one, label="won")
        if one.ended == "stepped down":
            text = f"{one.node} steps down"
            yield Fact(one.to_us, "leader", _describe_leaders, (one.node,), text, one.to_us)


def _describe_leaders(facts: Sequence[Fact]) -> str:
    if not (won := [fact for fact in facts if fact.label]):
        return with_verb(nodes_of(facts), "steps down", "step down")
    count = f"{pluralize(len(won), 'election')}; after the last, {won[-1].text}"
    return first_fitting(joined(facts), joined(won), count)


def spread_facts(run: RunResult) -> Iterator[Fact]:
    """Yield how far each rumor or write has spread, whenever it reaches another node."""
    reached: dict[object, dict[str, None]] = {}
    total = len({*run.scenario.nodes, *run.cluster.nodes})
    for at, node, seen, _ in run.honest(run.settled):
        if kind_of(seen) == "Learned":
            name = update = f"the rumor {field_of(seen, 'rumor')}"
        elif kind_of(seen) == "Updated" and (writer := field_of(seen, "writer")):
            name = f"{writer}'s write of {field_of(seen, 'key')}"
            update = f"{name} {field_of(seen, 'version')}"
        else:
            continue
        if node not in (nodes := reached.setdefault(update, {})):
            nodes[node] = None
            count = f"all {total}" if len(nodes) == total else f"{len(nodes)} of {total}"
            text = f"{name} reaches {count} nodes" if len(nodes) > 1 else f"{name} starts at {node}"
            fact = Fact(at, "spread", _describe_spread, (node,), text, (update, len(nodes) == 1))
            fact.label, fact.until_us = update, at if len(nodes) == total else None
            yield fact


def _describe_spread(facts: Sequence[Fact]) -> str:
    latest = {fact.label: fact for fact in facts}.values()
    complete = sum(fact.until_us is not None for fact in latest)
    count = f"{pluralize(len(latest), 'update')} spread, {complete} of them to every node"
    return joined(latest) if len(latest) == 1 else first_fitting(joined(latest), count)


def transaction_facts(found: Mapping[Any, Transaction], end_us: int) -> Iterator[Fact]:
    """Yield outcomes, conflicting decisions and long doubts. T1 is the first to begin."""
    names = {tx: f"T{number}" for number, tx in enumerate(found, 1)}
    for tx, one in found.items():
        for at, node, commit, _ in one.decided[:1]:
            verb = "commit" if commit else "abort"
            text = f"{names[tx]} {verb}s"
            if one.no and not commit:
                text += f": {with_verb([*one.no], 'votes', 'vote')} no"
            yield Fact(at, "transaction", _describe_outcomes, (node,), text, tx, label=verb)
        for at, node, commit, _ in one.decided:
            if commit != one.outcome:
                does, did = ("commits", "aborted") if commit else ("aborts", "committed")
                text = f"{node} {does} {names[tx]}, which {one.decided[0][1]} has {did}"
                yield Fact(at, "transaction", _describe_conflicts, (node,), text, tx)
    for tx, node, since, until in in_doubt_periods(found, end_us):
        if (end_us if until is None else until) - since > end_us / _NOTICEABLE:
            yield Fact(since, "doubt", _describe_doubts, (node,), names[tx], tx, until)


def _describe_outcomes(facts: Sequence[Fact]) -> str:
    counts = Counter(fact.label for fact in facts)
    total = f"{len(facts)} transactions: {counts['commit']} commit, {counts['abort']} abort"
    return first_fitting(joined(facts), total) if len(facts) < 4 else total


def _describe_conflicts(facts: Sequence[Fact]) -> str:
    return first_fitting(joined(facts), f"{facts[0].text}; {len(facts) - 1} more such decisions")


def _describe_doubts(facts: Sequence[Fact]) -> str:
    names = {fact.text: None for fact in facts}
    about = ", ".join(names) if len(names) < 4 else f"{len(names)} transactions"
    who = with_verb(nodes_of(facts), "is", "are")
    return f"{who} in doubt about {about} {format_lengths(facts)}"


def outage_facts(run: RunResult, fault_times: Sequence[int]) -> Iterator[Fact]:
    """Yield the periods in which requests were pending and none succeeded."""
    operations = to_client_operations(operations_of(run), run.cluster.lifecycle)
    last_us = max((one.completed_us or 0 for one in operations if one.kind == "ok"), default=-1)
    for gap in find_outages(operations, run.end_us, run.scenario.unavailable_after_us).windows:
        if gap.length_us > run.end_us / _NOTICEABLE:
            until = gap.to_us if gap.to_us <= last_us else None
            # A gap begins at the last success, which is often just before the fault that caused it.
            soon = range(gap.from_us, gap.from_us + gap.length_us // 10)
            since = min((at for at in fault_times if at in soon), default=gap.from_us)
            yield Fact(since, "outage", _describe_outages, until_us=until)


def _describe_outages(facts: Sequence[Fact]) -> str:
    times = f" ({len(facts)} times)" * (len(facts) > 1)
    return f"no request succeeds {format_lengths(facts)}{times}"


def observation_facts(run: RunResult) -> Iterator[Fact]:
    """Yield the observations that no other fact covers, such as those that users define."""
    for at, node, seen, _ in run.honest(run.settled):
        kind = kind_of(seen)
        is_covered = kind in _COVERED or (kind == "Decided" and field_of(seen, "tx") is not None)
        if not (is_covered or kind in _ROUTINE or type(seen) in TRACE_ONLY):
            text = kind + _format_fields(seen)
            yield Fact(at, "observation", _describe_observations, (node,), text, kind, label=kind)


def _format_fields(seen: object) -> str:
    """Format the scalar fields only: the text of other values may vary between processes."""
    values = {name: getattr(seen, name, None) for name in getattr(seen, "__match_args__", ())}
    shown = [f"{name}={v!r}" for name, v in values.items() if type(v) in (bool, int, str)]
    return f"({', '.join(shown)})" if shown else ""


def _describe_observations(facts: Sequence[Fact]) -> str:
    def listed(groups: Mapping[str, Sequence[Fact]]) -> str:
        return "; ".join(
            f"{with_verb(nodes_of(same), 'reports', 'report')} {text}"
            + f" ({len(same):,} times in all)" * (len(same) > len(nodes_of(same)))
            for text, same in groups.items()
        )

    kinds = group_by(facts, lambda fact: fact.label)
    counts = ", ".join(f"{len(same):,} × {kind}" for kind, same in kinds.items())
    total = f"{format_nodes(nodes_of(facts))}: {counts}"
    return first_fitting(listed(group_by(facts, lambda fact: fact.text)), listed(kinds), total)
