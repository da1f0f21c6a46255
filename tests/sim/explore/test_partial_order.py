"""Partial-order reduction preserves local states, terminal states and verdicts."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

import pytest

from splitbrain.sim.check.linearizable import Model as Meaning
from splitbrain.sim.explore.explorer import _Run, explore
from splitbrain.sim.explore.history_properties import linearizable
from splitbrain.sim.explore.limits import Budget
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.partial_order import _ReducedSearch
from splitbrain.sim.explore.properties import always, each
from splitbrain.sim.explore.property_checker import PropertyChecker
from splitbrain.sim.explore.search import SearchState
from splitbrain.sim.explore.state_space import StateSpace
from splitbrain.sim.validation import FieldError
from tests.sim.explore.models.raft_election import election
from tests.sim.explore.models.registers import single_copy
from tests.sim.explore.models.small import Ask, Asking, Table, Tireless, drawn, forgetful, notes
from tests.sim.explore.models.two_phase import Rm, hasty, two_phase

Seen = tuple[set[int], set[int], dict[str, str], int, int]


def seen(model: Model, *, reduction: bool) -> Seen:
    """Search a model; return local states, terminal states, verdicts, and state and step counts."""
    run = _Run(model, "bfs", Budget())
    look, visited = run.checker.check_state, set()

    def looks(code):
        visited.update(code[1])
        return look(code)

    run.checker.check_state = looks  # type: ignore[method-assign]
    # With an invariant to check, the checker is asked about every state.
    run.checker._global_invariants.append(always("anything", lambda state: True))
    run.checker.counts["anything"] = 0
    found = run.execute(reduction=reduction)
    assert found.exhausted
    space = run.space
    ends = _ends(space, model, run)
    verdicts = {name: result.verdict for name, result in found.results.items()}
    return {space.locals.hashes[n] for n in visited}, ends, verdicts, found.unique, found.generated


def _ends(space: StateSpace, model: Model, run: _Run) -> set[int]:
    """Return the terminal states that the search visited."""
    found, todo, met = set(), list(space.initial_states()), set()
    while todo:
        code = todo.pop()
        if code[0] in met:
            continue
        met.add(code[0])
        after = [s for _, s in space.steps_and_successors(code)]
        if not after and code[0] in run.search.parents:
            found.add(code[0])
        todo += after
    return found


MODELS: dict[str, Callable[[], Model]] = {
    "two-phase of 3": lambda: two_phase(3),
    "two-phase of 4": lambda: two_phase(4),
    "two-phase of 3, counted": lambda: two_phase(3, network="multiset"),
    "two-phase of 3, one lost": lambda: two_phase(3, network="multiset", drops=1),
    "two-phase of 3, fifo": lambda: two_phase(3, network="fifo"),
    "two-phase of 2, duplicates": lambda: two_phase(2, network="multiset", duplicates=2),
    "notes": lambda: notes(True),
    "crash inside a step": lambda: forgetful(crashes=1),
    "a lying disk": lambda: forgetful(crashes=1, lose_unsynced=1),
    "calls": lambda: Model(
        nodes={n: Asking(me=n) for n in "abc"}, operations={n: (Ask(1), Ask(2)) for n in "abc"}
    ),
    "one copy, three clients": lambda: single_copy(clients=3, keep_ignored=False),
    "answers and calls": lambda: answering(),
    "election of 2": lambda: election(2, crashes=1, timeouts=1, history_commutes=True),
    "election of 2, longer": lambda: election(2, crashes=0, timeouts=2, history_commutes=True),
}


def answering(**changes) -> Model:
    """Build three clients with immediate responses, whose real-time order matters."""
    nodes = {n: Asking(me=n) for n in "abc"}
    calls = {n: (Ask(1), Ask(2)) for n in "abc"}
    return Model(nodes=nodes, operations=calls, properties=(linearizable(ASKED),)).but(**changes)


ASKED = Meaning.machine("asked", 0, lambda state, call: (state, None), ops=("ask",))


LARGE = ("crash inside a step", "a lying disk", "answers and calls")


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [pytest.param(n, marks=[pytest.mark.long] if n in LARGE else []) for n in MODELS],
)
def test_reduction_preserves_local_and_terminal_states(name: str) -> None:
    model = MODELS[name]()
    locals_, ends, verdicts, states, steps = seen(model, reduction=False)
    fewer_locals, same_ends, same_verdicts, fewer, fewer_steps = seen(model, reduction=True)
    assert fewer_locals == locals_
    assert same_ends == ends
    assert same_verdicts == verdicts
    assert fewer <= states
    assert fewer_steps <= steps


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "changes"),
    [
        (Table, {"network": "multiset", "timeouts": 1}),
        (Table, {"network": "fifo", "timeouts": 1}),
        (Table, {"network": "set", "timeouts": 1}),
        (Tireless, {"network": "set"}),
    ],
    ids=["multiset", "fifo", "set", "circles"],
)
def test_reduction_is_sound_on_random_protocols(kind, changes) -> None:
    """Tries forty protocols of each kind, with a crash in every fourth."""
    less = 0
    for number in range(40):
        crash = {"crashes": 1, "crashable": ("a",)} if number % 4 == 0 else {}
        model = drawn(Random(number), kind, **changes, **crash)
        if explore(model, states=1_500).exhausted:
            locals_, ends, _, states, _ = seen(model, reduction=False)
            fewer_locals, same_ends, _, fewer, _ = seen(model, reduction=True)
            assert fewer_locals == locals_, number
            assert same_ends == ends, number
            less += fewer < states
    assert less >= 10


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("model", "name"),
    [
        (single_copy(servers=2, keep_ignored=False), "linearizable"),
        (single_copy(servers=2, clients=3, keep_ignored=False), "linearizable"),
    ],
)
def test_reduction_finds_history_violations(model: Model, name: str) -> None:
    verdicts = [explore(model, reduction=on).results[name].verdict for on in (False, True)]
    assert verdicts == ["violated", "violated"]


def test_reduction_skips_interleavings_of_independent_nodes() -> None:
    """Three independent nodes have 5³ states, but one interleaving of 3·4 + 1 states suffices."""
    model = MODELS["calls"]()
    *_, states, steps = seen(model, reduction=False)
    *_, fewer, fewer_steps = seen(model, reduction=True)
    assert (states, fewer) == (125, 13)
    assert (steps, fewer_steps) == (3 * 4 * 25, 12)


@pytest.mark.slow
def test_reduced_state_counts_of_two_phase_commit() -> None:
    """The counts of benchmarks/README.md."""
    plain, reduced = explore(two_phase(5)), explore(two_phase(5), reduction=True)
    assert (plain.unique, plain.generated) == (8_832, 37_345)
    assert (reduced.unique, reduced.generated) == (4_060, 5_464)
    assert plain.verdict.verdict == reduced.verdict.verdict == "ok"
    assert "were partly expanded" in reduced.notes[0]


def test_a_violation_is_found_in_the_reduced_search_too() -> None:
    for rms in (2, 3):
        found = explore(hasty(rms), reduction=True)
        assert found.results["consistent"].verdict == "violated"
        states = [
            s.step.after.state for s in found.paths["consistent"].steps if s.step.node[0] == "r"
        ]
        assert {Rm.COMMITTED, Rm.ABORTED} <= set(states)


@pytest.mark.parametrize("rms", [1, 2, 3])
def test_every_local_state_that_breaks_a_property_is_found(rms: int) -> None:
    """The full and the reduced search both reach whichever local state is forbidden."""
    for wanted in Rm:
        check = each("never", lambda p, wanted=wanted: getattr(p, "state", None) is not wanted)
        model = two_phase(rms, properties=(check,))
        assert explore(model, reduction=True).results["never"].verdict == "violated"


def test_unstable_global_invariant_is_unknown() -> None:
    """An unstable global invariant could be violated in a state that the reduction skips."""
    fleeting = always("two at once", lambda s: True)
    found = explore(two_phase(2, properties=(fleeting,)), reduction=True)
    assert found.results["two at once"].verdict == "unknown"


def test_persistent_set_includes_potential_senders() -> None:
    """Initially the transaction manager may send an abort to any node, so all are dependent."""
    space = StateSpace(two_phase(2))
    search = _ReducedSearch(SearchState(space, PropertyChecker(space), Budget()))
    code = space.initial_states()[0]
    enabled = search._enabled_transitions(code)
    assert search.persistent_sets.find_smallest(code, enabled) == {0, 1, 2}
    # Once it has aborted, nobody sends anything that matters any more: one RM is enough.
    aborted = next(
        after for step, after in space.steps_and_successors(code) if space.steps[step].node == "tm"
    )
    enabled = search._enabled_transitions(aborted)
    assert search.persistent_sets.find_smallest(aborted, enabled) in ({1}, {2})


@pytest.mark.parametrize(
    "changes", [{"messages": 3}, {"record": lambda h, s: h}, {"partitions": 1}]
)
def test_models_whose_steps_don_t_commute_are_refused(changes) -> None:
    with pytest.raises(FieldError, match=r"reduction|independent of step order"):
        explore(two_phase(2, **changes), reduction=True)


def test_reduction_requires_bfs() -> None:
    with pytest.raises(FieldError, match="bfs, the only strategy that supports partial-order"):
        explore(two_phase(2), reduction=True, strategy="dfs")


@pytest.mark.slow
@pytest.mark.long
def test_reduction_preserves_a_raft_election_with_a_crash() -> None:
    """Two candidates, terms up to 2: all schedules, with and without the reduction."""
    model = election(3, crashes=1, timeouts={"n1": 1, "n2": 1}, history_commutes=True)
    plain, reduced = explore(model), explore(model, reduction=True)
    assert plain.exhausted and reduced.exhausted
    assert (plain.unique, plain.generated) == (130_996, 617_617)
    assert (reduced.unique, reduced.generated) == (108_359, 284_166)
    assert plain.local_states == reduced.local_states == 84
    assert {n: r.verdict for n, r in plain.results.items()} == {
        n: r.verdict for n, r in reduced.results.items()
    }
