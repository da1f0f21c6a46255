"""The quorums of a run, and the invariant that replaces the majority rules if one is excepted.

Suppose that a variant of Raft commits on two of five servers. It is safe if four must elect a
leader, and unsafe if three do, yet few runs of the unsafe one lose an entry. So we record the sets
of servers that have committed and elected. Two disjoint ones show that a leader can be elected
without hearing of a commit, even if they acted at different times (Howard, Malkhi and Spiegelman,
"Flexible Paxos: Quorum Intersection Revisited", 2016).

Each recorded set may be larger than the quorum that the leader used, but never smaller.
"""

from __future__ import annotations

from typing import Any

from splitbrain.sim.check.replicated_log import premises as on
from splitbrain.sim.check.replicated_log.state import Quorums, Rule, Step

ELECTED_BY_MAJORITY = "leaders are elected by majorities"
COMMITTED_ON_MAJORITY = "committed entries are on a majority"
MAJORITY_RULES = frozenset({ELECTED_BY_MAJORITY, COMMITTED_ON_MAJORITY})


def is_quorum(configuration: Any, nodes: set[str]) -> bool:
    """Return whether ``nodes`` include a majority of the voters.

    A joint configuration needs majorities of both the old and the new voters (Ongaro's Raft
    dissertation, §4.3).
    """
    halves = (configuration.voters, configuration.voters_outgoing)
    return all(2 * sum(voter in nodes for voter in half) > len(half) for half in halves if half)


def find_holders(s: Step, index: int) -> set[str]:
    """Return the members that hold the leader's entry, or did until their disk lost it."""
    term = s.term_at(index)

    def is_holder(node: str) -> bool:
        if node == s.node.id or node not in s.known.latest:
            return True  # an unmonitored node is assumed to have the entry
        return any(state.may_hold(index, term) for state in s.known.latest_and_lost_states(node))

    return set(filter(is_holder, s.now.configuration.members()))


def _find_electors(s: Step) -> set[str]:
    """Return the members that may have elected the new leader."""
    known, me, term = s.known, s.node.id, s.now.term
    # If each term belongs to one server, nobody needs to store a vote. A voter has at least
    # adopted the term.
    stores_votes = any(voter != candidate for _, voter, candidate in known.votes_cast)

    def may_have_voted(node: str) -> bool:
        if node == me or node not in known.latest or (term, node, me) in known.votes_cast:
            return True
        if stores_votes:
            return False
        return any(state.term >= term for state in known.latest_and_lost_states(node))

    return set(filter(may_have_voted, s.now.configuration.members()))


def _has_contested_term(s: Step) -> bool:
    candidacies = {(term, candidate) for term, _, candidate in s.known.votes_cast}
    return len(candidacies) > len({term for term, _ in candidacies})


def _check_quorums_intersect(s: Step) -> str | None:
    seen = s.known.quorums.setdefault(s.now.configuration, Quorums([], []))
    if s.became_leader():
        return _check_election_quorum(s, seen, _find_electors(s))
    if s.committed_as_leader():
        return _check_commit_quorum(s, seen, find_holders(s, s.now.commit_index))
    return None


def _check_election_quorum(s: Step, seen: Quorums, electors: set[str]) -> str | None:
    if electors not in seen.elected:
        seen.elected.append(electors)
    elected = f"leads term {s.now.term} with the votes of {_list(electors)}"
    for holders in seen.committed:
        if electors.isdisjoint(holders):
            s.supporters = _smaller(electors, holders)
            return f"{elected}, although {_list(holders)} sufficed to commit an entry without them"
    for others in seen.elected:
        # Two elections need a common voter only if two servers can campaign in one term.
        if electors.isdisjoint(others) and _has_contested_term(s):
            s.supporters = _smaller(electors, others)
            return f"{elected}, although {_list(others)} sufficed to elect a leader without them"
    return None


def _check_commit_quorum(s: Step, seen: Quorums, holders: set[str]) -> str | None:
    if holders in seen.committed:
        return None
    seen.committed.append(holders)
    for electors in seen.elected:
        if holders.isdisjoint(electors):
            s.index, s.supporters = s.now.commit_index, _smaller(holders, electors)
            return (
                f"committed index {s.index} on {_list(holders)}, although {_list(electors)} "
                "sufficed to elect a leader without them"
            )
    return None


def _smaller(quorum: set[str], other: set[str]) -> set[str]:
    """Return the quorum that a change of membership must explain. The other may be a majority."""
    return min(quorum, other, key=len)


def _list(nodes: set[str]) -> str:
    return ", ".join(sorted(nodes))


QUORUMS_INTERSECT = Rule(
    "quorums intersect",
    "§5.4",
    about=("current_term", "role", "commit_index"),
    check=_check_quorums_intersect,
    needs=("members",),
    premise=on.ELECTIONS_AFTER_COMMIT,
    text="a quorum that elects a leader intersects every other quorum that commits or elects",
)
"""Checked only if one of the `MAJORITY_RULES`, which together imply it, is excepted."""
