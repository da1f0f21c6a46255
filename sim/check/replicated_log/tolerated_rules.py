"""What a Raft may do if a search has only guessed the names of its fields.

Suppose that a follower lowers its commit index when a late message arrives, but applies nothing
twice. That breaks "commit is monotone", and is safe. Whoever uses or declares the documented names
has asked for the rules of standard Raft, and the author of this class has not. So the run holds,
with a caveat that names the rule.

A guarantee still convicts. So do the steps that lead straight to two leaders or a lost entry, given
other faults: forgetting a term or a vote, voting for two rivals, and the commit of figure 8.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from splitbrain.sim.check.replicated_log.quorums import find_holders
from splitbrain.sim.check.replicated_log.state import Rule, Step


def _changes_vote_safely(s: Step) -> bool:
    """Return whether a server gives up its own candidacy, or stores who has won in its vote."""
    if s.before is None:
        return False
    winner = s.known.leaders.get(s.now.term)
    return s.before.voted_for == s.node.id or s.now.voted_for in (None, winner)


def _commits_on_all(s: Step) -> bool:
    # The rule itself allows this (§5.4.2), but only if it can read `match_index`.
    members = set(s.now.configuration.members())
    return s.now.match is None and find_holders(s, s.now.commit_index) == members


_SAFE_BREACHES: dict[str, Callable[[Step], bool]] = {
    "terms are monotone": lambda s: s.before is not None,  # it may take back a failed candidacy
    "one vote per term": _changes_vote_safely,
    "only current-term entries commit directly": _commits_on_all,
}


def always_tolerated(rules: Iterable[Rule]) -> list[str]:
    """Return the names of the rules that never convict a class with guessed names."""
    lesser = (rule.name for rule in rules if rule.source and not rule.is_guarantee)
    return [name for name in lesser if name not in _SAFE_BREACHES]


def is_safe_breach(rule: Rule, step: Step) -> bool:
    """Return whether a safe variant can break one of the other rules as this step has."""
    return rule.name in _SAFE_BREACHES and _SAFE_BREACHES[rule.name](step)
