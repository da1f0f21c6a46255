"""Reporting the time, node and source line at which a run was interrupted."""

from __future__ import annotations

import signal
import sys

import pytest

from splitbrain.protocols.api import MS, Context, on_timer, process, timer
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.interrupt_location import (
    describe_error_location,
    describe_frame_location,
)
from tests.sim.talkers import mesh


@timer
class Stop:
    pass


@process
class Interrupted:
    """A process that simulates Ctrl-C during its step."""

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer(Stop(), after=7 * MS)

    @on_timer(Stop)
    def stop(self, ctx: Context, t: Stop) -> None:
        told.append(describe_frame_location(sys._getframe()))
        raise KeyboardInterrupt


told: list[str] = []


def interrupted() -> KeyboardInterrupt:
    cluster = Cluster(seed=1, topology=mesh(1))
    cluster.add("n1", Interrupted())
    cluster.start()
    with pytest.raises(KeyboardInterrupt) as caught:
        cluster.run_until(10 * MS)
    return caught.value


def test_position_includes_time_node_and_line() -> None:
    told.clear()
    line = Interrupted.stop.__code__.co_firstlineno + 3
    where = f"t = 7ms, node n1, at {__file__}:{{}}, in stop"
    assert describe_error_location(interrupted()) == where.format(line)
    assert told == [where.format(line - 1)]


def test_position_between_steps_is_only_a_time() -> None:
    cluster = Cluster(seed=1, topology=mesh(1))
    cluster.engine.call_later(5 * MS, lambda _: signal.raise_signal(signal.SIGINT), None)
    with pytest.raises(KeyboardInterrupt) as caught:
        cluster.run_until(10 * MS)
    assert describe_error_location(caught.value) == "t = 5ms"


def test_position_is_empty_outside_a_run() -> None:
    assert describe_error_location(KeyboardInterrupt()) == ""
