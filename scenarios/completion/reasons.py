"""Every reason for which ``checks: auto`` leaves out a guarantee, or its time bound.

Each ends with a remedy, or says that there is none. A test follows the remedy of every member, so
a new reason needs a case in ``tests/scenarios/completion/test_remedies.py``.
"""

from __future__ import annotations

from enum import Enum, unique

_REMOVE = "the only remedy is to remove it"
_LOST = "messages are lost until the end of the run"


def _no_bound(circumstance: str, remedy: str) -> str:
    return f"no time bound is known {circumstance}; one can be derived only {remedy}"


def all_reasons(*reasons: str) -> str:
    """Join the distinct reasons that are not empty. A user has to follow all their remedies."""
    return ". Also, ".join(dict.fromkeys(filter(None, reasons)))


@unique
class Reason(Enum):
    """A clause that follows "because". Its value is a template for `str.format`."""

    # The protocol does not tolerate the faults.
    TWIN = f"a twin is Byzantine, and the protocol tolerates only crashes; {_REMOVE}"
    LOST_DATA = "{fault} can destroy data that the protocol takes to be durable; " + _REMOVE
    CORRUPTION = (
        "corrupted messages are delivered, and the protocol trusts what it receives; "
        "`corrupt_mode: drop` discards them"
    )
    BYZANTINE_NEMESIS = (
        "the nemesis draws {kind}, which the protocol does not tolerate; remove it from `kinds`"
    )

    # The faults are never over.
    ENDLESS = "{fault} never ends; give it a length with `for`"
    UNCERTAIN_END = "{fault} is not sure to end; give it a length with `for`"
    REPEATS = "{fault} repeats until the end of the run; limit it with `until`"
    TOLERATED = (
        "{fault} has no end; `recovers` checks instead that a majority serves, or a note says why "
        "it cannot, and only then must the fault end"
    )
    PINNED = (
        "{fault} has no end, and pinned clients may not reach the majority; give it a length with "
        "`for`, or let `recovers` check the service with `traffic.pinned: false`"
    )
    LINK_LOSS = _LOST + "; `loss_until: {until}` ends the loss"
    LASTING_LOSS = _LOST + "; give {fault} a length with `for`"
    LOSSY_LINK_KEY = _LOST + "; remove `{key}` from the links"

    # The bounds do not allow for a setting.
    KEY = _no_bound("with `{key}`", "without that key")
    PARAMETER = _no_bound("with the parameter `{key}`", "without it")
    LINK_KEY = _no_bound("for a link with `{key}`", "without that key")
    NEMESIS = _no_bound("under this nemesis", "under `nemesis: auto`")
    NEMESIS_STOPS = _no_bound("if the nemesis leaves nodes down", "if the nodes may recover")
    NEMESIS_CLOCKS = _no_bound(
        "if the nemesis changes the nodes' clocks",
        "with `assumptions: {{max_clock_skew: 0s, max_drift: 0}}`",
    )
    SLOWDOWN = _no_bound("after {fault}", "if you give it a length with `for`")
    FAULT = _no_bound("after {fault}", "without that fault")
    DRIFT = _no_bound("if the clocks drift so much", "if all `ppm` add up to at most {ppm}")
    OFFSET = _no_bound("with an `offset` in `clocks`", "without that key")
    TOPOLOGY = _no_bound(
        "for this `topology`", "if every node has a direct link to every other{limit}"
    )
    HEAVY_TAIL = _no_bound(
        "for a latency without an upper limit",
        "for a range such as 1ms..50ms, or for `pareto` with a `cap`",
    )
    SHORT_RUN = "the run ends before its time bound of {bound}; that needs `duration: {duration}`"

    # Failure detectors.
    SHORT_TIMEOUT = "the timeout can be too short for a heartbeat that is late; give it more margin"
    UNSYNCHRONIZED = (
        "the detector needs synchronized clocks, and the offsets in `clocks` can make a heartbeat "
        "seem {skew} late; remove them, or add {skew} to its margin (`delta` for nfd-s)"
    )
    ACCUMULATED_DRIFT = _no_bound(
        "for a detector that needs synchronized clocks, if they drift", "without the drift"
    )
    LONG_TIMEOUT = _no_bound(
        "if the timeout can exceed {intervals} intervals", "for a shorter timeout"
    )
    BROKEN_ESTIMATOR = (
        "the estimator raised {error} on trial heartbeats; the only remedy is to fix it"
    )
    NO_GRACE = "with `initial_grace: null`, a peer may never be suspected; give it a duration"
    ORPHAN = (
        "{node} may stay down with all its neighbours, and no other node monitors it; "
        "let fewer nodes stay down, or name them"
    )
    HIDDEN_OUTAGE = (
        "the other faults may hold a heartbeat back for {delay}, which can hide a crash that "
        "ends; try the crash without them"
    )
    SHORT_OUTAGE = "every node that crashes comes back; let one stay down"

    # Gossip.
    TOTAL_LOSS = "a link loses almost every message until the end of the run; keep it below 90%"
    DIES_OUT = (
        "with `k: {k}`, a rumor may die out before it reaches everyone; "
        "`parameters: {{k: null}}` keeps it spreading"
    )
    LOST_SOURCE = (
        "a rumor may be lost with its source, which may crash before passing it on; "
        "publish it at a node that stays up"
    )

    # Raft.
    LEASES = (
        "leases rely on clocks, and {clocks}; to look for stale reads all the same, write "
        "`checks: [auto, linearizable]`"
    )
    ONLY_WRITES = "the script never reads, so nothing tests it; add a `Get` of a written key"
    NO_MAJORITY = "a majority may be missing at the end; give the crashes a length with `for`"
    WORKLOAD = _no_bound("if the workload may change the leader or the voters", "without it")
    ELECTIONS = _no_bound("{circumstance}", "with `election_timeout: {timeouts}`")
    BACKTRACKING = _no_bound("if the leader backtracks entry by entry", "with `fast_backup: true`")
    SNAPSHOT = _no_bound("for a snapshot of unknown size", "with `snapshot_every: 0`")
    BATCHES = _no_bound("with `batch` or `max_uncommitted`", "without these parameters")
    SESSIONS = "a client's session may expire; `session_lifetime: 0s` keeps it"
    IMPATIENT_CLIENTS = (
        "a client may give up, or queue more operations than it can perform; "
        "use a closed loop, and no limit on the attempts"
    )
    CLIENT_TIMEOUT = _no_bound("at this latency", "with `traffic.client.timeout: {timeout}`")
    CLIENT_DEADLINE = (
        "a client may give up before an election has ended; "
        "`traffic.client.deadline: {deadline}` lets it wait"
    )

    # Two-phase commit.
    NO_READS = "no transaction reads anything; give one a `read`"

    def __call__(self, **values: object) -> str:
        """Return the clause with its values filled in."""
        return self.value.format(**values)
