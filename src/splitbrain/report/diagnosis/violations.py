"""States the cause of a core check's violation, where the trace proves one.

The checks themselves see only observations, and also run without a trace. Why a node got no answer
is in the messages, so it is read here, when a failure is explained.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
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
from splitbrain.scenarios.checks.consensus.leadership import ONE_LEADER
from splitbrain.scenarios.checks.inputs.checker_inputs import rumor_arrivals
from splitbrain.scenarios.checks.transactions.transaction_names import name_transactions
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.sim.check import commit, detector_timing, detectors, gossip
from splitbrain.sim.check.commit_records import Transaction, collect_transactions, format_tx_id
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
_REFUSES = {
    "no-vote": "votes no",
    "refused-vote": "refuses to vote for {}",
    "refused-append": "refuses an append from {}",
}


def find_causes(run: RunResult, violation: Violated, events: LazyEvents) -> tuple[Cause, ...]:
    """Return the causes of a violation; none for another check, or without a trace."""
    explain = _EXPLAINERS.get(violation.obligation)
    if explain is None or not events:
        return ()
    counterexample = violation.counterexample
    disk_waits = run.cluster.get_or_create_shared_state(DiskWaits).by_step
    past = Past(events, counterexample.time_us, disk_waits)
    return tuple(explain(run, counterexample, past))


def explain_refusals(run: RunResult, events: LazyEvents, steps: list[int]) -> list[Cause]:
    """Explain the refusals among some steps, each as a full sentence."""
    step_events = (events[event_id] for event_id in steps)
    refusals = find_refusals(step_events, events.lines, lambda: initial_states(run))
    transaction_names = {}
    if any(refusal.holder for refusal in refusals.values()):
        names_by_id = name_transactions(run).by_id
        transaction_names = {format_tx_id(tx): name for tx, name in names_by_id.items()}

    causes = []
    for event_id, refusal in refusals.items():
        why = refusal.text
        if refusal.holder:
            holder = transaction_names.get(refusal.holder, refusal.holder)
            why = f"{holder} holds the lock on {refusal.key}"
        refuses = _REFUSES[refusal.kind].format(refusal.peer)
        at = format_timestamp(events[event_id]["t"])
        causes.append(replace(refusal, text=f"{refusal.node} {refuses} at {at}: {why}"))
    return causes


def _explain_undecided(
    run: RunResult, counterexample: Counterexample, past: Past
) -> Iterator[Cause]:
    """Explain why a node has not decided a transaction."""
    (node,) = counterexample.nodes
    (tx,) = counterexample.keys
    observations = []
    for observation in run.stream:
        time_us, *_ = observation
        if time_us <= counterexample.time_us:
            observations.append(observation)
    transactions = collect_transactions(observations, run.cluster.byzantine).values()
    other_txs = frozenset(repr(to_trace_form(one.tx)) for one in transactions) - {repr(tx)}
    for transaction in transactions:
        if to_trace_form(transaction.tx) != tx:
            continue
        if node == transaction.coordinator:
            wait = _wait_for_vote(transaction)
        else:
            wait = _wait_for_decision(past, node, transaction)
        if wait and (cause := explain_wait(past, wait._replace(tx=tx, other_txs=other_txs))):
            yield cause


def _wait_for_vote(transaction: Transaction) -> Wait | None:
    """Return the coordinator's wait for the first participant whose yes it has not counted."""
    coordinator = transaction.coordinator
    missing = [node for node in transaction.participants if node not in transaction.counted]
    if not transaction.counted or not missing or missing[0] == coordinator:
        return None
    peer = missing[0]
    return Wait(
        node=coordinator,
        peer=peer,
        text=f"the coordinator {coordinator} has counted no yes from {peer}",
        since_us=transaction.began_us,
        answerable_us=transaction.yes.get(peer, transaction.no.get(peer)),
        occasion="its vote",
    )


def _wait_for_decision(past: Past, node: str, transaction: Transaction) -> Wait | None:
    """Return a participant's wait for the coordinator, unless another node may hold it up."""
    coordinator = transaction.coordinator
    deciders = {decider for _, decider, *_ in transaction.decided}
    in_doubt = transaction.yes.keys() - deciders
    if node not in in_doubt:
        return None
    awaited = f"the coordinator {coordinator}"
    # With cooperative termination or acceptors, it may wait for any node that it has written to.
    sent_since_vote = past.sent_by(node, past.first_at(transaction.yes[node]))
    others = sorted({message.dst for message in sent_since_vote} - {node, coordinator})
    if others:
        are_blocked = in_doubt.issuperset(others) and not any(map(past.outage, others))
        if not are_blocked or not past.outage(coordinator):
            return None
        awaited = f"{format_nodes(others)} (in doubt too) or {awaited}"
    return Wait(
        node=node,
        peer=coordinator,
        text=f"{node} voted yes and has no outcome from {awaited}",
        since_us=transaction.began_us,
        answerable_us=transaction.decided_us(coordinator),
        occasion="its decision",
    )


def _explain_unanswered(
    run: RunResult, counterexample: Counterexample, past: Past
) -> Iterator[Cause]:
    """Yield a cause for each operation that got no answer, preferring one that is proved."""
    for operation in counterexample.operations:
        call = run.history[operation.id]
        no_majority = explain_missing_majority(run, past, call)
        silent_server = _explain_open_call(run, past, call)
        causes = [cause for cause in (no_majority, silent_server) if cause]
        if causes:
            yield min(causes, key=lambda cause: cause.is_circumstantial)


def _explain_open_call(run: RunResult, past: Past, call: OperationRecord) -> Cause | None:
    """Explain an open operation whose client has sent to only one node since invoking it."""
    client = call.node
    is_open = call.completed_us is None or call.completed_us > past.until_us
    if not is_open or client in run.scenario.nodes or past.outage(client):
        return None
    requests = list(past.sent_by(client, past.first_at(call.invoked_us)))
    if len({request.dst for request in requests}) != 1:
        return None
    last_request = requests[0]
    server = last_request.dst
    wait = Wait(
        node=client,
        peer=server,
        text=f"{client} waits for {server}",
        since_us=call.invoked_us,
        answerable_us=last_request.step["t"],
        occasion="the last request",
    )
    cause = explain_wait(past, wait)
    if cause and not past.outage(server) and _may_have_relayed(past, client, server, requests):
        return replace(cause, is_circumstantial=True)
    return cause


def _may_have_relayed(past: Past, client: str, server: str, requests: Sequence[Sent]) -> bool:
    """Return whether a server has sent to a third node since it got one of a client's requests.

    It may then be waiting itself, or may have left the answer to another node.
    """
    arrivals = [request.last_event["id"] for request in requests if request.has_arrived]
    if not arrivals:
        return False
    sent_since = past.sent_by(server, min(arrivals))
    return any(message.dst not in (client, server) for message in sent_since)


def _explain_uninformed(
    run: RunResult, counterexample: Counterexample, past: Past
) -> Iterator[Cause]:
    """Explain why a rumor has not reached a node."""
    (node,) = counterexample.nodes
    (rumor,) = counterexample.values or (None,)
    inbound = list(past.messages(node, lambda src, dst, _: dst == node and src != node))
    if isinstance(rumor, str):  # a number would be found in any message
        carriers = [message for message in inbound if mentions(message.value, rumor)]
        if carriers:
            # If the node has handled one in vain, the loss or delay of another explains nothing.
            shown = next((message for message in carriers if message.has_arrived), carriers[0])
            start = f"the last message to {node} that names the rumor,"
            if shown is not carriers[0]:
                start = f"the last message that names the rumor and that {node} has handled,"
            yield shown.describe().to_cause(node, shown.src, start, is_circumstantial=True)
            return

    learned_us: dict[str, int] = {}  # when each node first learned it
    for at_us, learner in sorted(rumor_arrivals(run).get(str(rumor), [])):
        learned_us.setdefault(learner, at_us)
    has_informed_sender = any(
        message.step["t"] >= learned_us.get(message.src, inf) for message in inbound
    )
    if learned_us and not has_informed_sender:
        text = f"no node has sent {node} any message after learning the rumor"
        yield Cause("waiting", "not-sent", text, node)


def _explain_leaderless(
    run: RunResult, counterexample: Counterexample, past: Past
) -> Iterator[Cause]:
    """Explain why the last candidate cannot win, unless a node wins before the next election."""
    # A message with the field last_log_term is taken for Raft's RequestVote, whatever its class.
    candidacy = next(filter(_requests_votes, past.backwards("last_log_term")), None)
    if candidacy is None:
        return
    candidate = candidacy["node"]
    if not _stays_leaderless(run, past, candidacy) or past.outage(candidate):
        return
    sent_since = past.sent_by(candidate, candidacy["id"])
    requests = [message for message in sent_since if message.step["id"] == candidacy["id"]]
    requests.reverse()  # into the order of sending
    asked = {request.dst for request in requests}
    if asked | {candidate} != set(run.scenario.nodes):
        return  # the others may have been asked in an earlier step, and have granted their votes

    arrivals = [request.fate["id"] for request in requests if request.fate]
    causes = explain_refusals(run, past.events, arrivals)
    for request in requests:
        fate = request.describe()
        if fate.reason != "dropped":
            continue
        voter = request.dst
        start = f"{candidate} asked for the vote of {voter}"
        if outage := past.outage(voter):
            causes.append(outage.to_cause(candidate, voter, f"{start}, which"))
        else:
            causes.append(fate.to_cause(candidate, voter, f"{start}, but its request,"))
    if 2 * len(causes) > len(requests):  # otherwise the rest and the candidate are a majority
        yield from causes[:_MAX_VOTERS]


def _stays_leaderless(run: RunResult, past: Past, candidacy: Event) -> bool:
    """Return whether the roles show no leader now, and none that the last election produces."""
    roles: dict[str, str] = {}  # at the end of `past`
    for event in past.events.state_changes(run.scenario.nodes, _next_candidacy(past)):
        delta = event.get("delta", {})
        if "role" not in delta and event["kind"] != "crash":
            continue
        role = str(delta.get("role")).lower()
        if role == "leader" and event["id"] >= candidacy["id"]:
            return False
        if event["id"] <= past.last:
            roles[event["node"]] = role
    return bool(roles) and "leader" not in roles.values()


def _next_candidacy(past: Past) -> int:
    """Return the id of the first step after ``past`` that requests votes, or the trace's length."""
    events = past.events
    for event_id in events.containing("last_log_term", len(events), past.last + 1):
        if _requests_votes(events[event_id]):
            return event_id
    return len(events)


def _requests_votes(step: Event) -> bool:
    messages = (effect["value"] for effect in step.get("effects", ()) if "send" in effect)
    return any(mentions(message, "last_log_term") for message in messages)


def _explain_suspected(
    run: RunResult, counterexample: Counterexample, past: Past
) -> Iterator[Cause]:
    """Explain why a node suspects a live peer."""
    if not counterexample.event_ids:
        return
    suspicion = past.events[counterexample.event_ids[-1]]
    node, peer = counterexample.nodes
    if suspicion["t"] == counterexample.time_us:
        if cause := explain_suspicion(past, suspicion, peer, run.fault_records, run.end_us):
            yield cause
        return
    # An earlier suspicion may have been right. What matters is why it has not ended.
    last_message = next(past.between(peer, node), None)
    if last_message and not _is_named_by_others(past, node, peer):
        start = f"{node} still suspects {peer}, whose last message to it,"
        yield last_message.describe().to_cause(node, peer, start, is_circumstantial=True)


def _is_named_by_others(past: Past, node: str, peer: str) -> bool:
    """Return whether third nodes have lately sent a node messages that name its peer."""
    from_others = past.messages(node, lambda src, dst, _: dst == node and src not in (node, peer))
    return any(mentions(message.value, peer) for message in islice(from_others, SAMPLED_MESSAGES))


_EXPLAINERS: Mapping[Any, Callable[[RunResult, Counterexample, Past], Iterator[Cause]]] = {
    commit.AC5: _explain_undecided,
    PROGRESS: _explain_unanswered,
    gossip.DELIVERY: _explain_uninformed,
    ONE_LEADER: _explain_leaderless,
    detectors.STRONG_ACCURACY: _explain_suspected,
    detectors.EVENTUAL_STRONG_ACCURACY: _explain_suspected,
    detector_timing.TRUST_TIME: _explain_suspected,
}
