"""Checks for the rules of the bundled handouts. Each returns True or describes the violation.

A submission may lack any field, which must fail the check instead of raising. Copies of earlier
handouts name these functions, so a stricter rule needs a new function.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from splitbrain.protocols.api import MS, SECOND, Log, Map
from splitbrain.protocols.client import ok
from splitbrain.protocols.contract import kind_of
from splitbrain.report.explanation.model import MAX_STEPS
from splitbrain.report.number_format import format_timestamp
from splitbrain.scenarios.checks.checker_inputs import down_times, stable_from
from splitbrain.scenarios.checks.user_functions import WitnessedMessage
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.commit import collect_transactions, parse_vote_or_decision
from splitbrain.sim.check.invariants import ClusterState
from splitbrain.sim.cluster.roles import role_of
from splitbrain.sim.units import format_duration


def _live(run: RunResult) -> dict[str, Any]:
    nodes = run.cluster.nodes
    return {name: nodes[name].process for name in run.scenario.nodes if nodes[name].up}


def _get(value: object, field: str) -> Any:
    return getattr(value, field, None)


def _answer(value: object, field: str) -> bool | None:
    return parse_vote_or_decision(_get(value, field))


def message_rate(run: RunResult, limit: int = 25) -> bool | str:
    """Nodes send at most ``limit`` messages per second each, on average."""
    rate = run.cluster.network.sent * SECOND / (run.end_us * len(run.scenario.nodes))
    return rate <= limit or f"nodes sent {rate:.1f} messages per second each; the limit is {limit}"


def few_suspicions(run: RunResult, limit: int = 6, until_us: int = 0) -> bool | str:
    """No node starts to suspect the same peer more often than the limit.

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
            return WitnessedMessage(why, nodes=[operation.node], operations=[operation])
    for node, process in _live(run).items():
        held = _get(process, "rumors")
        if not isinstance(held, frozenset):
            return f"{node} has no frozenset `rumors`"
        if held != published:
            why = f"{node} holds {sorted(held, key=str)}; expected {sorted(published)}"
            rumor = min(held ^ published, key=str)
            calls = [one for one in run.history if _get(one.call, "rumor") == rumor]
            return WitnessedMessage(
                why, nodes=[node], operations=calls[:1], fields=["rumors"], values=[rumor]
            )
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
            return f"{node} has no frozenset `rumors`"
        if differing := held ^ {rumor for one, rumor in events if one == node}:
            rumor = min(differing, key=str)
            why = (
                f"{node} holds {rumor!r}, but never emitted Learned for it"
                if rumor in held
                else f"{node} learned {rumor!r}, but does not hold it at the end"
            )
            return WitnessedMessage(why, nodes=[node], fields=["rumors"], values=[rumor])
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
                return WitnessedMessage(
                    why, nodes=[node], operations=[operation], fields=["rumors"], values=[rumor]
                )
    return True


def answered_at_once(run: RunResult) -> bool | str:
    """The handler of each operation answers it."""
    for operation in run.history:
        if operation.completed_us != operation.invoked_us:
            why = f"{operation.node} did not answer {operation.call} at once"
            return WitnessedMessage(why, nodes=[operation.node], operations=[operation])
    return True


def outcomes(run: RunResult, calm_us: int = 0) -> bool | str:
    """Refused transactions abort, and the others commit if they begin after ``calm_us``."""
    for operation in run.history:
        tx, coordinator = _get(operation.call, "tx"), operation.node
        peers = [node for node in run.scenario.nodes if node != coordinator]
        events = [(kind_of(v), n, v) for _, n, v, _ in run.settled if _get(v, "tx") == tx]
        decisions = {node: _answer(v, "commit") for kind, node, v in events if kind == "Decided"}
        voters = [node for kind, node, v in events if kind == "Voted" and _answer(v, "yes")]
        settings = run.scenario.raw.get("node_parameters", {})
        refusing = [node for node in peers if tx in settings.get(node, {}).get("refuses", ())]
        if not any(kind == "Began" for kind, _, _ in events):
            if operation.outcome != ok() and operation.invoked_us < calm_us:
                continue  # the coordinator was down
            why = f"{coordinator} did not emit Began for {tx}"
            return WitnessedMessage(why, nodes=[coordinator], operations=[operation], keys=[tx])
        for node in peers:
            if node in refusing and node in voters:
                return _about_transaction(
                    run, tx, node, f"{node} voted yes on {tx}, which it must refuse"
                )
            if any(decisions.values()) and node not in voters:
                return _about_transaction(
                    run, tx, node, f"{tx} committed without a yes vote from {node}"
                )
        if operation.invoked_us >= calm_us:
            for node in _live(run):
                if decisions.get(node) != (not refusing):
                    why = f"{node} did not {'abort' if refusing else 'commit'} {tx}"
                    return _about_transaction(run, tx, node, why)
    return True


def voters_decide(run: RunResult, bound_us: int = 3 * SECOND) -> bool | str:
    """Voters decide in time, unless the coordinator is down and no live node has decided."""
    live, downs, stable_us = _live(run), down_times(run), stable_from(run)
    for tx, one in collect_transactions(run.stream).items():
        start_us = max(stable_us, one.began_us)
        if one.coordinator not in live:
            known_us = min((at for at, node, _, _ in one.decided if node in live), default=None)
            if known_us is None:
                continue
            start_us = max(start_us, known_us)
        due = [*one.yes, *one.no]
        # Under presumed abort, a coordinator that crashes may forget an undecided transaction.
        if not any(start >= one.began_us for start, _ in downs.get(one.coordinator, ())):
            due.append(one.coordinator)
        deadline_us = start_us + bound_us
        for node in due:
            decided_us = one.decided_us(node)
            late = decided_us is None or decided_us > deadline_us
            if late and node in live and deadline_us <= run.end_us:
                why = f"{node} had not decided {tx} by {format_timestamp(deadline_us)}"
                return _about_transaction(run, tx, node, why)
    return True


def _about_transaction(run: RunResult, tx: object, node: str, why: str) -> str:
    """Add the witness to a message: the node's vote, and the transaction's first decision."""
    seen = [(kind_of(v), n, event) for _, n, v, event in run.settled if _get(v, "tx") == tx]
    vote = [event for kind, n, event in seen if (kind, n) == ("Voted", node)]
    decision = [event for kind, _, event in seen if kind == "Decided"]
    return WitnessedMessage(why, nodes=[node], events=[*vote[:1], *decision[:1]], keys=[tx])


def _about_state(why: str, nodes: Iterable[str], *fields: str) -> str:
    return WitnessedMessage(why, nodes=tuple(nodes), fields=fields)


def stable_leader(run: RunResult, max_term: int = 1000) -> bool | str:
    """The run ends with a leader for which a majority voted, in the term of all live servers."""
    live = _live(run)
    leaders = [node for node, process in live.items() if role_of(process) == "leader"]
    if len(leaders) != 1:
        return _about_state(
            f"{len(leaders)} leaders at the end; expected one", leaders or live, "role"
        )
    leader, term = leaders[0], _get(live[leaders[0]], "current_term")
    if term not in range(1, max_term + 1):
        why = f"{leader} leads term {term}; expected a term from 1 to {max_term}"
        return _about_state(why, leaders, "current_term")
    for node, process in live.items():
        if _get(process, "current_term") != term:
            why = f"{node} is not in the leader's term, {term}"
            return _about_state(why, (leader, node), "current_term")
    votes = sum(_get(process, "voted_for") == leader for process in live.values())
    why = f"{leader} leads, but voted_for shows no majority"
    return 2 * votes > len(run.scenario.nodes) or _about_state(why, live, "voted_for")


def applied_everywhere(run: RunResult) -> bool | str:
    """Every live server applies the log up to the last acknowledged write, if it can commit."""
    writes = sum(type(op.call).__name__ == "Put" and op.outcome == ok() for op in run.history)
    live = _live(run)
    if any(map(_cannot_commit, live.values())):
        return True
    for node, process in live.items():
        applied = _get(process, "last_applied")
        if not isinstance(applied, int) or applied < writes:
            why = f"{node} has last_applied {applied} after {writes} acknowledged puts"
            return _about_state(why, [node], "last_applied")
        for other, peer in live.items():
            if _get(process, "machine") != _get(peer, "machine"):
                why = f"{node} and {other} end with different state machines"
                if applied != (theirs := _get(peer, "last_applied")):
                    why += f", after applying {applied} and {theirs} entries"
                return _about_state(why, (node, other), "machine")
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
    """Every request succeeds within the bound of the last fault, or of its invocation if later."""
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
            return WitnessedMessage(
                why, nodes=[operation.node], operations=[operation], time_us=due_us
            )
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
    """If a leader of an earlier term is left at the end, the latest term has a leader too."""
    live = _live(run)
    terms = {node: term for node in live if type(term := _get(live[node], "current_term")) is int}
    leaders = {terms[node]: node for node in terms if role_of(live[node]) == "leader"}
    if not leaders or (latest := max(terms.values())) in leaders:
        return True
    term = max(leaders)
    why = f"{leaders[term]} still leads term {term}, and nobody was elected in term {latest}"
    return _about_state(why, live, "role", "current_term")


def restarted_as_followers(run: RunResult) -> bool | str:
    """Servers that restarted in the last millisecond of the run are followers."""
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
    """A leader's match_index names only entries that the peer holds."""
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
            if _term_at(follower, index) != _term_at(leader, index):
                return f"{node} has match_index {index} for {peer}, which does not hold that entry"
    return True


def _term_at(server: object, index: object) -> object:
    """Return the term of a log entry, or None if there is no such entry."""
    log = _get(server, "log")
    if type(log) is tuple:  # position 0 may hold a sentinel
        log = Log(log[1:] if log and not _get(log[0], "term") else log)
    if isinstance(log, Log) and isinstance(index, int) and log.first <= index <= log.last_index:
        return _get(log[index], "term")
    return None
