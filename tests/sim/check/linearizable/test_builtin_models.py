"""Built-in and user-defined data-type models, and model inference."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.protocols.values import Map
from splitbrain.sim.check.linearizable import (
    MODELS,
    PENDING,
    Call,
    Model,
    ModelError,
    analyse_history,
    check,
    guess_model,
    lookup_builtin_model,
)
from splitbrain.sim.history import History, Operation

LIST = ((":r", 1, None), (":w", 2, 3))
READ = ((":r", 1, (2,)), (":w", 2, 3))


def run(model: str, *steps: tuple[str, Any, Any], client: str = "c", key: Any = None) -> str:
    """Return the verdict for one client's sequence of (operation, value, result)."""
    operations = [
        Operation(n, client, 10 * n, 10 * n + 5, "ok", op, key, value, result)
        for n, (op, value, result) in enumerate(steps)
    ]
    return check(operations, model).verdict


@pytest.mark.parametrize(
    ("model", "steps"),
    [
        ("register", [("read", None, None), ("write", 3, None), ("read", None, 3)]),
        ("cas-register", [("write", 1, None), ("cas", (1, 2), True), ("read", None, 2)]),
        ("cas-register", [("write", 1, None), ("cas", (3, 2), False), ("read", None, 1)]),
        ("kv", [("get", None, None), ("append", "a", "a"), ("append", "b", None)]),
        ("kv", [("put", "a", None), ("append", "b", "ab"), ("get", None, "ab")]),
        ("kv", [("put", 7, None), ("append", "b", None), ("get", None, 7)]),
        ("kv", [("delete", None, False), ("put", 1, None), ("delete", None, True)]),
        ("kv", [("cas", (None, "x"), True), ("cas", (None, "y"), False), ("get", None, "x")]),
        ("append", [("append", 1, None), ("append", 2, None), ("read", None, (1, 2))]),
        ("queue", [("enqueue", 1, None), ("enqueue", 2, None), ("dequeue", None, 1)]),
        ("queue", [("dequeue", None, None), ("enqueue", 1, None), ("dequeue", None, 1)]),
        ("set", [("add", 1, True), ("add", 1, False), ("add", 2, None), ("read", None, (2, 1))]),
        ("set", [("contains", 1, False), ("add", 1, None), ("remove", 1, True)]),
        ("lock", [("acquire", None, True), ("release", None, True), ("acquire", None, True)]),
        ("lock", [("acquire", None, 4), ("acquire", None, 4), ("holder", None, ("c", 4))]),
        (
            "lock",
            [("acquire", ("a", 0), 4), ("acquire", ("b", 0), None), ("release", ("a", 4), True)],
        ),
        ("lock", [("acquire", "a", 4), ("release", ("a", 3), False), ("holder", None, ("a", 4))]),
        ("lock", [("holder", None, None), ("release", None, False)]),
        ("lock", [("acquire", None, 4), ("release", 3, False), ("release", 4, True)]),
        ("lock", [("acquire", 7, True), ("release", 8, False), ("release", 7, True)]),
        ("counter", [("add", 2, 2), ("add", None, 3), ("read", None, 3)]),
        ("counter", [("add", 2.0, None), ("read", None, 2)]),
        ("register", [("write", 3, None), ("read", None, 3.0)]),
        ("append", [("read", None, None), ("append", True, None), ("read", None, (True,))]),
        ("txn", [("txn", ((":append", 1, 2),), ((":append", 1, 2),)), ("txn", LIST, READ)]),
    ],
)
def test_legal_sequences_are_accepted(model: str, steps: list[tuple[str, Any, Any]]) -> None:
    assert run(model, *steps) == "ok"


@pytest.mark.parametrize(
    ("model", "steps"),
    [
        ("register", [("write", 3, None), ("read", None, 4)]),
        ("register", [("write", 3, None), ("write", 4, None), ("read", None, 3)]),
        ("cas-register", [("write", 1, None), ("cas", (3, 2), True)]),
        ("cas-register", [("write", 1, None), ("cas", (1, 2), False)]),
        ("kv", [("append", "a", None), ("append", "b", "b")]),
        ("kv", [("put", 1, None), ("delete", None, False)]),
        ("kv", [("put", 1, None), ("delete", None, True), ("get", None, 1)]),
        ("append", [("append", 1, None), ("append", 2, None), ("read", None, (2, 1))]),
        ("queue", [("enqueue", 1, None), ("enqueue", 2, None), ("dequeue", None, 2)]),
        ("queue", [("enqueue", 1, None), ("dequeue", None, None)]),
        ("queue", [("enqueue", 1, None), ("dequeue", None, 1), ("dequeue", None, 1)]),
        ("set", [("add", 1, True), ("add", 1, True)]),
        ("set", [("add", 1, None), ("read", None, (1, 1))]),
        ("lock", [("acquire", None, True), ("acquire", None, True)]),
        ("lock", [("acquire", "a", True), ("acquire", "b", True)]),
        ("lock", [("acquire", "a", 4), ("release", ("a", 4), True), ("acquire", "b", 4)]),
        ("lock", [("acquire", "a", 4), ("release", ("a", 3), True)]),
        ("lock", [("acquire", None, 4), ("release", 3, True)]),
        ("lock", [("acquire", "a", 4), ("holder", None, ("b", 4))]),
        ("lock", [("acquire", "a", 4), ("holder", None, None)]),
        ("counter", [("add", 2, None), ("read", None, 3)]),
        ("register", [("write", 1, None), ("read", None, True)]),
        ("register", [("write", 3, None), ("read", None, "3")]),
        ("kv", [("put", 0, None), ("get", None, False)]),
        ("set", [("add", 1, None), ("read", None, (True,))]),
        ("txn", [("txn", LIST, READ)]),
    ],
)
def test_illegal_sequences_are_violations(model: str, steps: list[tuple[str, Any, Any]]) -> None:
    assert run(model, *steps) == "violated"


def test_token_of_an_indeterminate_acquire_is_learned_later() -> None:
    lost = Operation(0, "a", 0, None, "info", "acquire", None, ("a", 0))

    def holder(at: int, told: Any) -> Operation:
        return Operation(at, f"r{at}", at, at + 5, "ok", "holder", None, None, told)

    assert check([lost, holder(10, ("a", 3)), holder(20, ("a", 3))], "lock").verdict == "ok"
    assert check([lost, holder(10, ("a", 3)), holder(20, ("a", 4))], "lock").verdict == "violated"
    assert check([lost, holder(10, None), holder(20, ("a", 4))], "lock").verdict == "ok"
    assert check([lost, holder(10, ("a", 4)), holder(20, None)], "lock").verdict == "violated"


def test_true_is_not_the_token_1() -> None:
    assert run("lock", ("acquire", "a", True), ("acquire", "a", 1)) == "ok"
    assert run("lock", ("acquire", "a", 1), ("acquire", "a", True)) == "violated"


def test_keys_are_independent() -> None:
    put = Operation(0, "a", 0, 5, "ok", "put", "x", 1)
    get = Operation(1, "a", 10, 15, "ok", "get", "y", None, None)
    again = Operation(2, "a", 20, 25, "ok", "get", "x", None, 1)
    assert check([put, get, again], "kv").verdict == "ok"


def test_every_model_has_operations_and_a_description() -> None:
    for name, model in MODELS.items():
        assert model.name == name
        assert model.about
        assert set(model.reads) <= set(model.ops)


@pytest.mark.parametrize(
    ("ops", "name"),
    [
        (("read", "write"), "cas-register"),
        (("read", "cas"), "cas-register"),
        (("put", "get"), "kv"),
        (("dequeue",), "queue"),
        (("release", "acquire"), "lock"),
        (("append", "read"), "append"),
        (("txn",), "txn"),
    ],
)
def test_a_model_is_guessed_where_only_one_fits(ops: tuple[str, ...], name: str) -> None:
    assert guess_model(ops).name == name


def test_results_distinguish_a_set_from_a_counter() -> None:
    def read(answer: Any) -> list[Operation]:
        ops = [("add", 1, None), ("read", None, answer)]
        return [
            Operation(n, "c", n * 9, n * 9 + 1, "ok", *(op, None, *rest))
            for n, (op, *rest) in enumerate(ops)
        ]

    assert analyse_history(read((1,))).model == "set"
    assert analyse_history(read(1)).model == "counter"
    with pytest.raises(ModelError, match="match set or counter"):
        analyse_history(read(None))


def test_collection_reads_are_not_inferred_as_a_register() -> None:
    write = Operation(0, "c", 0, 1, "ok", "write", None, 1)
    read = Operation(1, "c", 2, 3, "ok", "read", None, None, (1,))
    with pytest.raises(
        ModelError, match="each write has one value, but each read returns a collection"
    ):
        check([write, read])
    assert check([write, read], "register").verdict == "violated"


def test_ambiguous_model_is_not_inferred() -> None:
    with pytest.raises(ModelError, match=r"\(read\) match register or cas-register or append"):
        guess_model(("read",))
    with pytest.raises(
        ModelError, match=r"\(add, read\) match set or counter; specify one of: register"
    ):
        guess_model(("add", "read"))
    with pytest.raises(ModelError, match="match no built-in model"):
        guess_model(("transfer",))


def test_empty_history_is_not_reported_as_ambiguous() -> None:
    with pytest.raises(ModelError, match="no operation was recorded"):
        guess_model(())


def test_a_misspelt_model_gets_a_hint() -> None:
    with pytest.raises(ModelError, match=r"unknown model 'register_'.*did you mean 'register'\?"):
        lookup_builtin_model("register_")


@pytest.mark.parametrize(
    ("model", "op", "value", "result", "says"),
    [
        (
            "kv",
            "read",
            None,
            None,
            "is a 'read', which model 'kv' does not have; expected one of: get",
        ),
        ("cas-register", "cas", 3, True, r"cas takes \[expected, new\], got 3"),
        ("kv", "append", 3, None, "append to a key takes a string"),
        ("queue", "enqueue", None, None, "dequeue returns when the queue is empty"),
        ("set", "read", None, 3, "a read of a set must return a list"),
        ("counter", "add", "x", None, "add takes an integer"),
        ("register", "read", Map({"k": 1}), 1, "a read of a register takes no value"),
        ("txn", "txn", ((":inc", 1, 2),), None, r"a txn must be a list of \[:r key nil\]"),
        ("lock", "acquire", ("a", 5000), True, "locks with leases are not modelled"),
        ("lock", "release", ("a", "t"), True, "token in the argument must be an integer"),
        ("lock", "holder", None, "a", r"'holder' must return \(owner, token\) or None"),
        ("register", "write", [1], None, "a mutable key, value or result"),
    ],
)
def test_malformed_operation_raises_model_error(
    model: str, op: str, value: Any, result: Any, says: str
) -> None:
    operation = Operation(7, "c", 0, 1, "ok", op, None, value, result, 12)
    with pytest.raises(ModelError, match=says) as caught:
        check([operation], model)
    assert "operation 7 (line 12)" in str(caught.value)


@pytest.mark.parametrize(("model", "initial"), [("counter", "x"), ("queue", 3), ("kv", [])])
def test_invalid_initial_value_is_rejected(model: str, initial: Any) -> None:
    operation = Operation(0, "c", 0, 1, "ok", MODELS[model].ops[0], None, "a")
    with pytest.raises(ModelError, match="the initial value"):
        check(History((operation,), model=model, initial=(True, initial)))


def test_initial_value_affects_the_verdict() -> None:
    read = Operation(0, "c", 0, 1, "ok", "read", None, None, 7)
    assert check(History((read,), model="register", initial=(True, 7))).verdict == "ok"
    assert check(History((read,), model="register")).verdict == "violated"


def test_user_defined_model_is_checked() -> None:
    def apply(state: int, call: Call) -> tuple[int, int]:
        return max(state, call.value), max(state, call.value)

    largest = Model.machine("largest", 0, apply, ops=("see",))

    def see(at: int, value: int, result: int) -> Operation:
        return Operation(at, "c", at, at + 1, "ok", "see", None, value, result)

    assert check([see(0, 5, 5), see(10, 3, 5)], largest).verdict == "ok"
    assert check([see(0, 5, 5), see(10, 3, 3)], largest).verdict == "violated"


def test_a_model_that_raises_is_not_silenced() -> None:
    def step(state: Any, call: Call, result: Any) -> tuple[bool, Any]:
        raise ZeroDivisionError

    operation = Operation(0, "c", 0, 1, "ok", "x")
    with pytest.raises(ZeroDivisionError):
        check([operation], Model("broken", 0, step))


def test_pending_prints_and_pickles_as_itself() -> None:
    import pickle

    assert repr(PENDING) == "PENDING"
    assert pickle.loads(pickle.dumps(PENDING)) is PENDING
