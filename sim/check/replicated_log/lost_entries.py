"""The rule "committed entries are on a majority", for the steps in which a log loses entries.

Suppose that n1 commits entry 2 on n1, n2 and n3, of five servers, and that a delayed AppendEntries
then makes n2 truncate its log. Leader completeness breaks only if n2 wins an election before it
gets the entry again, which is rare. So we count the entry's copies as soon as n2 removes it.

A correct Raft always passes. The servers that a leader counted for a commit have reached its term,
and every leader from that term on has the entry (§5.4.3), so no leader makes them remove it.
Only the other servers may still obey a deposed leader.
"""

from __future__ import annotations

from splitbrain.sim.check.replicated_log.acknowledgement_rules import ENTRIES_ARE_DURABLE
from splitbrain.sim.check.replicated_log.quorums import is_quorum
from splitbrain.sim.check.replicated_log.state import ClusterRecord, State, Step


def check_lost_entries(s: Step) -> str | None:
    """Describe a committed entry that this step has left on a minority, if there is one."""
    known = s.known
    lost = _find_lost_commits(s)
    if not lost or _is_caused_by_disk(s, first_lost=min(lost)):
        return None
    known.removed.update((s.node.id, index) for index in lost)
    # The voters may have changed since an entry was committed, and new ones may still lack it. But
    # the majority of the latest commit had all the earlier entries, so we count among its voters.
    configuration = known.counted_configuration
    for index, term in lost.items():
        holders = {node for node in configuration.members() if _holds(known, node, index, term)}
        if not is_quorum(configuration, holders):
            s.cite_entry(index, known.committed.get(index))
            s.supporters = holders
            verb = "restarted without" if s.before is None else "removed"
            return f"{verb} the committed entry {index}, which {_describe(holders)}"
    return None


def _find_lost_commits(s: Step) -> dict[int, int]:
    """Return the index and term of each committed entry that has left the log and the snapshot."""
    old = s.earlier
    now = s.now
    if old is None or old.log is now.log:
        return {}
    kept = now.log.shared_prefix(old.log) if s.before is None else s.last_unchanged_index
    lost = {}
    for index in range(kept + 1, min(old.log.last_index, s.known.counted_index) + 1):
        term = s.known.committed_term(index)
        if term is not None and old.may_hold(index, term) and not now.may_hold(index, term):
            lost[index] = term
    return lost


def _is_caused_by_disk(s: Step, first_lost: int) -> bool:
    if s.before is None:
        # A variant that excepts that rule has declared that its restarts lose entries.
        return s.disk_lost("log", "snapshot") or ENTRIES_ARE_DURABLE in s.known.excepted
    # A server whose disk forgot its term or log may obey or elect a leader that lacks the entry. A
    # correct follower then replaces the entry by that leader's, but never just deletes it.
    is_replaced = first_lost <= s.now.log.last_index
    return is_replaced and bool(s.known.lossy)


def _holds(known: ClusterRecord, node: str, index: int, term: int) -> bool:
    """Return whether a server has a committed entry, or lacks it only by its disk's fault."""
    if node not in known.latest:
        return True  # an unmonitored node is assumed to have the entry
    if (node, index) in known.removed:
        return State(*known.latest[node]).may_hold(index, term)
    return any(state.may_hold(index, term) for state in known.latest_and_lost_states(node))


def _describe(holders: set[str]) -> str:
    if not holders:
        return "no server holds any more"
    verb = "holds" if len(holders) == 1 else "hold"
    return f"only {', '.join(sorted(holders))} still {verb}"
