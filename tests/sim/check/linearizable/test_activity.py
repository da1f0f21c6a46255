"""The minimum of activity that the checks of histories share, and the rules that they report."""

from __future__ import annotations

import pytest

import splitbrain as sb
from splitbrain.protocols.values import Map
from splitbrain.scenarios.checks.stores.histories import consistency_obligations
from splitbrain.scenarios.checks.violation_kinds import failure_kind
from splitbrain.sim.check.consistency_models import models_for_history_kind
from splitbrain.sim.check.linearizable import Model
from splitbrain.sim.check.transactions.checker import isolation_obligations
from splitbrain.sim.history import Operation


def history(*steps):
    """Build operations, one after the other, from (op, key, value, result[, kind[, client]])."""

    def operation(n, op, key, value, result, kind="ok", client="a"):
        return Operation(n, client, 10 * n, 10 * n + 5, kind, op, key, value, result)

    return [operation(n, *step) for n, step in enumerate(steps)]


def result_of(steps, model, name="linearizable"):
    return sb.check_history(history(*steps), model, consistency=name, within=0).results[name]


def put(value, kind="ok", key="x", client="a"):
    return "put", key, value, None, kind, client


def get(result, kind="ok", key="x", client="a"):
    return "get", key, None, result, kind, client


def txn(*steps, kind="ok"):
    asked = tuple((name, key, None if name == "r" else value) for name, key, value in steps)
    return "txn", None, asked, steps if kind == "ok" else None, kind


@pytest.mark.parametrize(
    "steps",
    [
        [put(1), put(2)],
        [put(1), get(None, "info"), get(None, "fail")],
        [put(1, "fail"), get(None), get(None)],
        [put(1, "info"), get(None), get(None)],
        [get(None), get(None), put(1)],
        [put(1), get(None, key="y"), get(None, key="y")],
        [get(None), get(None)],
        [put(1, "fail"), ("cas", "x", (1, 2), False)],
    ],
)
@pytest.mark.parametrize("name", models_for_history_kind("operations"))
def test_a_history_that_a_discarding_store_could_produce_is_unknown(steps, name):
    result = result_of(steps, "kv", name)
    assert (result.verdict, result.counts["observed-state"]) == ("unknown", 0)


@pytest.mark.parametrize(
    ("model", "steps"),
    [
        ("kv", [put(1), get(1)]),
        ("kv", [put(1, "info"), get(1)]),
        ("kv", [put(1), ("delete", "x", None, None), get(None)]),
        ("kv", [put(1), ("cas", "x", (1, 2), True)]),
        ("queue", [("enqueue", None, 1, None), ("dequeue", None, None, 1)]),
        ("lock", [("acquire", None, None, True)]),
        ("counter", [("add", None, 1, 1)]),
        ("counter", [("add", None, 1, None), ("read", None, None, 1)]),
        (
            "set",
            [
                *(("add", None, 1, None), ("add", None, 2, None), ("remove", None, 2, None)),
                ("contains", None, 2, False),
            ],
        ),
    ],
)
def test_one_result_that_depends_on_the_state_suffices(model, steps):
    result = result_of(steps, model)
    assert (result.verdict, result.counts["observed-state"]) == ("ok", 1)


def apply(state, call):
    if call.op == "peek":
        return state, state
    return call.value, state if call.op == "swap" else "stored"


CELL = Model.machine("cell", None, apply)
DOUBLE = Model.machine("double", None, lambda state, call: (state, 2 * call.value))
ANYTHING = Model("anything", 0, lambda state, call, result: (True, state))
STACK = Model.machine(  # raises on the empty stack, where no linearization pops
    "stack", (), lambda s, call: ((*s, call.value), None) if call.value else (s[:-1], s[-1])
)


@pytest.mark.parametrize(
    ("model", "steps", "verdict"),
    [
        (CELL, [("store", None, 1, "stored"), ("store", None, 2, "stored")], "unknown"),
        (CELL, [("store", None, 1, "stored"), ("peek", None, None, 1)], "ok"),
        (CELL, [("swap", None, 1, None), ("peek", None, None, None, "info")], "unknown"),
        (CELL, [("swap", None, 1, None), ("swap", None, 2, 1)], "ok"),
        (DOUBLE, [("double", None, 2, 4)], "ok"),
        (ANYTHING, [("write", None, 1, None), ("read", None, None, 2)], "unknown"),
        (STACK, [("push", None, 1, None), ("pop", None, None, 1)], "ok"),
    ],
)
def test_a_users_model_shows_which_results_it_constrains(model, steps, verdict):
    assert result_of(steps, model).verdict == verdict


@pytest.mark.parametrize(
    ("name", "update", "read"),
    [
        ("set", ("add", None, 1, None), ("read", None, None, ())),
        ("counter", ("add", None, 1, None), ("read", None, None, 0)),
        ("total-queue", ("enqueue", None, 1, None), ("drain", None, None, ())),
        ("bank", ("transfer", None, 1, None), ("read", None, None, Map({0: 5, 1: 5}))),
    ],
)
@pytest.mark.parametrize("kind", ["fail", "info"])
def test_a_workload_whose_updates_never_succeed_is_unknown(name, update, read, kind):
    result = result_of([(*update, kind), read, read], None, name)
    assert (result.verdict, result.rule) == ("unknown", "observed-state")


@pytest.mark.parametrize("name", models_for_history_kind("transactions"))
@pytest.mark.parametrize(
    ("steps", "rule"),
    [
        ([txn(("w", "x", 1), kind="fail")], "committed-transactions"),
        ([txn(("w", "x", 1)), txn(("w", "x", 2))], "observed-state"),
        ([txn(("w", "x", 1), kind="fail"), txn(("r", "x", None))], "observed-state"),
    ],
)
def test_isolation_needs_a_committed_read_of_a_written_key(name, steps, rule):
    result = result_of(steps, "txn", name)
    assert (result.verdict, result.rule) == ("unknown", rule)


@pytest.mark.parametrize(("reader", "premises", "verdict"), [("a", 1, "ok"), ("b", 0, "unknown")])
def test_a_session_guarantee_requires_its_premise(reader, premises, verdict):
    result = result_of([put(1), get(1, client=reader)], "kv", "read-your-writes")
    assert (result.verdict, result.skipped) == (verdict, ())
    assert result.counts["read-your-writes"] == premises


@pytest.mark.parametrize(
    ("name", "rule", "kind"),
    [
        ("linearizable", "linearizable", "linearizable"),
        ("sequential", "WriteCOInitRead", "sequential: not sequentially consistent"),
        ("causal", "WriteCOInitRead", "causal"),
        ("pram", "pram", "pram"),
        ("read-your-writes", "read-your-writes", "read-your-writes"),
    ],
)
def test_a_lost_write_has_a_rule_a_kind_and_both_operations(name, rule, kind):
    result = result_of([put(1), get(None)], "kv", name)
    assert (result.rule, failure_kind(name, result)) == (rule, kind)
    assert [o.op for o in result.counterexample.operations] == ["put", "get"]
    assert rule in [one.id for one in consistency_obligations(name)]


def test_an_isolation_anomaly_is_the_rule():
    result = result_of([txn(("w", "x", 1), kind="fail"), txn(("r", "x", 1))], "txn", "serializable")
    assert result.rule == "G1a" and result.obligation in isolation_obligations("serializable")
    assert failure_kind("serializable", result) == "serializable: not serializable"
