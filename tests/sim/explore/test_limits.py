"""The time limit applies while the random choices of a single step are enumerated."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest

from splitbrain.protocols.api import Context, on_timer, process, volatile
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import always

pytestmark = pytest.mark.moderate


@dataclass(frozen=True, slots=True)
class Toss:
    pass


@process
class Tosser:
    at_start: int
    later: int
    coins: tuple[int, ...] = volatile(())

    def on_start(self, ctx: Context) -> None:
        self.coins = tuple(ctx.choose((0, 1)) for _ in range(self.at_start))
        ctx.set_timer(Toss(), after=1)

    @on_timer(Toss)
    def toss(self, ctx: Context, timer: Toss) -> None:
        self.coins = tuple(ctx.choose((0, 1)) for _ in range(self.later))


@pytest.mark.parametrize("options", [{}, {"strategy": "walk"}, {"workers": 2}])
@pytest.mark.parametrize(("at_start", "later"), [(30, 0), (0, 30), (5, 0)])
def test_time_limit_stops_a_step_with_many_choices(
    at_start: int, later: int, options: dict[str, Any]
) -> None:
    nodes = {name: Tosser(at_start=at_start, later=later) for name in "abcdef"}
    model = Model(nodes=nodes, properties=(always("true", lambda state: True),))
    found = explore(model, time_s=0.05, **options)
    assert found.verdict.verdict == "unknown"
    assert found.why_not_exhausted == "search budget of 0.05 s exhausted"
