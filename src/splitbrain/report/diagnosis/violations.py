"""States the cause of a core check's violation, where the trace proves one.

The checks themselves see only observations, and also run without a trace. Why a node got no answer
is in the messages, so it is read here, when a failure is explained.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.diagnosis.refusals import find_refusals
from splitbrain.report.diagnosis.silence import Finding, Past, mentions
from splitbrain.report.diagnosis.suspicions import explain_suspicion, is_relayed
from splitbrain.report.number_format import format_timestamp
from splitbrain.scenarios.checks.leadership import ONE_LEADER
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.sim.check import commit, detector_timing, detectors, gossip
from splitbrain.sim.check.evidence import to_trace_form
from splitbrain.sim.check.liveness import PROGRESS
from splitbrain.sim.node_lists import format_nodes

if TYPE_CHECKING:
    from splitbrain.report.trace_index import LazyEvents
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Counterexample, Violated
    from splitbrain.sim.trace.validate import Event

_MAX_VOTERS = 3


def find_causes(run: RunResult, found: Violated, events: LazyEvents) -> tuple[Cause, ...]:
    """Return the causes of a violation; none for another check, or without a trace."""
    find, shown = _FINDERS.get(found.obligation), found.counterexample
    return tuple(find(run, shown, Past(events, shown.time_us))) if find and events else ()


def explain_refusals(run: RunResult, events: LazyEvents, steps: list[int]) -> list[Cause]:
    """Explain the refusals among some steps, each as a full sentence."""
    found = find_refusals((events[n] for n in steps), events.lines, lambda: initial_states(run))
    return [
        replace(one, text=f"{one.node} {_REFUSES[one.kind].format(one.peer)} at {at}: {one.text}")
        for number, one in found.items()
        for at in [format_timestamp(events[number]["t"])]
    ]


def _waiting(node: str, peer: str, start: str, found: Finding) -> Cause:
    return Cause("waiting", found.reason, f"{start} {found.text}", node, peer, found.event)


def _is_about(value: Any, tx: Any) -> bool:
    if type(tx) is int:  # an equal number in another field could be a round or an amount
        return isinstance(value, dict) and value.get("tx") == tx
    return tx is None or mentions(value, tx)


def _wait_for(past: Past, node: str, peer: str, start: str, about: Any = None) -> Cause | None:
    """Say why ``peer`` does not answer: it is down or paused, or how their last message fared."""
    if outage := past.outage(peer):
        last = next(past.between(peer, node), None)
        # A message that is still in transit may be the answer, sent before the outage.
        is_answering = last is not None and last.fate is None
        return None if is_answering else _waiting(node, peer, f"{start}, which", outage)

    def matches(src: str, dst: str, value: Any) -> bool:
        return {src, dst} == {node, peer} and _is_about(value, about)

    if (last := next(past.messages(node, matches), None)) is None:
        return None
    found, subject = last.describe(), "" if about is None else " about it"
    if last.fate and found.reason == "received" and last.dst == peer:
        if any(one.get("send") == node for one in last.fate.get("effects", ())):
            return None  # the peer did answer, in a message that does not name the transaction
        found = found._replace(text=f"{found.text} and got no answer")
    if (restart := past.last_of(node, "recover")) and restart["id"] > last.step["id"]:
        since = f"{node} restarted at {format_timestamp(restart['t'])} and has not asked since"
        found = found._replace(text=f"{found.text}; {since}")
    return _waiting(node, peer, f"{start}, which is up; their last message{subject},", found)


def _undecided(run: RunResult, shown: Counterexample, past: Past) -> Iterator[Cause]:
    (node,), (tx,) = shown.nodes, shown.keys
    known = [one for one in run.stream if one[0] <= shown.time_us]
    for one in commit.collect_transactions(known, run.cluster.byzantine).values():
        if to_trace_form(one.tx) != tx:
            continue
        if node != one.coordinator:
            peer, start = one.coordinator, _describe_doubt(past, node, one)
        elif one.counted and (missing := [p for p in one.participants if p not in one.counted]):
            peer, start = missing[0], f"the coordinator {node} has counted no yes from"
        else:
            return
        if start and peer != node and (cause := _wait_for(past, node, peer, f"{start} {peer}", tx)):
            yield cause


def _describe_doubt(past: Past, node: str, one: commit.Transaction) -> str:
    """Say for whom a participant waits, or return "" if the coordinator may not be the cause."""
    tx = to_trace_form(one.tx)
    sent = past.messages(node, lambda src, _, value: src == node and _is_about(value, tx))
    others = sorted({message.dst for message in sent} - {node, one.coordinator})
    in_doubt = one.yes.keys() - {decider for _, decider, *_ in one.decided}
    if node not in in_doubt:
        return ""
    if not others:
        return f"{node} voted yes and waits for the coordinator"
    # With cooperative termination or acceptors, any of these may be the one that holds it up.
    are_blocked = in_doubt.issuperset(others) and not any(map(past.outage, others))
    if are_blocked and past.outage(one.coordinator):
        peers = f"{format_nodes(others)} (in doubt too)"
        return f"{node} voted yes and waits for {peers} or the coordinator"
    return ""


def _unanswered(run: RunResult, shown: Counterexample, past: Past) -> Iterator[Cause]:
    """Explain an open operation whose client has sent to only one node since invoking it."""
    (node,) = shown.nodes
    for record in (run.history[call.id] for call in shown.operations):
        if record.completed_us is not None and record.completed_us <= shown.time_us:
            return
        first = Past(past.events, record.invoked_us - 1).last + 1
        asked = {one.dst for one in past.messages(node, lambda src, *_: src == node, first)}
        if len(asked) == 1 and node not in run.scenario.nodes and not past.outage(node):
            peer = asked.pop()
            if cause := _wait_for(past, node, peer, f"{node} waits for {peer}"):
                yield cause


def _uninformed(run: RunResult, shown: Counterexample, past: Past) -> Iterator[Cause]:
    (node,), (rumor,) = shown.nodes, shown.values or (None,)
    if not isinstance(rumor, str):  # a number would be found in any message
        return
    carriers = past.messages(node, lambda _, dst, value: dst == node and mentions(value, rumor))
    if last := next(carriers, None):
        start = f"the last message to {node} that names the rumor,"
        yield _waiting(node, last.step["node"], start, last.describe())
    elif any(mentions(e.get("value"), rumor) for e in past.backwards(rumor) if "src" in e):
        found = Finding("not-sent", f"{node} a message that names the rumor")
        yield _waiting(node, "", "no node sent", found)


def _leaderless(run: RunResult, shown: Counterexample, past: Past) -> Iterator[Cause]:
    """Explain why the last candidate cannot win, unless a node wins before the next election."""
    events = past.events
    if (step := next(filter(_requests_votes, past.backwards("last_log_term")), None)) is None:
        return
    later = (events[n] for n in events.containing("last_log_term", len(events), past.last + 1))
    until = next((one["id"] for one in later if _requests_votes(one)), len(events))
    node, roles = step["node"], {}
    for one in events.state_changes(run.scenario.nodes, until):
        if "role" in (delta := one.get("delta", {})) or one["kind"] == "crash":
            role = str(delta.get("role")).lower()
            if role == "leader" and one["id"] >= step["id"]:
                return
            if one["id"] <= past.last:
                roles[one["node"]] = role
    if not roles or "leader" in roles.values() or past.outage(node):
        return
    sent = past.messages(node, lambda src, *_: src == node, step["id"])
    requests = [one for one in sent if one.step["id"] == step["id"]][::-1]
    arrivals = [one.fate["id"] for one in requests if one.fate]
    causes = explain_refusals(run, past.events, arrivals)
    for request in requests:
        if (found := request.describe()).reason == "dropped":
            outage, start = past.outage(request.dst), f"{node} lacks the vote of {request.dst}"
            start += ", which" if outage else ": its request,"
            causes.append(_waiting(node, request.dst, start, outage or found))
    if 2 * len(causes) > len(requests):  # otherwise the rest and the candidate are a majority
        yield from causes[:_MAX_VOTERS]


def _requests_votes(step: Event) -> bool:
    sends = (one for one in step.get("effects", ()) if "send" in one)
    return any(mentions(one["value"], "last_log_term") for one in sends)


def _suspected(run: RunResult, shown: Counterexample, past: Past) -> Iterator[Cause]:
    for step in (past.events[number] for number in shown.event_ids[-1:]):
        node, peer = shown.nodes
        if step["t"] == shown.time_us:
            yield from filter(None, [explain_suspicion(past, step, peer, run.usage, run.end_us)])
        # An earlier suspicion may have been right. What matters is why it has not ended.
        elif (last := next(past.between(peer, node), None)) and not is_relayed(past, node, peer):
            start = f"{node} still suspects {peer}, whose last message to it,"
            yield _waiting(node, peer, start, last.describe())


_REFUSES = {
    "no-vote": "votes no",
    "refused-vote": "refuses to vote for {}",
    "refused-append": "refuses an append from {}",
}
_FINDERS: Mapping[Any, Any] = {
    commit.AC5: _undecided,
    PROGRESS: _unanswered,
    gossip.DELIVERY: _uninformed,
    ONE_LEADER: _leaderless,
    detectors.STRONG_ACCURACY: _suspected,
    detectors.WEAK_ACCURACY: _suspected,
    detectors.EVENTUAL_STRONG_ACCURACY: _suspected,
    detectors.EVENTUAL_WEAK_ACCURACY: _suspected,
    detector_timing.TRUST_TIME: _suspected,
}
