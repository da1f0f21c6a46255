"""A campaign confirms and explains a program's failure in three simulations."""

from __future__ import annotations

import asyncio
import sys
from typing import Any

import pytest

import splitbrain as sb
from splitbrain.report.explanation import explain
from splitbrain.sim.cluster import Cluster

pytestmark = pytest.mark.moderate


@pytest.fixture
def simulations(monkeypatch: pytest.MonkeyPatch) -> list[int]:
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


async def unsteady(node: Any) -> None:
    await asyncio.sleep(0.01 * next(sys.ticks))  # type: ignore[attr-defined]
    await counter(node)


async def shy(node: Any) -> None:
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
    [found] = result.explanations.values()
    assert found == explain(result.run(1))
    assert found.steps[-1].location is not None and "count" in str(found)
    assert "inspection_plan" not in result.rows[0]


def test_each_seed_that_does_not_repeat_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    # Seed 1 alternates, so its third run equals its first.
    monkeypatch.setattr(sys, "ticks", iter([1, 2, 1, 2, 3, 4, 5, 6, 7, 8, 9]), raising=False)
    with pytest.warns(Warning):
        result = sb.campaign(scenario(unsteady), seeds=2)
    for row in result.rows:
        assert any("ran differently" in one["message"] for one in row["warnings"]), row["warnings"]


@pytest.mark.slow
def test_a_failure_that_tracing_hides_is_still_explained() -> None:
    result = sb.campaign(scenario(shy), seeds=1)
    [failure] = result.summary["failures"]
    assert "explanation" in failure and "repeats" not in failure
