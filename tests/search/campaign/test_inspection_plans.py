"""A campaign confirms and explains a program's failure in three simulations."""

from __future__ import annotations

import asyncio
import sys
from typing import Any

import pytest

import splitbrain as sb
from splitbrain.report.explanation.explainer import explain
from splitbrain.sim.cluster import Cluster

pytestmark = pytest.mark.moderate


@pytest.fixture
def simulations(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Record the seed of every simulation that starts during the test."""
    seeds: list[int] = []
    start = Cluster.start

    def counting(cluster: Any) -> None:
        seeds.append(cluster.streams.seed)
        start(cluster)

    monkeypatch.setattr(Cluster, "start", counting)
    return seeds


async def counter(node: Any) -> None:
    node.app = {"count": 0}
    for count in (1, 2):
        await asyncio.sleep(0.1)
        node.app["count"] = count


async def nondeterministic_counter(node: Any) -> None:
    """Count after a delay that differs between runs of one seed.

    The test puts the delays in ``sys.ticks``, outside the state that is reset for each run.
    """
    await asyncio.sleep(0.01 * next(sys.ticks))  # type: ignore[attr-defined]
    await counter(node)


async def fails_unless_traced(node: Any) -> None:
    """Violate ``below_two``, except in the rerun that traces source lines."""
    await asyncio.sleep(0)
    node.app = {"count": 0}
    await asyncio.sleep(0.1)
    node.app["count"] = 1 if sys.gettrace() else 2


def below_two(state: Any) -> bool:
    app = state["n1"].app
    return app is None or app["count"] < 2


def scenario(program: Any) -> dict[str, Any]:
    checks = [{"always": {"that": below_two}}]
    return {"protocol": program, "nodes": 1, "duration": "1s", "checks": checks}


def test_the_first_failing_seed_runs_three_times_and_others_twice(simulations: list[int]) -> None:
    result = sb.campaign(scenario(counter), seeds=2)
    assert sorted(simulations) == [1, 1, 1, 2, 2]
    [explanation] = result.explanations.values()
    assert explanation == explain(result.run(1))
    assert explanation.steps[-1].location is not None
    assert "count" in str(explanation)
    assert "inspection_plan" not in result.rows[0]


def test_each_seed_that_does_not_repeat_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    # Each run takes the next delay. Seed 1 alternates, so its third run equals its first.
    delays = [1, 2, 1, 2, 3, 4, 5, 6, 7, 8, 9]
    monkeypatch.setattr(sys, "ticks", iter(delays), raising=False)
    with pytest.warns(Warning):
        result = sb.campaign(scenario(nondeterministic_counter), seeds=2)
    for row in result.rows:
        messages = [warning["message"] for warning in row["warnings"]]
        assert any("ran differently" in message for message in messages), messages


@pytest.mark.slow
def test_a_failure_that_tracing_hides_is_still_explained() -> None:
    result = sb.campaign(scenario(fails_unless_traced), seeds=1)
    [failure] = result.summary["failures"]
    assert "explanation" in failure and "repeats" not in failure
