"""Raft's optional features and timing. All servers of a cluster must use the same options.

Section numbers are those of the dissertation (Ongaro, 2014).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from splitbrain.protocols.values import MINUTE, MS

__all__ = ["RaftOptions"]


@dataclass(frozen=True, slots=True, kw_only=True)
class RaftOptions:
    """The options of a Raft server. An invalid value raises ValueError.

    Timing (§3.9, §9)
      ``election_timeout_us``: range of the randomised election timeout, both ends included.
      ``heartbeat_us``: the heartbeat interval, well below the minimum election timeout.
    Elections
      ``pre_vote`` (§9.6): ask whether an election could be won before starting it.
      ``check_quorum`` (§6.2): a leader that did not hear from a quorum for the minimum election
      timeout steps down.
      ``sticky_leader`` (§4.2.3): disregard requests for votes within the minimum election timeout
      of hearing from a leader.
      ``priorities`` (not in the dissertation; raft-rs, Ratis): a server refuses its vote to a
      candidate of lower priority, unless that one's log is more up-to-date.
    Replication
      ``noop`` (§6.4): begin each term with a no-op. Otherwise entries of older terms stay
      uncommitted until a client writes, or a read or membership change makes the leader append one.
      ``fast_backup`` (§3.5): backtrack by whole terms instead of single entries.
      ``pipeline`` (§10.2.1): send AppendEntries without waiting for acknowledgements.
      ``window``: maximum unacknowledged entries per follower (flow control).
      ``max_batch`` (§10.2.2): maximum entries per AppendEntries.
      ``batch_us`` (§10.2.2): how long to batch entries before sending; 0 sends at once.
    Clients
      ``max_uncommitted``: uncommitted entries above which requests are refused; 0: no limit.
      The first entry of a term is exempt.
      ``forward`` (§6.2): a follower passes requests on to the leader instead of refusing them.
      ``session_lifetime_us`` (§6.3): the idle log time after which a session expires; 0 means
      never. ``session_sweep``: the number of entries between sweeps of expired sessions.
    Reads
      ``reads``: "log": as entries; "index" (§6.4): after a round of heartbeats; "lease" (§6.4.1):
      from the leader's clock alone while a lease lasts, else like "index".
      ``follower_reads`` (§6.4): followers answer reads too, asking the leader for a read index.
      ``clock_drift_ppm``: the bound on how much faster than the leader's any clock runs. Required
      for leases.
    Snapshots (§5)
      ``snapshot_every``: applied entries between automatic snapshots; 0 disables them.
      ``trailing``: entries kept before a snapshot, for followers that are a little behind.
      ``chunk``: items per chunk of InstallSnapshot.
    Membership (§4)
      ``catch_up_rounds`` (§4.2.1): maximum replication rounds for a new voter to catch up. The
      change is rejected if the last round exceeds the minimum election timeout. 0 skips catch-up.
    ``observe_commits``: emit Committed whenever the commit index advances.
    """

    election_timeout_us: tuple[int, int] = (150 * MS, 300 * MS)
    heartbeat_us: int = 50 * MS
    pre_vote: bool = True
    check_quorum: bool = True
    sticky_leader: bool = True
    priorities: bool = False
    noop: bool = True
    fast_backup: bool = True
    pipeline: bool = True
    window: int = 1024
    max_batch: int = 256
    batch_us: int = 0
    max_uncommitted: int = 0
    forward: bool = False
    session_lifetime_us: int = 60 * MINUTE
    session_sweep: int = 1024
    reads: Literal["log", "index", "lease"] = "index"
    follower_reads: bool = False
    clock_drift_ppm: int | None = None
    snapshot_every: int = 0
    trailing: int = 0
    chunk: int = 1000
    catch_up_rounds: int = 10
    observe_commits: bool = False

    def __post_init__(self) -> None:
        low, high = self.election_timeout_us
        if not 0 < low <= high:
            raise ValueError(
                f"election_timeout_us {low}..{high}: give 0 < shortest ≤ longest for the "
                f"two ends of the timeout range"
            )
        positive = ("heartbeat_us", "window", "max_batch", "chunk", "session_sweep")
        or_none = ("batch_us", "max_uncommitted", "session_lifetime_us", "snapshot_every")
        for name in (*positive, *or_none, "trailing", "catch_up_rounds"):
            if getattr(self, name) < (least := int(name in positive)):
                raise ValueError(
                    f"{name} {getattr(self, name)}: give at least {least}, the minimum for this "
                    "Raft option"
                )
        if self.reads not in ("log", "index", "lease"):
            raise ValueError(
                f'reads {self.reads!r} is invalid, expected: "log", "index" or "lease"'
            )
        if self.reads == "lease":
            self._validate_lease_options()

    def _validate_lease_options(self) -> None:
        if self.clock_drift_ppm is None or self.clock_drift_ppm < 0:
            raise ValueError(
                f"clock_drift_ppm {self.clock_drift_ppm} is invalid, expected: a clock drift bound "
                "for lease reads, which are safe only if drift is bounded; declare one (200 for "
                '0.02 %), or use reads "index", which does not depend on clocks'
            )
        if not self.sticky_leader:
            raise ValueError(
                "sticky_leader False is invalid, expected: true for lease reads, so that no "
                "leader is elected during a lease (Ongaro's dissertation, §6.4.1)"
            )

    @property
    def lease_us(self) -> int:
        """The lease duration: the minimum election timeout, shortened by the clock drift bound."""
        drift = self.clock_drift_ppm or 0
        return self.election_timeout_us[0] * 1_000_000 // (1_000_000 + drift)
