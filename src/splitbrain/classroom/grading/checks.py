"""Checks for the rules of the bundled handouts. Each returns True or describes the violation.

A submission may lack any field, which must fail the check instead of raising. Copies of earlier
handouts name these functions, so a stricter rule needs a new function.

Students read the first line of each docstring as the requirement that they violated, with the value
in place of a parameter. A function with several rules names the violated one instead.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from splitbrain._runtime.text import pluralize
from splitbrain.protocols.api import MS, SECOND, Log, Map
from splitbrain.protocols.client import ok
from splitbrain.protocols.contract import kind_of
from splitbrain.protocols.differences import ABSENT, describe_difference
from splitbrain.report.explanation.parts import MAX_STEPS
from splitbrain.report.number_format import format_timestamp
from splitbrain.scenarios.checks.inputs.checker_inputs import down_times, stable_from
from splitbrain.scenarios.checks.user_defined.user_functions import WitnessedMessage
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.cluster_state import ClusterState
from splitbrain.sim.check.commit_records import collect_transactions, parse_vote_or_decision
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.cluster.roles import role_of
from splitbrain.sim.units import format_duration

_VOTING = "a participant votes no if the transaction is in its refuses, and yes otherwise"
_VALIDITY = "a commit needs a yes from every participant, and a no from none (Validity)"
_NO_NEEDLESS_ABORTS = (
    "if the votes can arrive within 200 ms, every node decides: abort if a participant refuses, "
    "and commit otherwise (No needless aborts)"
)
_NO_VOTERS_ABORT = "a participant that votes no decides abort, without waiting for the coordinator"
_PUBLISHING = "a node answers Publish with sb.ok() in the same handler"
_HOLDING = "every live node holds every published rumor in the frozenset rumors, and no other"


def _live(run: RunResult) -> dict[str, Any]:
    nodes = run.cluster.nodes
    return {name: nodes[name].process for name in run.scenario.nodes if nodes[name].up}


def _get(value: object, field: str) -> Any:
    return getattr(value, field, None)


def _answer(value: object, field: str) -> bool | None:
    return parse_vote_or_decision(_get(value, field))


def _violation(why: str, requirement: str = "", **witness: Any) -> str:
    """Describe a violation of ``requirement``, or else of the rule in the check's docstring."""
    return WitnessedMessage(why, requirement=requirement, summary=why, **witness)


def message_rate(run: RunResult, limit: int = 25) -> bool | str:
    """Nodes send on average at most ``limit`` messages per second each, replies included."""
    rate = run.cluster.network.sent * SECOND / (run.end_us * len(run.scenario.nodes))
    return rate <= limit or f"nodes sent {rate:.1f} messages per second each; the limit is {limit}"


def message_rate_per_peer(run: RunResult, limit: int = 12) -> bool | str:
    """Send on average at most ``limit`` messages per second to each peer, replies included."""
    nodes = len(run.scenario.nodes)
    links = max(nodes * (nodes - 1), 1)
    rate = run.cluster.network.sent * SECOND / (run.end_us * links)
    why = f"nodes sent {rate:.1f} messages per second to each peer; the limit is {limit}"
    return rate <= limit or why


def few_suspicions(run: RunResult, limit: int = 6, until_us: int = 0) -> bool | str:
    """Suspect a live peer whose messages stall again and again at most ``limit`` times.

    Suspicions after ``until_us``, if it is given, do not count: by then the peer may have crashed.
    """
    last: dict[tuple[str, str], str] = {}
    suspicions: dict[tuple[str, str], list[tuple[int, int]]] = {}  # the time and event of each
    for at_us, node, value, event in run.observations:
        kind, pair = kind_of(value), (node, str(_get(value, "peer")))
        if kind in ("Suspect", "Trust") and last.get(pair) != kind:
            last[pair] = kind
            if kind == "Suspect" and not 0 < until_us < at_us:
                suspicions.setdefault(pair, []).append((at_us, event))
    if not (over := [pair for pair, found in suspicions.items() if len(found) > limit]):
        return True
    node, peer = first = min(over, key=lambda pair: suspicions[pair][limit])
    found = suspicions[first]
    times = ", ".join(format_timestamp(at_us) for at_us, _ in found)
    return WitnessedMessage(
        f"{node} suspected {peer} more than {limit} times",
        nodes=first,
        time_us=found[: max(MAX_STEPS, limit + 1)][-1][0],
        events=[event for _, event in found[:MAX_STEPS]],
        summary=f"{node} suspected {peer} {len(found)} times; the limit is {limit}",
        explanation=f"the suspicions began at {times}" if len(found) > MAX_STEPS else "",
    )


def rumors_held(run: RunResult) -> bool | str:
    """Every Publish is acknowledged, and every live node ends with the published rumors."""
    published = frozenset(_get(operation.call, "rumor") for operation in run.history)
    for operation in run.history:
        if operation.outcome != ok():
            why = f"{operation.node} did not answer {operation.call} with sb.ok()"
            return _about_operation(why, operation, _PUBLISHING)
    for node, process in _live(run).items():
        held = _get(process, "rumors")
        if not isinstance(held, frozenset):
            return _describe_wrong_type(node, held)
        if held != published:
            why = f"{node} holds {sorted(held, key=str)}; expected {sorted(published)}"
            rumor = min(held ^ published, key=str)
            calls = [one for one in run.history if _get(one.call, "rumor") == rumor]
            return _violation(
                why, _HOLDING, nodes=[node], operations=calls[:1], fields=["rumors"], values=[rumor]
            )
    return True


def _about_operation(why: str, operation: OperationRecord, requirement: str = "") -> str:
    """Describe a mistake in an operation's handler. The steps extend to a late answer."""
    time_us = operation.completed_us or operation.invoked_us
    return _violation(
        why, requirement, nodes=[operation.node], time_us=time_us, operations=[operation]
    )


def _describe_wrong_type(node: str, rumors: object) -> str:
    given = "missing or None" if rumors is None else f"of type {type(rumors).__name__}"
    why = f"{node}'s field rumors is {given}; expected a frozenset"
    return _violation(why, _HOLDING, nodes=[node], fields=["rumors"])


def publishers_learn(run: RunResult) -> bool | str:
    """The node at which a rumor is published learns it, and emits Learned."""
    learned = {
        (node, _get(value, "rumor"))
        for _, node, value, _ in run.observations
        if kind_of(value) == "Learned"
    }
    downs = down_times(run)
    for operation in run.history:
        node = operation.node
        rumor = _get(operation.call, "rumor")
        # A node that was down, or that crashed later, may never have handled the operation.
        was_down = any(up_us >= operation.invoked_us for _, up_us in downs.get(node, ()))
        was_handled = operation.outcome == ok() or not was_down
        if was_handled and (node, rumor) not in learned:
            why = f"{node} did not emit Learned for {rumor!r}, which it published"
            return _about_operation(why, operation)
    return True


def learned_once(run: RunResult) -> bool | str:
    """A node emits Learned once for each rumor that it holds, and only for published rumors."""
    published = {_get(operation.call, "rumor") for operation in run.history}
    events: dict[tuple[str, Any], int] = {}
    for at_us, node, value, event in run.settled:
        if kind_of(value) != "Learned":
            continue
        rumor = _get(value, "rumor")
        if rumor not in published:
            why = f"{node} learned {rumor!r}, which nobody published"
            return WitnessedMessage(why, nodes=[node], time_us=at_us, events=[event])
        if (node, rumor) in events:
            why, both = f"{node} emitted Learned for {rumor!r} twice", [events[node, rumor], event]
            return WitnessedMessage(why, nodes=[node], time_us=at_us, events=both, values=[rumor])
        events[node, rumor] = event
    for node, process in _live(run).items():
        held = _get(process, "rumors")
        if not isinstance(held, frozenset):
            return _describe_wrong_type(node, held)
        if differing := held ^ {rumor for one, rumor in events if one == node}:
            rumor = min(differing, key=str)
            if rumor in held:
                requirement = "when a node first holds a rumor, its own included, it emits Learned"
                why = f"{node} holds {rumor!r}, but never emitted Learned for it"
            else:
                requirement = "a node keeps each rumor that it learns in rumors, even in a crash"
                why = f"{node} learned {rumor!r}, but does not hold it at the end"
            return _violation(why, requirement, nodes=[node], fields=["rumors"], values=[rumor])
    return True


def acknowledged_rumors_held(run: RunResult) -> bool | str:
    """Every live node ends with every rumor whose Publish was answered with ok."""
    live = _live(run)
    for operation in run.history:
        rumor = _get(operation.call, "rumor")
        for node, process in live.items() if operation.outcome == ok() else ():
            held = _get(process, "rumors")
            if not isinstance(held, frozenset) or rumor not in held:
                why = f"{node} lacks {rumor!r}, which {operation.node} acknowledged"
                return _violation(
                    why, nodes=[node], operations=[operation], fields=["rumors"], values=[rumor]
                )
    return True


def answered_at_once(run: RunResult) -> bool | str:
    """A node answers each operation in the handler that receives it."""
    for operation in run.history:
        if operation.completed_us != operation.invoked_us:
            why = f"{operation.node} did not answer {operation.call} at once"
            return _about_operation(why, operation)
    return True


def outcomes(run: RunResult, calm_us: int = 0) -> bool | str:
    """Refused transactions abort, and the others commit unless a fault disturbs them.

    Faults may disturb those that begin before ``calm_us``.
    """
    for operation in run.history:
        tx = _get(operation.call, "tx")
        coordinator = operation.node
        peers = [node for node in run.scenario.nodes if node != coordinator]
        emitted = _observations_of(run, tx)
        decisions = {one.node: one for one in emitted if one.kind == "Decided"}
        yes_votes = {one.node: one for one in emitted if one.kind == "Voted" and one.answer}
        commits = [one for one in decisions.values() if one.answer]
        settings = run.scenario.raw.get("node_parameters", {})
        refusing = [node for node in peers if tx in settings.get(node, {}).get("refuses", ())]
        if not any(one.kind == "Began" for one in emitted):
            if operation.outcome != ok() and operation.invoked_us < calm_us:
                continue  # the coordinator was down
            return _violation(
                f"{coordinator} did not emit Began for {tx}",
                "the coordinator emits Began when it handles Begin",
                nodes=[coordinator],
                time_us=operation.invoked_us,
                operations=[operation],
                keys=[tx],
            )
        for node in peers:
            if node in refusing and node in yes_votes:
                why = f"{node} voted yes on {tx}, which is in its refuses"
                return _blame(_VOTING, why, tx, yes_votes[node])
            if commits and node not in yes_votes:
                why = f"{commits[0].node} committed {tx} without a yes vote from {node}"
                return _blame(_VALIDITY, why, tx, commits[0])
        if operation.invoked_us >= calm_us:
            for node in _live(run):
                if node not in decisions or decisions[node].answer != (not refusing):
                    return _describe_wrong_outcome(run, tx, coordinator, node, refusing)
    return True


def _describe_wrong_outcome(
    run: RunResult, tx: object, coordinator: str, node: str, refusing: list[str]
) -> str:
    """Say why a node did not reach the decision that the refusals call for."""
    emitted = _observations_of(run, tx)
    no_votes = {one.node: one for one in emitted if one.kind == "Voted" and not one.answer}
    decisions = {one.node: one for one in emitted if one.kind == "Decided"}
    # A no vote after the first decision is a consequence of the abort, and not its cause.
    decided_us = min((one.at_us for one in emitted if one.kind == "Decided"), default=run.end_us)
    vote = next((one for one in no_votes.values() if one.at_us <= decided_us), None)
    if vote is not None and not refusing:
        if vote.node == coordinator:
            why = f"{coordinator} voted no on {tx}, which it coordinates"
            return _blame("the coordinator does not vote", why, tx, vote)
        why = f"{vote.node} voted no on {tx}, which is not in its refuses"
        return _blame(_VOTING, why, tx, vote)
    if node in decisions and not refusing:
        why = f"{node} aborted {tx}, although no participant refuses it"
        return _blame(_NO_NEEDLESS_ABORTS, why, tx, decisions[node])
    if node in no_votes and node not in decisions:
        why = f"{node} voted no on {tx}, and did not decide"
        return _about_transaction(run, _NO_VOTERS_ABORT, why, tx, node, run.end_us)
    why = f"{node} did not emit Decided to {'abort' if refusing else 'commit'} {tx}"
    return _about_transaction(run, _NO_NEEDLESS_ABORTS, why, tx, node, run.end_us)


def voters_decide(run: RunResult, bound_us: int = 3 * SECOND) -> bool | str:
    """Voters decide in time, unless the coordinator is down and no live node has decided."""
    live, downs, stable_us = _live(run), down_times(run), stable_from(run)
    bound = format_duration(bound_us)
    for tx, one in collect_transactions(run.stream).items():
        start_us = max(stable_us, one.began_us)
        requirement = (
            f"the coordinator and every participant that has voted decide within {bound} of Begin "
            "or of the end of the last fault (Termination)"
        )
        although = ""
        if one.coordinator not in live:
            known = [decision for decision in one.decided if decision.node in live]
            if not known:
                continue
            first = min(known, key=lambda decision: decision.at_us)
            start_us = max(start_us, first.at_us)
            requirement = (
                "if the coordinator is down for good and a live node has decided, every "
                f"participant that has voted decides within {bound} of that or of the end of the "
                "last fault (Cooperative termination)"
            )
            although = f", although {first.node} is up and had decided"
        due = [*one.yes, *one.no]
        # Under presumed abort, a coordinator that crashes may forget an undecided transaction.
        if not any(start >= one.began_us for start, _ in downs.get(one.coordinator, ())):
            due.append(one.coordinator)
        deadline_us = start_us + bound_us
        for node in due:
            decided_us = one.decided_us(node)
            late = decided_us is None or decided_us > deadline_us
            if late and node in live and deadline_us <= run.end_us:
                why = f"{node} had not decided {tx}{although}"
                if node in one.no:
                    why = f"{node} voted no on {tx}, and had not decided"
                return _about_transaction(run, requirement, why, tx, node, deadline_us)
    return True


def no_voters_decide(run: RunResult, bound_us: int = 3 * SECOND) -> bool | str:
    """A participant that votes no decides abort, without waiting for the coordinator."""
    live = _live(run)
    stable_us = stable_from(run)
    for tx, one in collect_transactions(run.stream).items():
        for node, voted_us in one.no.items():
            deadline_us = max(voted_us, stable_us) + bound_us
            if node in live and one.decided_us(node) is None and deadline_us <= run.end_us:
                why = f"{node} voted no on {tx}, and did not decide"
                return _about_transaction(run, _NO_VOTERS_ABORT, why, tx, node, deadline_us)
    return True


class _Observation(NamedTuple):
    """An observation about a transaction. ``answer`` is the vote or the decision, if it has one."""

    at_us: int
    node: str
    kind: str
    answer: bool | None
    event: int


def _observations_of(run: RunResult, tx: object) -> list[_Observation]:
    found = []
    for at_us, node, value, event in run.settled:
        if _get(value, "tx") == tx:
            kind = kind_of(value)
            answer = _answer(value, "yes" if kind == "Voted" else "commit")
            found.append(_Observation(at_us, node, kind, answer, event))
    return found


def _blame(requirement: str, why: str, tx: object, wrong: _Observation) -> str:
    """Describe a violation whose witness is a wrong vote or decision."""
    return _violation(
        why, requirement, nodes=[wrong.node], time_us=wrong.at_us, events=[wrong.event], keys=[tx]
    )


def _about_transaction(
    run: RunResult, requirement: str, why: str, tx: object, node: str, time_us: int
) -> str:
    """Describe a missing decision, with the node's vote and the transaction's first decision."""
    emitted = _observations_of(run, tx)
    vote = [one.event for one in emitted if one.kind == "Voted" and one.node == node]
    decision = [one.event for one in emitted if one.kind == "Decided"]
    events = [*vote[:1], *decision[:1]]
    return _violation(why, requirement, nodes=[node], time_us=time_us, events=events, keys=[tx])


def _about_state(why: str, nodes: Iterable[str], *fields: str, requirement: str = "") -> str:
    return _violation(why, requirement, nodes=tuple(nodes), fields=fields)


def stable_leader(run: RunResult, max_term: int = 1000) -> bool | str:
    """The run ends with a leader for which a majority voted, in the term of all live servers."""
    live = _live(run)
    leaders = [node for node, process in live.items() if role_of(process) == "leader"]
    if len(leaders) != 1:
        why = f'{len(leaders)} live servers have the role "leader" at the end; expected one'
        requirement = "the live servers have one leader"
        return _about_state(why, leaders or live, "role", requirement=requirement)
    leader, term = leaders[0], _get(live[leaders[0]], "current_term")
    if term not in range(1, max_term + 1):
        expected = "term 1" if max_term == 1 else f"a term from 1 to {max_term}"
        why = f"{leader} leads term {term}; expected {expected}"
        requirement = f"elect a leader by term {max_term}, and keep it"
        return _about_state(why, leaders, "current_term", requirement=requirement)
    for node, process in live.items():
        if _get(process, "current_term") != term:
            why = f"{node} is not in the leader's term, {term}"
            requirement = "the other live servers are followers in the leader's term"
            return _about_state(why, (leader, node), "current_term", requirement=requirement)
    votes = sum(_get(process, "voted_for") == leader for process in live.values())
    servers = len(run.scenario.nodes)
    if 2 * votes > servers:
        return True
    why = f"{leader} leads term {term}, but voted_for names it on {votes} of {servers} servers"
    requirement = (
        "a candidate leads only with the votes of a majority, and voted_for keeps its value for "
        "the rest of the term"
    )
    return _about_state(why, live, "voted_for", requirement=requirement)


def applied_everywhere(run: RunResult) -> bool | str:
    """By the end of a run, all live servers have applied every acknowledged write."""
    writes = sum(type(op.call).__name__ == "Put" and op.outcome == ok() for op in run.history)
    live = _live(run)
    if any(map(_cannot_commit, live.values())):
        return True
    for node, process in live.items():
        applied = _get(process, "last_applied")
        if not isinstance(applied, int) or applied < writes:
            why = f"{node} has last_applied {applied} after {pluralize(writes, 'acknowledged put')}"
            return _about_state(why, [node], "last_applied")
        for other, peer in live.items():
            machine, other_machine = _get(process, "machine"), _get(peer, "machine")
            if machine != other_machine:
                why = f"{node} and {other} end with different state machines"
                if applied != (theirs := _get(peer, "last_applied")):
                    why += f", after applying {applied} and {theirs} entries"
                where = describe_difference("machine", node, machine, other, other_machine)
                return _about_state(f"{why}: {where}", (node, other), "machine")
    return True


def _cannot_commit(server: object) -> bool:
    """Return whether a leader's log ends in uncommitted entries of an earlier term.

    Without a no-op, which is optional, only a further request can commit them (§5.4.2).
    """
    last = _get(_get(server, "log"), "last_index")
    if role_of(server) != "leader" or _get(server, "commit_index") == last:
        return False
    return _term_at(server, last) not in (None, _get(server, "current_term"))


def requests_answered(run: RunResult, bound_us: int = 3 * SECOND) -> bool | str:
    """Each request succeeds within ``bound_us`` of its invocation or of the last fault's end."""
    # `progress` ignores requests from before the last fault, which are the ones that are retried.
    healed_us = stable_from(run)
    for operation in run.history:
        due_us = max(operation.invoked_us, healed_us) + bound_us
        succeeded = operation.outcome is not None and operation.outcome.kind == "ok"
        if due_us <= run.end_us and not (succeeded and (operation.completed_us or 0) <= due_us):
            since = "its invocation" if operation.invoked_us >= healed_us else "the last fault"
            why = (
                f"{operation.node}: {operation.call} did not succeed within "
                f"{format_duration(bound_us)} of {since}"
            )
            return _violation(why, nodes=[operation.node], operations=[operation], time_us=due_us)
    return True


def others_follow(run: RunResult) -> bool | str:
    """At the end, the live servers other than the leader are followers in its term."""
    live = _live(run)
    leader = next((node for node, process in live.items() if role_of(process) == "leader"), None)
    if leader is None:
        return _about_state("no leader at the end", live, "role")
    term = _get(live[leader], "current_term")
    for node, process in live.items():
        role, own = role_of(process), _get(process, "current_term")
        if node != leader and (role, own) != ("follower", term):
            why = f"{node} ends as a {role} in term {own}, while {leader} leads term {term}"
            return _about_state(why, (leader, node), "role", "current_term")
    return True


def stale_leader_replaced(run: RunResult) -> bool | str:
    """The heartbeats of a leader of an old term do not keep the others from electing one."""
    live = _live(run)
    terms = {node: term for node in live if type(term := _get(live[node], "current_term")) is int}
    leaders = {terms[node]: node for node in terms if role_of(live[node]) == "leader"}
    if not leaders or (latest := max(terms.values())) in leaders:
        return True
    term = max(leaders)
    why = f"{leaders[term]} still leads term {term}, and nobody was elected in term {latest}"
    return _about_state(why, live, "role", "current_term")


def restarted_as_followers(run: RunResult) -> bool | str:
    """A server restarts as a follower.

    Only restarts in the last millisecond of the run are examined.
    """
    downs = down_times(run)
    for node, process in _live(run).items():
        restarted = any(up_us >= run.end_us - MS for _, up_us in downs.get(node, ()))
        if restarted and (role := role_of(process)) != "follower":
            return _about_state(f"{node} restarted as a {role}", [node], "role")
    return True


def votes_go_to_candidates(state: ClusterState) -> bool | str:
    """A server votes only for a candidate of its current term."""
    servers = dict(state.items())
    for node, voter in servers.items():
        vote, term = _get(voter, "voted_for"), _get(voter, "current_term")
        candidate = servers.get(vote) if isinstance(vote, str) else None
        own = _get(candidate, "current_term")
        if not isinstance(own, int) or not isinstance(term, int):
            continue
        if own < term or (own == term and _get(candidate, "voted_for") != vote):
            return f"{node} voted for {vote} in term {term}, in which {vote} was no candidate"
    return True


def match_index_is_replicated(state: ClusterState) -> bool | str:
    """On a leader, match_index[peer] is an index up to which the peer's log equals the leader's."""
    # `replicated-log` has a rule of this name. Assignments that list this function keep using it.
    servers = state.items()
    for node, leader in servers:
        if role_of(leader) != "leader" or not isinstance(match := _get(leader, "match_index"), Map):
            continue
        for peer, follower in servers:
            index = match.get(peer)
            # In a later term, another leader may have overwritten what the peer acknowledged.
            own, term = _get(follower, "current_term"), _get(leader, "current_term")
            if not (index and isinstance(own, int) and isinstance(term, int)) or own > term:
                continue
            # By log matching, equal terms at an index imply equal logs up to it.
            ours = _term_at(leader, index) or ABSENT
            theirs = _term_at(follower, index) or ABSENT
            if ours != theirs:
                where = describe_difference(f"log[{index}].term", node, ours, peer, theirs)
                return (
                    f"{node} has match_index {index} for {peer}, but their logs differ at that "
                    f"index: {where}. Look for a step in which {peer} removed an entry that it had "
                    f"acknowledged, or in which {node} counted one that {peer} had not stored"
                )
    return True


def _term_at(server: object, index: object) -> object:
    """Return the term of a log entry, or None if there is no such entry."""
    log = _get(server, "log")
    if type(log) is tuple:  # position 0 may hold a sentinel
        log = Log(log[1:] if log and not _get(log[0], "term") else log)
    if isinstance(log, Log) and isinstance(index, int) and log.first <= index <= log.last_index:
        return _get(log[index], "term")
    return None
