"""Elections and step-downs, as facts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Iterator, Sequence
from dataclasses import replace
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
from splitbrain.report.run_timeline.logs import format_terms
from splitbrain.report.run_timeline.states import CANDIDATES, RoleChange
from splitbrain.sim.check.elections import (
    BECAME,
    STEPPED,
    LeaderEvent,
    Leadership,
)

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord

_RULES = {"stale-term": "stale term", "already-voted": "already voted", "log-behind": "log behind"}
_CHECK_QUORUM_TIMER = "QuorumDue"


def _leader_events(roles: Sequence[RoleChange]) -> Iterator[LeaderEvent]:
    leading: dict[str, int] = {}
    for at, node, role, term, kind, *_ in roles:
        before = leading.pop(node, None)
        if role == "leader":
            leading[node] = term
            yield at, node, BECAME, term
        elif before is not None:
            yield at, node, kind if kind in ("crash", "leave") else STEPPED, before


def tenures_by_group(record: RunRecord) -> list[list[Leadership]]:
    """Return the tenures in each group of nodes, in the order in which they began."""
    return record.cached(_group_tenures)


def _group_tenures(record: RunRecord) -> list[list[Leadership]]:
    facts = record.facts
    traced = [] if facts.role_events else [*_leader_events(record.states.roles)]
    tenures = facts.tenures_given(traced) if traced else facts.tenures
    groups = group_by(tenures, lambda one: record.group_of.get(one.node)).values()
    shows_roles = record.is_bundled or facts.role_events or traced
    if shows_roles or any(kind == STEPPED for _, _, kind, _ in facts.observed_leader_events):
        return [*groups]
    # Stepping down is invisible, so a tenure is known to last only until the next one begins.
    return [
        [a._replace(to_us=min(a.to_us, b.from_us), ended="") for a, b in pairwise(own)] + own[-1:]
        for own in groups
    ]


def leader_facts(tenures: Sequence[Leadership], roles: Sequence[RoleChange] = ()) -> Iterator[Fact]:
    """Yield each election, with any node that still considers itself leader, and each step-down."""
    starts = {(one.node, one.from_us) for one in tenures}
    causes = {(one.node, one.at_us): one for one in reversed(roles) if one.role != "leader"}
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
            cause = causes.get((one.node, one.to_us))
            if cause and cause.src and cause.term > one.term > 0:
                text += f" on seeing term {cause.term} from {cause.src}"
            elif cause and cause.timer == _CHECK_QUORUM_TIMER:
                text += ", having heard from no majority (CheckQuorum)"
            yield Fact(one.to_us, "leader", _describe_leaders, (one.node,), text, one.to_us)


def _leads(tenure: Leadership) -> str:
    return f"{tenure.node} leads term {tenure.term}" if tenure.term else f"{tenure.node} leads"


def _describe_leaders(facts: Sequence[Fact]) -> str:
    if not (won := [fact for fact in facts if fact.label]):
        return (
            facts[0].text
            if len(facts) == 1
            else with_verb(nodes_of(facts), "steps down", "step down")
        )
    count = f"{pluralize(len(won), 'election')}; after the last, {won[-1].text}"
    return first_fitting(joined(facts), joined(won), count)


def election_facts(
    record: RunRecord, groups: Sequence[Sequence[Leadership]], is_detailed: bool
) -> Iterator[Fact]:
    """Yield the candidacies in terms that nobody won, or all of them with ``is_detailed``."""
    group_of = record.group_of
    won = {(group_of.get(one.node), one.term) for own in groups for one in own}
    candidacies, listed = [], set()
    for own in group_by(record.states.roles, lambda one: one.node).values():
        for one, after in zip(own, [*own[1:], None], strict=True):
            if one.role == "candidate" and one.term:
                candidacies.append((one, after and after.at_us))
            # An unfamiliar role, such as "primary", may be the protocol's name for the leader.
            is_promoted = after is not None and after.role not in ("", "follower", *CANDIDATES)
            if one.role == "leader" or (one.role == "candidate" and is_promoted):
                won.add((group_of[one.node], one.term))
    for one, until_us in candidacies:
        fact = Fact(one.at_us, "election", _describe_failed_elections, (one.node,), data=one.term)
        # The roles of Byzantine nodes are not tracked, so one of them may have won the term.
        if (group_of[one.node], one.term) not in won and not record.byzantine:
            yield replace(fact, key=group_of[one.node], until_us=until_us, is_period=True)
        elif is_detailed:
            yield replace(fact, describe=_describe_candidacies, key=one.term)
        else:
            continue
        listed.add((one.node, one.term))
    yield from _refusal_facts(record, listed) if listed else ()


def _refusal_facts(record: RunRecord, candidacies: Container[tuple[str, int]]) -> Iterator[Fact]:
    """Yield the votes that a voting rule denied to ``candidacies``, which are (node, term)."""
    requests = {
        event["id"]: event
        for event in record.events_with(b'"last_log_term":')
        if event["kind"] == "message" and isinstance(request := event["value"], dict)
        if type(request.get("term")) is int and (event["src"], request["term"]) in candidacies
    }
    for number, cause in record.refusals(requests.values()).items():
        at, nodes, causes = requests[number]["t"], (cause.node,), (cause,)
        yield Fact(at, "election", _describe_refusals, nodes, is_minor=True, causes=causes)


def _describe_refusals(facts: Sequence[Fact]) -> str:
    causes = [fact.causes[0] for fact in facts]
    clauses = []
    for (peer, text), same in group_by(causes, lambda one: (one.peer, one.text)).items():
        who = with_verb([*{one.node: None for one in same}], "refuses", "refuse")
        clauses.append(f"{who} to vote for {peer}: {text}")
    counts = Counter(_RULES[one.reason] for one in causes).most_common()
    counted = ", ".join(f"{rule}: {count}" for rule, count in counts)
    return first_fitting(
        "; ".join(clauses), f"{pluralize(len(causes), 'refused vote')} ({counted})"
    )


def _describe_candidacies(facts: Sequence[Fact]) -> str:
    terms = format_terms([fact.data for fact in facts])
    return f"{with_verb(nodes_of(facts), 'stands', 'stand')} for election in {terms}"


def _describe_failed_elections(facts: Sequence[Fact]) -> str:
    if facts[0].is_ongoing:
        return _describe_candidacies(facts)
    terms = {fact.data for fact in facts}
    who, count = with_verb(nodes_of(facts), "starts", "start"), pluralize(len(terms), "election")
    return f"{who} {count} without a winner ({format_terms([*terms])})"
