"""Elections and step-downs, as facts."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import replace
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
    traced = record.cached(_traced_leader_events)
    tenures = facts.tenures_given(traced) if traced else facts.tenures
    groups = group_by(tenures, lambda one: record.group_of.get(one.node)).values()
    return [*groups] if _shows_step_downs(record) else [*map(_end_at_later_terms, groups)]


def _traced_leader_events(record: RunRecord) -> list[LeaderEvent]:
    return [] if record.facts.role_events else [*_leader_events(record.states.roles)]


def _shows_step_downs(record: RunRecord) -> bool:
    """Return whether a leader that stepped down would be seen to do so."""
    facts = record.facts
    if record.is_bundled or facts.role_events or record.cached(_traced_leader_events):
        return True
    has_stepped_down = any(kind == STEPPED for _, _, kind, _ in facts.observed_leader_events)
    return has_stepped_down or bool(facts.undone_step_downs)


def _end_at_later_terms(tenures: Sequence[Leadership]) -> list[Leadership]:
    """End each tenure at the first election of a later term, since it may have ended unseen.

    An election of the same or an earlier term deposes nobody. It is a split brain, and must show.
    """
    shortened = list(tenures)
    undeposed: list[int] = []  # positions of tenures, whose terms never increase
    for position, successor in enumerate(tenures):
        while undeposed and tenures[undeposed[-1]].term < successor.term:
            deposed = undeposed.pop()
            if successor.from_us <= tenures[deposed].to_us:
                shortened[deposed] = tenures[deposed]._replace(to_us=successor.from_us, ended="")
        undeposed.append(position)
    return shortened


def tenure_facts(record: RunRecord) -> Iterator[Fact]:
    """Yield the `leader_facts` of each group of nodes."""
    undone: dict[str, list[int]] = {}
    for at, node in sorted([*record.facts.undone_step_downs, *record.states.undone_step_downs]):
        undone.setdefault(node, []).append(at)
    shows_step_downs = _shows_step_downs(record)
    for tenures in tenures_by_group(record):
        yield from leader_facts(
            tenures,
            record.states.roles,
            undone_step_downs=undone,
            shows_step_downs=shows_step_downs,
        )


def leader_facts(
    tenures: Sequence[Leadership],
    roles: Sequence[RoleChange] = (),
    *,
    undone_step_downs: Mapping[str, Sequence[int]] | None = None,
    shows_step_downs: bool = True,
) -> Iterator[Fact]:
    """Yield each election, with any node that still considers itself leader, and each step-down.

    Args:
        tenures: The tenures of one group of nodes.
        roles: The changes of role, which tell why a leader stepped down.
        undone_step_downs: When each node stepped down in steps that a crash undid, in order.
        shows_step_downs: False if a leader may have stepped down unseen.
    """
    starts = {(one.node, one.from_us) for one in tenures}
    causes = {(one.node, one.at_us): one for one in reversed(roles) if one.role != "leader"}
    current: list[Leadership] = []
    for one in tenures:
        current = [old for old in current if old.to_us > one.from_us]
        text = _leads(one)
        if newer := [old for old in current if old.term > one.term]:
            text = f"{one.node} thinks it leads, but {_leads(newer[-1])}"
        elif shows_step_downs or one.term:  # otherwise nothing suggests that the tenures overlap
            text += _describe_rivals(current, one.from_us, undone_step_downs or {})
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


def _describe_rivals(
    rivals: Sequence[Leadership], at_us: int, undone_step_downs: Mapping[str, Sequence[int]]
) -> str:
    """Say, as a suffix, what the nodes whose tenures go on at an election believe then."""
    believers, followers = [], []
    for rival in rivals:
        times = undone_step_downs.get(rival.node, ())
        place = bisect_left(times, rival.from_us)
        if place < len(times) and times[place] <= at_us:
            followers.append(rival.node)
        else:
            believers.append(rival.node)
    text = ""
    if believers:
        text += f", but {with_verb(believers, 'still thinks it leads', 'still think they lead')}"
    if followers:
        text += f", and {with_verb(followers, 'has', 'have')} stepped down only in memory"
    return text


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
