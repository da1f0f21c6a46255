"""Elections and step-downs, as facts."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING

from splitbrain._runtime.text import pluralize
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    group_by,
    joined,
    nodes_of,
    with_verb,
)
from splitbrain.scenarios.checks.checker_inputs import is_bundled
from splitbrain.scenarios.checks.leadership import ROLE_MONITOR, leadership_changes
from splitbrain.sim.check.elections import STEPPED, Leadership, leader_tenures

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def tenures_by_group(run: RunResult) -> list[list[Leadership]]:
    """Return the tenures in each group of nodes, in the order in which they began."""
    changes, monitor = leadership_changes(run), run.attached.get(ROLE_MONITOR)
    tenures = leader_tenures(changes, (), run.end_us)
    groups = group_by(tenures, lambda one: run.scenario.kinds.at(one.node)[0].name).values()
    shows_roles = is_bundled(run.scenario) or (monitor is not None and monitor.events)
    if shows_roles or any(kind == STEPPED for _, _, kind, _ in changes):
        return [*groups]
    # Stepping down is invisible, so a tenure is known to last only until the next one begins.
    return [
        [a._replace(to_us=min(a.to_us, b.from_us), ended="") for a, b in pairwise(own)] + own[-1:]
        for own in groups
    ]


def leader_facts(tenures: Sequence[Leadership]) -> Iterator[Fact]:
    """Yield each election, with any node that still considers itself leader, and each step-down."""
    starts = {(one.node, one.from_us) for one in tenures}
    current: list[Leadership] = []
    for one in tenures:
        current = [old for old in current if old.to_us > one.from_us]
        text = _leads(one)
        if newer := [old for old in current if old.term > one.term]:
            text = f"{one.node} thinks it leads, but {_leads(newer[-1])}"
        elif rivals := [old.node for old in current]:
            text += f", but {with_verb(rivals, 'still thinks it leads', 'still think they lead')}"
        current.append(one)
        yield Fact(one.from_us, "leader", _describe_leaders, (one.node,), text, one, label="won")
        is_renewed = one.to_us > one.from_us and (one.node, one.to_us) in starts
        if one.ended == "stepped down" and not is_renewed:
            text = f"{one.node} steps down"
            yield Fact(one.to_us, "leader", _describe_leaders, (one.node,), text, one.to_us)


def _leads(tenure: Leadership) -> str:
    return f"{tenure.node} leads" + f" term {tenure.term}" * bool(tenure.term)


def _describe_leaders(facts: Sequence[Fact]) -> str:
    if not (won := [fact for fact in facts if fact.label]):
        return with_verb(nodes_of(facts), "steps down", "step down")
    count = f"{pluralize(len(won), 'election')}; after the last, {won[-1].text}"
    return first_fitting(joined(facts), joined(won), count)
