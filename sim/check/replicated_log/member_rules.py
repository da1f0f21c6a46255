"""Raft invariants for membership changes and leases (Ongaro's dissertation, chapters 4 and 6)."""

from __future__ import annotations

from typing import Any

from splitbrain.sim.check.replicated_log import premises as on
from splitbrain.sim.check.replicated_log.state import RuleTable, State, Step

MEMBER_RULES = RuleTable()
"""The invariants of membership and leases."""

# `_rule` takes a rule's name, its source, its premise, and the fields whose change triggers it.
_rule = MEMBER_RULES.define
_ROLE = ("current_term", "role")
_CONFIGURATIONS = ("configuration", "configurations")


@_rule(
    "servers use the latest configuration",
    "diss. §4.1",
    on.LOG_CHANGES,
    *_CONFIGURATIONS,
    "log",
    needs="bundled",
)
def _check_latest_configuration(s: Step) -> str | None:
    now = s.now
    if not now.configurations:
        return "has no configuration; the inherited `on_start` loads it"
    index, latest = now.configurations[-1]
    if latest is not now.configuration and latest != now.configuration:
        return f"uses {now.configuration}, but the latest configuration in its log is {latest}"
    kind = type(latest)
    for place, entry in s.new_entries():
        if type(entry.command) is kind and place > index:
            s.index = place
            return f"uses the configuration at index {index} instead of the newer one at {place}"
    log = now.log
    if index > log.last_index:
        return f"uses the configuration at index {index}, but its log ends at {log.last_index}"
    # A configuration at or before the snapshot's last index may come from the snapshot.
    snapshot_index = 0 if now.snapshot is None else now.snapshot.last_index
    if index >= log.first and index > snapshot_index and type(log[index].command) is not kind:
        s.index = index
        return f"uses a configuration from {index}, where its log has none"
    return None


@_rule(
    "one change at a time",
    "diss. §4.1",
    on.CONFIGURATION_CHANGES,
    *_CONFIGURATIONS,
    needs="bundled",
)
def _check_one_pending_change(s: Step) -> str | None:
    now = s.now
    if not now.is_leader:
        return None
    pending = [index for index, _ in now.configurations if index > s.known.highest]
    if len(pending) > 1:
        s.index = pending[-1]
        return f"has uncommitted configurations at {', '.join(map(str, pending))}"
    return None


@_rule("only voters lead", "diss. §4.2.2", on.ELECTIONS, *_ROLE, needs="bundled")
def _check_leader_is_voter(s: Step) -> str | None:
    """Check that a newly elected leader is a voting member of the cluster.

    A removed server may still be elected, as long as it does not know that its removal is
    committed.
    """
    if not s.became_leader():
        return None
    for index, configuration in reversed(s.now.configurations):
        if configuration.is_voter(s.node.id):
            return None
        if index <= s.now.commit_index:
            return f"leads term {s.now.term} but is not a voter in the committed {configuration}"
    return None


@_rule(
    "leases need a clock drift bound", "diss. §6.4.1", on.LEASES, "lease_from_us", needs="bundled"
)
def _check_drift_bound_declared(s: Step) -> str | None:
    options = s.now.process.options
    if s.now.lease_from_us is None:
        return None
    if options.reads != "lease" or options.clock_drift_ppm is None:
        return "holds a lease, though no bound of clock drift is declared"
    return None


@_rule(
    "leases are exclusive",
    "diss. §6.4.1",
    on.ELECTIONS_AFTER_LEASE,
    *_ROLE,
    "handed_over",
    needs="bundled",
)
def _check_leases_exclusive(s: Step) -> str | None:
    if not s.became_leader():
        return _check_lease_stays_revoked(s)
    for name, state in s.known.latest_states.items():
        if state.is_leader and state.term < s.now.term and _has_valid_lease(s, name, state):
            s.other = name, s.known.elected_in.get(state.term, -1)
            return f"leads term {s.now.term} while the lease of {name} is valid (term {state.term})"
    return None


def _check_lease_stays_revoked(s: Step) -> str | None:
    """Check that a leader which has sent TimeoutNow holds no lease for the rest of its term.

    The message may arrive at any time, and the election that it starts ignores the lease.
    """
    before, now = s.before, s.now
    if before is None or not before.handed_over or now.handed_over:
        return None
    if now.is_leader and now.lease_from_us is not None:
        return f"holds a lease again in term {now.term}, in which it has sent TimeoutNow"
    return None


def _has_valid_lease(s: Step, name: str, state: State) -> bool:
    node: Any = s.known.nodes.get(name)
    if state.lease_from_us is None or node is None or not node.up:
        return False
    # Reads are served by the live process. It may have stepped down in a step that is not durable.
    process = node.process
    if process is not state.process or process.current_term != state.term:
        return False
    if process.lease_from_us is None or process.handed_over:
        return False
    if not process.has_committed_in_own_term:  # until then the lease serves no read
        return False
    return bool(0 <= node.local_time() - state.lease_from_us < process.options.lease_us)
