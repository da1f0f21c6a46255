"""Checks for the rules of the bundled handouts. Each returns True or describes the violation.

A submission may lack any field, which must fail the check instead of raising.
"""

from __future__ import annotations

from collections import Counter
from typing import Any

from splitbrain.protocols.api import SECOND
from splitbrain.protocols.client import ok
from splitbrain.protocols.contract import kind_of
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
    """No node starts to suspect the same peer more than ``limit`` times."""
    last: dict[tuple[str, str], str] = {}
    counts = Counter[tuple[str, str]]()
    for _, node, value, _ in run.observations:
        kind, pair = kind_of(value), (node, str(_get(value, "peer")))
        if kind in ("Suspect", "Trust") and last.get(pair) != kind:
            last[pair] = kind
            counts[pair] += kind == "Suspect"
            if counts[pair] > limit:
                return f"{node} suspected {pair[1]} more than {limit} times"
    return True


def rumors_held(run: RunResult) -> bool | str:
    """Every Publish is acknowledged, and every live node ends with the published rumors."""
    published = frozenset(_get(operation.call, "rumor") for operation in run.history)
    for operation in run.history:
        if operation.outcome != ok():
            return f"{operation.node} did not answer {operation.call} with sb.ok()"
    for node, process in _live(run).items():
        held = _get(process, "rumors")
        if not isinstance(held, frozenset):
            return f"{node} has no frozenset `rumors`"
        if held != published:
            return f"{node} holds {sorted(held, key=str)}; expected {sorted(published)}"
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
            return f"{coordinator} did not emit Began for {tx}"
        for node in peers:
            if node in refusing and node in voters:
                return f"{node} voted yes on {tx}, which it must refuse"
            if any(decisions.values()) and node not in voters:
                return f"{tx} committed without a yes vote from {node}"
        if operation.invoked_us >= calm_us:
            for node in _live(run):
                if decisions.get(node) != (not refusing):
                    return f"{node} did not {'abort' if refusing else 'commit'} {tx}"
    return True


def stable_leader(run: RunResult, max_term: int = 1000) -> bool | str:
    """The run ends with a leader for which a majority voted, in the term of all live servers."""
    live = _live(run)
    leaders = [node for node, process in live.items() if role_of(process) == "leader"]
    if len(leaders) != 1:
        return f"{len(leaders)} leaders at the end; expected one"
    leader, term = leaders[0], _get(live[leaders[0]], "current_term")
    if term not in range(1, max_term + 1):
        return f"{leader} leads term {term}; expected a term from 1 to {max_term}"
    for node, process in live.items():
        if _get(process, "current_term") != term:
            return f"{node} is not in the leader's term, {term}"
    votes = sum(_get(process, "voted_for") == leader for process in live.values())
    return 2 * votes > len(run.scenario.nodes) or f"{leader} leads, but voted_for shows no majority"


def applied_everywhere(run: RunResult) -> bool | str:
    """Every live server applies the log up to the last acknowledged write."""
    writes = sum(type(op.call).__name__ == "Put" and op.outcome == ok() for op in run.history)
    live = _live(run)
    for node, process in live.items():
        applied = _get(process, "last_applied")
        if not isinstance(applied, int) or applied < writes:
            return f"{node} has last_applied {applied} after {writes} acknowledged puts"
        for other, peer in live.items():
            if _get(process, "machine") != _get(peer, "machine"):
                return f"{node} and {other} end with different state machines"
    return True
