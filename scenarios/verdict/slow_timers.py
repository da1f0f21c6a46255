"""Extends a calm until the nodes' slow timers have fired, within a budget of events.

Suppose that replicas repair each other every five minutes, and that they still differ when a calm
begins. A calm of one minute would convict a correct class. So the deadline moves to half a calm
after that timer. One round of repair may not be enough, so it moves again each time, for up to
twenty rounds, as long as that is cheap. The same goes for the durations among the parameters of a
class that reads the clock.

The nodes' heartbeats may make even a timer's first round too costly. The calm then ends before
its deadline, and what is unmet is inconclusive.
"""

from __future__ import annotations

from collections.abc import Iterable

from splitbrain.protocols.values import MINUTE, NodeId
from splitbrain.scenarios.runs.result import CalmPeriod
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.own_times import MAX_WAITING_EVENTS, OwnTime, pending_times, reads_clock

_ROUNDS = 20
_EVENTS_FOR_FURTHER_ROUNDS = MAX_WAITING_EVENTS // 4  # each real violation pays for these
_GUESSED_PERIOD_US, _EVENTS_FOR_GUESS = 10 * MINUTE, 15_000
_LONGEST_ROUND_US = 60 * MINUTE  # or a backoff that keeps doubling would be followed for ever


class SlowTimers:
    """Watches the timers of one calm.

    Attributes:
        due_us: When the slow timer fires that the calm is waiting for, or 0 if there is none.
    """

    def __init__(self, cluster: Cluster, nodes: Iterable[NodeId], calm: CalmPeriod) -> None:
        self._cluster, self._nodes = cluster, frozenset(nodes)
        self._usual_deadline_us = calm.deadline_us
        self._events_before = cluster.engine.events_processed
        self._awaited: list[str] = []  # the timers that were granted a first round
        self.due_us, self._reason = 0, ""

    def extend(self, calm: CalmPeriod) -> CalmPeriod:
        """Return a calm with a later deadline, or one that is to end, as the timers require."""
        now_us, margin_us = self._cluster.now, calm.length_us // 2
        nodes = [node for name, node in self._cluster.nodes.items() if name in self._nodes]
        for time in sorted(pending_times(nodes), reverse=True):
            if calm.from_us + _ROUNDS * time.us <= self._usual_deadline_us:
                break  # the usual calm has enough rounds of this timer, and of the shorter ones
            wanted_us = now_us + time.us + margin_us
            if wanted_us <= calm.deadline_us:
                break
            is_first_round = time.source not in self._awaited
            if is_first_round and time.is_pending:
                self._awaited.append(time.source)
            elif not self._may_go_on(calm, time, wanted_us):
                continue
            self.due_us, self._reason = now_us + time.us, time.source
            calm = calm._replace(deadline_us=wanted_us)
        if any(node.guest is None and reads_clock(type(node.process)) for node in nodes):
            calm = self._with_guessed_time(calm)
        return calm._replace(unawaited=self._reason) if self._is_over_budget(calm) else calm

    def _with_guessed_time(self, calm: CalmPeriod) -> CalmPeriod:
        """Allow for a period that is only a constant in the code, if the nodes are nearly idle."""
        until_us = calm.from_us + _GUESSED_PERIOD_US
        is_late = calm.deadline_us - self._cluster.now <= calm.length_us // 2
        is_cheap = self._events_until(until_us, calm) <= _EVENTS_FOR_GUESS
        if not (is_late and is_cheap and until_us > calm.deadline_us):
            return calm
        self.due_us, self._reason = until_us - calm.length_us // 2, "the nodes' clocks"
        return calm._replace(deadline_us=until_us)

    def _may_go_on(self, calm: CalmPeriod, time: OwnTime, until_us: int) -> bool:
        """Return whether to wait for a further round, or for a parameter that may not matter."""
        if calm.deadline_us - self._cluster.now > calm.length_us // 2:
            return False  # there is time to decide that later
        longest_us = max(_ROUNDS * min(time.us, _LONGEST_ROUND_US), time.us + 2 * calm.length_us)
        is_cheap = self._events_until(until_us, calm) <= _EVENTS_FOR_FURTHER_ROUNDS
        return is_cheap and until_us <= calm.from_us + longest_us

    def _is_over_budget(self, calm: CalmPeriod) -> bool:
        now_us = self._cluster.now
        # Twice the usual calm is affordable however many nodes there are.
        is_long = calm.deadline_us > self._usual_deadline_us + calm.length_us
        if not (is_long and self._usual_deadline_us <= now_us < self.due_us):
            return False
        return self._events_until(calm.deadline_us, calm) > MAX_WAITING_EVENTS

    def _events_until(self, until_us: int, calm: CalmPeriod) -> int:
        """Estimate the events after the usual deadline, from their rate so far."""
        events = self._cluster.engine.events_processed - self._events_before
        elapsed_us = max(1, self._cluster.now - calm.from_us)
        return events * (until_us - self._usual_deadline_us) // elapsed_us
