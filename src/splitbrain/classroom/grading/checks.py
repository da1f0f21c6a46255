"""Checks for the rules of the bundled handouts. Each returns True or describes the violation.

A submission may lack any field, which must fail the check instead of raising.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from splitbrain.protocols.api import SECOND
from splitbrain.protocols.client import ok
from splitbrain.protocols.contract import kind_of
from splitbrain.report.explanation.model import MAX_STEPS
from splitbrain.report.number_format import format_timestamp
from splitbrain.scenarios.checks.user_functions import WitnessedMessage
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.check.commit import parse_vote_or_decision
from splitbrain.sim.cluster.roles import role_of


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


def few_suspicions(run: RunResult, limit: int = 6) -> bool | str:
    """No node starts to suspect the same peer more often than the limit."""
    last: dict[tuple[str, str], str] = {}
    suspicions: dict[tuple[str, str], list[tuple[int, int]]] = {}  # the time and event of each
    for at_us, node, value, event in run.observations:
        kind, pair = kind_of(value), (node, str(_get(value, "peer")))
        if kind in ("Suspect", "Trust") and last.get(pair) != kind:
            last[pair] = kind
            if kind == "Suspect":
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
    """Every live server applies the log up to the last acknowledged write."""
    writes = sum(type(op.call).__name__ == "Put" and op.outcome == ok() for op in run.history)
    live = _live(run)
    for node, process in live.items():
        applied = _get(process, "last_applied")
        if not isinstance(applied, int) or applied < writes:
            why = f"{node} has last_applied {applied} after {writes} acknowledged puts"
            return _about_state(why, [node], "last_applied")
        for other, peer in live.items():
            if _get(process, "machine") != _get(peer, "machine"):
                why = f"{node} and {other} end with different state machines"
                return _about_state(why, (node, other), "machine")
    return True
