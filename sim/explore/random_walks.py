"""Randomized search: random walks and probabilistic concurrency testing (PCT).

PCT is from Burckhardt, Kothari, Musuvathi, Nagarakatte, "A Randomized Scheduler with Probabilistic
Guarantees of Finding Bugs", ASPLOS 2010. Its threads correspond to event sources: each link (in
FIFO order), each timer, each node's calls, crashes and recoveries, and network faults. The enabled
source with the highest priority runs; at d-1 random change points its priority drops below all
others.

With n sources and k steps, one walk finds a bug of depth d (needing d ordering constraints) with
probability at least 1/(n·k^(d-1)). The bound covers only bugs that occur with FIFO links.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random
from typing import Any

from splitbrain.protocols.step import Fire
from splitbrain.sim.explore.limits import BudgetExhausted
from splitbrain.sim.explore.search import SearchState
from splitbrain.sim.explore.state import State
from splitbrain.sim.explore.state_space import EncodedState
from splitbrain.sim.explore.steps import Step

# The states of a walk, each with the id of the step that led to it (None for the first).
# The first item of an `EncodedState`, written `code[0]` below, is its fingerprint.
Trail = list[tuple[int | None, EncodedState]]
_Move = tuple[int, EncodedState]
"""The id of a step, and the state that it leads to."""
_Scheduler = Callable[[list[_Move], int], _Move]
"""Chooses one of the enabled moves, given the number of the step in its walk."""


@dataclass(slots=True)
class Walks:
    """Parameters and running statistics of a random-walk or PCT search."""

    count: int = 1000
    steps: int = 100
    seed: int = 1
    bug_depth: int = 3
    done: int = 0
    sources: int = 0  # PCT's n: the most sources of events in one walk
    longest: int = 0  # PCT's k: steps of the longest walk
    trails: dict[str, Trail] = field(default_factory=dict)

    @property
    def detection_probability(self) -> float:
        """A lower bound on the probability that one execution finds a bug of the configured depth.

        This is the guarantee of probabilistic concurrency testing (PCT). A bug's depth is the
        number of ordering constraints needed to trigger it.
        """
        if not (self.sources and self.longest):
            return 0.0
        return float(1 / (self.sources * self.longest ** (self.bug_depth - 1)))


def run_random_walks(search: SearchState, walks: Walks) -> None:
    """Run random walks, choosing uniformly among the enabled steps."""
    rng = Random(walks.seed)

    def choose_uniformly(moves: list[_Move], place: int) -> _Move:
        return moves[rng.randrange(len(moves))]

    _run_walks(search, walks, lambda: choose_uniformly)


def run_pct_search(search: SearchState, walks: Walks) -> None:
    """Search by probabilistic concurrency testing (PCT).

    Each execution schedules events by random priorities, which change at ``bug_depth - 1`` random
    steps.
    """
    rng = Random(walks.seed)
    space = search.space

    def new_scheduler() -> _Scheduler:
        schedule = _Priorities(rng, walks)

        def choose_by_priority(moves: list[_Move], place: int) -> _Move:
            with_sources = [
                (event_source_key(space.steps[step]), step, after) for step, after in moves
            ]
            return schedule.choose_transition(with_sources, place)

        return choose_by_priority

    _run_walks(search, walks, new_scheduler)


def _run_walks(search: SearchState, walks: Walks, new_scheduler: Callable[[], _Scheduler]) -> None:
    while walks.done < walks.count and not search.checker.has_violation():
        search.budget.check_limits_and_report(
            len(search.parents), search.space.generated, search.depth
        )
        _run_one_walk(search, walks, new_scheduler())
        walks.done += 1
    if not search.checker.has_violation():
        raise BudgetExhausted(
            f"{walks.done} random walks found no violation, but are not exhaustive"
        )


def _run_one_walk(search: SearchState, walks: Walks, choose: _Scheduler) -> None:
    space, checker = search.space, search.checker
    starts = space.initial_states()
    code = starts[walks.done % len(starts)]
    trail: Trail = [(None, code)]
    search.parents.setdefault(code[0], -1)
    _check_last_state(search, walks, trail)
    while len(trail) <= walks.steps and not checker.has_violation():
        moves = list(space.steps_and_successors(code))
        prune = space.model.prune
        if not moves or (prune is not None and prune(State(space, code))):
            break
        previous = code
        step, code = choose(moves, len(trail))
        space.generated += 1
        space.handled += space.steps[step].runs_handler
        checker.check_step_invariants(previous, [(step, code)])
        trail.append((step, code))
        if code[0] not in search.parents:
            search.parents[code[0]] = previous[0]
            _check_last_state(search, walks, trail)
        elif checker.has_violation():
            _record_paths_to_findings(search, walks, trail)
    search.depth = max(search.depth, len(trail) - 1)
    walks.longest = max(walks.longest, len(trail) - 1)


def _check_last_state(search: SearchState, walks: Walks, trail: Trail) -> None:
    search.checker.check_state(trail[-1][1])
    _record_paths_to_findings(search, walks, trail)


def _record_paths_to_findings(search: SearchState, walks: Walks, trail: Trail) -> None:
    for name in search.checker.found:
        walks.trails.setdefault(name, list(trail))


class _Priorities:
    """The scheduler for one execution in probabilistic concurrency testing (PCT).

    It holds the priority of each event source, such as a link or timer, and the steps at which
    priorities change.
    """

    def __init__(self, rng: Random, walks: Walks) -> None:
        self.rng, self.walks = rng, walks
        self.priorities: dict[Any, float] = {}
        length = max(walks.longest, 1) if walks.done else walks.steps
        points = [rng.randrange(1, length + 1) for _ in range(walks.bug_depth - 1)]
        # Step number → the new priority, which is below the random ones in [0, 1).
        self.change_points = {at: -1.0 - rank for rank, at in enumerate(points)}

    def choose_transition(
        self, moves: list[tuple[Any, int, EncodedState]], place: int
    ) -> tuple[int, EncodedState]:
        """Choose a transition of the enabled event source that has the highest priority."""
        sources = [source for source, _, _ in moves]
        for source in sources:
            if source not in self.priorities:
                self.priorities[source] = self.rng.random()
        self.walks.sources = max(self.walks.sources, len(self.priorities))
        best = max(sources, key=self.priorities.__getitem__)
        if place in self.change_points:
            self.priorities[best] = self.change_points[place]
            best = max(sources, key=self.priorities.__getitem__)
        candidates = [(step, code) for source, step, code in moves if source == best]
        if best[0] == "link":  # deliver the link's oldest message
            _, after_oldest = candidates[0]
            candidates = [(step, code) for step, code in candidates if code[0] == after_oldest[0]]
        return candidates[self.rng.randrange(len(candidates))]


def event_source_key(step: Step) -> tuple[Any, ...]:
    """Return the source of a step's event: a link, a timer, a node or the network.

    Probabilistic concurrency testing (PCT) schedules each source as if it were a thread.
    """
    if step.kind in ("deliver", "lose") and step.escaped is None:
        assert step.envelope is not None
        return ("link", step.envelope.src, step.envelope.dst)
    if step.kind == "timeout" and step.escaped is None:
        assert isinstance(step.event, Fire)
        return ("timer", step.node, step.event.timer)
    if step.kind in ("drop", "duplicate", "partition", "heal"):
        return ("network", step.kind)
    kind = "crash" if step.escaped is not None else step.kind
    return (kind, step.node)
