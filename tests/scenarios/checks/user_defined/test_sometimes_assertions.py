"""Tests for evaluating and validating coverage conditions (``sometimes``)."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.scenarios.checks.user_defined.sometimes_assertions import parse_coverage_conditions
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.validation import FieldError

HEARD = "eager_lock:second_has_heard"  # true from 1.001s on: n1 claims at 1s


def came_up(lock: dict[str, Any], **wanted: Any) -> dict[str, list[int | None]]:
    return run_scenario(from_value({**lock, "sometimes": wanted}), 1, trace=False).situations


def test_predicates_sequences_and_calls_during_faults_are_tracked(lock: dict[str, Any]) -> None:
    lock["faults"] = [{"at": "500ms", "for": "2s", "link": "all", "delay": "1ms"}]
    found = came_up(
        lock,
        heard=HEARD,
        twice=[HEARD, HEARD],
        never=[HEARD, "eager_lock:never"],
        claim={"operation": "Claim", "during": "link"},
        crash={"operation": "Claim", "during": "crash"},
    )
    steps = {name: one[:2] for name, one in found.items()}
    assert steps == {
        **{"heard": [1, 1], "twice": [2, 2], "never": [1, 2]},
        **{"claim": [1, 1], "crash": [0, 1]},
    }
    assert (found["claim"][2], found["never"][2]) == (1_000_000, None)


def test_initially_true_condition_is_rejected(lock: dict[str, Any]) -> None:
    with pytest.raises(FieldError, match="false in the initial state"):
        came_up(lock, alone="eager_lock:one_holder")


def test_a_function_that_raises_is_named(lock: dict[str, Any]) -> None:
    with pytest.raises(FieldError, match=r"ZeroDivisionError.*eager_lock\.py:"):
        came_up(lock, broken="eager_lock:broken")


@pytest.mark.parametrize(
    ("wanted", "says"),
    (
        (5, "module:function"),
        ({"operation": "Put"}, "partition"),
        ({"operation": "Put", "during": "crush"}, "crash"),
        ([], "module:function"),
    ),
)
def test_invalid_condition_is_explained(wanted: Any, says: str) -> None:
    with pytest.raises(FieldError, match=says):
        parse_coverage_conditions({"a": wanted})


def test_unknown_operation_is_rejected(lock: dict[str, Any]) -> None:
    with pytest.raises(FieldError, match="did you mean 'Claim'"):
        came_up(lock, typo={"operation": "Clam", "during": "crash"})
