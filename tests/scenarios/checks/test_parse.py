"""Tests for validating the functions and models that checks name."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.scenarios.loader import ScenarioError, from_value


@pytest.mark.parametrize(
    ("that", "expected"),
    [
        ("one_holder", "module:function"),
        ("eager_lock:one_holdr", "did you mean 'one_holder'"),
        ("eager_lock:MORE", "a name in eager_lock"),
        ("no_such_module:f", "can be imported"),
        (7, "module:function"),
    ],
)
def test_invalid_invariant_function_is_reported(
    lock: dict[str, Any], that: Any, expected: str
) -> None:
    lock["checks"] = [{"always": {"that": that}}]
    with pytest.raises(ScenarioError, match=expected):
        from_value(lock)


@pytest.mark.parametrize("check", ["linearizable", "sequential", "causal", "eventual"])
def test_unknown_model_is_reported(lock: dict[str, Any], check: str) -> None:
    lock["checks"] = [{check: {"model": "cas-registre"}}]
    with pytest.raises(ScenarioError, match=r"bank; did you mean 'cas-register'"):
        from_value(lock)
    lock["checks"] = [{check: {"model": "bank"}}, {check: {"model": ""}}]
    assert len(from_value(lock).checks) == 2


def custom(run: Any, model: str = "", field: str = "", may_block: int = 0) -> bool:
    return True


@pytest.mark.parametrize("given", [{"model": "large"}, {"field": "p99"}, {"may_block": 2}])
def test_custom_check_may_reuse_the_parameter_names_of_bundled_checks(
    lock: dict[str, Any], given: dict[str, Any]
) -> None:
    lock["checks"] = [{f"{__name__}:custom": given}]
    assert from_value(lock).checks[0].parameters == given
