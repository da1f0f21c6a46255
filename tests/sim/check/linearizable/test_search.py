"""The linearizability search against brute force, for all models and with tied timestamps."""

from __future__ import annotations

from random import Random
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from splitbrain.sim.check.linearizable import (
    MODELS,
    Budget,
    Call,
    Failure,
    Model,
    ModelError,
    analyse_history,
    as_single_object_model,
    check,
)
from splitbrain.sim.check.linearizable.search import Search
from splitbrain.sim.check.linearizable.search_input import SearchInput, operations_to_linearize
from splitbrain.sim.history import Operation
from tests.sim.check.linearizable.histories import brute_force, drawn, explains, recorded

each_model = pytest.mark.parametrize("name", MODELS)


def searched(operations: list[Operation], model: Model, turn: int = 10**6) -> Search:
    search = Search(SearchInput(operations_to_linearize(operations, model), model))
    while search.run(turn) is None:
        pass
    return search


@pytest.mark.slow
@each_model
@settings(max_examples=150, deadline=None)
@given(data=st.data())
def test_the_search_agrees_with_brute_force(name: str, data: st.DataObject) -> None:
    model = MODELS[name]
    operations = data.draw(drawn(name))
    search = searched(operations, model)
    assert search.found == brute_force(operations, model)
    if search.found:
        order = [search.problem.tasks[n].operation for n in search.current_linearization()]
        assert explains(order, operations, model)


@pytest.mark.slow
@each_model
@settings(max_examples=60, deadline=None)
@given(data=st.data())
def test_pausing_and_resuming_does_not_change_the_search(name: str, data: st.DataObject) -> None:
    operations = data.draw(drawn(name))
    one, many = searched(operations, MODELS[name]), searched(operations, MODELS[name], 1)
    assert (one.found, one.furthest, one.steps) == (many.found, many.furthest, many.steps)
    assert one.current_linearization() == many.current_linearization()


def histories_with_a_client_per_operation(name: str) -> st.SearchStrategy[list[Operation]]:
    return drawn(name).map(lambda operations: [on_its_own(o) for o in operations])


def failure_of(operations: list[Operation], model: Model) -> Failure | None:
    with patch("splitbrain.sim.check.linearizable.explain._MAX_CANDIDATE_RESULTS", 1000):
        return analyse_history(operations, model).failure


@pytest.mark.slow
@each_model
@settings(max_examples=100, deadline=None)
@given(data=st.data())
def test_a_failure_is_where_the_longest_prefix_ends(name: str, data: st.DataObject) -> None:
    model = MODELS[name]
    operations = data.draw(histories_with_a_client_per_operation(name))
    if (failure := failure_of(operations, model)) is None:
        return
    culprit = operations.index(failure.operation)
    assert failure.certain
    assert brute_force(as_of(operations, culprit, returned=False), model)
    assert not brute_force(as_of(operations, culprit, returned=True), model)


@pytest.mark.slow
@each_model
@settings(max_examples=100, deadline=None)
@given(data=st.data())
def test_a_failure_has_a_linearization_of_the_history_before_it(
    name: str, data: st.DataObject
) -> None:
    model = MODELS[name]
    operations = data.draw(histories_with_a_client_per_operation(name))
    if (failure := failure_of(operations, model)) is None:
        return
    before = as_of(operations, operations.index(failure.operation), returned=False)
    assert failure.prefix is not None
    # The prefix has the results of operations that were still pending, and `before` does not.
    order = [next(o for o in before if o.id == placed.id) for placed in failure.prefix]
    assert explains(order, before, model)


@pytest.mark.slow
@each_model
@settings(max_examples=100, deadline=None)
@given(data=st.data())
def test_a_failure_offers_only_other_results_that_would_be_linearizable(
    name: str, data: st.DataObject
) -> None:
    model = MODELS[name]
    operations = data.draw(histories_with_a_client_per_operation(name))
    if (failure := failure_of(operations, model)) is None:
        return
    assert failure.complete or model.answer is None
    actual = failure.operation.result
    # The types are compared too, because True == 1.
    assert (type(actual), actual) not in [(type(result), result) for result in failure.possible]
    history = as_of(operations, operations.index(failure.operation), returned=True)
    for result in failure.possible:
        corrected = [with_result(o, result) if o.id == failure.operation.id else o for o in history]
        assert brute_force(corrected, model)


def on_its_own(o: Operation) -> Operation:
    """Give the operation its own client, so that only real time orders it."""
    client = f"{o.client}{o.id}"
    return Operation(o.id, client, o.start, o.end, o.kind, o.op, o.key, o.value, o.result)


def with_result(o: Operation, result: object) -> Operation:
    return Operation(o.id, o.client, o.start, o.end, o.kind, o.op, o.key, o.value, result)


def as_of(operations: list[Operation], at: int, *, returned: bool) -> list[Operation]:
    """Return the history just before, or just after, operation ``at`` completed."""
    culprit = operations[at]
    assert culprit.end is not None
    moment = (culprit.end, at)
    cut = []
    for number, o in enumerate(operations):
        if o.start > culprit.end:
            continue
        ended = o.kind == "ok" and o.end is not None and (o.end, number) < moment
        if o.kind == "fail" or ended or (number == at and returned):
            cut.append(o)
        else:  # still under way
            end = o.end if o.kind == "info" else culprit.end if number == at else o.end
            cut.append(Operation(o.id, o.client, o.start, end, "info", o.op, o.key, o.value))
    return cut


@pytest.mark.slow
@each_model
@pytest.mark.parametrize("seed", range(4))
def test_history_of_an_atomic_object_is_linearizable(name: str, seed: int) -> None:
    model = MODELS[name]
    count = 40 if name == "queue" else 300  # the order of enqueues shows late: hard to search
    operations = recorded(name, model, Random(seed), count, clients=4, lost=0.02)
    result = check(operations, model)
    assert result.verdict == "ok", result


@pytest.mark.moderate
def test_partitioning_does_not_change_the_verdict() -> None:
    model = MODELS["cas-register"]
    for seed in range(60):
        rng = Random(seed)
        operations = []
        for key in "xy":
            for o in recorded("cas-register", model, rng, 4, clients=2):
                answer = (
                    rng.choice([o.result, 1]) if o.op == "read" and o.kind == "ok" else o.result
                )
                operations.append(
                    Operation(
                        o.id, o.client + key, o.start, o.end, o.kind, o.op, key, o.value, answer
                    )
                )
        parts, whole = check(operations, model), check(operations, as_single_object_model(model))
        assert parts.verdict == whole.verdict


@pytest.mark.slow
def test_equal_pending_writes_do_not_multiply_the_work() -> None:
    lost = [Operation(n, f"l{n}", n, None, "info", "write", None, n % 3) for n in range(60)]
    wrong = Operation(60, "r", 100, 101, "ok", "read", None, None, 9)
    analysis = analyse_history([*lost, wrong], "cas-register", Budget(30_000))
    assert analysis.result.verdict == "violated"
    assert analysis.search_step_count < 30_000


def test_read_that_changes_the_state_raises() -> None:
    def step(state: int, call: Call, result: object) -> tuple[bool, int]:
        return True, state + 1

    sees = Operation(0, "c", 0, 1, "ok", "see")
    with pytest.raises(ModelError, match="'see' read-only, but"):
        check([sees], Model("wrong", 0, step, reads=("see",)))


def test_explanation_can_be_disabled() -> None:
    write = Operation(0, "a", 0, 1, "ok", "write", None, 1)
    read = Operation(1, "b", 5, 6, "ok", "read", None, None, 2)
    failure = analyse_history([write, read], "register", Budget(explain=0)).failure
    assert failure is not None
    assert (failure.operation, failure.prefix, failure.certain) == (read, None, False)
    assert "or a later one cannot be linearized" in failure.summary_sentence()
