"""Low-overhead checks of replicated-log invariants after every step of every node.

Bare section and figure numbers refer to Ongaro and Ousterhout, "In Search of an Understandable
Consensus Algorithm" (extended version), 2014: the five properties of figure 3 (election safety,
leader append-only, log matching, leader completeness, state machine safety) and the per-server
rules of figure 2. "diss." is Ongaro, "Consensus: Bridging Theory and Practice", 2014, for sessions,
leases, snapshots and membership. LogCabin asserts many of these at run time; here each is a `Rule`
with a name and a section.

Processes are recognized by field names or declared roles, not by class. `FIELDS` are required.
`adapter` reads users' implementations and reports the rules that cannot be evaluated on them. A
rule runs only after a step that changed one of its fields.

For protocols that decide each slot independently, such as Multi-Paxos, see
:mod:`splitbrain.sim.check.replicated_log.slot_rules`.
"""

from splitbrain.sim.check.replicated_log.excepted_rules import parse_excepted
from splitbrain.sim.check.replicated_log.quorums import QUORUMS_INTERSECT
from splitbrain.sim.check.replicated_log.slot_rules import (
    SLOT_OBLIGATIONS,
    ChosenLogInvariants,
    attach_log_checker,
)
from splitbrain.sim.check.replicated_log.state import FIELDS, Rule, State
from splitbrain.sim.check.replicated_log.watcher import (
    COMMITTED,
    READABLE,
    RULES,
    ReplicatedLogInvariants,
)

OBLIGATIONS = (
    COMMITTED,
    READABLE,
    *(rule.obligation for rule in RULES if rule.source),
    QUORUMS_INTERSECT.obligation,
    *SLOT_OBLIGATIONS,
)
"""Everything that the check can report, for Raft or for Multi-Paxos."""

__all__ = [
    "FIELDS",
    "OBLIGATIONS",
    "QUORUMS_INTERSECT",
    "RULES",
    "ChosenLogInvariants",
    "ReplicatedLogInvariants",
    "Rule",
    "State",
    "attach_log_checker",
    "parse_excepted",
]
