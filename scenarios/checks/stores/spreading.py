"""Estimates whether an update or a heal may still be spreading when a run ends.

``converged`` has no time bound. So replicas get ten rounds, which is the least that
``nemesis: auto`` gives them. A round is the scenario's ``time_scale``, or else the longest timer
that a replica has set, plus the latency. That timer may have nothing to do with spreading, and too
long a wait would hide a divergence, because a test tolerates inconclusive examples. So a third of
the run is enough too, if that is at least five rounds by the shortest timer.
"""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from splitbrain.protocols.machines import is_read_only
from splitbrain.scenarios.checks.inputs.checker_inputs import stable_from

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster import Cluster
    from splitbrain.sim.cluster.node import Node

_ROUNDS, _MIN_ROUNDS = 10, 5
_MAX_ROUTES = 32  # the latency is estimated among this many nodes at most
_SAMPLE_EVERY = 7  # steps; a prime, so that it does not follow a protocol's own cycle


class TimerSamples:
    """The longest delay that was seen on each type of the replicas' timers."""

    def __init__(self, cluster: Cluster) -> None:
        self.delays_us: dict[type, int] = {}
        self._engine = cluster.engine
        self._steps = -1  # so that the first step is sampled

    def note_step(self, node: Node) -> None:
        """Look at a node's timers after some of its steps."""
        self._steps += 1
        if self._steps % _SAMPLE_EVERY == 0:
            for value, timer in node.timers.items():
                known_us = self.delays_us.get(type(value), 0)
                self.delays_us[type(value)] = max(known_us, timer.due - self._engine.now)


def time_to_spread(run: RunResult) -> tuple[int, int] | None:
    """Return when the last update or fault ended, and a time by which it will have spread.

    Return None if the run has lasted long enough.
    """
    from splitbrain.scenarios.checks.stores.final_values import READS  # imports the protocols

    updates = [
        record
        for record in run.history
        if not isinstance(record.call, READS) and not is_read_only(record.call)
    ]
    updated_us = max((update.invoked_us for update in updates), default=0)
    since_us = max(updated_us, stable_from(run))
    shortest_us, longest_us = _rounds_us(run)
    limit_us = max(run.scenario.duration_us // 3, _MIN_ROUNDS * shortest_us)
    needed_us = 0 if _is_quiescent(run) else min(_ROUNDS * longest_us, limit_us)
    if run.end_us > since_us and run.end_us - since_us >= needed_us:
        return None
    # With random partners, a round may miss a node. So the advice leaves a margin.
    return since_us, since_us + 2 * _ROUNDS * longest_us


def _rounds_us(run: RunResult) -> tuple[int, int]:
    """Return the length of a round, by the replicas' shortest and by their longest timer."""
    if scale_us := run.scenario.time_scale_us:
        return scale_us, scale_us
    delays_us = run.cluster.get_or_create_shared_state(TimerSamples).delays_us.values()
    # A timer that outlasts the run, such as one that expires tombstones, spreads nothing in it.
    within_run = [delay_us for delay_us in delays_us if delay_us < run.scenario.duration_us]
    shortest_us = min(delays_us, default=0)
    longest_us = max(within_run, default=shortest_us)
    latency_us = max(1, _latency_us(run))
    return shortest_us + latency_us, longest_us + latency_us


def _latency_us(run: RunResult) -> int:
    """Estimate the longest delay of a message from the first node to some of the others."""
    first, *others = run.scenario.nodes[:_MAX_ROUTES]
    rng = Random(0)
    delays_us = []
    for other in others:
        links = run.scenario.topology.links_on_route(first, other) or ()
        samplers = (link.latency.make_sampler(rng) for link in links)
        delays_us.append(sum(sample() for sample in samplers))
    return max(delays_us, default=0)


def _is_quiescent(run: RunResult) -> bool:
    """Return whether no timer is set and no message is in flight, so that nothing will change."""
    network = run.cluster.network
    if any(node.up and node.timers for node in run.cluster.nodes.values()):
        return False
    ended = run.cluster.delivered_count + sum(network.drop_counts_by_reason().values())
    return network.sent + network.duplicated <= ended
