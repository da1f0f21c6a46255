"""Model checking with a growing bound on timeouts."""

from __future__ import annotations

from itertools import count
from types import SimpleNamespace

import pytest

from splitbrain.protocols.api import Context, NodeId, on_timer, process, volatile
from splitbrain.sim.explore.iterative_bounds import explore_with_growing_bounds
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import always
from tests.sim.explore.models.small import Quick, Sender
from tests.sim.explore.models.two_phase import hasty, two_phase


@process
class Counting:
    """Counts how often its timer has fired."""

    me: NodeId
    count: int = volatile(0)

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer(Quick(), after=1)

    @on_timer(Quick)
    def tick(self, ctx: Context, t: Quick) -> None:
        self.count += 1
        ctx.set_timer(t, after=1)


def test_model_without_timers_needs_one_round() -> None:
    fine = always("fine", lambda state: True)
    found = explore_with_growing_bounds(
        Model(nodes={"a": Sender(me="a", to="a")}, properties=(fine,)), time_s=60
    )
    assert (found.verdict.verdict, found.notes) == ("ok", ())
    assert "timeouts" not in found.bounds


def test_widening_reaches_the_same_states_as_an_unbounded_search() -> None:
    """Each node of this model fires at most two timers."""
    found = explore_with_growing_bounds(two_phase(2, network="multiset"), time_s=60)
    assert (found.verdict.verdict, found.exhausted) == ("ok", True)
    assert found.notes[0].startswith("with timeouts 0: 1 state, every state")


def test_widening_stops_at_the_first_violation() -> None:
    found = explore_with_growing_bounds(hasty(network="multiset"), time_s=60)
    assert found.verdict.verdict == "violated"
    assert found.bounds["timeouts"] == 1


def test_rounds_share_the_time_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    """The counter's state space is infinite, but the three bounded rounds complete."""
    clock = SimpleNamespace(monotonic=count(step=0.002).__next__)
    monkeypatch.setattr("splitbrain.sim.explore.limits.time", clock)
    fine = always("fine", lambda state: True)
    found = explore_with_growing_bounds(
        Model(nodes={"n": Counting(me="n")}, properties=(fine,)), time_s=0.4
    )
    assert (found.verdict.verdict, found.exhausted) == ("unknown", False)
    assert [note.rpartition(", ")[2] for note in found.notes] == ["every state"] * 3
