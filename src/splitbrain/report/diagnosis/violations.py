"""States the cause of a core check's violation, where the trace proves one.

The checks themselves see only observations, and also run without a trace. Why a node got no answer
is in the messages, so it is read here, when a failure is explained.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from math import inf
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.report.diagnosis.majorities import explain_missing_majority
from splitbrain.report.diagnosis.model import Cause
from splitbrain.report.diagnosis.refusals import find_refusals
from splitbrain.report.diagnosis.silence import Past, Sent, mentions
from splitbrain.report.diagnosis.suspicions import SAMPLED_MESSAGES, explain_suspicion
from splitbrain.report.diagnosis.waits import Wait, explain_wait
from splitbrain.report.number_format import format_timestamp
from splitbrain.scenarios.checks.checker_inputs import rumor_arrivals
from splitbrain.scenarios.checks.leadership import ONE_LEADER
from splitbrain.scenarios.checks.transaction_names import name_transactions
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.sim.check import commit, detector_timing, detectors, gossip
from splitbrain.sim.check.commit import format_tx_id
from splitbrain.sim.check.evidence import to_trace_form
from splitbrain.sim.check.liveness import PROGRESS
from splitbrain.sim.cluster.outbox import DiskWaits
from splitbrain.sim.node_lists import format_nodes

if TYPE_CHECKING:
    from splitbrain.report.trace_index import LazyEvents
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Counterexample, Violated
    from splitbrain.sim.cluster import OperationRecord
    from splitbrain.sim.trace.validate import Event

_MAX_VOTERS = 3


def find_causes(run: RunResult, found: Violated, events: LazyEvents) -> tuple[Cause, ...]:
    """Return the causes of a violation; none for another check, or without a trace."""
    find, shown = _FINDERS.get(found.obligation), found.counterexample
    if not (find and events):
        return ()
    disk_waits = run.cluster.get_or_create_shared_state(DiskWaits).by_step
    return tuple(find(run, shown, Past(events, shown.time_us, disk_waits)))


def explain_refusals(run: RunResult, events: LazyEvents, steps: list[int]) -> list[Cause]:
    """Explain the refusals among some steps, each as a full sentence."""
    found = find_refusals((events[n] for n in steps), events.lines, lambda: initial_states(run))
    locked = {number: one for number, one in found.items() if one.holder}
    if locked:
        names = {format_tx_id(tx): name for tx, name in name_transactions(run).by_id.items()}
        for number, one in locked.items():
            holder = names.get(one.holder, one.holder)
            found[number] = replace(one, text=f"{holder} holds the lock on {one.key}")
    return [
        replace(one, text=f"{one.node} {_REFUSES[one.kind].format(one.peer)} at {at}: {one.text}")
        for number, one in found.items()
        for at in [format_timestamp(events[number]["t"])]
    ]


def _undecided(run: RunResult, shown: Counterexample, past: Past) -> Iterator[Cause]:
    (node,), (tx,) = shown.nodes, shown.keys
    known = [one for one in run.stream if one[0] <= shown.time_us]
    for one in commit.collect_transactions(known, run.cluster.byzantine).values():
        if to_trace_form(one.tx) != tx:
            continue
        if node == one.coordinator:
            wait = _wait_for_vote(one)
        else:
            wait = _wait_for_decision(past, node, one)
        if wait and (cause := explain_wait(past, wait)):
            yield cause


def _wait_for_vote(one: commit.Transaction) -> Wait | None:
    missing = [node for node in one.participants if node not in one.counted]
    if not (one.counted and missing) or missing[0] == one.coordinator:
        return None
    node, peer = one.coordinator, missing[0]
    text = f"the coordinator {node} has counted no yes from {peer}"
    return Wait(node, peer, text, one.began_us, one.yes.get(peer, one.no.get(peer)), "its vote")


def _wait_for_decision(past: Past, node: str, one: commit.Transaction) -> Wait | None:
    """Return a participant's wait for the coordinator, unless another node may hold it up."""
    peer = one.coordinator
    in_doubt = one.yes.keys() - {decider for _, decider, *_ in one.decided}
    if node not in in_doubt:
        return None
    text = f"{node} voted yes and waits for the coordinator {peer}"
    # With cooperative termination or acceptors, it may wait for any node that it has written to.
    sent = past.messages(node, lambda src, *_: src == node, past.first_at(one.yes[node]))
    if others := sorted({message.dst for message in sent} - {node, peer}):
        are_blocked = in_doubt.issuperset(others) and not any(map(past.outage, others))
        if not (are_blocked and past.outage(peer)):
            return None
        peers = f"{format_nodes(others)} (in doubt too)"
        text = f"{node} voted yes and waits for {peers} or the coordinator {peer}"
    return Wait(node, peer, text, one.began_us, one.decided_us(peer), "its decision")


def _unanswered(run: RunResult, shown: Counterexample, past: Past) -> Iterator[Cause]:
    for call in (run.history[one.id] for one in shown.operations):
        candidates = explain_missing_majority(run, past, call), _explain_open_call(run, past, call)
        found = [cause for cause in candidates if cause]
        yield from sorted(found, key=lambda cause: cause.is_circumstantial)[:1]


def _explain_open_call(run: RunResult, past: Past, call: OperationRecord) -> Cause | None:
    """Explain an open operation whose client has sent to only one node since invoking it."""
    node = call.node
    is_open = call.completed_us is None or call.completed_us > past.until_us
    if not is_open or node in run.scenario.nodes or past.outage(node):
        return None
    sent = [*past.messages(node, lambda src, *_: src == node, past.first_at(call.invoked_us))]
    if len({one.dst for one in sent}) != 1:
        return None
    peer, asked_us = sent[0].dst, sent[0].step["t"]
    text = f"{node} waits for {peer}"
    wait = Wait(node, peer, text, call.invoked_us, asked_us, "the last request")
    cause = explain_wait(past, wait)
    if cause and not past.outage(peer) and _may_have_relayed(past, sent):
        return replace(cause, is_circumstantial=True)
    return cause


def _may_have_relayed(past: Past, requests: Sequence[Sent]) -> bool:
    """Return whether the receiver of some requests has sent to a third node since it got one.

    It may then be waiting itself, or may have left the answer to another node.
    """
    arrivals = [one.last_event["id"] for one in requests if one.has_arrived]
    if not arrivals:
        return False
    client, server = requests[0].step["node"], requests[0].dst
    onward = past.messages(
        server, lambda src, dst, _: src == server and dst not in (client, server), min(arrivals)
    )
    return next(onward, None) is not None


def _uninformed(run: RunResult, shown: Counterexample, past: Past) -> Iterator[Cause]:
    (node,), (rumor,) = shown.nodes, shown.values or (None,)
    arrivals = rumor_arrivals(run).get(str(rumor), [])
    learned_us = {knower: at_us for at_us, knower in sorted(arrivals, reverse=True)}
    received = [*past.messages(node, lambda src, dst, _: dst == node != src)]
    # A number would be found in any message.
    carriers = (one for one in received if isinstance(rumor, str) and mentions(one.value, rumor))
    if last := next(carriers, None):
        start = f"the last message to {node} that names the rumor,"
        yield last.describe().to_cause(node, last.step["node"], start, is_circumstantial=True)
    elif arrivals and all(
        one.step["t"] < learned_us.get(one.step["node"], inf) for one in received
    ):
        text = f"no node has sent {node} any message after learning the rumor"
        yield Cause("waiting", "not-sent", text, node)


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
    if {one.dst for one in requests} | {node} != {*run.scenario.nodes}:
        return  # the others may have been asked in an earlier step, and have granted their votes
    arrivals = [one.fate["id"] for one in requests if one.fate]
    causes = explain_refusals(run, past.events, arrivals)
    for request in requests:
        if (found := request.describe()).reason == "dropped":
            start = f"{node} asked for the vote of {request.dst}"
            if outage := past.outage(request.dst):
                causes.append(outage.to_cause(node, request.dst, f"{start}, which"))
            else:
                causes.append(found.to_cause(node, request.dst, f"{start}, but its request,"))
    if 2 * len(causes) > len(requests):  # otherwise the rest and the candidate are a majority
        yield from causes[:_MAX_VOTERS]


def _requests_votes(step: Event) -> bool:
    sends = (one for one in step.get("effects", ()) if "send" in one)
    return any(mentions(one["value"], "last_log_term") for one in sends)


def _suspected(run: RunResult, shown: Counterexample, past: Past) -> Iterator[Cause]:
    for step in (past.events[number] for number in shown.event_ids[-1:]):
        node, peer = shown.nodes
        if step["t"] == shown.time_us:
            yield from filter(
                None, [explain_suspicion(past, step, peer, run.fault_records, run.end_us)]
            )
        # An earlier suspicion may have been right. What matters is why it has not ended.
        elif (last := next(past.between(peer, node), None)) and not _is_named(past, node, peer):
            start = f"{node} still suspects {peer}, whose last message to it,"
            yield last.describe().to_cause(node, peer, start, is_circumstantial=True)


def _is_named(past: Past, node: str, peer: str) -> bool:
    """Return whether third nodes have lately sent a node messages that name its peer."""
    others = past.messages(node, lambda src, dst, _: dst == node and src not in (node, peer))
    return any(mentions(one.value, peer) for one in islice(others, SAMPLED_MESSAGES))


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
