"""Reconstructs the steps and state changes that lead to a model-checking violation.

The search stores only fingerprints (hashes) of states, so the states must be recomputed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Any

from splitbrain.protocols.step import field_names, flatten_snapshot, snapshot
from splitbrain.sim.check.result import Counterexample
from splitbrain.sim.explore.result import Change, Path, PathStep
from splitbrain.sim.explore.state_space import EncodedState, StateSpace
from splitbrain.sim.explore.steps import Step

# Here, `code` is an `EncodedState`. Its first item is the fingerprint of the state.
Canonical = Callable[[EncodedState], int]


class UnsoundView(Exception):
    """Raised when two states that the model checker treats as equal have different successors.

    This means that the model's symmetry declaration or ``view`` (state abstraction) is unsound.
    """


def fingerprints_on_path_to(parents: Mapping[int, int], fingerprint: int) -> list[int]:
    """Return the state fingerprints on the path from an initial state to the given state.

    The path follows parent links; a negative parent marks an initial state.
    """
    trail = [fingerprint]
    while parents[trail[-1]] >= 0:
        trail.append(parents[trail[-1]])
    return trail[::-1]


def path_from_fingerprints(
    space: StateSpace, fingerprints: Sequence[int], canonical: Canonical | None = None
) -> list[tuple[int | None, EncodedState]]:
    """Recompute the step and state for each fingerprint along a path."""
    fingerprint_of = canonical or (lambda code: code[0])
    start = next(code for code in space.initial_states() if fingerprint_of(code) == fingerprints[0])
    trail: list[tuple[int | None, EncodedState]] = [(None, start)]
    for wanted in fingerprints[1:]:
        _, here = trail[-1]
        for step, after in space.steps_and_successors(here):
            if fingerprint_of(after) == wanted:
                trail.append((step, after))
                break
        else:
            raise UnsoundView(
                "cannot reconstruct the path: two states that the model's view or "
                "symmetry treats as equal have different successors; leave out fewer "
                "fields from the view, or turn off symmetry reduction"
            )
    return trail


def path_from_encoded_states(
    space: StateSpace, states: Sequence[tuple[int | None, EncodedState]], loop: int | None = None
) -> Path:
    """Build a printable, replayable path through the given states."""
    _, first = states[0]
    start, here = next(
        (index, code) for index, code in enumerate(space.initial_states()) if code[0] == first[0]
    )
    path_steps = []
    moves = []  # for each step, its index among the transitions out of its state
    for number, (step, after) in enumerate(states[1:], 1):
        assert step is not None
        taken = space.steps[step]
        path_steps.append(PathStep(number, taken, tuple(_changed_fields(taken))))
        possible = enumerate(space.steps_and_successors(here))
        move, here = next(
            (index, successor)
            for index, (candidate, successor) in possible
            if candidate == step and successor[0] == after[0]
        )
        moves.append(move)
    return Path(tuple(path_steps), loop, start, tuple(moves), space.model.tracks_calls)


def replay_in_state_space(
    space: StateSpace, path: Path, *, strict: bool = True
) -> list[tuple[Step | None, EncodedState]]:
    """Replay a path in a fresh state space of the same model; return its steps and states.

    If the path no longer exists because the model or protocol has changed, return the prefix that
    does, or raise ValueError if ``strict``.
    """
    starts = space.initial_states()
    if path.start >= len(starts):
        if not strict:
            return [(None, starts[0])]
        raise ValueError(
            "cannot replay the path: the model has no such initial state (the path must "
            "start in one of the model's initial states)"
        )
    trail: list[tuple[Step | None, EncodedState]] = [(None, starts[path.start])]
    for number, move in enumerate(path.moves, 1):
        _, here = trail[-1]
        transition = next(islice(space.steps_and_successors(here), move, None), None)
        if transition is None:
            if not strict:
                break
            raise ValueError(f"step {number} of the path is not enabled in this model")
        step, after = transition
        trail.append((space.steps[step], after))
    return trail


def _changed_fields(step: Step) -> Iterator[Change]:
    before, after = step.before, step.after
    if before is None and after is None:
        return
    if before is None or after is None:
        up = after is not None
        yield step.node, "up", not up, up
        return
    names = field_names(after)
    old = _field_values(before)
    new = _field_values(after)
    for name, was, now in zip(names, old, new, strict=True):
        if was is not now and was != now:
            yield step.node, name, was, now


def _field_values(process: Any) -> tuple[object, ...]:
    return flatten_snapshot(process, snapshot(process))


def counterexample_from_path(path: Path, why: str) -> Counterexample:
    """Convert a model-checker path to a ``Counterexample``.

    The model checker has no clock or trace, so the time is 0 and ``event_ids`` holds step numbers.
    """
    last_node = path.steps[-1].step.node if path.steps else None
    nodes = (last_node,) if last_node else ()
    ids = tuple(step.number for step in path.steps)
    return Counterexample(nodes, 0, ids, why)
