"""The linearizability checker's budgets, scheduling, evidence and counterexamples."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest

from splitbrain.sim.check.linearizable import MODELS, Analysis, Budget, analyse_history, check
from splitbrain.sim.check.result import Ok, Unknown, Violated
from splitbrain.sim.history import History, Operation
from tests.sim.check.linearizable.histories import consistency_of, explains, recorded


def op(
    number: int, client: str, start: int, end: int, name: str, value: object, result: object = None
) -> Operation:
    return Operation(number, client, start, end, "ok", name, "x", value, result)


STALE = [
    op(0, "a", 0, 10, "put", 1),
    op(1, "a", 20, 30, "put", 2),
    op(2, "b", 40, 50, "get", None, 1),
]


def hard(count: int, key: str, wrong: bool) -> list[Operation]:
    """Build ``count`` concurrent appends and a read, which is illegal if ``wrong``."""
    adds = [
        Operation(n, f"{key}{n}", 0, 100, "ok", "append", key, "ab"[n % 2], None)
        for n in range(count)
    ]
    text = "ab" * (count // 2) if not wrong else "b" * count
    return [*adds, Operation(count, f"{key}r", 200, 210, "ok", "get", key, None, text)]


def test_ok_includes_evidence() -> None:
    result = check([STALE[0], STALE[2]], "kv")
    assert isinstance(result, Ok)
    assert result.facts() == {
        "model": "kv",
        "operations": 2,
        "returned": 2,
        "objects": 1,
        "steps": 0,
    }


def test_violation_names_client_time_and_reason() -> None:
    result = check(STALE, "kv")
    assert isinstance(result, Violated)
    assert result.counterexample.nodes == ("b",)
    assert result.counterexample.time_us == 50
    assert result.counterexample.explanation == (
        "client b: get('x') → 1 cannot be linearized after the 2 of 3 operations that completed "
        "earlier; it could have returned 2"
    )


def test_failure_is_formatted_as_an_excerpt() -> None:
    late = Operation(3, "c", 45, None, "info", "put", "x", 3)
    failure = analyse_history([*STALE, late], "kv").failure
    assert failure is not None
    assert failure.text() == "\n".join(
        [
            "object 'x': linearized: the 2 of 3 operations that completed earlier",
            "  client a: put('x', 1) → None   [0 µs, 10 µs]",
            "  client a: put('x', 2) → None   [20 µs, 30 µs]",
            "  resulting state: 2",
            "cannot be linearized:",
            "  client b: get('x') → 1   [40 µs, 50 µs]",
            "  it could have returned 2 or 3",
            "concurrent operations:",
            "  client c: put('x', 3) → ?   [45 µs, never returned]",
        ]
    )


def test_exhausted_budget_is_unknown_and_reports_progress() -> None:
    operations = hard(16, "x", wrong=True)
    result = check(operations, "kv", Budget(500))
    assert isinstance(result, Unknown)
    assert result.why == (
        "search budget of 500 steps exhausted: 1 of 1 objects undecided; 16 of the 17 "
        "completed operations of 'x' were linearized"
    )


def test_step_budget_is_deterministic() -> None:
    seen: list[Analysis] = [
        analyse_history(hard(14, "x", wrong=True), "kv", Budget(1000)) for _ in range(2)
    ]
    assert seen[0] == seen[1]
    assert seen[0].search_step_count == 1000


@pytest.mark.moderate
def test_time_budget_stops_the_search() -> None:
    result = check(hard(60, "x", wrong=True), "kv", Budget(10**12, seconds=0.05))
    assert isinstance(result, Unknown)
    assert "search budget of 0.05 s exhausted" in result.why


def test_slow_object_does_not_hide_a_violation_in_another() -> None:
    operations = hard(60, "slow", wrong=True)
    operations += [
        Operation(o.id + 100, o.client, o.start, o.end, o.kind, o.op, "bad", o.value, o.result)
        for o in hard(2, "z", wrong=True)
    ]
    analysis = analyse_history(operations, "kv", Budget(100_000))
    assert analysis.result.verdict == "violated"
    assert analysis.search_step_count < 1000
    assert [part.verdict for part in analysis.parts] == ["unknown", "violated"]


@pytest.mark.parametrize("operations", [[], [Operation(0, "c", 0, None, "info", "put", "x", 1)]])
def test_history_without_completed_operations_is_unknown(operations: list[Operation]) -> None:
    assert isinstance(check(operations, "kv"), Unknown)


@pytest.mark.parametrize(
    ("steps", "seconds", "says"),
    [
        (0, None, "steps must be at least 1, got 0"),
        (1, 0.0, "seconds must be positive or None, got 0.0"),
        (1, float("nan"), "seconds must be positive or None, got nan"),
    ],
)
def test_non_positive_budget_is_rejected(steps: int, seconds: float | None, says: str) -> None:
    with pytest.raises(ValueError, match=says):
        Budget(steps, seconds)


def test_the_order_in_which_operations_are_given_does_not_matter() -> None:
    operations = recorded("kv", MODELS["kv"], Random(3), 60)
    shuffled = Random(1).sample(operations, len(operations))
    result = analyse_history(operations, "kv")
    assert analyse_history(History.of(shuffled), "kv").result == result.result


def test_failed_operations_have_no_effect() -> None:
    failed = Operation(1, "a", 20, 30, "fail", "put", "x", 2)
    assert check([STALE[0], failed, STALE[2]], "kv").verdict == "ok"


def test_indeterminate_operations_may_take_effect_late_or_never() -> None:
    lost = Operation(0, "a", 0, 10, "info", "put", "x", 1)
    reads = [op(1, "b", 20, 30, "get", None, None), op(2, "b", 40, 50, "get", None, 1)]
    assert check([lost, *reads], "kv").verdict == "ok"
    assert consistency_of(check([lost, reads[0]], "kv")) == "ok"
    again = op(3, "b", 60, 70, "get", None, None)
    assert check([lost, *reads, again], "kv").verdict == "violated"


def test_operations_that_touch_are_concurrent() -> None:
    write = op(0, "a", 0, 10, "put", 1)
    assert check([write, op(1, "b", 10, 20, "get", None, None)], "kv").verdict == "ok"
    assert check([write, op(1, "b", 11, 20, "get", None, None)], "kv").verdict == "violated"


def test_back_to_back_operations_of_one_client_stay_ordered() -> None:
    write = op(0, "a", 0, 10, "put", 1)
    assert check([write, op(1, "a", 10, 20, "get", None, None)], "kv").verdict == "violated"
    other = Operation(2, "a", 5, 30, "ok", "get", "y", None, None)
    several = [write, op(1, "a", 10, 20, "get", None, None), other]
    assert check(several, "kv").verdict == "ok"  # it has several at once: nobody can tell


def test_orders_option_reports_every_object() -> None:
    recorded_one = recorded("kv", MODELS["kv"], Random(3), 60)
    good = [replace(o, id=o.id + 1000, key="good") for o in recorded_one]
    worse = [replace(o, id=o.id + 10, key="worse") for o in STALE]
    found = analyse_history([*good, *STALE, *worse], "kv", orders=True)
    assert {part.key: part.verdict for part in found.parts} == {
        "good": "ok",
        "x": "violated",
        "worse": "violated",
    }
    order = next(part.order for part in found.parts if part.key == "good")
    assert order is not None and explains(order, good, MODELS["kv"])
    assert [failure.operation.id for failure in found.failures] == [2, 12]
    assert found.failure is found.failures[0]
    first = analyse_history([*good, *STALE, *worse], "kv")
    assert len(first.failures) == 1 and not any(part.order for part in first.parts)
