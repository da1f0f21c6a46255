"""The spread of updates and the outcomes of transactions, as facts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain._runtime.text import pluralize
from splitbrain.protocols.contract import field_of
from splitbrain.report.run_timeline.facts import (
    NOTICEABLE,
    Fact,
    first_fitting,
    format_lengths,
    format_value,
    joined,
    nodes_of,
    with_verb,
)
from splitbrain.report.run_timeline.observations import documented_kind
from splitbrain.sim.check.commit import Transaction, in_doubt_periods
from splitbrain.sim.check.stream import STOPS

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult

_SPREADING = ("Learned", "Updated")


def _count_receivers(run: RunResult) -> int:
    """Count the nodes that an update can reach: those of the protocols that report any."""
    reporting = {n for _, n, seen, _ in run.settled if documented_kind(seen) in _SPREADING}
    kinds = [*run.scenario.kinds]
    names = {kind.protocol.name for kind in kinds if not reporting.isdisjoint(kind.nodes)}
    return len(reporting.union(*(kind.nodes for kind in kinds if kind.protocol.name in names)))


def spread_facts(run: RunResult) -> Iterator[Fact]:
    """Yield how far each rumor or write has spread, whenever it reaches another node."""
    reached: dict[object, dict[str, None]] = {}
    total = _count_receivers(run)
    for at, node, seen, _ in run.honest(run.settled):
        if (kind := documented_kind(seen)) == "Learned":
            name, update = f"the rumor {_rumor(seen)}", str(field_of(seen, "rumor"))
        elif kind == "Updated" and (writer := field_of(seen, "writer")):
            name = f"{writer}'s write of {format_value(field_of(seen, 'key'))}"
            update = f"{writer} {field_of(seen, 'key')} {field_of(seen, 'version')}"
        else:
            continue
        if node not in (nodes := reached.setdefault(update, {})):
            nodes[node] = None
            count = f"all {total}" if len(nodes) == total else f"{len(nodes)} of {total}"
            text = f"{name} reaches {count} nodes" if len(nodes) > 1 else f"{name} starts at {node}"
            fact = Fact(at, "spread", _describe_spread, (node,), text, (update, len(nodes) == 1))
            fact.label, fact.until_us = update, at if len(nodes) == total else None
            yield fact


def _rumor(seen: object) -> str:
    return format_value(field_of(seen, "rumor"))


def extinction_facts(run: RunResult) -> Iterator[Fact]:
    """Yield each rumor that every node that knew it stopped spreading before it reached all."""
    informed: dict[str, set[str]] = {}
    spreading: dict[str, set[str]] = {}
    last_us: dict[str, int] = {}
    for at, node, seen, _ in run.honest(run.stream):
        if (kind := documented_kind(seen)) == "Learned":
            for nodes in (informed, spreading):
                nodes.setdefault(_rumor(seen), set()).add(node)
        elif kind == "Removed" and (rumor := _rumor(seen)) in spreading:
            spreading[rumor].discard(node)
            last_us[rumor] = at
        elif seen in STOPS:
            for rumor, active in spreading.items():
                if node in active and rumor in last_us:
                    last_us[rumor] = at
                active.discard(node)
    total = _count_receivers(run)
    for rumor, at in last_us.items():
        if not spreading[rumor] and len(informed[rumor]) < total:
            text = f"the rumor {rumor} dies out after reaching {len(informed[rumor])} of {total}"
            yield Fact(at, "spread", _describe_extinctions, (), f"{text} nodes", rumor)


def _describe_extinctions(facts: Sequence[Fact]) -> str:
    return first_fitting(joined(facts), f"{len(facts)} rumors die out before reaching every node")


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
        if (end_us if until is None else until) - since > end_us / NOTICEABLE:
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
