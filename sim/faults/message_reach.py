"""Tracks which nodes a network fault reaches, and when the messages that it delays arrive."""

from __future__ import annotations

from functools import partial

from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import Deliver, Drop, Duplicate, Envelope, Verdict
from splitbrain.sim.faults.network_faults import OnHit
from splitbrain.sim.faults.usage import Usage


class MessageReach:
    """Keeps `Usage.receivers` and `Usage.last_arrival_us` up to date, for all faults of a run."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        # Overlapping faults see the same message one after another, and their delays add up.
        self._latest: Envelope | None = None
        self._delay_so_far_us = 0

    def tracker_for(self, usage: Usage) -> OnHit:
        """Return the function that a fault calls for each message that it affects."""
        usage.receivers = {}
        return partial(self._record_hit, usage)

    def _record_hit(self, usage: Usage, envelope: Envelope, verdict: Verdict) -> None:
        assert usage.receivers is not None
        now_us = self._cluster.now
        receiver = self._cluster.nodes.get(envelope.dst)
        if receiver is None:
            return
        if receiver.up or not now_us:  # at time 0, it may still be waiting to boot
            usage.receivers.setdefault(envelope.dst, now_us)
        elif receiver.kernel is not None or envelope.dst in self._cluster.twins.copies:
            usage.receivers.setdefault(envelope.src, now_us)  # it would have got an answer
        elif isinstance(verdict, Drop):
            return
        else:  # the receiver may be back by the time the message arrives
            usage.receivers.setdefault(envelope.dst, now_us)
        arrival_us = now_us + self._total_delay_us(envelope, verdict)
        usage.last_arrival_us = max(usage.last_arrival_us or 0, arrival_us)

    def _total_delay_us(self, envelope: Envelope, verdict: Verdict) -> int:
        """Return by how much all faults so far postpone a message, or its copy."""
        if not isinstance(verdict, Deliver | Duplicate):
            return 0
        if envelope is not self._latest:
            self._latest = envelope
            self._delay_so_far_us = 0
        self._delay_so_far_us += verdict.after_us
        if isinstance(verdict, Duplicate) and verdict.first is not None:
            self._delay_so_far_us += verdict.first.after_us
        return self._delay_so_far_us
