"""The all-reduce check, on hand-written observations."""

from __future__ import annotations

from math import inf, nan
from typing import Any

import pytest

from splitbrain.protocols.training.all_reduce import Contributed, Reduced
from splitbrain.sim.check.all_reduce import Record, check_all_reduce_results


def records(inputs: dict[str, Any], result: Any) -> list[Record]:
    entered = [(0, node, Contributed((0, 0), ("a", "b"), v), -1) for node, v in inputs.items()]
    return [*entered, (5, "a", Reduced((0, 0), result), -1)]


@pytest.mark.parametrize(
    ("inputs", "result", "verdict"),
    [
        ({"a": (1, 2), "b": (3, 4)}, (4, 6), "ok"),
        ({"a": (1, 2), "b": (3, 4)}, (6, 4), "violated"),
        ({"a": (1, 2), "b": (3, 4)}, (4,), "violated"),
        ({"a": (1,)}, (1,), "violated"),
        ({"b": (1,)}, (1,), "violated"),
        ({"a": (1,), "b": (1,), "c": (1,)}, (3,), "violated"),
        ({"a": (10**20,), "b": (1,)}, (10**20,), "violated"),
        ({"a": (0.1,), "b": (0.2,)}, (0.3,), "ok"),
        ({"a": (0.1,), "b": (0.2,)}, (0.3001,), "violated"),
        ({"a": (0.1,), "b": (0.2,)}, (nan,), "violated"),
        ({"a": (inf,), "b": (1.0,)}, (1.0,), "violated"),
        ({"a": (inf,), "b": (1.0,)}, (inf,), "ok"),
        ({"a": (inf,), "b": (-inf,)}, (nan,), "ok"),
        ({"a": (1e308,), "b": (1e308,)}, (inf,), "ok"),
    ],
)
def test_result_is_the_sum_over_all_ranks(
    inputs: dict[str, Any], result: Any, verdict: str
) -> None:
    assert check_all_reduce_results(records(inputs, result), (), 0, 100).verdict == verdict


@pytest.mark.parametrize(("crash_us", "verdict"), [(10, "ok"), (11, "violated")])
def test_only_a_crash_within_the_bound_excuses_a_rank(crash_us: int, verdict: str) -> None:
    seen = records({"a": (1,), "b": (2,)}, (3,))
    assert check_all_reduce_results(seen, [(crash_us, "b", "crash")], 10, 100).verdict == verdict


def test_run_without_results_is_unknown() -> None:
    assert check_all_reduce_results([], (), 0, 100).verdict == "unknown"
