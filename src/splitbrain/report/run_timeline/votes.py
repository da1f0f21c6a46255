"""The votes that candidates did not get, or got too late, as facts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain._runtime.text import pluralize
from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline.facts import (
    Fact,
    first_fitting,
    format_nodes,
    group_by,
    nodes_of,
    with_verb,
)
from splitbrain.report.run_timeline.states import RoleChange
from splitbrain.sim.cluster.recorder import encode_json

if TYPE_CHECKING:
    from splitbrain.report.run_timeline.record import RunRecord

_RULES = {"stale-term": "stale term", "already-voted": "already voted", "log-behind": "log behind"}


class Candidacy(NamedTuple):
    """The step in which a node stood for election in a term, and when it stopped, if it did."""

    start: RoleChange
    until_us: int | None


class _Request(NamedTuple):
    """The step in which a voter received a candidate's request."""

    step: dict[str, Any]
    candidacy: Candidacy


def vote_facts(
    record: RunRecord, candidacies: Mapping[tuple[str, int], Candidacy]
) -> Iterator[Fact]:
    """Yield the refused, withheld and late votes of some candidacies, given by node and term."""
    requests = _find_requests(record, candidacies)
    steps = (request.step for request in requests.values())
    for event_id, cause in record.refusals(steps).items():
        at_us = requests[event_id].step["t"]
        describe = _describe_ignored if cause.kind == "ignored-vote" else _describe_refusals
        yield Fact(at_us, "election", describe, (cause.node,), is_minor=True, causes=(cause,))
    yield from _late_vote_facts(record, requests)


def _find_requests(
    record: RunRecord, candidacies: Mapping[tuple[str, int], Candidacy]
) -> dict[int, _Request]:
    """Return the requests for votes that arrived, by event id."""
    requests = {}
    for event in record.events_with(b'"last_log_term":'):  # a field of a vote request
        if event["kind"] != "message" or not isinstance(event["value"], dict):
            continue
        term = event["value"].get("term")
        candidacy = candidacies.get((event["src"], term)) if type(term) is int else None
        if candidacy is None:
            continue
        # A pre-vote has the same fields, but is sent before its sender has entered the term.
        is_pre_vote = event["cause"] is not None and event["cause"] < candidacy.start.event
        if not is_pre_vote:
            requests[event["id"]] = _Request(event, candidacy)
    return requests


def _late_vote_facts(record: RunRecord, requests: Mapping[int, _Request]) -> Iterator[Fact]:
    """Yield the granted votes that reached a candidate after it had given up that term."""
    grants = {
        event_id: grant for event_id, (step, _) in requests.items() if (grant := _find_grant(step))
    }
    if not grants:
        return
    counted = set()  # a duplicated message is no further vote
    for event in record.events_with(*dict.fromkeys(map(encode_json, grants.values()))):
        if event["kind"] != "message" or grants.get(event["cause"]) != event["value"]:
            continue
        start, until_us = requests[event["cause"]].candidacy
        vote = event["src"], start.node, start.term
        if event["node"] != start.node or vote in counted:
            continue
        counted.add(vote)
        if until_us is not None and event["t"] > until_us:
            waited_us = event["t"] - start.at_us
            nodes = (start.node,)
            yield Fact(event["t"], "election", _describe_late, nodes, is_minor=True, data=waited_us)


def _find_grant(step: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return a step's answer to its sender, if the only bool field of that is True."""
    for effect in step.get("effects", ()):
        if effect.get("send") == step["src"] and isinstance(answer := effect["value"], dict):
            flags = [field for field in answer.values() if type(field) is bool]
            if flags == [True]:
                return answer
    return None


def _describe_late(facts: Sequence[Fact]) -> str:
    votes = pluralize(len(facts), "granted vote arrives", "granted votes arrive")
    waited = duration(max(fact.data for fact in facts))
    limit = "up to " if len(facts) > 1 else ""
    return f"{votes} too late, {limit}{waited} after the election began"


def _describe_ignored(facts: Sequence[Fact]) -> str:
    clauses = []
    for reason, same in group_by(facts, lambda fact: fact.causes[0].reason).items():
        voters = nodes_of(same)
        candidates = format_nodes(fact.causes[0].peer for fact in same)
        if reason == "leads":
            why = "it still leads" if len(voters) == 1 else "they still lead"
        else:
            subject = "it" if len(voters) == 1 else "they"
            why = f"{subject} heard a leader within the election timeout"
        who = with_verb(voters, "ignores", "ignore")
        clauses.append(f"{who} the vote requests of {candidates}: {why} (sticky_leader)")
    return "; ".join(clauses)


def _describe_refusals(facts: Sequence[Fact]) -> str:
    causes = [fact.causes[0] for fact in facts]
    clauses = []
    for (peer, text), same in group_by(causes, lambda cause: (cause.peer, cause.text)).items():
        voters = list(dict.fromkeys(cause.node for cause in same))
        who = with_verb(voters, "refuses", "refuse")
        clauses.append(f"{who} to vote for {peer}: {text}")
    counts = Counter(_RULES[cause.reason] for cause in causes).most_common()
    counted = ", ".join(f"{rule}: {count}" for rule, count in counts)
    return first_fitting(
        "; ".join(clauses), f"{pluralize(len(causes), 'refused vote')} ({counted})"
    )
