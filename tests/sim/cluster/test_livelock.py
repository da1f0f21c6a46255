"""A run is aborted if a node keeps handling events while simulated time does not advance."""

from __future__ import annotations

import pytest

from splitbrain._runtime.error_attribution import RunHung
from splitbrain._runtime.limits import EVENTS_AT_ONCE
from splitbrain.protocols.api import MS, Context, NodeId, message, on, on_timer, process, timer
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology

pytestmark = pytest.mark.moderate


@message
class Token:
    left: int = -1  # how often it is handed on; below 0: for ever


@timer
class Begin:
    pass


@process
class Passer:
    """Forwards a token immediately to the next node of a ring."""

    next: NodeId
    rounds: int = -1

    def on_start(self, ctx: Context) -> None:
        ctx.set_timer(Begin(), after=3 * MS)

    @on_timer(Begin)
    def begin(self, ctx: Context, t: Begin) -> None:
        ctx.send(self.next, Token(self.rounds))

    @on(Token)
    def receive_token(self, ctx: Context, src: NodeId, m: Token) -> None:
        if m.left:
            ctx.send(self.next, Token(m.left - 1))


class Again(Passer):
    """Sets a timer again with no delay."""

    def begin(self, ctx: Context, t: Begin) -> None:
        ctx.set_timer(t, after=0)


def ring(count: int, cls: type = Passer, *, traced: bool = False, rounds: int = -1) -> Cluster:
    nodes = [f"n{n + 1}" for n in range(count)]
    topology = Topology.full_mesh(nodes, LinkSpec(Constant(0)))
    cluster = Cluster(seed=1, topology=topology, recorder=Recorder() if traced else None)
    for place, node in enumerate(nodes):
        cluster.add(node, cls(next=nodes[(place + 1) % count], rounds=rounds))
    cluster.start()
    return cluster


@pytest.mark.parametrize("traced", [False, True])
@pytest.mark.parametrize(
    ("count", "cls", "handler"),
    [(1, Passer, "receive_token"), (3, Passer, "receive_token"), (1, Again, "begin")],
)
def test_livelock_error_names_node_time_event_and_handler(
    monkeypatch: pytest.MonkeyPatch, count: int, cls: type, handler: str, traced: bool
) -> None:
    monkeypatch.setenv(EVENTS_AT_ONCE, "5000")
    cluster = ring(count, cls, traced=traced)
    with pytest.raises(RunHung, match=r"5,000 events .* \(node n\d, t = 3000 µs, seed 1") as caught:
        cluster.run_until(5 * MS)
    line = getattr(cls, handler).__code__.co_firstlineno
    assert caught.value.place == f"{__file__}:{line}, in {handler}"


@pytest.mark.parametrize("pieces", [1, 7])
def test_finite_burst_below_the_limit_is_allowed(
    monkeypatch: pytest.MonkeyPatch, pieces: int
) -> None:
    """Up to 2 × 4096 events before the detector's second poll are not counted."""
    monkeypatch.setenv(EVENTS_AT_ONCE, "5000")
    cluster = ring(1, rounds=5000)
    for piece in range(1, pieces + 1):
        cluster.run_until(7 * MS * piece // pieces)
    assert (cluster.now, cluster.delivered_count) == (7 * MS, 5001)
    with pytest.raises(RunHung):
        ring(1, rounds=5000 + 2 * 4096 + 1).run_until(7 * MS)


def test_zero_limit_disables_livelock_detection(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(EVENTS_AT_ONCE, "0")
    cluster = ring(1, rounds=20_000)
    cluster.run_until(7 * MS)
    assert cluster.delivered_count == 20_001
