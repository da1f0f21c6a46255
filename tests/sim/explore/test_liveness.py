"""Liveness violations by terminating and by looping executions."""

from __future__ import annotations

from splitbrain.protocols.api import (
    Context,
    NodeId,
    message,
    on,
    on_timer,
    process,
    timer,
    volatile,
)
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.model import Model
from splitbrain.sim.explore.properties import eventually


@message
class Ball:
    pass


@timer
class Stop:
    pass


@process
class Player:
    """Returns each ball message to its sender until its timer fires."""

    me: NodeId
    other: NodeId
    begins: bool = False
    stops: bool = True
    stopped: bool = volatile(False)

    def on_start(self, ctx: Context) -> None:
        if self.begins:
            ctx.send(self.other, Ball())
        if self.stops:
            ctx.set_timer(Stop(), after=1)

    @on(Ball)
    def receive_ball(self, ctx: Context, src: NodeId, m: Ball) -> None:
        if not self.stopped:
            ctx.send(self.other, Ball())

    @on_timer(Stop)
    def stop(self, ctx: Context, t: Stop) -> None:
        self.stopped = True


def game(stops: bool, *properties, **changes) -> Model:
    nodes = {
        "a": Player(me="a", other="b", begins=True, stops=stops),
        "b": Player(me="b", other="a", stops=False),
    }
    return Model(nodes=nodes, properties=properties).but(**changes)


def stopped(state) -> bool:
    return state["a"].stopped


def test_cycle_violates_liveness() -> None:
    """Without fairness, two nodes can exchange a message forever while the timer never fires."""
    found = explore(game(True, eventually("a stops", stopped)))
    assert found.results["a stops"].verdict == "violated"
    path = found.paths["a stops"]
    assert (path.loop, len(path.steps)) == (0, 2)
    assert [s.step.kind for s in path.steps] == ["deliver", "deliver"]
    assert "back to step 1, looping forever" in str(path)


def test_fairness_forces_the_timer_to_fire() -> None:
    found = explore(game(True, eventually("a stops", stopped, fair=True)))
    assert found.results["a stops"].verdict == "ok"
    assert found.results["a stops"].facts()["states without it"] == 2  # type: ignore[union-attr]


def test_fair_cycle_violates_liveness() -> None:
    """With no timer to starve, the endless message exchange is a fair execution."""
    found = explore(game(False, eventually("a stops", stopped, fair=True)))
    assert found.results["a stops"].verdict == "violated"


def test_terminal_state_violates_liveness() -> None:
    """Node a stops replying, so the execution ends before node b stops."""
    model = game(True, eventually("b stops", lambda s: s["b"].stopped, fair=True))
    found = explore(model)
    assert found.results["b stops"].verdict == "violated"
    path = found.paths["b stops"]
    assert path.loop is None
    assert [(s.step.kind, s.step.node) for s in path.steps] == [
        ("timeout", "a"), ("deliver", "b"), ("deliver", "a"),
    ]  # fmt: skip


def test_faults_never_have_to_happen() -> None:
    """A crash would end the loop, but fairness applies to neither crashes nor recoveries."""
    crashed = eventually("a is down", lambda s: s["a"] is None, fair=True)
    found = explore(game(False, crashed, crashes=1))
    assert found.results["a is down"].verdict == "violated"
    back = eventually("a is up again", lambda s: s.crashes_left == 0 and s["a"] is not None)
    found = explore(game(False, back, crashes=1))
    assert found.results["a is up again"].verdict == "violated"


def test_liveness_is_unknown_after_an_incomplete_search() -> None:
    found = explore(game(True, eventually("a stops", stopped, fair=True)), depth=1)
    assert found.results["a stops"].verdict == "unknown"
