"""Workload checkers and search-free linearizability, against examples and brute force."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import combinations
from random import Random
from typing import Any

import pytest

import splitbrain as sb
from splitbrain.sim.check.linearizable import MODELS, ModelError, check
from splitbrain.sim.check.workloads.checker import check_workload
from splitbrain.sim.history import History, Operation, parse_literal
from tests.sim.check.linearizable.histories import consistency_of

UPDATES = ("add", "remove", "append", "enqueue", "transfer", "write", "cas")
SEEDS = 400


def serial(text: str) -> History:
    """Parse ``add 1; ?add 2; !add 3; read [1]``, where ? is indeterminate and ! failed."""
    operations = []
    for n, step in enumerate(text.split("; ")):
        kind: Any = {"?": "info", "!": "fail"}.get(step[0], "ok")
        op, _, literal = step.lstrip("?!").partition(" ")
        field = {"value" if op in UPDATES else "result": parse_literal(literal)}
        operations.append(Operation(n, f"c{n}", 2 * n, 2 * n + 1, kind, op, **field))
    return History.of(operations, unit="event")


@pytest.mark.parametrize(
    ("name", "text", "verdict", "why"),
    [
        ("set", "add 4; read []; ?add 5; ?add 6; read [6 4]", "ok", "final read"),
        ("set", "add 4; add 5; read [5]", "violated", "lost elements: 4"),
        ("set", "?add 4; read [4]; read []", "violated", "lost elements: 4"),
        ("set", "!add 4; read [4]", "violated", "unexpected elements: 4"),
        ("set", "add 1; read [true]", "violated", "unexpected elements: True"),
        ("set", "add 4; read [4 4]", "violated", "duplicate elements: 4"),
        ("set", "add 4; ?read", "unknown", "never read"),
        ("set", "read []; add 4", "unknown", "end with a read"),
        ("counter", "add 4; ?add -3; !add 9; read 1; read 4", "ok", "between"),
        ("counter", "add 4; ?add 3; read 8", "violated", "4 to 7"),
        ("counter", "add 4", "unknown", "never read"),
        (None, "read {0 7 1 2}; ?transfer; read {0 4 1 5}", "ok", "bank: every read"),
        (None, "read {0 7 1 2}; read {0 7 1 5}", "violated", "rose from 9 to 12"),
        ("all", "read [7 2]; transfer; read [10 -1]", "violated", "negative balance: 1"),
        ("bank-total", "read [7 2]; read [10 -1]", "ok", "same total"),
        ("bank", "read [0.1 0.2]; read [0.3 0]", "ok", "same total"),
        ("bank", "read [7 0]; read [7 nil]", "violated", "without a balance: 1"),
        ("bank", "transfer; read [7 2]", "unknown", "only once"),
        ("bank", "read {}; read {}", "unknown", "no balance"),
        (None, "enqueue 4; enqueue 5; dequeue 5; drain [4 4]", "ok", "total-queue: "),
        (None, "enqueue 4; enqueue 4; drain [4]", "violated", "lost elements: 4"),
        (None, "enqueue 4; drain [4 5]", "violated", "unexpected elements: 5"),
        (None, "enqueue 4; ?dequeue; drain []", "unknown", "indeterminate"),
        (None, "enqueue 4; enqueue 5; ?dequeue; drain []", "violated", "lost"),
        ("total-queue", "enqueue 4", "unknown", "end with a drain"),
        (None, "generate 4; ?generate; generate 5", "ok", "unique-ids: "),
        (None, "generate 4; generate 5; generate 4", "violated", "duplicate id: 4"),
        ("eventual", "add 4; add 5; read [5 4]; read #{4 5}", "ok", "agree"),
        ("eventual", "add 4; add 5; read [5]; read [5]", "violated", "lost elements: 4"),
        ("eventual", "add 4; remove 4; read []; read []", "ok", "agree"),
        ("eventual", "add 4; add 5; read 20; read 20", "violated", "total 9"),
        ("eventual", "append 4; read [4 4]; read [4 4]", "violated", "unexpected elements: 4"),
        ("eventual", "write 4; cas [4 5]; read 6; read 6", "violated", "never written"),
    ],
)
def test_verdict(name: str | None, text: str, verdict: str, why: str) -> None:
    result = sb.check_history(serial(text), consistency=name).verdict
    assert result.verdict == verdict and why in result.why, result


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("set", "add 4; read []; read [4]"),
        ("counter", "?add 1; read 1; read 0"),
        ("counter", "?add 2; ?add 5; read 4"),
        ("total-queue", "enqueue 4; enqueue 5; dequeue 5; dequeue 4"),
    ],
)
def test_a_workload_invariant_does_not_pass_the_default_check(name: str, text: str) -> None:
    assert sb.check_history(serial(text), consistency=name).passed
    assert sb.check_history(serial(text)).results["linearizable"].verdict == "violated"


def test_a_user_model_with_a_built_in_name_is_searched() -> None:
    model = replace(MODELS["set"], step=lambda state, call, result: (False, state))
    assert sb.check_history(serial("add 4; read [4]"), model).verdict.verdict == "violated"


def test_a_bank_takes_a_total_or_opening_balances() -> None:
    history = serial("transfer; read {0 7 1 2}")
    assert sb.check_history(history, initial=9).passed
    assert "fell from 10 to 9" in sb.check_history(history, initial=10).verdict.why
    assert "unexpected accounts: 1" in sb.check_history(history, initial={0: 9}).verdict.why
    with pytest.raises(ValueError, match="expected 'bank'"):
        sb.check_history(history, consistency="linearizable")
    with pytest.raises(ValueError, match="needs model 'bank', got 'kv'"):
        sb.check_history(history, "kv", consistency="bank")


@pytest.mark.parametrize(
    ("name", "text"),
    [("set", "remove 4"), ("set", "read 4"), ("bank", "read"), ("unique-ids", "generate")],
)
def test_operations_that_do_not_fit_are_refused(name: str, text: str) -> None:
    with pytest.raises(ModelError, match="expected"):
        check_workload(serial(text), name)


def test_timeouts_cause_no_search() -> None:
    adds = "; ".join(f"{'?' * (n % 2)}add {n}" for n in range(90))
    kept = [n for n in range(90) if n % 6 != 1]
    assert sb.check_history(serial(f"{adds}; read {kept}"), budget=10).passed
    lossy = sb.check_history(serial(f"{adds}; read {kept[1:]}"), budget=10)
    assert "lost elements: 0" in lossy.verdict.why


def drawn(rng: Random, model: str, amounts: tuple[int, ...] = (1,)) -> History:
    """Draw a small concurrent history with tied timestamps and sometimes wrong results."""
    free, held, operations = [0, 0, 0], [], []
    for n in range(rng.randint(2, 8)):
        client = rng.randrange(3)
        start = max(free[client], n - rng.randrange(4))
        free[client] = end = start + rng.randrange(4)
        kind: Any = rng.choice(["ok"] * 5 + ["info", "info", "fail"])
        value = rng.choice(amounts) if model == "counter" else rng.choice([n] * 9 + [0])
        seen = [one for one in held if rng.random() < 0.85]
        call: tuple[Any, ...]
        if rng.random() < 0.5:
            held += [value] * (kind == "ok" or rng.random() < 0.5)
            call = "enqueue" if model == "queue" else "add", None, value
        elif model == "queue":
            call = "dequeue", None, None, held.pop(0) if seen else None
        else:
            call = "read", None, None, sum(seen) if model == "counter" else frozenset(seen)
        operations.append(Operation(n, f"c{client}", start, end, kind, *call))
    return History.of(operations, model=model)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "amounts"),
    [("set", ()), ("queue", ()), ("counter", (1,)), ("counter", (3,)), ("counter", (1, 2, -2))],
)
def test_default_check_agrees_with_exhaustive_search(model: str, amounts: tuple[int, ...]) -> None:
    verdicts: Counter[str] = Counter()
    for seed in range(SEEDS):
        history = drawn(Random(seed), model, amounts)
        expected = check(history).verdict
        assert sb.check_history(history).verdict.verdict == expected, seed
        verdicts[expected] += 1
    assert min(verdicts["ok"], verdicts["violated"]) > SEEDS // 20


@pytest.mark.moderate
def test_counter_bounds_agree_with_every_subset_of_adds() -> None:
    for seed in range(SEEDS):
        history = drawn(Random(seed), "counter", (1, 2, -2))
        adds: list[Any] = [o for o in history if o.op == "add" and o.kind != "fail"]
        legal = []
        for read in (o for o in history if o.op == "read" and o.kind == "ok"):
            totals = [
                sum(o.value for o in chosen)
                for size in range(len(adds) + 1)
                for chosen in combinations([o for o in adds if o.start <= read.end], size)
                if all(o in chosen for o in adds if o.kind == "ok" and o.end < read.start)
            ]
            legal.append(min(totals) <= read.result <= max(totals))
        expected = "unknown" if not legal else "ok" if all(legal) else "violated"
        assert consistency_of(check_workload(history, "counter")) == expected, seed


@pytest.mark.moderate
@pytest.mark.parametrize(("name", "op"), [("set", "read"), ("total-queue", "drain")])
def test_final_contents_agree_with_every_outcome_of_the_timeouts(name: str, op: str) -> None:
    for seed in range(SEEDS):
        rng = Random(seed)
        history = drawn(rng, "set" if name == "set" else "queue")
        adds = [replace(o, value=o.id) for o in history if o.op in UPDATES]
        final = frozenset(o.value for o in adds if rng.random() < 0.8)
        timeouts = [o.value for o in adds if o.kind == "info"]
        legal = any(
            final == {*chosen, *(o.value for o in adds if o.kind == "ok")}
            for size in range(len(timeouts) + 1)
            for chosen in combinations(timeouts, size)
        )
        history = History.of([*adds, Operation(9, "last", 90, 91, "ok", op, result=final)])
        assert consistency_of(check_workload(history, name)) == ("ok" if legal else "violated"), (
            seed
        )
