"""The facts of a run: what the metrics, the timeline, the plots and the viewer all report.

No front end interprets observations by itself. Each fact is computed here, on first use, by the
function that the checks use.

A node with a disk sends a step's messages only after an fsync, so a step is in one of three states:

* *durable*: it counts everywhere.
* *undone*: the node crashed before the fsync, so nobody saw its effects. It counts nowhere.
* *pending*: the run ended first. The node has acted on it, so it counts for roles, suspicions and
  rumors. But a crash could still undo it, so a vote or a decision does not count yet.

The checks read only durable steps.
"""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, Sequence
from functools import cached_property
from typing import Any

from splitbrain.protocols.contract import field_of, kind_of
from splitbrain.sim.check.commit_records import (
    Doubt,
    Transaction,
    collect_doubts,
    collect_transactions,
)
from splitbrain.sim.check.convergence import Convergence, ReplicaTrace
from splitbrain.sim.check.elections import (
    STEPPED,
    LeaderEvent,
    Leadership,
    choose_leader_events,
    extract_leader_events,
    leader_tenures,
)
from splitbrain.sim.check.node_stops import NodeStop, collect_stops
from splitbrain.sim.check.observation_kinds import (
    TRANSACTION_KINDS,
    documented_kind,
    is_hashable,
    is_routine,
)
from splitbrain.sim.check.rumors import Rumor, collect_removals, collect_rumors
from splitbrain.sim.check.stream import STOPS, NodeEvent, Record
from splitbrain.sim.check.suspicions import (
    Outputs,
    Suspicion,
    collect_detector_outputs,
    collect_suspicions,
)

_LEFT_OUT: Record = (0, "", object(), -1)
"""Takes the place of an observation that a fact must not read, so that positions stay the same."""


def find_undone(stream: Sequence[Record], unstored: Container[int]) -> set[int]:
    """Return which of the ``unstored`` observations a later crash or departure undid.

    Observations are numbered from 0, skipping the node events, as in ``RunResult.unstored``.
    """
    undone: set[int] = set()
    waiting: dict[str, list[int]] = {}
    number = 0
    for _, node, seen, _ in stream:
        if seen in STOPS:
            undone.update(waiting.pop(node, ()))
        elif type(seen) is not NodeEvent:
            if number in unstored:
                waiting.setdefault(node, []).append(number)
            number += 1
    return undone


class RunFacts:
    """The facts of one run. Callers share the results, and must not change them.

    Args:
        stream: All observations and node events, in the order of execution.
        end_us: The end of the run.
        unstored: The numbers of the observations whose steps did not become durable.
        byzantine: The nodes whose opinions and decisions do not count.
        needs_began: Whether a transaction counts only once its coordinator has emitted ``Began``.
        role_events: The leader events that follow from the field ``role``.

    Attributes:
        undone: The numbers of the observations that a crash undid.
        undone_steps: The trace events that emitted them.
        undone_step_downs: The (time in µs, node) of each ``SteppedDown`` among them.
        stream: The node events and the observations that count, without the routine ones.
        durable: The stream without the pending observations.
    """

    def __init__(
        self,
        stream: Sequence[Record],
        end_us: int,
        *,
        unstored: Collection[int] = (),
        byzantine: Collection[str] = (),
        needs_began: bool = True,
        role_events: Sequence[LeaderEvent] = (),
    ) -> None:
        self.end_us = end_us
        self.byzantine = byzantine
        self.role_events = role_events
        self._needs_began = needs_began
        self.undone = find_undone(stream, unstored) if unstored else set()
        self.undone_steps: set[int] = set()
        self.undone_step_downs: list[tuple[int, str]] = []
        self.stream: list[Record] = []
        self.durable: list[Record] = []
        number = -1
        for record in stream:
            at, node, seen, event = record
            is_observation = type(seen) is not NodeEvent
            if is_observation:
                number += 1
            if is_observation and number in self.undone:
                self.undone_steps.add(event)
                if kind_of(seen) == STEPPED:
                    self.undone_step_downs.append((at, node))
            elif not is_routine(seen):
                self.stream.append(record)
                if not (is_observation and number in unstored):
                    self.durable.append(record)

    @property
    def has_pending(self) -> bool:
        """Whether the stream has an observation that is not durable yet."""
        return len(self.durable) < len(self.stream)

    @property
    def has_pending_transaction(self) -> bool:
        """Whether a transaction may have begun in a step that is not durable yet."""
        began = (documented_kind(seen, ["Began"]) for _, _, seen, _ in self.stream)
        return self.has_pending and any(began)

    @cached_property
    def honest(self) -> list[Record]:
        """The stream without the Byzantine nodes. The facts' positions refer to this list."""
        return [record for record in self.stream if record[1] not in self.byzantine]

    @cached_property
    def lifecycle(self) -> list[tuple[int, str, str]]:
        """The node events, as (time in µs, node, kind)."""
        return [(at, n, seen.value) for at, n, seen, _ in self.stream if type(seen) is NodeEvent]

    @cached_property
    def stops(self) -> list[NodeStop]:
        """The periods in which nodes were down, paused or absent."""
        return collect_stops(self.lifecycle)

    @cached_property
    def observed_leader_events(self) -> list[LeaderEvent]:
        """The leader events that the protocol emitted, with the crashes and departures."""
        return extract_leader_events(self.honest)

    @cached_property
    def tenures(self) -> list[Leadership]:
        """The leaders' tenures, in the order in which they began."""
        return self.tenures_given(self.role_events)

    def tenures_given(self, role_events: Sequence[LeaderEvent]) -> list[Leadership]:
        """Return the tenures, for a caller that has the roles from elsewhere, such as a trace."""
        events = choose_leader_events(self.observed_leader_events, list(role_events))
        return leader_tenures(events, (), self.end_us)

    @cached_property
    def detector_outputs(self) -> Outputs:
        """What each failure detector reported about each peer."""
        return collect_detector_outputs(
            record if is_hashable(field_of(record[2], "detector")) else _LEFT_OUT
            for record in _only(("Suspect", "Trust"), self.honest)
        )

    @cached_property
    def suspicions(self) -> list[Suspicion]:
        """The suspicions, in the order in which they began."""
        return collect_suspicions(self.detector_outputs, self.honest)

    @cached_property
    def rumors(self) -> dict[str, Rumor]:
        """The rumors and their arrivals."""
        return collect_rumors(_only(("Learned",), self.honest))

    @cached_property
    def rumor_removals(self) -> dict[str, dict[str, int]]:
        """When each node stopped spreading a rumor, by the keys of `rumors`."""
        return collect_removals(_only(("Learned", "Removed"), self.honest))

    @cached_property
    def transactions(self) -> dict[Any, Transaction]:
        """The transactions by id, with their durable votes and decisions."""
        records = _only(TRANSACTION_KINDS, self.durable)
        return collect_transactions(records, self.byzantine, needs_began=self._needs_began)

    @cached_property
    def doubts(self) -> list[Doubt]:
        """The periods in which participants were in doubt, in the order in which they began."""
        return collect_doubts(self.transactions)

    def convergence_given(self, trace: ReplicaTrace) -> Convergence:
        """Return when the honest replicas caught up or agreed again, which only a trace shows."""
        honest = {node: group for node, group in trace.groups.items() if node not in self.byzantine}
        return Convergence(trace._replace(groups=honest), self.end_us)


def _only(kinds: Container[str], stream: Iterable[Record]) -> Iterable[Record]:
    """Blank out all but the node events and the well-formed observations of some kinds."""
    for record in stream:
        seen = record[2]
        is_wanted = type(seen) is NodeEvent or documented_kind(seen, kinds)
        yield record if is_wanted else _LEFT_OUT
