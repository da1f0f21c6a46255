"""Every reason for which ``checks: auto`` leaves out a guarantee, or its time bound.

Each ends with a remedy, or says that there is none. A test follows the remedy of every member, so
a new reason needs a case in ``tests/scenarios/completion/test_remedies.py``.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from enum import Enum, unique
from typing import NamedTuple

from splitbrain._runtime.remarks import Kind, Remark

_REMOVE = "the only remedy is to remove it"
_LOST = "messages are lost until the end of the run"


class Clause(str):
    """A reason with its remedy in words, as errors and JSON give it. ``remark`` has the parts."""

    remark: Remark


def _clause(text: str, remark: Remark) -> Clause:
    clause = Clause(text)
    clause.remark = remark
    return clause


def remark_of(why: str) -> Remark:
    """Return the remark for a reason that a `Reason` or `all_reasons` gave."""
    return why.remark if isinstance(why, Clause) else Remark(why, Kind.LIMIT)


def with_aside(why: str, aside: str) -> str:
    """Add a parenthesis to a reason, and keep its remedy."""
    remark = remark_of(why)
    remark = replace(remark, reason=f"{remark.reason} ({aside})")
    return _clause(f"{why} ({aside})", remark)


def all_reasons(*reasons: str) -> str:
    """Join the distinct reasons that are not empty. A user has to follow all their remedies."""
    distinct = list(dict.fromkeys(filter(None, reasons)))
    if len(distinct) < 2:
        return distinct[0] if distinct else ""
    remarks = [remark_of(why) for why in distinct]
    remedy = {path: value for remark in remarks for path, value in remark.remedy.items()}
    joined = Remark(
        ", and ".join(remark.reason for remark in remarks),
        Kind.LIMIT,
        remedy=remedy if all(remark.remedy for remark in remarks) else {},
        advice=", and ".join(dict.fromkeys(remark.advice for remark in remarks)),
    )
    return _clause(". Also, ".join(distinct), joined)


class _Template(NamedTuple):
    """The parts of a `Remark`, as templates for `str.format`."""

    reason: str
    advice: str
    remedy: Mapping[str, str] = {}


def _no_bound(circumstance: str, advice: str, remedy: Mapping[str, str] | None = None) -> _Template:
    reason = f"no time bound is known {circumstance}"
    return _Template(reason, f"one can be derived only {advice}", remedy or {})


@unique
class Reason(Enum):
    """A clause that follows "because"."""

    # The protocol does not tolerate the faults.
    TWIN = _Template("a twin is Byzantine, and the protocol tolerates only crashes", _REMOVE)
    LOST_DATA = _Template("{fault} can destroy data that the protocol takes to be durable", _REMOVE)
    CORRUPTION = _Template(
        "corrupted messages are delivered, and the protocol trusts what it receives",
        "`corrupt_mode: drop` discards them",
    )
    BYZANTINE_NEMESIS = _Template(
        "the nemesis draws {kind}, which the protocol does not tolerate", "remove it from `kinds`"
    )

    # The faults are never over.
    ENDLESS = _Template("{fault} never ends", "give it a length with `for`")
    UNCERTAIN_END = _Template("{fault} is not sure to end", "give it a length with `for`")
    REPEATS = _Template("{fault} repeats until the end of the run", "limit it with `until`")
    TOLERATED = _Template("{fault} has no end", "`recovers` checks the service instead, if it can")
    PINNED = _Template(
        "{fault} has no end, and pinned clients may not reach the majority",
        "give it a length with `for`, or let `recovers` check the service with `traffic.pinned:"
        " false`",
    )
    LINK_LOSS = _Template(_LOST, "`loss_until: {until}` ends the loss", {"loss_until": "{until}"})
    LASTING_LOSS = _Template(_LOST, "give {fault} a length with `for`")
    LOSSY_LINK_KEY = _Template(_LOST, "remove `{key}` from the links")

    # The bounds do not allow for a setting.
    KEY = _no_bound("with `{key}`", "without that key", {"{key}": "null"})
    PARAMETER = _no_bound("with the parameter `{key}`", "without that parameter")
    LINK_KEY = _no_bound("for a link with `{key}`", "without that key")
    NEMESIS = _no_bound("under this nemesis", "under `nemesis: auto`", {"nemesis": "auto"})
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
    SHORT_RUN = _Template(
        "the run ends before its time bound of {bound}",
        "that needs `duration: {duration}`",
        {"duration": "{duration}"},
    )

    # Failure detectors.
    SHORT_TIMEOUT = _Template(
        "the timeout can be too short for a heartbeat that is late", "give it more margin"
    )
    UNSYNCHRONIZED = _Template(
        "the detector needs synchronized clocks, and the offsets in `clocks` can make a "
        "heartbeat seem {skew} late",
        "remove them, or add {skew} to its margin (`delta` for nfd-s)",
    )
    ACCUMULATED_DRIFT = _no_bound(
        "for a detector that needs synchronized clocks, if they drift", "without the drift"
    )
    LONG_TIMEOUT = _no_bound(
        "if the timeout can exceed {intervals} intervals", "for a shorter timeout"
    )
    BROKEN_ESTIMATOR = _Template(
        "the estimator raised {error} on trial heartbeats", "the only remedy is to fix it"
    )
    NO_GRACE = _Template(
        "with `initial_grace: null`, a peer may never be suspected", "give it a duration"
    )
    ORPHAN = _Template(
        "{node} may stay down with all its neighbours, and no other node monitors it",
        "let fewer nodes stay down, or name them",
    )
    HIDDEN_OUTAGE = _Template(
        "the other faults may hold a heartbeat back for {delay}, which can hide a crash that ends",
        "try the crash without them",
    )
    SHORT_OUTAGE = _Template("every node that crashes comes back", "let one stay down")

    # Gossip.
    TOTAL_LOSS = _Template(
        "a link loses almost every message until the end of the run", "keep it below 90%"
    )
    DIES_OUT = _Template(
        "with `k: {k}`, a rumor may die out before it reaches everyone",
        "`parameters: {{k: null}}` keeps it spreading",
        {"k": "null"},
    )
    LOST_SOURCE = _Template(
        "a rumor may be lost with its source, which may crash before passing it on",
        "publish it at a node that stays up",
    )

    # Raft.
    LEASES = _Template(
        "leases rely on clocks, and {clocks}",
        "to look for stale reads all the same, write `checks: [auto, linearizable]`",
    )
    NO_MAJORITY = _Template(
        "a majority may be missing at the end", "give the crashes a length with `for`"
    )
    ONLY_WRITES = _Template(
        "the script never reads, so nothing tests it", "add a `Get` of a written key"
    )
    WORKLOAD = _no_bound(
        "if the workload may change the leader or the voters", "without the workload"
    )
    ELECTIONS = _no_bound(
        "{circumstance}", "with `election_timeout: {timeouts}`", {"election_timeout": "{timeouts}"}
    )
    BACKTRACKING = _no_bound(
        "if the leader backtracks entry by entry",
        "with `fast_backup: true`",
        {"fast_backup": "true"},
    )
    SNAPSHOT = _no_bound(
        "for a snapshot of unknown size", "with `snapshot_every: 0`", {"snapshot_every": "0"}
    )
    BATCHES = _no_bound("with `batch` or `max_uncommitted`", "without these parameters")
    SESSIONS = _Template(
        "a client's session may expire",
        "`session_lifetime: 0s` keeps it",
    )
    IMPATIENT_CLIENTS = _Template(
        "a client may give up, or queue more operations than it can perform",
        "use a closed loop, and no limit on the attempts",
    )
    CLIENT_TIMEOUT = _no_bound("at this latency", "with `traffic.client.timeout: {timeout}`")
    CLIENT_DEADLINE = _Template(
        "a client may give up before an election has ended",
        "`traffic.client.deadline: {deadline}` lets it wait",
    )

    # Two-phase commit.
    NO_READS = _Template("no transaction reads anything", "give one a `read`")

    def __call__(self, **values: object) -> str:
        """Return the clause with its values filled in."""
        reason = self.value.reason.format(**values)
        advice = self.value.advice.format(**values)
        remedy = {
            path.format(**values): value.format(**values)
            for path, value in self.value.remedy.items()
        }
        remark = Remark(reason, Kind.LIMIT, remedy=remedy, advice=advice)
        return _clause(str(remark), remark)
